import { expectSuccess } from '../cluster/form.ts'
import { addLabCredential, LAB_CREDENTIAL, waitUntilPolled } from '../snmp/device-commands.ts'
import { FRR_AGENTX_LINE } from '../snmp/snmp-node.ts'
import type { NetqRunner } from './compare.ts'
import { countMatches, type NodeConfiguration, type Scenario } from './scenario.ts'
import {
  listNeighbors,
  loopback,
  loopback6,
  managementAddress,
  type Node,
  type Topology,
} from './topology.ts'

const EXIT = 'exit01'
const isAdded = ({ role }: Node) => role === 'edge' || role === 'branch'

/**
 * Extends the `evpn` scenario by a chain of two routers: exit01 - edge01 - branch01. edge01 has snmpd in
 * place of an agent, and every path to branch01 crosses it.
 */
export function withPolledEdge(scenario: Scenario): Scenario {
  return {
    ...scenario,
    topology: (sizes) => addChain(scenario.topology(sizes)),
    configure(topology, node) {
      if (isAdded(node)) return configureRouter(topology, node)
      const base = scenario.configure(removeChain(topology), node)
      if (node.name !== EXIT) return base
      const { ip, bgp } = configureChainLinks(topology, node)
      const filter =
        ' address-family ipv4 unicast\n  neighbor CHAIN route-map LOOPBACKS out\n exit-address-family\n'
      return { ip: [...base.ip, ...ip], frr: { ...base.frr!, text: `${base.frr!.text}${bgp}${filter}` } }
    },
    expects(topology, node) {
      if (node.role === 'server' || node.role === 'spine')
        return scenario.expects(removeChain(topology), node)
      const routers = topology.nodes.filter(({ role }) => role !== 'server').length
      const routes = {
        description: 'a route to every other router',
        argv: ['ip', 'route', 'show', 'root', '10.0.0.0/24'],
        isMet: (output: string) => countMatches(output, /^10\./gm) === routers - 1,
      }
      // The base scenario would miscount the sessions of the exit. The spines check their ends.
      return isAdded(node) || node.name === EXIT
        ? [routes]
        : [...scenario.expects(removeChain(topology), node), routes]
    },
  }
}

/** Adds the nodes that have no agent as an operator would, and waits until they are polled. */
export async function addPolledNodes({ nodes }: Topology, netq: NetqRunner): Promise<void> {
  const polled = nodes.filter(({ isPolled }) => isPolled)
  await addLabCredential(netq)
  for (const node of polled)
    await expectSuccess(netq('add', 'device', managementAddress(node), 'credential', LAB_CREDENTIAL))
  await waitUntilPolled(netq, polled.length)
}

function addChain({ nodes, cables }: Topology): Topology {
  const edge: Node = { name: 'edge01', role: 'edge', number: 1, id: nodes.length + 1, isPolled: true }
  const branch: Node = { name: 'branch01', role: 'branch', number: 1, id: nodes.length + 2 }
  const connect = (lower: string, upper: string) =>
    [
      { node: lower, port: 'swp51' },
      { node: upper, port: 'swp1' },
    ] as const
  return {
    nodes: [...nodes, edge, branch],
    cables: [...cables, connect(edge.name, EXIT), connect(branch.name, edge.name)],
  }
}

function removeChain({ nodes, cables }: Topology): Topology {
  const added = new Set(nodes.filter(isAdded).map(({ name }) => name))
  return {
    nodes: nodes.filter(({ name }) => !added.has(name)),
    cables: cables.filter((ends) => !ends.some(({ node }) => added.has(node))),
  }
}

const assignAsn = (node: Node) => (isAdded(node) ? 65300 + node.id : 65200 + node.number)
const linkAddress = (node: Node, peer: Node) =>
  `10.3.${Math.max(node.id, peer.id)}.${node.id < peer.id ? 2 : 3}`

/** The sessions are numbered, because BGP4-MIB lists only IPv4 peers. */
function configureChainLinks(topology: Topology, node: Node): { ip: string[]; bgp: string } {
  const links = listNeighbors(topology, node.name).filter(({ peer }) => isAdded(node) || isAdded(peer))
  const peers = links.map(({ peer }) => {
    const neighbor = ` neighbor ${linkAddress(peer, node)}`
    return `${neighbor} remote-as ${assignAsn(peer)}\n${neighbor} peer-group CHAIN\n`
  })
  return {
    ip: links.flatMap(({ port, peer }) => [
      `link set ${port} up`,
      `addr add ${linkAddress(node, peer)}/31 dev ${port}`,
    ]),
    bgp: `!
router bgp ${assignAsn(node)}
 neighbor CHAIN peer-group
${peers.join('')} address-family ipv6 unicast
  neighbor CHAIN activate
 exit-address-family
`,
  }
}

function configureRouter(topology: Topology, node: Node): NodeConfiguration {
  const { ip, bgp } = configureChainLinks(topology, node)
  const text = `frr defaults datacenter
hostname ${node.name}
log file /var/log/frr/frr.log
service integrated-vtysh-config
${node.isPolled ? FRR_AGENTX_LINE : '!'}
router bgp ${assignAsn(node)}
 bgp router-id ${loopback(node)}
 timers bgp 10 30
 address-family ipv4 unicast
  network ${loopback(node)}/32
 exit-address-family
 address-family ipv6 unicast
  network ${loopback6(node)}/128
 exit-address-family
${bgp}`
  return {
    ip: [`addr add ${loopback(node)}/32 dev lo`, `addr add ${loopback6(node)}/128 dev lo`, ...ip],
    frr: { daemons: ['bgpd'], text },
  }
}
