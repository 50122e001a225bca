import { existsSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { readFileIfExists } from '../../../src/base/platform/files.ts'
import { AOF_DIRECTORY, parseAofManifest, readAofManifest } from '../../../src/store/aof/format.ts'
import type { LabServer } from '../../cluster/server.ts'
import type { Random } from '../random.ts'

const PAGE_BYTES = 4096

/** What a disk holds beyond the last sync. `torn` is zeros, garbage and intact pages in any order. */
export const TAIL_DAMAGES = ['missing', 'zeros', 'garbage', 'torn'] as const
export type TailDamage = (typeof TAIL_DAMAGES)[number]

/** Returns the path of the increment that Redis loads last. */
export function findNewestAofFile({ paths }: LabServer): string {
  const directory = join(paths.redisData, AOF_DIRECTORY)
  return join(
    directory,
    parseAofManifest(readAofManifest(directory)).findLast((name) => name.endsWith('.incr.aof'))!,
  )
}

/** False while a repair or a first sync has left the server without an increment. */
function hasAofFile(server: LabServer): boolean {
  try {
    return existsSync(findNewestAofFile(server))
  } catch {
    return false
  }
}

/** Returns a file's content with the damage from an offset on. */
export function damageTail(content: Buffer, from: number, damage: TailDamage, random: Random): Buffer {
  if (damage === 'missing') return content.subarray(0, from)
  const damaged = Buffer.from(content)
  for (let start = from; start < content.length; start += PAGE_BYTES - (start % PAGE_BYTES)) {
    const page = damaged.subarray(start, start + PAGE_BYTES - (start % PAGE_BYTES))
    const state = damage === 'torn' ? random.pick(['zeros', 'garbage', 'intact']) : damage
    if (state === 'zeros') page.fill(0)
    if (state === 'garbage') page.set(page.map(() => random.between(0, 255)))
  }
  return damaged
}

/**
 * Damages what a power loss may damage: the end of an append-only file, back to the last sync that was
 * observed (sync-recorder-main.ts). Redis' own syncs are ignored, as if the disk had stalled them.
 */
export class UnsyncedTails {
  private readonly folder: string
  private readonly programs: string

  /** @param programs the directory of the bundles */
  constructor(folder: string, programs: string) {
    this.folder = folder
    this.programs = programs
  }

  /** Returns the environment in which a server's syncs are recorded. */
  environment(address: string): NodeJS.ProcessEnv {
    const preload = `--import=${JSON.stringify(join(this.programs, 'fault-sync-recorder.js'))}`
    return { NODE_OPTIONS: preload, NETQ_SYNC_RECORD: this.recordPath(address) }
  }

  /**
   * Cuts the newest file of a stopped server, at any byte.
   * @param fraction the part of the unsynced tail to discard, from 0 to 1
   * @returns the number of bytes discarded
   */
  cut(server: LabServer, fraction: number): number {
    const { path, size, from } = this.findTail(server, fraction)
    truncateSync(path, from)
    return size - from
  }

  /**
   * Like `cut`, with any damage, for a server that is about to lose its page cache.
   * @returns the number of damaged bytes, and a function that writes them once the cache is lost
   */
  prepareDamage(server: LabServer, fraction: number, damage: TailDamage, random: Random) {
    if (!hasAofFile(server)) return { bytes: 0, apply: () => {} }
    const { path, size, from } = this.findTail(server, fraction)
    const content = damageTail(readFileSync(path), from, damage, random)
    const apply = () => {
      if (hasAofFile(server) && findNewestAofFile(server) === path) writeFileSync(path, content)
    }
    return { bytes: size - from, apply }
  }

  /** Discards the observed syncs, which say nothing about the files of another disk or boot. */
  forget(server: LabServer): void {
    rmSync(this.recordPath(server.address), { force: true })
  }

  /** A file without an observed sync has no tail: a repair may have written and synced it. */
  private findTail(server: LabServer, fraction: number) {
    const path = findNewestAofFile(server)
    const { size, ino } = statSync(path)
    const records = readFileIfExists(this.recordPath(server.address))?.split('\n') ?? []
    const record = records.findLast((line) => line.startsWith(`${basename(path)} ${ino} `))
    const syncedBytes = Number(record?.split(' ')[2] ?? size)
    return { path, size, from: size - Math.round(Math.max(0, size - syncedBytes) * fraction) }
  }

  private recordPath(address: string): string {
    return join(this.folder, `${address}.syncs`)
  }
}
