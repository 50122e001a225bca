/** How far the rows of a polled device lag behind the device. */

import { isRecent } from '../../protocol/core/recency.ts'
import { POLL_INTERVALS_MS } from '../../protocol/poller/poll-status.ts'
import type { Table } from '../../tables/core/table.ts'
import { linkTable } from '../../tables/link/link.ts'
import { bgpTable } from '../../tables/routing/bgp.ts'
import { ospfTable } from '../../tables/routing/ospf.ts'
import type { NetworkState } from './network-state.ts'

const STATE_TABLES: readonly Table[] = [linkTable, bgpTable, ospfTable]
/** Allows for the poll itself, and for the device's own convergence. */
const POLL_MARGIN_MS = 15_000

/** After this long, all tables of a polled device show the effects of a change elsewhere. */
export const SAMPLING_LAG_MS = POLL_INTERVALS_MS.tables + POLL_MARGIN_MS

/** A change to a polled device's table happened up to this long before its recorded time. */
export const getSamplingIntervalMs = (table: Table): number =>
  STATE_TABLES.includes(table) ? POLL_INTERVALS_MS.state : POLL_INTERVALS_MS.tables

/** True if a node is polled, and may not have been read since a change at this time. */
export const mayLagBehind = (snapshot: NetworkState, hostname: string, eventTime: number): boolean =>
  snapshot.isPolled(hostname) && isRecent(eventTime, snapshot.at, SAMPLING_LAG_MS)
