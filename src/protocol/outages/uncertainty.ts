/** How far the recorded time of a change can be from the true one. The schedules are in collect/linux. */

import type { Row, TableChange } from '../../tables/core/table.ts'
import { AGENT_CYCLE_MS } from '../alerts/timing.ts'

/** An agent waits up to 250 ms for a burst of notifications to end, and then reads and sends the table. */
const REPORT_MS = 750
/** Agents report independently, so changes on two nodes that are this close can be logged in either order. */
export const ORDERING_MS = 250
/** The uncertainty of a change that the kernel announces. */
export const EVENT_UNCERTAINTY_MS = REPORT_MS + ORDERING_MS

const LEGACY_FILTER_POLL_MS = 8000
const FAST_POLL_MS = 5000

/** @param differs tells whether an existing row changed in a field */
type PollInterval = number | ((row: Row, differs: (field: string) => boolean) => number)

const isLegacyFilter = ({ kind }: Row) => kind === 'iptables' || kind === 'ebtables'

/** By table name; 0 if a notification triggers the read. Other tables are read every other cycle. */
const POLL_INTERVALS_MS: Readonly<Record<string, PollInterval>> = {
  address: 0,
  link: 0,
  lldp: 0,
  mac: 0,
  neighbor: 0,
  route: 0,
  rule: 0,
  stp: 0,
  tunnel: 0,
  vlan: 0,
  vxlan: 0,
  forwarding: (_, differs) => (differs('arpIgnore') ? AGENT_CYCLE_MS : 0),
  ruleset: (row) => (isLegacyFilter(row) ? LEGACY_FILTER_POLL_MS : row.type === 'set' ? AGENT_CYCLE_MS : 0),
  filter(row, differs) {
    // Drops show in the difference between two samples of a counter.
    if (differs('drops')) return 2 * (row.kind === 'qdisc' ? FAST_POLL_MS : AGENT_CYCLE_MS)
    return isLegacyFilter(row) ? LEGACY_FILTER_POLL_MS : 0
  },
  wireguard: FAST_POLL_MS,
  config: 10_000,
  ...Object.fromEntries(
    ['bfd', 'bgp', 'clag', 'isis', 'ospf', 'rip', 'vrrp'].map((name) => [name, AGENT_CYCLE_MS]),
  ),
}

/**
 * Returns the uncertainty of the time of a change to a table, in ms.
 * @param change tells the polled parts of a table that is otherwise event-driven, such as legacy iptables
 */
export function getUncertaintyMs(
  table: string,
  { before, after }: Partial<Pick<TableChange, 'before' | 'after'>> = {},
): number {
  const interval = Object.hasOwn(POLL_INTERVALS_MS, table) ? POLL_INTERVALS_MS[table]! : 2 * AGENT_CYCLE_MS
  const differs = (field: string) => Boolean(before && after && before[field] !== after[field])
  const pollMs = typeof interval === 'number' ? interval : interval(after ?? before ?? {}, differs)
  return pollMs + EVENT_UNCERTAINTY_MS
}
