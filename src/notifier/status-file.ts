import type { InstallPaths } from '../base/platform/paths.ts'
import { readVersionedFile } from '../base/platform/versioned-files.ts'
import type { ReceiverStatus } from './dispatch/receiver-queue.ts'

/** The contents of `run/netq/netq-notifier.json`. Times are milliseconds since the epoch. */
export interface NotifierStatus {
  readonly pid: number
  readonly updated: number
  /** True on the master, which sends unless a replica has taken over. */
  readonly sends: boolean
  /** On a replica: for how long its checks have had no complete result, if that is long. */
  readonly coldSeconds?: number | undefined
  /** Keyed by receiver name. */
  readonly lanes: Readonly<Record<string, ReceiverStatus>>
}

/** Longer than a restart or upgrade takes. A running notifier updates its status every 5 s. */
const MAX_SILENCE_MS = 30_000

/** Returns the age of a stale notifier status. A notifier that has not run since boot is not stale. */
export function readNotifierSilenceSeconds(paths: InstallPaths, now = Date.now()): number | undefined {
  const { updated = now } = readNotifierStatus(paths) ?? {}
  return now - updated > MAX_SILENCE_MS ? Math.round((now - updated) / 1000) : undefined
}

/** Returns undefined if the file is missing, corrupt or in a newer format. */
export function readNotifierStatus(paths: InstallPaths): NotifierStatus | undefined {
  try {
    return JSON.parse(readVersionedFile('notifier-status', paths.notifierStatus) ?? 'null') ?? undefined
  } catch {
    return undefined
  }
}
