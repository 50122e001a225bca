import {
  defineScriptSource,
  defineSysctlSource,
  type ExecSource,
  POLL_EVERY_OTHER_CYCLE,
} from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { KERNEL_TABLES, type KernelTableName, kernelLimitTable } from '../../../tables/l3/limit.ts'
import { defineLinuxTable, type LinuxTableDefinition } from '../core/linux-table.ts'
import { parseSysctls } from '../core/sysctl.ts'
import { OverflowMeter } from '../filter/overflow-meter.ts'

/** A table is nearly full after this long above the first share, until it is below the second. */
const NEARLY_FULL_MS = 40_000
const HIGH_SHARE = 0.9
const RECOVERED_SHARE = 0.8

const CONNTRACK_COUNT = 'net/netfilter/nf_conntrack_count'
/**
 * Each network namespace has a conntrack table of its own. They share the neighbor tables, whose files only
 * the host's namespace has, so the agent of a container does not report those.
 */
const STATISTICS: Readonly<Record<KernelTableName, string>> = {
  conntrack: '/proc/net/stat/nf_conntrack',
  arp: '/proc/net/stat/arp_cache',
  ndisc: '/proc/net/stat/ndisc_cache',
}

const getSizePath = (name: KernelTableName): string => KERNEL_TABLES[name].sysctl.replaceAll('.', '/')
const TABLE_NAMES = Object.keys(KERNEL_TABLES) as KernelTableName[]

const counterSource = {
  ...defineSysctlSource('limit', [CONNTRACK_COUNT, ...TABLE_NAMES.map(getSizePath)]),
  files: Object.values(STATISTICS),
}

/**
 * Counts the neighbors that garbage collection cannot remove. The kernel's own count includes the stale ones,
 * and those that no limit applies to, such as the thousands that EVPN installs.
 */
const activeNeighborSource = defineScriptSource(
  'active neighbors',
  `count() { ip "$1" neigh show nud reachable nud delay nud probe nud incomplete | grep -vc extern_learn; }
echo "arp = $(count -4)"
echo "ndisc = $(count -6)"`,
  POLL_EVERY_OTHER_CYCLE,
)

interface TableUsage {
  readonly size: number
  readonly used: number
  /** The counter of the packets for which there was no entry, if the kernel has one. */
  readonly dropped: number | undefined
  /** False if the drops must have another reason. */
  readonly isAtLimit: boolean
}

class TableWatch {
  private meter = new OverflowMeter()
  private size: number | undefined
  private highSince: number | undefined

  update({ size, used, dropped, isAtLimit }: TableUsage, at: number): 'full' | 'nearly-full' | undefined {
    // The drops of a table that has since been enlarged say nothing about it.
    if (size > (this.size ?? size)) this.meter = new OverflowMeter()
    this.size = size
    const wasNearlyFull = at - (this.highSince ?? at) >= NEARLY_FULL_MS
    const isHigh = used >= (wasNearlyFull ? RECOVERED_SHARE : HIGH_SHARE) * size
    this.highSince = isHigh ? Math.min(this.highSince ?? at, at) : undefined
    if (dropped !== undefined && this.meter.update(dropped, at, isAtLimit)) return 'full'
    return at - (this.highSince ?? at) >= NEARLY_FULL_MS ? 'nearly-full' : undefined
  }
}

/** Each definition remembers the counters of its previous poll. */
export function createLinuxKernelLimitTable(): LinuxTableDefinition {
  const watches = new Map(TABLE_NAMES.map((name) => [name, new TableWatch()]))
  let hasManyNeighbors = false
  const neighborSource: ExecSource = {
    ...activeNeighborSource,
    isOptional: true,
    isNeeded: () => hasManyNeighbors,
  }
  return defineLinuxTable(kernelLimitTable, {
    sources: [counterSource, neighborSource],
    parse([output = '', neighbors], at = Date.now()) {
      const values = new Map([...parseSysctls(output), ...parseSysctls(neighbors)])
      hasManyNeighbors = false
      return TABLE_NAMES.flatMap((name): Row[] => {
        const size = values.get(getSizePath(name)) ?? 0
        if (size <= 0) return []
        const columns = parseStatistics(output, STATISTICS[name])
        const sum = (column: string) => columns.get(column)?.reduce((total, count) => total + count, 0)
        let usage: TableUsage
        if (name === 'conntrack') {
          const used = values.get(CONNTRACK_COUNT) ?? 0
          // Its counter also has the packets that race for one entry, as the queries of a resolver do.
          usage = { size, used, dropped: sum('drop'), isAtLimit: used >= RECOVERED_SHARE * size }
        } else {
          // Every CPU's line has the total.
          const [entries = 0] = columns.get('entries') ?? []
          hasManyNeighbors ||= entries >= RECOVERED_SHARE * size
          const used = Math.min(entries, values.get(name) ?? 0)
          usage = { size, used, dropped: sum('table_fulls'), isAtLimit: true }
        }
        const state = watches.get(name)!.update(usage, at)
        return state ? [{ name, state, size }] : []
      })
    },
  })
}

/** Returns the values of each column of a file in /proc/net/stat, which has a line per CPU. */
function parseStatistics(output: string, path: string): Map<string, number[]> {
  const section = output.split(/^# /m).find((text) => text.startsWith(`${path}\n`)) ?? ''
  const [, names = [], ...lines] = section
    .trim()
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
  return new Map(
    names.map((name, i) => [name, lines.map((fields) => Number.parseInt(fields[i] ?? '', 16) || 0)]),
  )
}
