import { statSync } from 'node:fs'
import { join } from 'node:path'
import { listDirectory } from '../../platform/files.ts'
import type { Paths } from '../../platform/paths.ts'

export type Role = 'master' | 'replica'

/** A backup that is on this server. */
export interface BackupFile {
  readonly path: string
  readonly name: string
  /** What the server was when it was made, and when that was, ms since the epoch. */
  readonly role: Role
  readonly time: number
  /** As it is on the disk, compressed. */
  readonly bytes: number
}

const NAME = /^appendonly\.aof_(master|replica)_(\d{4}-\d\d-\d\d)_(\d\d)(\d\d)(\d\d)\.gz$/

/** As NetQ names them, with the time in UTC: `appendonly.aof_master_2017-06-06_054601.gz`. */
export function backupName(role: Role, time: number): string {
  const [day, clock] = new Date(time).toISOString().split('T') as [string, string]
  return `appendonly.aof_${role}_${day}_${clock.slice(0, 8).replaceAll(':', '')}.gz`
}

/** Those that cts-backup made: the newest is in one folder, the earlier ones in another. The newest first. */
export function backupsOf(paths: Paths): BackupFile[] {
  return newestFirst([...backupsIn(paths.backup), ...backupsIn(paths.olderBackups)])
}

/** What restores have put aside, which is a backup too. */
export function storesPutAside(paths: Paths): BackupFile[] {
  return newestFirst(listDirectory(paths.archive).flatMap((name) => backupsIn(join(paths.archive, name))))
}

/**
 * A backup by the name that an operator types: a path, or the name of one that `show backups` lists;
 * undefined: there is none.
 */
export function pathOf(paths: Paths, name: string): string | undefined {
  if (name.startsWith('/')) return name
  return listed(paths).find((file) => file.name === name)?.path
}

/** Whether `show backups` has it, by its name or by its path. */
export const isListed = (paths: Paths, file: string) =>
  listed(paths).some(({ name, path }) => file === name || file === path)

const listed = (paths: Paths) => [...backupsOf(paths), ...storesPutAside(paths)]

function backupsIn(folder: string): BackupFile[] {
  return listDirectory(folder).flatMap((name) => {
    const [, role, day, hour, minute, second] = NAME.exec(name) ?? []
    if (role === undefined) return []
    const path = join(folder, name)
    const time = Date.parse(`${day}T${hour}:${minute}:${second}Z`)
    const stat = statSync(path, { throwIfNoEntry: false })
    return stat ? [{ path, name, role: role as Role, time, bytes: stat.size }] : []
  })
}

function newestFirst(files: BackupFile[]): BackupFile[] {
  return files.sort((a, b) => b.time - a.time)
}
