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
const KEEP = { redis: 5, damaged: 1 }
type Kept = keyof typeof KEEP

/** Puts the data of a stopped Redis aside, so that it starts empty. @returns where they are now */
export function moveToArchive(paths: Paths, as: Kept = 'redis'): string {
  const place = newPlace(paths, as)
  if (existsSync(paths.redisData)) {
    renameSync(paths.redisData, place)
    for (const folder of [paths.archive, dirname(paths.redisData)]) syncDirectory(folder)
  }
  return place
}

/**
 * Keeps the data of a running Redis that is about to take another's copy: by hard links, which cost no time
 * and no room; Redis writes its next files under new names. @returns where they are
 */
export function linkToArchive(paths: Paths): string {
  const place = newPlace(paths)
  // Held open: a link that takes the folder's place meanwhile leads nowhere.
  const folder = openSync(join(paths.redisData, AOF_DIRECTORY), O_DIRECTORY | O_NOFOLLOW)
  try {
    const from = `/proc/self/fd/${folder}`
    mkdirSync(place, { mode: 0o750 })
    for (const name of readdirSync(from)) linkSync(join(from, name), join(place, name))
  } finally {
    closeSync(folder)
  }
  for (const folder of [place, paths.archive]) syncDirectory(folder)
  return place
}

/** The name of a new folder in the archive; the oldest ones make room for it. */
export function newPlace(paths: Paths, as: Kept = 'redis'): string {
  mkdirSync(paths.archive, { recursive: true, mode: 0o750 })
  const all = readdirSync(paths.archive).filter((name) => name.startsWith(`${as}_`))
  const old = all.sort().reverse()
  for (const name of old.slice(KEEP[as] - 1)) removeAsServiceUser(paths, join(paths.archive, name))
  return join(paths.archive, `${as}_${new Date().toISOString().replace(/[:.]/g, '')}`)
}
