import {
  type Evidence,
  joinPhrases,
  type Link,
  linkPort,
  linkQuery,
  linkSearch,
  listPhrases,
  listUnique,
  type Phrase,
  phrase,
} from './finding.ts'
import type { InterfaceRef, LldpRow, MacRow, SearchReader } from './reader.ts'

/**
 * What a bridge entry says about a MAC address, the most telling first. `indirect` is a port with another
 * device in between, such as a hypervisor or a switch without an agent. `adjacent` faces a bridge that has
 * the address itself, which can be a host or another switch. `unverified` has no LLDP neighbor, so it may be
 * an access port or an uplink. It is `transit` if LLDP shows that the access port is another one.
 */
const ROLES = ['access', 'indirect', 'unverified', 'adjacent', 'own', 'uplink', 'transit', 'remote'] as const

interface MacEntry extends MacRow {
  readonly role: (typeof ROLES)[number]
  /** The LLDP neighbor on the port. */
  readonly peer?: string | undefined
}

export interface MacLocation {
  readonly mac: string
  readonly entries: readonly MacEntry[]
  /** Such as `attached to leaf03 swp3, VLAN 10, VNI 10`. Empty if no entry tells. */
  readonly attachment: Phrase
}

/** Limits the requests per host, owner or MAC address in one search. */
export const MAX_LOOKUPS = 4

const toPort = ({ hostname, egressPort }: MacRow): InterfaceRef => ({ hostname, interface: egressPort })
const isLearned = ({ origin, remote }: MacRow) => !origin && !remote
export const isEdge = ({ role }: MacEntry) => ['access', 'indirect', 'unverified'].includes(role)

/** Finds the port at which a MAC address enters the network. */
export async function locateMac(
  mac: string,
  owners: readonly InterfaceRef[],
  reader: SearchReader,
): Promise<MacLocation> {
  const rows = await reader.read('macs', { mac })
  const learning = listUnique(rows.filter(isLearned).map(({ hostname }) => hostname))
  const cables = await readCables(learning, reader)
  const entries = classifyEntries(rows, cables, owners)
  return { mac, entries, attachment: await describeAttachment(entries, owners, reader) }
}

/** Reads the LLDP neighbors of the hosts. A bond has those of its members. */
async function readCables(hostnames: readonly string[], reader: SearchReader): Promise<LldpRow[]> {
  // Without VXLAN, every switch learns the address, and one query of all hosts is cheaper.
  const scopes = hostnames.length > MAX_LOOKUPS ? [{}] : hostnames.map((hostname) => ({ hostname }))
  const readScope = async (scope: Link['params']) => {
    const [lldp, bonds] = await Promise.all([
      reader.read('lldp', scope),
      reader.read('interfaces-type', { ...scope, type: 'bond' }),
    ])
    const byHost = Map.groupBy(lldp, ({ hostname }) => hostname)
    const bonded = bonds.flatMap((bond) =>
      (byHost.get(bond.hostname) ?? [])
        .filter((cable) => bond.members.includes(cable.interface))
        .map((cable) => ({ ...cable, interface: bond.interface })),
    )
    return [...lldp, ...bonded]
  }
  return (await Promise.all(scopes.map(readScope))).flat()
}

function classifyEntries(
  rows: readonly MacRow[],
  cables: readonly LldpRow[],
  owners: readonly InterfaceRef[],
): MacEntry[] {
  const cablesByPort = Map.groupBy(cables, (cable) => `${cable.hostname} ${cable.interface}`)
  const forwarders = new Set(rows.filter(({ origin }) => !origin).map(({ hostname }) => hostname))
  const ownerHosts = new Set(owners.map(({ hostname }) => hostname))
  const owningBridges = new Set(rows.filter(({ origin }) => origin).map(({ hostname }) => hostname))
  const entries = rows.map((row): MacEntry => {
    if (!isLearned(row)) return { ...row, role: row.origin ? 'own' : 'remote' }
    const peers = cablesByPort.get(`${row.hostname} ${row.egressPort}`) ?? []
    const bridge = peers.find(({ peerHostname }) => owningBridges.has(peerHostname))
    if (bridge) return { ...row, role: 'adjacent', peer: bridge.peerHostname }
    const direct = peers.find(
      (cable) => ownerHosts.has(cable.peerHostname) || cable.peerPortId === row.macAddress,
    )
    if (direct) return { ...row, role: 'access', peer: direct.peerHostname }
    if (peers.length === 0) return { ...row, role: 'unverified' }
    const forwarder = peers.find(({ peerHostname }) => forwarders.has(peerHostname))
    return { ...row, role: forwarder ? 'uplink' : 'indirect', peer: (forwarder ?? peers[0]!).peerHostname }
  })
  // If LLDP confirms the access port, the other devices are switches on the way to it.
  const isConfirmed = entries.some(({ role }) => role === 'adjacent' || role === 'access')
  return entries
    .map((entry): MacEntry => {
      if (!isConfirmed || entry.role === 'access' || !isEdge(entry)) return entry
      return { ...entry, role: entry.role === 'indirect' ? 'uplink' : 'transit' }
    })
    .sort((a, b) => ROLES.indexOf(a.role) - ROLES.indexOf(b.role))
}

async function describeAttachment(
  entries: readonly MacEntry[],
  owners: readonly InterfaceRef[],
  reader: SearchReader,
): Promise<Phrase> {
  const edges = entries.filter(isEdge)
  if (edges.length > 0) {
    const byPort = Map.groupBy(edges, (entry) => linkPort(toPort(entry)).text)
    const ports = [...byPort.values()].map(([entry]) => {
      const { role, peer } = entry!
      const isNamed = peer !== undefined && (role === 'indirect' || owners.length === 0)
      return phrase`${linkPort(toPort(entry!))}${isNamed ? ` (${role === 'indirect' ? 'through' : 'neighbor'} ${peer})` : ''}`
    })
    const segments = await Promise.all(
      edges.slice(0, MAX_LOOKUPS).map((entry) => describeSegment(entry, reader)),
    )
    const distinct = [...new Map(segments.map((segment) => [JSON.stringify(segment), segment])).values()]
    const more = listUnique(edges.map(({ vlan }) => vlan)).length > distinct.length ? 'more VLANs' : ''
    // Of several ports, one without LLDP may be the other half of an MLAG bond, or merely on the way.
    const isAmbiguous = ports.length > 1 && edges.some(({ role }) => role === 'unverified')
    const place = isAmbiguous
      ? phrase`learned on ${listPhrases(ports)} (the access port is unknown without LLDP)`
      : phrase`attached to ${listPhrases(ports)}`
    return joinPhrases([place, joinPhrases([...distinct, more], '; ')])
  }
  const adjacent = entries.filter(({ role }) => role === 'adjacent').map((entry) => linkPort(toPort(entry)))
  if (adjacent.length > 0) return phrase`learned on ${listPhrases(adjacent)}`
  if (owners.length > 0) return []
  const vteps = listUnique(entries.flatMap(({ vtep }) => vtep ?? []))
  return vteps.length > 0 ? phrase`behind VTEP ${listPhrases(vteps.map((vtep) => linkSearch(vtep)))}` : []
}

/** Names the VLAN and VNI of an entry. A bridge that is not VLAN-aware has the VNI of its VXLAN port. */
async function describeSegment({ hostname, vlan, bridge }: MacRow, reader: SearchReader): Promise<Phrase> {
  const [vxlans, links] = await Promise.all([
    reader.read('vxlan', { hostname }),
    reader.read('interfaces', { hostname }),
  ])
  const isInBridge = (name: string) => links.some((link) => link.interface === name && link.master === bridge)
  const vni = vxlans.find((row) => isInBridge(row.interface) && (vlan === null || row.vlan === vlan))?.vni
  return joinPhrases([
    vlan === null ? `bridge ${bridge}` : linkSearch(`vlan ${vlan}`, `VLAN ${vlan}`),
    vni === undefined ? '' : linkSearch(`vni ${vni}`, `VNI ${vni}`),
  ])
}

/** Names the LLDP neighbors of an interface, or of the ports below it. Empty if it has none. */
export async function describeCabling(
  { hostname, interface: name }: InterfaceRef,
  reader: SearchReader,
): Promise<Phrase> {
  const [cables, links] = await Promise.all([
    readCables([hostname], reader),
    reader.read('interfaces', { hostname }),
  ])
  const parent = links.find((link) => link.interface === name)?.parent
  const peers = cables.filter((cable) => cable.interface === name || cable.interface === parent)
  return peers.length === 0 ? [] : phrase`cabled to ${listPhrases(peers.map(linkPeer))}`
}

export const linkPeer = ({ peerHostname, peerInterface }: LldpRow) =>
  linkPort({ hostname: peerHostname, interface: peerInterface })

function describeRole({ role, peer, vtep }: MacEntry): Phrase {
  if (role === 'remote') return vtep === null ? ['Remote'] : phrase`Remote, behind VTEP ${linkSearch(vtep)}`
  const labels = {
    access: 'Access port',
    indirect: `Edge port, through ${peer}`,
    unverified: 'Access port or uplink: no LLDP neighbor',
    transit: 'Learned on a port without an LLDP neighbor',
    adjacent: `Link to the owner, ${peer}`,
    own: 'Own address',
    uplink: `Uplink, toward ${peer}`,
  }
  return [labels[role]]
}

export const toMacEvidence = ({ mac, entries }: MacLocation): Evidence => ({
  title: `Bridge entries for ${mac}`,
  headers: ['Port', 'Role', 'VLAN or bridge'],
  rows: entries.map((entry) => [
    linkPort(toPort(entry)),
    describeRole(entry),
    entry.vlan ?? entry.bridge ?? '',
  ]),
  source: linkQuery('macs', { mac }),
})
