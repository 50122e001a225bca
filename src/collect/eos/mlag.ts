import { clagTable } from '../../tables/l2/clag.ts'
import { buildRows, toSortedSet } from '../vendors/rows.ts'
import { getAt, requireValue, toEntries, toIp, toMac, toObject, toText } from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import type { EosOutputs } from './commands.ts'
import { listKnownInterfaces, toInterfaceName } from './interfaces.ts'
import { parseLldp } from './links.ts'

const toRole = (value: unknown) => (value === 'primary' || value === 'secondary' ? value : undefined)

/** MLAG knows its peer only by address, so LLDP supplies the name. */
function findPeerName(outputs: EosOutputs, peerLink: string | undefined): string | undefined {
  if (!peerLink || !getAt(outputs.lldp, 'lldpNeighbors')) return undefined
  const members = listKnownInterfaces(outputs).filter(({ bond }) => bond === peerLink)
  const ports: unknown[] = [peerLink, ...members.map(({ name }) => name)]
  const neighbors = parseLldp(outputs).rows.filter((row) => ports.includes(row.interface))
  return toSortedSet(neighbors.map((row) => String(row.peerHostname)))[0]
}

export function parseMlag(outputs: EosOutputs): ParsedRows {
  const mlag = toObject(outputs.mlag)
  const state = requireValue(toText(mlag.state), '"state"')
  const domain = toText(mlag.domainId)
  const peerInterface = toInterfaceName(mlag.peerLink)
  if (state === 'disabled' && !(domain && peerInterface)) return { rows: [] }
  const bonds = toEntries(getAt(outputs.mlagInterfaces, 'interfaces')).flatMap(([, entry]) => {
    const { localInterface, localInterfaceStatus, status } = toObject(entry)
    const name = toInterfaceName(localInterface)
    const group = status === 'active-full' ? 'dual' : localInterfaceStatus === 'up' ? 'single' : 'down'
    return name ? { group, text: group === 'down' ? `${name} ${toText(status) ?? 'down'}` : name } : []
  })
  const list = (group: string) =>
    toSortedSet(bonds.filter((bond) => bond.group === group).map(({ text }) => text))
  const isUp = state === 'active' && mlag.negStatus === 'connected' && (mlag.peerLinkStatus ?? 'up') === 'up'
  const vtep = listKnownInterfaces(outputs).find(({ type }) => type === 'vxlan')
  return buildRows(clagTable, [mlag], () => ({
    // A pair that has never formed has no system ID.
    sysMac: requireValue(toMac(mlag.systemId) ?? domain, '"systemId"'),
    role: toRole(getAt(mlag.detail, 'mlagState')),
    state: isUp ? 'up' : 'down',
    peer: findPeerName(outputs, peerInterface) ?? toIp(mlag.peerAddress),
    peerRole: toRole(getAt(mlag.detail, 'peerMlagState')),
    peerInterface,
    peerIp: toIp(mlag.peerAddress),
    anycastIp: toIp(vtep?.fields.srcIpAddr),
    ...{ dual: list('dual'), single: list('single'), down: list('down') },
  }))
}
