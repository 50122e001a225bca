import { formatNames } from '../../src/base/text/format/names.ts'
import type { ApiAlert } from '../../src/protocol/alerts/api-alerts.ts'

const MAX_NAMED_VICTIMS = 2

/** Says who lost what, as a page does, but names those who are cut off now. Undefined if no loss is known. */
export function describeVictims({
  loss,
  affected = [],
  affectedCount = affected.length,
}: ApiAlert): string | undefined {
  const isCutOff = affected.length > 0
  if (!isCutOff && !loss) return undefined
  const names = isCutOff ? affected : loss!.victims
  const count = isCutOff ? affectedCount : loss!.victimCount
  const who = formatNames(names, MAX_NAMED_VICTIMS, 'other node', count)
  // The latest notification was sent before they were cut off.
  if (!loss || (isCutOff && loss.service === 'redundancy')) return `${who} lost traffic`
  const peers = count === loss.victimCount ? (loss.peers ?? []) : []
  return `${who} lost ${loss.service}${peers.length > 0 ? ` to ${peers.join(' and ')}` : ''}`
}
