import {
  closeSync,
  constants,
  existsSync,
  linkSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { removeAsServiceUser } from '../../platform/accounts.ts'
import { syncDirectory } from '../../platform/files.ts'
import type { Paths } from '../../platform/paths.ts'
import { AOF_DIRECTORY } from '../../store/aof/format.ts'

const { O_DIRECTORY, O_NOFOLLOW } = constants

/**
 * What is put there: data that had to make room, and data that are damaged, of which a newer copy is about to
 * come. So many of each are kept: the archive must not fill the disk.
 */
const MAX_ARCHIVES = { redis: 5, damaged: 1 }
type ArchiveKind = keyof typeof MAX_ARCHIVES

/** Puts the data of a stopped Redis aside, so that it starts empty. @returns where they are now */
export function moveToArchive(paths: Paths, kind: ArchiveKind = 'redis'): string {
  const directory = allocateArchivePath(paths, kind)
  if (existsSync(paths.redisData)) {
    renameSync(paths.redisData, directory)
    for (const dir of [paths.archive, dirname(paths.redisData)]) syncDirectory(dir)
  }
  return directory
}

/**
 * Keeps the data of a running Redis that is about to take another's copy: by hard links, which cost no time
 * and no room; Redis writes its next files under new names. @returns where they are
 */
export function linkToArchive(paths: Paths): string {
  const directory = allocateArchivePath(paths)
  // Held open: a link that takes the folder's place meanwhile leads nowhere.
  const dir = openSync(join(paths.redisData, AOF_DIRECTORY), O_DIRECTORY | O_NOFOLLOW)
  try {
    const from = `/proc/self/fd/${dir}`
    mkdirSync(directory, { mode: 0o750 })
    for (const name of readdirSync(from)) linkSync(join(from, name), join(directory, name))
  } finally {
    closeSync(dir)
  }
  for (const dir of [directory, paths.archive]) syncDirectory(dir)
  return directory
}

/** The name of a new folder in the archive; the oldest ones make room for it. */
export function allocateArchivePath(paths: Paths, kind: ArchiveKind = 'redis'): string {
  mkdirSync(paths.archive, { recursive: true, mode: 0o750 })
  const names = readdirSync(paths.archive).filter((name) => name.startsWith(`${kind}_`))
  const newestFirst = names.sort().reverse()
  for (const name of newestFirst.slice(MAX_ARCHIVES[kind] - 1))
    removeAsServiceUser(paths, join(paths.archive, name))
  return join(paths.archive, `${kind}_${new Date().toISOString().replace(/[:.]/g, '')}`)
}
