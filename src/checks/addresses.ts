import { containsSubnet, type IpPrefix, parsePrefix, toNetworkAddress } from '../base/text/net/ip.ts'
import { isManagementPort } from '../base/text/net/management-port.ts'
import { LinkMemory } from '../network/cabling/link-memory.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import { trackByHost } from '../network/state/result-cache.ts'
import { checkSpecs } from '../protocol/query/check-specs.ts'
import type { IntentRule } from '../settings/intent/schema.ts'
import { type Row, type StoredRow, toListItems } from '../tables/core/table.ts'
import { clagTable } from '../tables/l2/clag.ts'
import { addressTable as table } from '../tables/l3/address.ts'
import { isBondType, isCabledPort, linkTable, MAX_STACK_DEPTH } from '../tables/link/link.ts'
import { linkDetailsTable } from '../tables/link/link-details.ts'
import { lldpTable } from '../tables/link/lldp.ts'
import { evaluateRows, NOT_PROVIDED } from './engine/row-tests.ts'
import {
  type AddressRole,
  classifyAddress,
  listClaimedAddresses,
  SHARED_ADDRESS_TABLES,
  toBareAddress,
} from './engine/shared-addresses.ts'
import { type CheckDefinition, type CheckTest, NODE_SUMMARY_COUNTERS } from './engine/types.ts'

const TUNNEL = 'tunnel'

/**
 * Returns a key that intentional duplicates share. An anycast gateway has the same MAC address on every node,
 * and an MLAG pair's anycast VTEP address is the local end of its tunnels.
 */
function findAnycastKey(
  snapshot: NetworkState,
  hostname: string,
  row: Row,
  listFarEnds: FarEndLookup,
): string | undefined {
  if (snapshot.findRows(linkTable, hostname, 'vtep', toBareAddress(row)).length > 0) return TUNNEL
  const gateway = findGatewayDetails(snapshot, hostname, row)
  if (typeof gateway?.anycastMac === 'string') return gateway.anycastMac
  const link = snapshot.findLink(hostname, row.interface)
  if (typeof link?.macAddress !== 'string' || isHostAttachment(snapshot, hostname, link, row, listFarEnds))
    return undefined
  return link.macAddress
}

/** Returns the `link-details` of a vendor's interface, if the address is its anycast gateway. */
function findGatewayDetails(snapshot: NetworkState, hostname: string, row: Row): Row | undefined {
  if (!snapshot.isPolled(hostname)) return undefined
  const details = snapshot.findRows(linkDetailsTable, hostname, 'interface', row.interface)[0]?.row
  return toListItems(details?.anycastAddresses).includes(toBareAddress(row)) ? details : undefined
}

/**
 * True for an address in a LAN whose MAC address is known. MLAG pairs reuse the small subnets that join their
 * two switches.
 */
function isKnownGateway(snapshot: NetworkState, { hostname, row }: StoredRow): boolean {
  const subnet = parsePrefix(String(row.address))
  const link = snapshot.findLink(hostname, row.interface)
  if (!subnet || subnet.length >= (subnet.version === 4 ? 29 : 125)) return false
  if (!['vlan', 'macvlan'].includes(String(link?.type)) || INTERNAL_INTERFACE.test(String(row.interface)))
    return false
  if (!snapshot.isPolled(hostname)) return true
  const gateway = findGatewayDetails(snapshot, hostname, row)
  return (
    snapshot.rows(linkDetailsTable, hostname) !== undefined &&
    (gateway?.anycastMac ?? (gateway ? null : link?.macAddress)) != null
  )
}

/**
 * True if the interface attaches a host to a network, so that an equal MAC address means a cloned machine.
 * A gateway is a macvlan, or a bridge with a tunnel, a peerlink or switch ports. An LLDP neighbor shows that
 * the port is not behind a hypervisor's NAT, where all guests look alike.
 */
function isHostAttachment(
  snapshot: NetworkState,
  hostname: string,
  link: Row,
  { address }: Row,
  listFarEnds: FarEndLookup,
): boolean {
  const isSwitch =
    snapshot.findRows(linkTable, hostname, 'type', 'vxlan').length > 0 &&
    link.type !== 'eth' &&
    !isBondType(link.type)
  if (
    isSwitch ||
    snapshot.isPolled(hostname) ||
    link.type === 'macvlan' ||
    snapshot.rows(clagTable, hostname)?.length
  )
    return false
  return listFarEnds(link, 0)
    .values()
    .some((peer) => peer === HOST_PORT || snapshot.findRows(table, peer, 'address', address).length > 0)
}

const HOST_PORT = Symbol('a cabled port that is not a switch port')
type FarEnds = ReadonlySet<string | typeof HOST_PORT>
type FarEndLookup = (port: Row | undefined, depth: number) => FarEnds

/** Returns a lookup of the nodes that are cabled to the ports below an interface. */
function createFarEndLookup(snapshot: NetworkState, hostname: string): FarEndLookup {
  const known = new Map<Row, FarEnds>()
  const findEnds = (port: Row, depth: number): FarEnds => {
    const [neighbor] = snapshot.findRows(lldpTable, hostname, 'interface', port.interface)
    if (neighbor) {
      const peer = port.type === 'swp' ? snapshot.peers.resolveHost(neighbor.row) : HOST_PORT
      return new Set(peer === undefined ? [] : [peer])
    }
    if (port.type === 'vlan') return listEnds(snapshot.findLink(hostname, port.parent), depth + 1)
    const members = snapshot.findRows(linkTable, hostname, 'master', port.interface)
    return new Set(members.flatMap(({ row }) => (isCabledPort(row) ? [...listEnds(row, depth + 1)] : [])))
  }
  const listEnds: FarEndLookup = (port, depth) => {
    if (!port || depth > MAX_STACK_DEPTH) return new Set()
    // The empty set ends a cycle.
    if (!known.has(port)) known.set(port, new Set()).set(port, findEnds(port, depth))
    return known.get(port)!
  }
  return listEnds
}

/** Undefined unless both report their pair. Without clagd, another mechanism may pair the nodes. */
function areMlagPeers(snapshot: NetworkState, ...hostnames: [string, string]): boolean | undefined {
  const [first, second] = hostnames.map((hostname) => snapshot.rows(clagTable, hostname)?.[0]?.row.sysMac)
  return first === undefined || second === undefined ? undefined : first === second
}

/**
 * A device may not report the virtual MAC address of a gateway, nor what a loopback address is for, and it
 * lists the addresses that join its own cards, which are alike on all devices of a make.
 */
function mayShareByDesign(snapshot: NetworkState, ...owners: [StoredRow, StoredRow]): boolean {
  if (!owners.some(({ hostname }) => snapshot.isPolled(hostname))) return false
  if (owners.every((owner) => mayBeBehindNat(snapshot, owner))) return true
  if (owners.some((owner) => isUnplugged(snapshot, owner) || isOnHiddenInterface(snapshot, owner)))
    return true
  if (owners.every((owner) => isMlagPeering(snapshot, owner)))
    return areMlagPeers(snapshot, owners[0].hostname, owners[1].hostname) !== true
  if (owners.every((owner) => isKnownGateway(snapshot, owner))) return false
  return owners.every(({ hostname, row }) => {
    const link = snapshot.findLink(hostname, row.interface) ?? {}
    if (snapshot.isPolled(hostname) && INTERNAL_INTERFACE.test(String(row.interface))) return true
    return !isCabledPort(link) && !isCabledPort(snapshot.findLink(hostname, link.parent) ?? {})
  })
}

/** Agents hide their internal interfaces, but not always the addresses on them. */
const isOnHiddenInterface = (snapshot: NetworkState, { hostname, row }: StoredRow): boolean =>
  snapshot.isPolled(hostname, 'snmp') && !snapshot.findLink(hostname, row.interface)

/** A factory address stays on an unused port. */
const isUnplugged = (snapshot: NetworkState, { hostname, row }: StoredRow): boolean =>
  snapshot.isPolled(hostname) &&
  snapshot.findLink(hostname, row.interface)?.state === 'down' &&
  !LinkMemory.of(snapshot).hasBeenUp(hostname, String(row.interface))

/** True for an address over which only the two switches of an MLAG or vPC pair talk. */
function isMlagPeering(snapshot: NetworkState, { hostname, row }: StoredRow): boolean {
  if (snapshot.findRows(linkDetailsTable, hostname, 'interface', row.interface)[0]?.row.mlagPeering)
    return true
  const { peerIp, backupIp } = snapshot.rows(clagTable, hostname)?.[0]?.row ?? {}
  const subnet = parsePrefix(String(row.address))
  const peer = parsePrefix(String(peerIp ?? backupIp))
  return Boolean(subnet && peer && containsSubnet(subnet, peer)) && !isManagementPort(String(row.interface))
}

/** Virtual devices have one management address, each behind its own NAT. LLDP would show a real segment. */
function mayBeBehindNat(snapshot: NetworkState, { hostname, row }: StoredRow): boolean {
  const port = String(row.interface).replace(/\.0$/, '')
  return (
    snapshot.isPolled(hostname) &&
    isManagementPort(port) &&
    port !== 'eth0' &&
    snapshot.findRows(lldpTable, hostname, 'interface', port).length === 0
  )
}

/** Of Junos. */
const INTERNAL_INTERFACE = /^(bme\d|em\d|fxp[12]|jsrv)(\.|$)/

type Owner = StoredRow & { readonly key: string; readonly anycastKey: string | undefined }

/**
 * Adds an owner; calls must be grouped by host. Two entries with different anycast keys are enough per host,
 * since any other owner conflicts with one of them. This bounds the list if a host repeats an address 10,000
 * times.
 */
function addOwner(owners: Owner[], owner: Owner): void {
  const isSameHost = (other: Owner | undefined) => other?.hostname === owner.hostname
  const previous = owners.at(-2)
  const last = owners.at(-1)
  if (isSameHost(last) && (isSameHost(previous) || last!.anycastKey === owner.anycastKey)) return
  owners.push(owner)
}

const toKey = (row: Row) => `${row.vrf} ${toBareAddress(row)}`
const toSubject = (row: Row) => ({
  address: `${row.address}`,
  vrf: `${row.vrf}`,
  interface: `${row.interface}`,
})

/** Returns a test for the addresses that an `anycast` rule matches. */
function createDeclaredAnycastMatcher(rules: readonly IntentRule[]): (row: Row) => boolean {
  const toNetworkKey = (prefix: IpPrefix, vrf: unknown) =>
    `${prefix.version} ${toNetworkAddress(prefix)}/${prefix.length} ${vrf}`
  const declared = rules.flatMap(({ kind, targets, vrf = '' }) =>
    kind === 'anycast' ? targets.map((target) => ({ prefix: parsePrefix(target)!, vrf })) : [],
  )
  const keys = new Set(declared.map(({ prefix, vrf }) => toNetworkKey(prefix, vrf)))
  const lengths = [...new Set(declared.map(({ prefix }) => prefix.length))]
  return (row) => {
    const ip = keys.size > 0 ? parsePrefix(toBareAddress(row)) : undefined
    const covering = ip ? lengths.flatMap((length) => (length <= ip.length ? { ...ip, length } : [])) : []
    return covering.some(
      (prefix) => keys.has(toNetworkKey(prefix, '')) || keys.has(toNetworkKey(prefix, row.vrf)),
    )
  }
}

function createDuplicateTest(
  name: string,
  isIpv6: boolean,
  isDeclaredAnycast: (row: Row) => boolean,
): CheckTest {
  return {
    name,
    needs: [table, linkTable],
    createEvaluator(snapshot) {
      const getAddresses = trackAddresses(snapshot)
      const listOwn = (hostname: string) => getAddresses(hostname)[isIpv6 ? 'ipv6' : 'ipv4']
      const owners = new Map<string, Owner[]>()
      for (const hostname of snapshot.hostnames)
        for (const owner of listOwn(hostname))
          addOwner(owners.get(owner.key) ?? owners.set(owner.key, []).get(owner.key)!, owner)
      const isUnique = (hostname: string, address: Row) =>
        owners.get(toKey(address))?.every((owner) => owner.hostname === hostname) === true
      const roles = new Map<Owner, AddressRole>()
      const getRole = (owner: Owner) => {
        if (owner.anycastKey === TUNNEL) return 'own'
        if (!roles.has(owner))
          roles.set(
            owner,
            classifyAddress(snapshot, owner, (address) => isUnique(owner.hostname, address)),
          )
        return roles.get(owner)!
      }
      const isByDesign = (a: Owner, b: Owner) =>
        getRole(a) === 'hidden' ||
        getRole(b) === 'hidden' ||
        (getRole(a) === 'service' && getRole(b) === 'service')
      const contested = new Set<string>()
      // Comparing each owner of an anycast gateway with the others would be quadratic.
      for (const [key, all] of owners) {
        const { anycastKey = TUNNEL } = all[0]!
        const isGateway = anycastKey !== TUNNEL && all.every((owner) => owner.anycastKey === anycastKey)
        if (all.length > 1 && !isGateway) contested.add(key)
      }
      const findProblem = (self: Owner) => {
        const { hostname, row, key, anycastKey } = self
        if (!contested.has(key)) return undefined
        const isAnycast = (owner: Owner) =>
          anycastKey !== undefined &&
          owner.anycastKey === anycastKey &&
          !(anycastKey === TUNNEL && areMlagPeers(snapshot, hostname, owner.hostname) === false)
        // A conflict between an accepted and an unaccepted host is a failure of the latter alone.
        const conflicts = (owner: Owner) =>
          owner.hostname !== hostname &&
          (snapshot.isAccepted(owner.hostname) || !snapshot.isAccepted(hostname)) &&
          !isAnycast(owner) &&
          !isByDesign(self, owner)
        const other = owners
          .get(key)!
          .find((owner) => conflicts(owner) && !mayShareByDesign(snapshot, self, owner))
        if (isDeclaredAnycast(row)) return undefined
        if (!other) return owners.get(key)!.some(conflicts) ? NOT_PROVIDED : undefined
        return {
          reason: `duplicate address: also on ${other.hostname} ${other.row.interface}`,
          namedNodes: [other.hostname],
        }
      }
      return (hostname) => evaluateRows(listOwn(hostname), toSubject, findProblem)
    },
  }
}

const trackAddresses = trackByHost((snapshot, hostname) => {
  const listFarEnds = createFarEndLookup(snapshot, hostname)
  const owners = listClaimedAddresses(snapshot, hostname).map(
    (stored): Owner => ({
      ...stored,
      key: toKey(stored.row),
      anycastKey: findAnycastKey(snapshot, hostname, stored.row, listFarEnds),
    }),
  )
  const isIpv6 = ({ row }: Owner) => String(row.address).includes(':')
  return { ipv4: owners.filter((owner) => !isIpv6(owner)), ipv6: owners.filter(isIpv6) }
})

function createTests(rules: readonly IntentRule[]): CheckTest[] {
  const isDeclaredAnycast = createDeclaredAnycastMatcher(rules)
  return [
    createDuplicateTest('IPv4 Duplicate Address', false, isDeclaredAnycast),
    createDuplicateTest('IPv6 Duplicate Address', true, isDeclaredAnycast),
  ]
}

export const addressesCheck: CheckDefinition = {
  line: checkSpecs.addresses,
  reads: [table, linkTable, clagTable, lldpTable, ...SHARED_ADDRESS_TABLES],
  columns: { address: 'Address', vrf: 'VRF', interface: 'Interface' },
  summary: [
    ...NODE_SUMMARY_COUNTERS,
    ['Checked Addresses', 'checkedAddressCount', 'checkedItems'],
    ['Failed Addresses', 'failedAddressCount', 'failedItems'],
  ],
  hasDisjointTests: true,
  tests: createTests([]),
  // History can be checked while the store is down. No address is exempt then.
  prepare: async ({ intent }) => ({ ...addressesCheck, tests: createTests(await intent().catch(() => [])) }),
}
