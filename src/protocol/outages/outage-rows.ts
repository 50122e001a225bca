/** The history is never rewritten, so rows of earlier releases get the current form when parsed. */

import {
  GAP_KEY_PREFIX,
  OUTAGE_KEY_PREFIX,
  type Outage,
  type OutageRows,
  type RecordingGap,
} from './outage.ts'

/** Sorts the rows of `OUTAGE_SERIES` by kind and ID. Of several rows with one key, the last counts. */
export function parseOutageRows(rows: Iterable<readonly [key: string, text: string]>): OutageRows {
  const latest = [...new Map(rows)]
  const select = <T>(prefix: string, upgradeRow: (stored: T) => T) =>
    new Map(
      latest
        .filter(([key]) => key.startsWith(prefix))
        .map(([key, text]) => [key.slice(prefix.length), upgradeRow(JSON.parse(text) as T)]),
    )
  return { outages: select(OUTAGE_KEY_PREFIX, upgradeOutage), gaps: select(GAP_KEY_PREFIX, upgradeGap) }
}

/** Any word of a message may be a hostname. */
export const listPossibleHostnames = (text: string): string[] => text.match(/\w[\w.-]*/g) ?? []

/** Releases before 0.4.0 named the nodes only in the title. */
function upgradeOutage(outage: Outage): Outage {
  return outage.namedNodes ? outage : { ...outage, namedNodes: listPossibleHostnames(outage.title) }
}

/** Releases 0.4.0 and 0.5.0 stored the reason `unverified` as `no-data` with a flag. */
function upgradeGap(stored: RecordingGap): RecordingGap {
  const { isUnverified, ...gap } = stored as RecordingGap & { readonly isUnverified?: true }
  return isUnverified ? { ...gap, reason: 'unverified' } : gap
}
