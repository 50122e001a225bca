import { countMatches, type Expectation, type NodeConfiguration, type Scenario } from './scenario.ts'
import {
  buildLeafSpine,
  listNeighbors,
  loopback,
  loopback6,
  type Neighbor,
  type Node,
  type Topology,
} from './topology.ts'

/**
 * BGP EVPN on a leaf-spine network: unnumbered sessions except on the exits, two VLANs stretched across the
 * leaf pairs with VXLAN, an L3 VNI for external routes, and OSPF within every second leaf pair.
 */
export const evpn: Scenario = {
  name: 'evpn',
  summary: 'BGP with EVPN: two VLANs over VXLAN, and an L3 VNI; OSPF in the second pair of leaves',
  topology: buildLeafSpine,
  configure,
  expects: listExpectations,
}

/** VLAN IDs, equal to their VNIs. Odd-numbered servers are in the first, even-numbered ones in the second. */
const VLANS = [10, 20] as const
const serverVlan = ({ number }: Node) => VLANS[(number - 1) % VLANS.length]!
export const serverAddress = (node: Node): string => `172.16.${serverVlan(node)}.${100 + node.number}`
const L3VNI = 4001

/** Advertised by OSPF only. */
const ospfLoopback = ({ id }: Node) => `10.0.1.${id}`
/** An external address behind an exit, advertised to the leaves by EVPN only. */
const externalAddress = ({ number }: Node) => `203.0.113.${number}`

const isExit = ({ role }: Node) => role === 'exit'
/** Every second leaf pair runs OSPF on its peer link; the others run BGP. */
const speaksOspf = ({ role, number }: Node) => role === 'leaf' && Math.ceil(number / 2) % 2 === 0

function assignAsn({ role, number }: Node): number {
  if (role === 'spine') return 65020
  return (role === 'exit' ? 65200 : 65100) + number
}

/** A BGP peer, named by its port or, for a numbered session, its address. */
interface Peer {
  readonly name: string
  readonly numbered: boolean
  readonly asn: number
}

function listPeers(node: Node, neighbors: readonly Neighbor[]): Peer[] {
  return neighbors.flatMap(({ port, peer }) => {
    if (peer.role === 'server' || (speaksOspf(node) && peer.role === 'leaf')) return []
    const address = linkAddress(peer, node)
    return [{ name: address ?? port, numbered: address !== undefined, asn: assignAsn(peer) }]
  })
}

/** Returns the node's address on its link to `peer`. Only exit links and OSPF links are numbered. */
function linkAddress(node: Node, peer: Node): string | undefined {
  if (isExit(node) && peer.role === 'spine') return `10.1.${node.number}.${2 * peer.number}`
  if (node.role === 'spine' && isExit(peer)) return `10.1.${peer.number}.${2 * node.number + 1}`
  if (speaksOspf(node) && peer.role === 'leaf')
    return `10.2.${Math.ceil(node.number / 2)}.${(node.number + 1) % 2}`
  return undefined
}

function configure(topology: Topology, node: Node): NodeConfiguration {
  const neighbors = listNeighbors(topology, node.name)
  const up = neighbors.map(({ port }) => `link set ${port} up`)
  if (node.role === 'server') return { ip: [...up, ...serverLines(node)] }
  const ospf = speaksOspf(node)
  const addresses = neighbors.flatMap(({ port, peer }) => {
    const address = linkAddress(node, peer)
    return address === undefined ? [] : [`addr add ${address}/31 dev ${port}`]
  })
  return {
    ip: [
      `addr add ${loopback(node)}/32 dev lo`,
      `addr add ${loopback6(node)}/128 dev lo`,
      ...(ospf ? [`addr add ${ospfLoopback(node)}/32 dev lo`] : []),
      ...(isExit(node) ? [`addr add ${externalAddress(node)}/32 dev lo`] : []),
      ...(node.role === 'leaf' ? vlanLines(node, neighbors) : []),
      ...(node.role === 'spine' ? [] : vniLines(L3VNI, node)),
      ...up,
      ...addresses,
    ],
    frr: { daemons: ospf ? ['bgpd', 'ospfd'] : ['bgpd'], text: buildFrrConfig(node, neighbors) },
  }
}

/** The kernel may lack bonding, so both links are up but only the first is used. */
function serverLines(node: Node): string[] {
  return [`addr add ${serverAddress(node)}/24 dev eth1`, `route add default via 172.16.${serverVlan(node)}.1`]
}

/**
 * One bridge per VLAN, because the kernel may lack VLAN filtering. The anycast gateway has the same IP and
 * MAC address on every leaf.
 */
function vlanLines(node: Node, neighbors: readonly Neighbor[]): string[] {
  const bridges = VLANS.flatMap((vlan) => [
    ...vniLines(vlan, node),
    `link set vni${vlan} type bridge_slave neigh_suppress on`,
    `addr add 172.16.${vlan}.${1 + node.number}/24 dev br${vlan}`,
    `link add br${vlan}-v0 link br${vlan} address 00:00:5e:00:01:${vlan} type macvlan mode private`,
    `link set br${vlan}-v0 up`,
    `addr add 172.16.${vlan}.1/32 dev br${vlan}-v0`,
  ])
  const servers = neighbors.filter(({ peer }) => peer.role === 'server')
  return [...bridges, ...servers.map(({ port, peer }) => `link set ${port} master br${serverVlan(peer)}`)]
}

/** Creates a bridge with the VXLAN device of its VNI. */
function vniLines(vni: number, node: Node): string[] {
  return [
    `link add br${vni} type bridge`,
    `link add vni${vni} type vxlan id ${vni} local ${loopback(node)} dstport 4789 nolearning`,
    `link set vni${vni} master br${vni}`,
    `link set vni${vni} type bridge_slave learning off`,
    `link set vni${vni} up`,
    `link set br${vni} up`,
  ]
}

function buildFrrConfig(node: Node, neighbors: readonly Neighbor[]): string {
  const peers = listPeers(node, neighbors).map(({ name, numbered, asn }) =>
    numbered
      ? ` neighbor ${name} remote-as ${asn}\n neighbor ${name} peer-group NUMBERED\n`
      : ` neighbor ${name} interface peer-group FABRIC\n`,
  )
  const families = (line: string) => `  neighbor FABRIC ${line}\n  neighbor NUMBERED ${line}`
  const vnis = node.role === 'spine' ? '' : '  advertise-all-vni\n'
  return `frr defaults datacenter
hostname ${node.name}
log file /var/log/frr/frr.log
service integrated-vtysh-config
!
${node.role === 'spine' ? '' : `vni ${L3VNI}\n!\n`}ip prefix-list LOOPBACKS seq 10 permit 10.0.0.0/24 ge 32
ip prefix-list BEYOND seq 10 permit 203.0.113.0/24 ge 32
ipv6 prefix-list LOOPBACKS6 seq 10 permit fd00::/64 ge 128
route-map LOOPBACKS permit 10
 match ip address prefix-list LOOPBACKS
route-map LOOPBACKS6 permit 10
 match ipv6 address prefix-list LOOPBACKS6
route-map BEYOND permit 10
 match ip address prefix-list BEYOND
route-map OWN permit 10
 match ip address prefix-list LOOPBACKS
route-map OWN permit 20
 match ip address prefix-list BEYOND
!
router bgp ${assignAsn(node)}
 bgp router-id ${loopback(node)}
 timers bgp 10 30
 neighbor FABRIC peer-group
 neighbor FABRIC remote-as external
 neighbor NUMBERED peer-group
${peers.join('')} !
 address-family ipv4 unicast
  redistribute connected route-map OWN
${families('route-map LOOPBACKS out')}
 exit-address-family
 address-family ipv6 unicast
  redistribute connected route-map LOOPBACKS6
${families('activate')}
 exit-address-family
 address-family l2vpn evpn
${families('activate')}
${vnis}${isExit(node) ? '  advertise ipv4 unicast route-map BEYOND\n' : ''} exit-address-family
${speaksOspf(node) ? buildOspfConfig(node, neighbors) : ''}`
}

function buildOspfConfig(node: Node, neighbors: readonly Neighbor[]): string {
  const peerlinks = neighbors.filter(({ peer }) => peer.role === 'leaf')
  return `!
${peerlinks.map(({ port }) => `interface ${port}\n ip ospf network point-to-point\n`).join('')}!
router ospf
 ospf router-id ${loopback(node)}
 network 10.0.1.0/24 area 0
 network 10.2.0.0/16 area 0
`
}

/**
 * Expects all sessions established, and on each leaf a tunnel to every other leaf and a route to every exit.
 */
function listExpectations(topology: Topology, node: Node): Expectation[] {
  if (node.role === 'server') return []
  const neighbors = listNeighbors(topology, node.name)
  const peers = listPeers(node, neighbors)
  const sessions = {
    description: `${peers.length} BGP sessions for three families each`,
    argv: ['vtysh', '-c', 'show bgp summary established json'],
    isMet: (output: string) => countMatches(output, /"state":"Established"/g) === 3 * peers.length,
  }
  if (node.role !== 'leaf') return [sessions]
  const count = (role: Node['role']) => topology.nodes.filter((one) => one.role === role).length
  return [
    sessions,
    {
      description: `a tunnel to each other leaf for the VLAN ${VLANS[0]}`,
      argv: ['bridge', 'fdb', 'show', 'dev', `vni${VLANS[0]}`],
      isMet: (output) => countMatches(output, /^00:00:00:00:00:00 dst/gm) === count('leaf') - 1,
    },
    {
      description: 'an external route through each exit',
      argv: ['ip', 'route', 'show', 'root', '203.0.113.0/24'],
      isMet: (output) => countMatches(output, /dev br4001/g) === count('exit'),
    },
    ...(speaksOspf(node) && neighbors.some(({ peer }) => peer.role === 'leaf')
      ? [
          {
            description: 'an OSPF neighbor',
            argv: ['vtysh', '-c', 'show ip ospf neighbor'],
            isMet: (output: string) => /\bFull\b/.test(output),
          },
        ]
      : []),
  ]
}
