import { statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { readFileIfExists } from '../../../src/platform/files.ts'
import { AOF_DIRECTORY, parseAofManifest, readAofManifest } from '../../../src/store/aof/format.ts'
import type { LabServer } from '../../cluster/server.ts'

/** Returns the path of the increment that Redis loads last. */
export function findNewestAofFile({ paths }: LabServer): string {
  const directory = join(paths.redisData, AOF_DIRECTORY)
  return join(
    directory,
    parseAofManifest(readAofManifest(directory)).findLast((name) => name.endsWith('.incr.aof'))!,
  )
}

/**
 * Discards what a power loss may discard: the end of an append-only file, back to the last sync that was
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
    const path = findNewestAofFile(server)
    const { size, ino } = statSync(path)
    const records = readFileIfExists(this.recordPath(server.address))?.split('\n') ?? []
    const syncedBytes = Number(records.findLast((line) => line.startsWith(`${ino} `))?.split(' ')[1] ?? 0)
    const lostBytes = Math.round(Math.max(0, size - syncedBytes) * fraction)
    truncateSync(path, size - lostBytes)
    return lostBytes
  }

  private recordPath(address: string): string {
    return join(this.folder, `${address}.syncs`)
  }
}
