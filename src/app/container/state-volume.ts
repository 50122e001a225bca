import { chmodSync, cpSync, existsSync, lstatSync, mkdirSync, rmSync, symlinkSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { SERVICE_USER } from '../../base/platform/accounts.ts'
import { type ProgramResult, runProgram } from './run-command.ts'

/** The mount point of the one volume that holds everything that must outlive the container. */
export const VOLUME_DIR = '/data'

/** Each of these is a symlink to the same path below VOLUME_DIR, so that the documented paths work. */
const STATE_DIRECTORIES = [
  ...['/etc/cts', '/etc/netq', '/var/lib/cts', '/var/lib/netq'],
  ...['/var/log', '/var/backup', '/var/support'],
  // The manual copies backups here to restore them.
  '/srv/netq',
]
/** These may be on a file server, so the entry point never touches them itself. */
export const BACKUP_DIRECTORIES = ['/var/log/backup', '/var/backup']
const BACKUP_DIRECTORY_TIMEOUT_MS = 5000
const CONFIG_DIR = '/etc/netq'
/** The packages' configuration files, which fill a new volume. */
const DEFAULT_CONFIG_DIR = '/usr/share/netq/etc'

/** Replaces the state directories with symlinks into the volume. Runs once, when an image is built. */
export function linkStateDirectories(): void {
  if (existsSync(VOLUME_DIR)) throw new Error(`${VOLUME_DIR} exists already. Nothing was changed`)
  cpSync(CONFIG_DIR, DEFAULT_CONFIG_DIR, { recursive: true })
  for (const path of STATE_DIRECTORIES) {
    rmSync(path, { recursive: true, force: true })
    symlinkSync(relative(dirname(path), join(VOLUME_DIR, path)), path)
  }
  // apt-get fails without it, in an image that is derived from this one.
  mkdirSync(join(VOLUME_DIR, 'var/log/apt'), { recursive: true })
}

/** Adds what is missing to the volume, which may be an empty directory of the host. */
export function prepareVolume(): void {
  // The service user must pass through it. The directories inside have their own permissions.
  chmodSync(VOLUME_DIR, 0o755)
  for (const path of STATE_DIRECTORIES)
    if (!BACKUP_DIRECTORIES.includes(path)) mkdirSync(join(VOLUME_DIR, path), { recursive: true })
  cpSync(DEFAULT_CONFIG_DIR, join(VOLUME_DIR, CONFIG_DIR), { recursive: true, force: false })
}

/** Creates the backup directories as the package's tmpfiles.conf declares them, and gives up if they hang. */
export function prepareBackupDirectories(): Promise<ProgramResult> {
  const directories = BACKUP_DIRECTORIES.map((path) => join(VOLUME_DIR, path))
  return runProgram(
    [
      'install',
      '--directory',
      '--mode=0750',
      `--owner=${SERVICE_USER}`,
      `--group=${SERVICE_USER}`,
      ...directories,
    ],
    AbortSignal.timeout(BACKUP_DIRECTORY_TIMEOUT_MS),
  )
}

/** Where an agent container may have the host's /run. A mount of one socket would not survive its daemon. */
const HOST_RUN_DIR = '/host/run'

/** Makes the sockets of the host's FRR, BIRD and lldpd appear at their usual paths. */
export function linkHostDaemons(): void {
  for (const name of existsSync(HOST_RUN_DIR) ? ['frr', 'bird', 'calico', 'lldpd.socket'] : [])
    if (!lstatSync(join('/run', name), { throwIfNoEntry: false }))
      symlinkSync(join(HOST_RUN_DIR, name), join('/run', name))
}
