import { fieldColumn, toColumns } from '../core/columns.ts'
import { COMMON_QUERY_USAGE } from '../core/filters.ts'
import { type Column, changesOnly, type Table, type TableChange } from '../core/table.ts'

/**
 * The values of `drops`, which is null without a counter. `all`: the filter dropped packets in a sampling
 * interval and has passed none since, or is a qdisc that is set to drop everything. `some`: it dropped
 * packets in the last five minutes.
 */
export type DropExtent = 'all' | 'some' | 'none'

/** The `name` of a `tc` or `tcx` row for the eBPF programs of a hook. */
export const EBPF_PROGRAM = 'eBPF program'
/** Cilium, and Calico's eBPF data plane, make these interfaces. */
export const EBPF_DATA_PLANE_INTERFACES: readonly string[] = ['cilium_host', 'bpfin.cali']

const dropped: Column = {
  header: 'Dropped',
  cell: ({ row }) => (row.dropped ? `${row.dropped}+` : String(row.dropped ?? '-')),
}

/**
 * Everything that can drop packets regardless of the forwarding tables: the base chains of nftables and
 * iptables that can drop, tc filters, XDP and tcx programs, SONiC's ASIC, configured qdiscs, and default
 * qdiscs while they drop.
 * A null `interface` means all. `dropped` is the drop counter, rounded down to a power of ten.
 * `lossPercent` is set, in coarse steps, while a queue or a policer keeps dropping a part of its packets.
 */
export const packetFilterTable: Table = {
  name: 'filter',
  fields: ['kind', 'name', 'interface', 'hook', 'family', 'drops', 'dropped', 'lossPercent'],
  types: { integer: ['dropped', 'lossPercent'] },
  formats: { dropped: 'at-least', lossPercent: 'percent' },
  omittedFromSql: ['lossPercent'],
  keys: ['kind', 'name', 'interface', 'hook'],
  shows: [
    {
      name: 'filters',
      usage: `show filters ${COMMON_QUERY_USAGE}`,
      summary: 'Packet filters and queues that can drop packets, and whether they do',
      columns: toColumns(
        ...['Hostname', 'Kind', 'Name', fieldColumn('Interface', 'interface', 'all'), 'Hook', 'Family'],
        ...['Drops?', dropped, 'Last Changed'],
      ),
    },
  ],
  isMeasurementChange: (change) =>
    changesOnly(change, ['drops', 'dropped', 'lossPercent']) || isDefaultQdiscListing(change),
}

/** The kinds that the kernel attaches by itself. A configured one is also a line of the `config` table. */
const DEFAULT_QDISCS: readonly unknown[] = [
  'mq',
  'pfifo_fast',
  'pfifo',
  'fq',
  'fq_codel',
  'fq_pie',
  'codel',
  'sfq',
  'cake',
]

/** A default qdisc has a row only while it drops. */
function isDefaultQdiscListing({ before, after }: TableChange): boolean {
  if (before && after) return false
  const { kind, name, drops } = (before ?? after)!
  return kind === 'qdisc' && DEFAULT_QDISCS.includes(name) && (drops === 'some' || drops === 'all')
}
