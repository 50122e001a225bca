import { statSync } from 'node:fs'
import { join } from 'node:path'
import { CLOCK_TOLERANCE_MS } from '../../base/platform/clock.ts'
import { listDirectory } from '../../base/platform/files.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'

export type BackupServerRole = 'master' | 'replica'

/** A backup file on this server. */
export interface BackupFile {
  readonly path: string
  readonly name: string
  /** The server's role when the backup was created; `time` is in Unix milliseconds. */
  readonly role: BackupServerRole
  readonly time: number
  /** Compressed size. */
  readonly bytes: number
  readonly isEncrypted: boolean
}

const NAME_PATTERN = /^appendonly\.aof_(master|replica)_(\d{4}-\d\d-\d\d)_(\d\d)(\d\d)(\d\d)\.gz(\.age)?$/

/** Follows NetQ's naming, with the time in UTC: `appendonly.aof_master_2017-06-06_054601.gz`. */
export function formatBackupName(role: BackupServerRole, time: number): string {
  const [day, clock] = new Date(time).toISOString().split('T') as [string, string]
  return `appendonly.aof_${role}_${day}_${clock.slice(0, 8).replaceAll(':', '')}.gz`
}

/** Lists the backups of cts-backup, newest first. This may hang, so daemons use `BackupMonitor` instead. */
export function listBackups(paths: InstallPaths): BackupFile[] {
  return listNewestFirst([paths.backup, paths.olderBackups])
}

/** Returns the newest backup that is not dated in the future by a clock that was ahead. */
export const findNewestBackup = (newestFirst: readonly BackupFile[], now: number): BackupFile | undefined =>
  newestFirst.find(({ time }) => time <= now + CLOCK_TOLERANCE_MS)

/** Lists the safety copies saved before restores, which are regular backups too. */
export function listPreRestoreCopies(paths: InstallPaths): BackupFile[] {
  return listNewestFirst(listDirectory(paths.archive).map((name) => join(paths.archive, name)))
}

export function listBackupsInDirectory(directory: string): BackupFile[] {
  return listDirectory(directory).flatMap((name) => {
    const [, role, day, hour, minute, second, suffix] = NAME_PATTERN.exec(name) ?? []
    if (role === undefined) return []
    const path = join(directory, name)
    const time = Date.parse(`${day}T${hour}:${minute}:${second}Z`)
    const stat = statSync(path, { throwIfNoEntry: false })
    if (!stat) return []
    return { path, name, role: role as BackupServerRole, time, bytes: stat.size, isEncrypted: !!suffix }
  })
}

const listNewestFirst = (directories: readonly string[]): BackupFile[] =>
  sortNewestFirst(directories.flatMap(listBackupsInDirectory))

export const sortNewestFirst = (files: readonly BackupFile[]): BackupFile[] =>
  files.toSorted((a, b) => b.time - a.time)
