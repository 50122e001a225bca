import type { Paths } from '../platform/paths.ts'
import { readVersionedFile } from '../platform/versioned-files.ts'
import type { ReceiverStatus } from './dispatch/receiver-queue.ts'

/**
 * What the running notifier says of itself in `run/netq/netq-notifier.json`. Times are milliseconds since the
 * epoch.
 */
export interface NotifierStatus {
  readonly pid: number
  readonly updated: number
  /** Whether it is the master's, which sends. */
  readonly sends: boolean
  /** By the name of the receiver. */
  readonly lanes: Readonly<Record<string, ReceiverStatus>>
}

/**
 * A notifier that has said nothing for longer is not just restarted or upgraded, in milliseconds: it says how
 * it is every 2 s.
 */
const MAX_SILENCE_MS = 30_000

/**
 * For how long the notifier of this server has said nothing, in seconds; undefined while it speaks, and where
 * it has not run since the machine was started: there it is not wanted.
 */
export function readNotifierSilenceSeconds(paths: Paths, now = Date.now()): number | undefined {
  const { updated = now } = readNotifierStatus(paths) ?? {}
  return now - updated > MAX_SILENCE_MS ? Math.round((now - updated) / 1000) : undefined
}

/** Undefined if the file is missing, corrupt or of a newer format. */
export function readNotifierStatus(paths: Paths): NotifierStatus | undefined {
  try {
    return JSON.parse(readVersionedFile('notifier-status', paths.notifierStatus) ?? 'null') ?? undefined
  } catch {
    return undefined
  }
}
