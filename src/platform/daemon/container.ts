import { chmodSync, chownSync, existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { buildUserPrefix, readOwner, SERVICE_USER, serviceUserCommandPrefix } from '../accounts.ts'
import type { FileOwner } from '../files.ts'
import { BUNDLE_DIR } from '../install-location.ts'
import type { InstallPaths } from '../paths.ts'
import { getServiceDeclaration, type ServiceName } from '../service-catalog.ts'

/** Not below /run/netq, which belongs to the service user: root acts on what these files say. */
const RUN_DIR = '/run/netq-container'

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
  return root === '/' && existsSync(RUN_DIR)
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
  const { rootGroup, user = SERVICE_USER, umask = '0022', directories = {} } = getServiceDeclaration(name)
  const owner = rootGroup ? readOwner('root', rootGroup, paths) : readOwner(user, SERVICE_USER, paths)
  for (const [path, mode] of Object.entries(directories)) ensureOwnedDirectory(path, mode, owner)
  const heartbeat = join(CONTAINER_PATHS.heartbeats, name)
  writeFileSync(heartbeat, '')
  chownSync(heartbeat, owner.uid, owner.gid)
  const userPrefix = rootGroup
    ? ['setpriv', `--regid=${owner.gid}`, '--clear-groups']
    : buildUserPrefix(owner)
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
