import type { ParsedChange } from '../../../history/read/parsed-change.ts'
import { SKEW_MS } from '../../../protocol/alerts/timing.ts'
import type { StoredRow } from '../../../tables/core/table.ts'
import { LAYERS, type Layer } from './layers.ts'

export const formatPort = (hostname: string, name: unknown): string => `${hostname} ${name}`

/** The network after the failure. */
export interface Cabling {
  readonly neighbors: readonly StoredRow[]
  /** Returns the far end of an LLDP row, as `formatPort` does. */
  findFarEnd(neighbor: StoredRow): string | undefined
}

/** Maps each end of a cable to the other. A cable that is down is known only from the changes. */
export function indexCables(
  { neighbors, findFarEnd }: Cabling,
  changes: readonly ParsedChange[],
): Map<string, string> {
  const lost = changes.flatMap(({ table, before }) => (table.name === 'lldp' && before) || [])
  const cables = new Map<string, string>()
  for (const neighbor of [...neighbors, ...lost]) {
    const near = formatPort(neighbor.hostname, neighbor.row.interface)
    const far = findFarEnd(neighbor)
    if (far !== undefined) cables.set(near, far).set(far, near)
  }
  // Without LLDP, the far end is the port of another node that was shut at the same moment.
  const listDown = (field: string) =>
    changes.filter(
      ({ hostname, table, before, after }) =>
        table.name === 'link' &&
        before?.row[field] === 'up' &&
        after?.row[field] === 'down' &&
        PHYSICAL_TYPES.includes(after.row.type) &&
        !cables.has(formatPort(hostname, after.row.interface)),
    )
  const shut = listDown('adminState')
  for (const { hostname, after, changed } of listDown('state')) {
    const far = shut.find(
      (other) => other.hostname !== hostname && Math.abs(other.changed - changed) < SKEW_MS,
    )
    if (far)
      cables.set(
        formatPort(hostname, after!.row.interface),
        formatPort(far.hostname, far.after!.row.interface),
      )
  }
  return cables
}

/** Any other interface goes down because of one of these. */
const PHYSICAL_TYPES: readonly unknown[] = ['swp', 'eth']
/** Ports lose their carrier when one of these stops. */
const PORT_SERVICES: readonly unknown[] = ['switchd', 'clagd']

/**
 * Returns true for an edit of one of these ports or its session, or for the loss of its carrier.
 * @param names the interfaces and addresses in the row's key
 */
export function isChangeToPort(
  { hostname, table, before, after }: ParsedChange,
  layer: Layer,
  names: readonly string[],
  ports: ReadonlySet<string>,
): boolean {
  const { row } = (after ?? before)!
  if (layer === 'service')
    return (
      PORT_SERVICES.includes(row.service) &&
      ports.values().some((port) => port.startsWith(formatPort(hostname, '')))
    )
  const isCarrier = layer === 'link' && table.name === 'link' && PHYSICAL_TYPES.includes(row.type)
  if (!isCarrier && LAYERS.indexOf(layer) > LAYERS.indexOf('service')) return false
  const objects = table.name === 'config' ? names : [row.interface ?? row.peerName]
  return objects.some((name) => ports.has(formatPort(hostname, name)))
}
