/** Finds the history backup that belongs to a store backup. This may hang, so cts-backup-reader runs it. */
import { dirname, resolve } from 'node:path'
import { errorMessage } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { NewerFormatError } from '../../base/platform/storage-format.ts'
import { buildStoreKeys, computeStoreIdDigest } from '../../store/client/keys.ts'
import {
  type HistoryBackupChain,
  listBackupChains,
  listBackupManifests,
} from '../../store/history-backup-layout.ts'
import { type HistoryBackup, readCompleteBackup } from '../../store/history-manifest.ts'

/** The servers of one cluster start their histories about this far apart; a second copy adds nothing. */
const SAME_BEGIN_MS = 60_000

/**
 * Returns where the history for a store backup may be: beside the file; where it lies when /var/log/backup
 * and /var/backup were copied with their paths; and in this server's own backups.
 */
function listHistoryRoots(paths: InstallPaths, backupPath: string): string[] {
  const copies = ['history', '../../backup/history'].map((path) => resolve(dirname(backupPath), path))
  return [...new Set([...copies, paths.historyBackups])]
}

/**
 * Finds the history of the cluster whose keys have this prefix: the most recent backup, and any that reach
 * further back, as after a history database was replaced. Throws if there are some and none is usable.
 * @param skipsOwn true to leave out this server's own history backups
 * @returns also a problem for each chain that was left out
 */
export function findHistoryBackups(
  paths: InstallPaths,
  backupPath: string,
  prefix: string,
  skipsOwn = false,
): { backups: HistoryBackup[]; problems: string[] } {
  const store = computeStoreIdDigest(buildStoreKeys(prefix))
  const chains = listHistoryRoots(paths, backupPath)
    .filter((root) => !skipsOwn || root !== paths.historyBackups)
    .flatMap(listBackupChains)
    .filter((chain) => chain.store === store)
  const problems: string[] = []
  const usable = chains.flatMap((chain) => readNewestComplete(chain, problems) ?? [])
  // A chain without a manifest is a first backup that is still being written; it must not block a restore.
  if (usable.length === 0 && chains.some((chain) => listBackupManifests(chain).length > 0))
    throw toUnusableError(problems[0] ?? '')
  const chosen: HistoryBackup[] = []
  for (const backup of usable.sort((a, b) => b.manifest.untilMs - a.manifest.untilMs)) {
    const coveredFromMs = chosen.at(-1)?.manifest.beginMs ?? Number.POSITIVE_INFINITY
    if (backup.manifest.beginMs < coveredFromMs - SAME_BEGIN_MS) chosen.push(backup)
  }
  return { backups: chosen, problems }
}

/** A copy taken while cts-backup ran may lack the files of the newest manifest, but not of the one before. */
function readNewestComplete(chain: HistoryBackupChain, problems: string[]): HistoryBackup | undefined {
  let problem = `${chain.directory} has no manifest`
  for (const name of listBackupManifests(chain)) {
    try {
      return readCompleteBackup(chain, name)
    } catch (error) {
      if (error instanceof NewerFormatError) throw error
      problem = errorMessage(error)
    }
  }
  problems.push(problem)
  return undefined
}

export const toUnusableError = (problem: string): Error =>
  new Error(
    `The history backup is unusable: ${problem}. Replace its directory with the history backup of another ` +
      'server, or move it elsewhere to restore without history',
  )
