import type { ServerReport } from '../../../model/cluster/report.ts'
import type { AgentRecord } from '../../../model/queries/store-reader.ts'
import { toPrintable } from '../../../text/format/table.ts'
import { formatBytes } from '../../../text/format/units.ts'

/** Past this share of the room it is said what fills it: the log is shortened from here on. */
const LOW_MEMORY_FRACTION = 0.75
/** Hosts that are named. */
const MAX_LISTED_HOSTS = 3

/** What fills the room for the data, in bytes; undefined: the master does not say. */
export interface StoreMemoryUsage {
  readonly server: string
  readonly taken: number
  readonly room: number
  readonly log: number
  readonly statistics: number
  readonly rows: number
  /** Whether it takes rows no more. */
  readonly full: boolean
  /** Those whose rows take most; none while there is room. */
  readonly most: readonly { readonly hostname: string; readonly bytes: number }[]
}

/** Whether a master has so little room, or none, that it is to be said. */
export function isLowOnMemory(master: ServerReport | undefined): boolean {
  const { filled, memoryFull } = master?.redis ?? {}
  return memoryFull === true || (filled !== undefined && filled.taken >= LOW_MEMORY_FRACTION * filled.most)
}

/** @param agents whose rows may take most */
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

/** For below the table: what fills the memory, and what to do; '' while there is room. */
export function formatMemoryUsage(usage: StoreMemoryUsage | undefined): string {
  if (!usage || usage.most.length === 0) return ''
  const { server, taken: usedBytes, room: capacityBytes, log, statistics, rows, most: largestHosts } = usage
  const percent = Math.round((100 * usedBytes) / Math.max(1, capacityBytes))
  const hosts = largestHosts
    .map(({ hostname, bytes }) => `${toPrintable(hostname)} (${formatBytes(bytes)})`)
    .join(', ')
  return [
    `\nThe data take ${percent} % of their room on ${server}: the log of changes ${formatBytes(log)}, the ` +
      `statistics ${formatBytes(statistics)}, current state ${formatBytes(rows)}, capacity ${formatBytes(capacityBytes)}.`,
    'The oldest statistics are pruned automatically, then the oldest changes. Current state is never pruned.',
    ...(hosts === '' ? [] : [`Hosts with the most data: ${hosts}.`]),
    'To free memory, run netq decommission <hostname> or netq config ts set limit mebibytes <n>, or add RAM.\n',
  ].join('\n')
}
