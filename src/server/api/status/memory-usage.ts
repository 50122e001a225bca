import type { ServerReport } from '../../../model/cluster/report.ts'
import type { AgentRecord } from '../../../model/queries/store-reader.ts'
import { toPrintable } from '../../../text/format/table.ts'
import { formatBytes } from '../../../text/format/units.ts'

/** Past this share of the room it is said what fills it: the log is shortened from here on. */
const FILLED = 0.75
/** Hosts that are named. */
const NAMED = 3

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
  return memoryFull === true || (filled !== undefined && filled.taken >= FILLED * filled.most)
}

/** @param agents whose rows may take most */
export function computeMemoryUsage(
  master: ServerReport | undefined,
  agents: readonly AgentRecord[],
): StoreMemoryUsage | undefined {
  const filled = master?.redis?.filled
  if (!master || !filled) return undefined
  const { taken, most: room, log, stats: statistics } = filled
  const most = agents
    .map(({ hostname, bytes = 0 }) => ({ hostname, bytes }))
    .sort((a, b) => b.bytes - a.bytes)
    .slice(0, NAMED)
  return {
    ...{ server: master.ip, taken, room, log, statistics, rows: Math.max(0, taken - log - statistics) },
    ...{ full: master.redis?.memoryFull === true, most },
  }
}

/** For below the table: what fills the memory, and what to do; '' while there is room. */
export function formatMemoryUsage(fill: StoreMemoryUsage | undefined): string {
  if (!fill || fill.most.length === 0) return ''
  const { server, taken, room, log, statistics, rows, most } = fill
  const percent = Math.round((100 * taken) / Math.max(1, room))
  const hosts = most
    .map(({ hostname, bytes }) => `${toPrintable(hostname)} (${formatBytes(bytes)})`)
    .join(', ')
  return [
    `\nThe data take ${percent} % of their room on ${server}: the log of changes ${formatBytes(log)}, the ` +
      `statistics ${formatBytes(statistics)}, current state ${formatBytes(rows)}, capacity ${formatBytes(room)}.`,
    'The oldest statistics are pruned automatically, then the oldest changes. Current state is never pruned.',
    ...(hosts === '' ? [] : [`Hosts with the most data: ${hosts}.`]),
    'To free memory, run netq decommission <hostname> or netq config ts set limit mebibytes <n>, or add RAM.\n',
  ].join('\n')
}
