import type { AgentRecord } from '../../protocol/read-model.ts'
import type { Table } from '../../tables/core/table.ts'
import { osTable } from '../../tables/host/inventory.ts'
import { clagTable } from '../../tables/l2/clag.ts'
import { linkTable } from '../../tables/link/link.ts'
import { linkDetailsTable } from '../../tables/link/link-details.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { evpnTable } from '../../tables/routing/evpn.ts'

/** They show of a vendor's device what its links would show on Linux, and how it counts an MTU. */
export const POLLED_LINK_TABLES: readonly Table[] = [linkDetailsTable, evpnTable, osTable]

/** Adds what completes a device's links, and finds its MLAG peer. A network of agents reads no more. */
export function addPolledTables(tables: readonly Table[], agents: readonly AgentRecord[]): readonly Table[] {
  if (!tables.includes(linkTable)) return tables
  const isProvided = ({ name }: Table) =>
    agents.some(({ info }) => info.device !== undefined && !info.notProvided?.includes(name))
  const added = [...POLLED_LINK_TABLES, ...(tables.includes(clagTable) ? [lldpTable] : [])].filter(isProvided)
  return [...new Set([...tables, ...added])]
}
