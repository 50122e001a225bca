import { countMatches, type NodeConfiguration, type Scenario } from './scenario.ts'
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
 * OSPFv2 and OSPFv3 with BFD between all switches, on unnumbered links. Each server has a routed subnet on
 * its first leaf.
 *
 * Only OSPFv3 uses BFD. After a fault, two ospfd of FRR 8.4 can tear down each other's new BFD session in
 * turn, for a minute or more in about 1 of 12 tries.
 */
export const ospf: Scenario = {
  name: 'ospf',
  summary: 'OSPFv2, OSPFv3 and BFD on every link; no VLANs',
  topology: buildLeafSpine,
  configure,
  expects: (topology, node) => {
    const routers = listNeighbors(topology, node.name).filter(({ peer }) => peer.role !== 'server')
    if (node.role === 'server') return []
    const full = (version: string) => ({
      description: `${routers.length} OSPFv${version} neighbors`,
      argv: ['vtysh', '-c', `show ip${version === '3' ? 'v6 ospf6' : ' ospf'} neighbor`],
      isMet: (output: string) => countMatches(output, /\bFull\b/g) === routers.length,
    })
    return [full('2'), full('3')]
  },
}

const accessLink = (server: Node) => `172.17.${server.number}`

function configure(topology: Topology, node: Node): NodeConfiguration {
  const neighbors = listNeighbors(topology, node.name)
  const up = neighbors.map(({ port }) => `link set ${port} up`)
  if (node.role === 'server') {
    const addressing = [
      `addr add ${accessLink(node)}.2/24 dev eth1`,
      `route add default via ${accessLink(node)}.1`,
    ]
    return { ip: [...up, ...addressing] }
  }
  const routers = neighbors.filter(({ peer }) => peer.role !== 'server')
  const servers = neighbors.filter(({ peer, peerPort }) => peer.role === 'server' && peerPort === 'eth1')
  return {
    ip: [
      `addr add ${loopback(node)}/32 dev lo`,
      `addr add ${loopback6(node)}/128 dev lo`,
      ...up,
      ...routers.map(({ port }) => `addr add ${loopback(node)}/32 dev ${port}`),
      ...servers.map(({ port, peer }) => `addr add ${accessLink(peer)}.1/24 dev ${port}`),
    ],
    frr: { daemons: ['ospfd', 'ospf6d', 'bfdd'], text: buildFrrConfig(node, routers, servers) },
  }
}

function buildFrrConfig(node: Node, routers: readonly Neighbor[], servers: readonly Neighbor[]): string {
  const ports = routers.map(
    ({ port }) => `interface ${port}
 ip ospf area 0
 ip ospf network point-to-point
 ipv6 ospf6 area 0
 ipv6 ospf6 network point-to-point
 ipv6 ospf6 bfd profile slow
!
`,
  )
  const passive = [{ port: 'lo' }, ...servers].map(
    ({ port }) => `interface ${port}
 ip ospf area 0
 ip ospf passive
 ipv6 ospf6 area 0
 ipv6 ospf6 passive
!
`,
  )
  return `frr defaults datacenter
hostname ${node.name}
log file /var/log/frr/frr.log
service integrated-vtysh-config
!
bfd
 profile slow
  detect-multiplier 5
  receive-interval 1000
  transmit-interval 1000
!
${ports.join('')}${passive.join('')}router ospf
 ospf router-id ${loopback(node)}
!
router ospf6
 ospf6 router-id ${loopback(node)}
`
}
