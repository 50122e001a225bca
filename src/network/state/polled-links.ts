import { type Row, type StoredRow, toListItems } from '../../tables/core/table.ts'
import { isBondType } from '../../tables/link/link.ts'

/** The name of the bridge that the model gives to a polled switch. Messages leave it out. */
export const IMPLICIT_BRIDGE = '-'

/**
 * Adds what the model needs and a device does not report: a bridge that joins the ports, the VTEP and the
 * VLAN interfaces, and the active members of a bond.
 */
export function completePolledLinks(links: readonly StoredRow[]): readonly StoredRow[] {
  const byName = new Map(links.map(({ row }) => [row.interface, row]))
  const isLoose = (row: Row) => toListItems(row.vlans).length > 0 && !byName.has(row.master!)
  const isSwitched = (row: Row) =>
    (isLoose(row) && row.type !== 'vlan' && row.type !== 'bridge') ||
    (row.type === 'vxlan' && typeof row.vtep === 'string' && !byName.has(row.master!))
  const port = links.find(({ row }) => isSwitched(row))
  const complete = (row: Row): Row => ({
    ...row,
    ...(isSwitched(row) && { master: IMPLICIT_BRIDGE }),
    ...(port && row.type === 'vlan' && !byName.has(row.parent!) && toListItems(row.vlans).length === 1
      ? { parent: IMPLICIT_BRIDGE }
      : {}),
    // The list may be older than the state of the members.
    ...(isBondType(row.type) && {
      active: toListItems(row.active ?? row.members).filter((name) => byName.get(name)?.state === 'up'),
    }),
  })
  const completed = links.map((stored) => ({ ...stored, row: complete(stored.row) }))
  if (!port) return completed
  const row: Row = {
    ...Object.fromEntries(Object.keys(port.row).map((field) => [field, null])),
    ...{ interface: IMPLICIT_BRIDGE, type: 'bridge', state: 'up', adminState: 'up', vrf: 'default' },
    ...{ members: [], vlans: [], active: [] },
  }
  return [...completed, { ...port, agentTime: 0, row }]
}
