import type { ServerReport } from '../../../model/cluster/report.ts'
import type { AgentRecord } from '../../../model/queries/store-reader.ts'
import { toPrintable } from '../../../text/format/table.ts'
import { formatBytes } from '../../../text/format/units.ts'

/** Above this fraction of capacity the log is trimmed, and `show server` prints a memory breakdown. */
const LOW_MEMORY_FRACTION = 0.75
const MAX_LISTED_HOSTS = 3

/** A breakdown of the master's store memory in bytes. The property names are JSON keys of `show server`. */
export interface StoreMemoryUsage {
  readonly server: string
  readonly taken: number
  readonly room: number
  readonly log: number
  readonly statistics: number
  readonly rows: number
  /** True if the master is rejecting new rows. */
  readonly full: boolean
  /** The hosts with the most data. Empty unless memory is low. */
  readonly most: readonly { readonly hostname: string; readonly bytes: number }[]
}

export function isLowOnMemory(master: ServerReport | undefined): boolean {
  const { filled, memoryFull } = master?.redis ?? {}
  return memoryFull === true || (filled !== undefined && filled.taken >= LOW_MEMORY_FRACTION * filled.most)
}

/**
 * Returns undefined if the master does not report its memory use.
 * @param agents candidates for the list of the largest hosts
 */
export function computeMemoryUsage(
  master: ServerReport | undefined,
  agents: readonly AgentRecord[],
): StoreMemoryUsage | undefined {
  const filled = master?.redis?.filled
  if (!master || !filled) return undefined
  const { taken: usedBytes, most: capacityBytes, log, stats: statistics } = filled
  const largestHosts = agents
    .map(({ hostname, bytes = 0 }) => ({ hostname, bytes }))
    .sort((a, b) => b.bytes - a.bytes)
    .slice(0, MAX_LISTED_HOSTS)
  return {
    ...{
      server: master.ip,
      taken: usedBytes,
      room: capacityBytes,
      log,
      statistics,
      rows: Math.max(0, usedBytes - log - statistics),
    },
    ...{ full: master.redis?.memoryFull === true, most: largestHosts },
  }
}

/** Formats the memory breakdown and advice as a table footer. Returns '' unless memory is low. */
export function formatMemoryUsage(usage: StoreMemoryUsage | undefined): string {
  if (!usage || usage.most.length === 0) return ''
  const { server, taken: usedBytes, room: capacityBytes, log, statistics, rows, most: largestHosts } = usage
  const percent = Math.round((100 * usedBytes) / Math.max(1, capacityBytes))
  const hosts = largestHosts
    .map(({ hostname, bytes }) => `${toPrintable(hostname)} (${formatBytes(bytes)})`)
    .join(', ')
  return [
    `\nThe store on ${server} is ${percent}% full: change log ${formatBytes(log)}, ` +
      `statistics ${formatBytes(statistics)}, current state ${formatBytes(rows)}, capacity ${formatBytes(capacityBytes)}.`,
    'The oldest statistics are pruned automatically, then the oldest changes. Current state is never pruned.',
    ...(hosts === '' ? [] : [`Hosts with the most data: ${hosts}.`]),
    'To free memory, run netq decommission <hostname> or netq config ts set limit mebibytes <n>, or add RAM.\n',
  ].join('\n')
}
