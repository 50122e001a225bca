import { chmodSync, chownSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  buildGroupPrefix,
  buildUserPrefix,
  readOwner,
  SERVICE_USER,
  serviceUserCommandPrefix,
} from '../accounts.ts'
import { type FileOwner, readFileIfExists } from '../files.ts'
import { BUNDLE_DIR } from '../install-location.ts'
import type { InstallPaths } from '../paths.ts'
import { isProcessAlive, parseProcStat } from '../process-identity.ts'
import { getServiceDeclaration, type ServiceName } from '../service-catalog.ts'

/** Not below /run/netq, which belongs to the service user: root acts on what these files say. */
const RUN_DIR = '/run/netq-container'
/** Part of the image, so it exists before the entry point has created anything. */
const ENTRY_POINT_PROGRAM = '/usr/local/bin/netq-entrypoint'
/** Identifies the entry point that prepared RUN_DIR. A restarted container may have that of its last run. */
const ENTRY_POINT_PID_FILE = join(RUN_DIR, 'entry-point')

/** Files of the container entry point. */
export const CONTAINER_PATHS = {
  run: RUN_DIR,
  pids: join(RUN_DIR, 'pids'),
  /** One file per service; see sd-notify.ts. */
  heartbeats: join(RUN_DIR, 'heartbeats'),
  /** Read by packaging/container/image/netq-health. */
  health: join(RUN_DIR, 'health'),
  log: '/var/log/netq-container.log',
} as const

/** True if the entry point of a netq image runs the services. */
export function isInContainer({ root }: Pick<InstallPaths, 'root'> = { root: '/' }): boolean {
  return root === '/' && existsSync(ENTRY_POINT_PROGRAM)
}

/** Records that this process, the entry point, has prepared the files that services need. */
export function markContainerPrepared(): void {
  writeFileSync(ENTRY_POINT_PID_FILE, readFileSync('/proc/self/stat'))
}

/** Until this is true, the entry point would delete the pid file of a service, and start it a second time. */
export function isContainerPrepared(): boolean {
  const entryPoint = parseProcStat(readFileIfExists(ENTRY_POINT_PID_FILE))
  return entryPoint !== undefined && isProcessAlive(entryPoint)
}

/** Returns the command with which an operator starts or restarts a service here. */
export function formatServiceCommand(verb: 'start' | 'restart', name: ServiceName): string {
  return `${isInContainer() ? 'netq-service' : 'systemctl'} ${verb} ${getServiceDeclaration(name).unit}`
}

/** How a service's process is started. */
export interface LaunchSettings {
  /** Switches to the service's user and group, and execs its arguments. */
  readonly userPrefix: readonly string[]
  readonly umask: string
  readonly environment: NodeJS.ProcessEnv
}

/** Creates the directories and the heartbeat file of a service, and returns the settings of its unit. */
export function prepareContainerLaunch(paths: InstallPaths, name: ServiceName): LaunchSettings {
  if (!isContainerPrepared())
    throw new Error(`${name} was not started, because the container is still starting. Try again`)
  const { rootGroup, user = SERVICE_USER, umask = '0022', directories = {} } = getServiceDeclaration(name)
  const owner = rootGroup ? readOwner('root', rootGroup, paths) : readOwner(user, SERVICE_USER, paths)
  for (const [path, mode] of Object.entries(directories)) ensureOwnedDirectory(path, mode, owner)
  const heartbeat = join(CONTAINER_PATHS.heartbeats, name)
  writeFileSync(heartbeat, '')
  chownSync(heartbeat, owner.uid, owner.gid)
  const userPrefix = rootGroup ? buildGroupPrefix(owner.gid) : buildUserPrefix(owner)
  return { userPrefix, umask, environment: { NETQ_HEARTBEAT_FILE: heartbeat } }
}

/** Follows symlinks, so the parent directory must belong to root. */
export function ensureOwnedDirectory(path: string, mode: number, { uid, gid }: FileOwner): void {
  mkdirSync(path, { recursive: true })
  chownSync(path, uid, gid)
  chmodSync(path, mode)
}

/** Returns the equivalent of cts-backup.service. */
export function buildContainerBackupCommand(paths: InstallPaths): string[] {
  const backup = [process.execPath, join(BUNDLE_DIR, 'cts-backup.js'), '--due']
  const lowPriority = ['nice', '--adjustment=10', 'ionice', '--ignore', '--class=idle']
  return [
    'sh',
    '-c',
    'umask 027 && exec "$@"',
    'sh',
    ...lowPriority,
    ...serviceUserCommandPrefix(paths),
    ...backup,
  ]
}
