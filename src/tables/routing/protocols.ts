import type { Table } from '../core/table.ts'
import { bgpTable } from './bgp.ts'
import { isisTable } from './isis.ts'
import { ospfTable } from './ospf.ts'
import { ripTable } from './rip.ts'

/** A node with a row in one of these tables is a router. */
export const ROUTING_PROTOCOL_TABLES: readonly Table[] = [bgpTable, ospfTable, isisTable, ripTable]
