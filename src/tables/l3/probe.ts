import { fieldColumn, toColumns } from '../core/columns.ts'
import { formatVrfSuffix } from '../core/event-builder.ts'
import { COMMON_QUERY_USAGE, createNameFilter, getStringArgument, matchesFilter } from '../core/filters.ts'
import type { Column, QueryArguments, StoredRow, Table } from '../core/table.ts'

/** `unknown` is a pair that has never answered, which a firewall may be meant to block. */
export const PROBE_STATES = ['ok', 'lossy', 'down', 'unknown'] as const

/** What extra requests have confirmed: lasting `loss`, or that only `large-packets` are lost. */
export type ProbeImpairment = 'loss' | 'large-packets'

const LOSS_STEPS_PERCENT = [5, 10, 25, 50, 75]

/** Rounds a confirmed loss down to a step, but not below the first. */
export const toLossStep = (percent: number): number =>
  LOSS_STEPS_PERCENT.findLast((step) => step <= percent) ?? LOSS_STEPS_PERCENT[0]!

const lossColumn: Column = {
  header: 'Loss',
  field: 'lossPercent',
  cell: ({ row: { lossPercent, impairment, mtu } }) =>
    typeof lossPercent === 'number'
      ? `${lossPercent}%${impairment === 'large-packets' ? ` at ${mtu} bytes` : ''}`
      : '-',
}
const rttColumn: Column = {
  header: 'RTT',
  field: 'rttMs',
  cell: ({ row }) => (typeof row.rttMs === 'number' ? `<${row.rttMs} ms` : '-'),
}

/**
 * The results of an agent's ICMP echo probes, one row per pair of addresses. `kind` is the role of the
 * target: `gateway`, `host`, `loopback` or `vtep`. A gateway has no `targetHostname`, and a link-local one
 * has a zone (`fe80::1%eth0`). `lossPercent` and `rttMs`, an upper bound, move in coarse steps. `mtu` is the
 * largest packet that has been answered. With the `impairment` `large-packets`, the loss is at this size.
 */
export const probeTable: Table = {
  name: 'probe',
  fields: [
    'vrf',
    'source',
    'target',
    'targetHostname',
    'kind',
    'state',
    'lossPercent',
    'rttMs',
    'impairment',
    'mtu',
  ],
  types: { integer: ['lossPercent', 'rttMs', 'mtu'] },
  omittedFromSql: ['impairment', 'mtu'],
  formats: { lossPercent: 'percent', rttMs: 'milliseconds-at-most' },
  keys: ['vrf', 'source', 'target'],
  shows: [
    {
      name: 'probes',
      usage: `show probes [<probe-target>] [state <probe-state>] [vrf <vrf>] ${COMMON_QUERY_USAGE}`,
      summary: 'results of the pings that agents send to their gateways and to each other',
      columns: toColumns(
        ...['Hostname', 'VRF', 'Source', 'Target', fieldColumn('Target Host', 'targetHostname', '-')],
        ...['Kind', 'State', lossColumn, rttColumn, 'Last Changed'],
      ),
      filter: buildFilter,
    },
  ],
  displayName: (row) => `${row.source} to ${row.target}${formatVrfSuffix(String(row.vrf))}`,
  // All of a probe is a measurement, except that a pair stops or starts being down.
  isMeasurementChange: ({ before, after }) => (before?.state === 'down') === (after?.state === 'down'),
}

function buildFilter(args: QueryArguments): (stored: StoredRow) => boolean {
  const target = createNameFilter(args, 'probe-target')
  const vrf = createNameFilter(args, 'vrf')
  const state = getStringArgument(args, 'probe-state')
  return ({ row }) =>
    [row.target, row.targetHostname].some(target) && vrf(row.vrf) && matchesFilter(state, String(row.state))
}

/** `lossy` means that a recent probe has failed, and `refused` that the connection is reset. */
export const FLOW_PROBE_STATES = ['ok', 'lossy', 'refused', 'down'] as const
export type FlowProbeState = (typeof FLOW_PROBE_STATES)[number]

/** The results of the probes that intent rules ask for, which `show flows` has. A ping has no `port`. */
export const flowProbeTable: Table = {
  name: 'flow-probe',
  fields: ['vrf', 'source', 'target', 'port', 'state'],
  types: { integer: ['port'] },
  keys: ['vrf', 'source', 'target', 'port'],
  shows: [],
}
