import { dropUnsetAddress } from '../../../tables/core/placeholders.ts'
import type { JsonObject, TableSource } from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { neighborTable } from '../../../tables/l3/neighbor.ts'
import { getString, getStringList } from '../core/json-getters.ts'
import { defineIncrementalTable, type IncrementalTableSpec } from '../core/linux-table.ts'
import {
  createInterfaceVrfLookup,
  interfaceSource,
  isMacAddress,
  parseInterfaces,
} from '../link/interface-source.ts'
import { noteNeighborState } from './neighbor-state.ts'

// `nud all` includes NOARP entries, which is the state of neighbors learned through EVPN.
const source: TableSource = {
  kind: 'netlink',
  argv: ['ip', '-d', '-j', 'neigh', 'show', 'nud', 'all'],
  triggers: [],
  objectKind: 'neighbor',
  requiredFields: ['dst', 'dev'],
}
const sources: readonly TableSource[] = [source, interfaceSource]

const incremental: IncrementalTableSpec = {
  dependsOn: 'link',
  groupKey: (item) => `${getString(item, 'dst')} ${getString(item, 'dev')}`,
  applyEvent: (_, { op, item }) => (op === 'gone' ? [] : [item]),
  createRowBuilder: (outputs) => {
    const vrf = createInterfaceVrfLookup(parseInterfaces(outputs[1] ?? '[]'))
    return (_, items) => items.flatMap((item) => toNeighborRows(item, vrf))
  },
}

export const linuxNeighborTable = defineIncrementalTable(neighborTable, incremental, {
  sources,
  requiredSource: 1,
})

function toNeighborRows(item: JsonObject, vrf: (name: string) => string): Row[] {
  const ipAddress = getString(item, 'dst')!
  const dev = getString(item, 'dev')!
  const macAddress = dropUnsetAddress(getString(item, 'lladdr'))
  const states = getStringList(item, 'state')
  noteNeighborState(ipAddress, dev, states)
  const remote = 'extern_learn' in item
  // FAILED and INCOMPLETE entries can keep an old address. Multicast and loopback entries are NOARP. On an
  // NHRP tunnel, the link-layer address is an IP address.
  const isResolved =
    macAddress !== null &&
    isMacAddress(macAddress) &&
    !states.some((state) => state === 'FAILED' || state === 'INCOMPLETE')
  if (!isResolved || (states.includes('NOARP') && !remote)) return []
  return [{ ipAddress, interface: dev, macAddress, vrf: vrf(dev), remote }]
}
