import type { NodeConfiguration } from './scenario.ts'
import { FABRIC_MTU, type Neighbor, type Node } from './topology.ts'

/** A node with its configuration and its surroundings. */
export interface ConfiguredNode {
  readonly node: Node
  readonly neighbors: readonly Neighbor[]
  readonly configuration: NodeConfiguration
  readonly others: readonly NodeConfiguration[]
  readonly hasNtp: boolean
}

/** A network fault and its repair. */
export interface FabricFault {
  readonly name: string
  readonly summary: string
  /** A node and target on which the fault works in a fabric of the default size. */
  readonly example: string
  /**
   * Lists where the fault can be injected on a node: ports or addresses, `node` for the node itself, or
   * nothing.
   */
  readonly targets: (self: ConfiguredNode) => readonly string[]
  /** Returns a shell script to run as root on the node. */
  readonly begin: (at: string) => string
  /** Idempotent, and safe to run without `begin`. */
  readonly heal: (at: string) => string
}

const isRouter = ({ configuration }: ConfiguredNode) => configuration.frr !== undefined
const anyNode = () => ['node']
const speaksBgp = ({ configuration }: ConfiguredNode) =>
  configuration.frr?.daemons.includes('bgpd') ? ['node'] : []

/** Ports that connect switches. */
const fabricPorts = ({ node, neighbors }: ConfiguredNode) =>
  node.role === 'server' ? [] : neighbors.filter(({ peer }) => peer.role !== 'server').map(({ port }) => port)

/** Returns the first capture group of each matching line. */
const extractMatches = (lines: readonly string[], pattern: RegExp) =>
  lines.flatMap((line) => pattern.exec(line)?.[1] ?? [])

const bgpNeighbors = ({ configuration }: ConfiguredNode, pattern: RegExp) =>
  extractMatches(configuration.frr?.text.split('\n') ?? [], pattern)

function ospfPorts({ configuration }: ConfiguredNode): string[] {
  const ports = /^interface (\S+)\n(?: .*\n)*? ip ospf network point-to-point$/gm
  return [...(configuration.frr?.text ?? '').matchAll(ports)].flatMap(([, port]) => port ?? [])
}

/** Router IDs of the other OSPF routers. */
const otherRouters = ({ configuration, others }: ConfiguredNode) =>
  configuration.frr?.daemons.includes('ospfd')
    ? others.flatMap(({ frr }) => extractMatches(frr?.text.split('\n') ?? [], /^ ospf router-id (\S+)$/))
    : []

/** Returns the addresses of the other servers in this server's subnet. */
function listSubnetPeers({ configuration, others }: ConfiguredNode): string[] {
  const server = /^addr add (172\.16\.\d+)\.\d+\/24 dev eth1$/
  const [network] = extractMatches(configuration.ip, server)
  return others.flatMap(({ ip }) => {
    const [address] = extractMatches(ip, /^addr add (\S+)\/24 dev eth1$/)
    return network !== undefined && address?.startsWith(`${network}.`) ? [address] : []
  })
}

const configure = (...lines: readonly string[]) =>
  ['vtysh', '-c configure', ...lines.map((line) => `-c "${line}"`)].join(' ')
const inBgp = (...lines: readonly string[]) => configure('router bgp', ...lines)
/** ospfd applies a new router ID only after its process is cleared. */
const inOspf = (line: string) => `${configure('router ospf', line)} && vtysh -c 'clear ip ospf process'`
const inIpv4 = (line: string) => inBgp('address-family ipv4 unicast', line)

/** Re-enslaves the L2 VNIs as at startup, after applying a sed edit to the commands. */
const bridgeVnis = (edit: string) => `for vni in vni10 vni20; do ip link set $vni down nomaster; done
  grep '^link set vni[12]0 ' /etc/lab/ip | sed '${edit}' | ip -batch -`

/**
 * Processes are found by pid file. A command-line pattern would also match the shell that searches for it.
 */
const BGPD = '$(cat /run/frr/bgpd.pid)'
const WATCHFRR = '$(cat /run/frr/watchfrr.pid)'
const CHRONYD = '/run/chrony/chronyd.pid'
const AGENT = '$(cut -d" " -f1 /run/netq/pids/netq-agent)'

export const fabricFaults: readonly FabricFault[] = [
  {
    name: 'link-down',
    summary: 'a port is shut down',
    example: 'leaf01 swp51',
    targets: fabricPorts,
    begin: (port) => `ip link set ${port} down`,
    heal: (port) => `ip link set ${port} up`,
  },
  {
    name: 'link-flap',
    summary: 'a port flaps five times',
    example: 'leaf01 swp51',
    targets: fabricPorts,
    begin: (port) =>
      `for i in 1 2 3 4 5; do ip link set ${port} down; sleep 0.2; ip link set ${port} up; sleep 0.2; done`,
    heal: (port) => `ip link set ${port} up`,
  },
  {
    name: 'mtu',
    summary: 'MTU mismatch on a link',
    example: 'leaf01 swp51',
    targets: fabricPorts,
    begin: (port) => `ip link set ${port} mtu 1400`,
    heal: (port) => `ip link set ${port} mtu ${FABRIC_MTU}`,
  },
  {
    name: 'vlan',
    summary: 'a server port is in the wrong VLAN',
    example: 'leaf01 swp1',
    targets: ({ configuration }) => extractMatches(configuration.ip, /^link set (swp\d+) master br[12]0$/),
    begin: (port) =>
      `sed -n 's/^link set ${port} master br10$/link set ${port} master br20/p; t; s/^link set ${port} master br20$/link set ${port} master br10/p' /etc/lab/ip | ip -batch -`,
    heal: (port) => `grep '^link set ${port} master ' /etc/lab/ip | ip -batch -`,
  },
  {
    name: 'bgp-shutdown',
    summary: 'a BGP session is shut down on one side',
    example: 'leaf03 swp52',
    targets: (self) => bgpNeighbors(self, /^ neighbor (swp\d+|[\d.]+) (?:interface|remote-as) /),
    begin: (peer) => inBgp(`neighbor ${peer} shutdown`),
    heal: (peer) => inBgp(`no neighbor ${peer} shutdown`),
  },
  {
    name: 'bgp-asn',
    summary: 'a BGP neighbor is configured with the wrong ASN',
    example: 'exit01 10.1.1.3',
    targets: (self) => bgpNeighbors(self, /^ neighbor ([\d.]+) remote-as /),
    begin: (peer) => inBgp(`neighbor ${peer} remote-as 64999`),
    heal: (peer) => inBgp(`$(grep 'neighbor ${peer} remote-as' /etc/lab/frr.conf)`),
  },
  {
    name: 'ospf-hello',
    summary: 'OSPF hello interval mismatch',
    example: 'leaf03 swp49',
    targets: ospfPorts,
    begin: (port) => configure(`interface ${port}`, 'ip ospf hello-interval 5'),
    heal: (port) => configure(`interface ${port}`, 'no ip ospf hello-interval'),
  },
  {
    name: 'ospf-type',
    summary: 'OSPF network type mismatch (broadcast and point-to-point)',
    example: 'leaf03 swp49',
    targets: ospfPorts,
    begin: (port) => configure(`interface ${port}`, 'ip ospf network broadcast'),
    heal: (port) => configure(`interface ${port}`, 'ip ospf network point-to-point'),
  },
  {
    name: 'ospf-area',
    summary: 'OSPF area mismatch (ospf scenario only)',
    example: 'leaf01 swp49',
    // ospfd rejects per-interface areas when areas are assigned with `network`.
    targets: (self) => (self.configuration.frr?.text.includes(' ip ospf area ') ? ospfPorts(self) : []),
    begin: (port) => configure(`interface ${port}`, 'no ip ospf area', 'ip ospf area 1'),
    heal: (port) => configure(`interface ${port}`, 'no ip ospf area', 'ip ospf area 0'),
  },
  {
    name: 'ospf-router-id',
    summary: 'duplicate OSPF router ID',
    example: 'leaf03 10.0.0.6',
    targets: otherRouters,
    begin: (id) => inOspf(`ospf router-id ${id}`),
    heal: () => inOspf(`$(grep '^ ospf router-id' /etc/lab/frr.conf)`),
  },
  {
    name: 'address',
    summary: 'duplicate IP address on two servers',
    example: 'server02 172.16.20.104',
    targets: listSubnetPeers,
    begin: (address) => `ip addr add ${address}/24 dev eth1`,
    heal: (address) => `ip addr del ${address}/24 dev eth1 2>/dev/null || :`,
  },
  {
    name: 'mac-misplaced',
    summary: 'remote MAC entries point to a nonexistent VTEP',
    example: 'leaf02 vni20',
    targets: ({ configuration }) => extractMatches(configuration.ip, /^link add (vni[12]0) /),
    begin: (port) =>
      `bridge fdb show dev ${port} |
         sed -n 's/^\\(\\S*\\) dst \\(\\S*\\) .*extern_learn.*/\\1 dev ${port} dst \\2/p' >/run/misplaced
       while read -r mac rest; do bridge fdb replace $mac dev ${port} dst 192.0.2.1 self extern_learn; done </run/misplaced`,
    heal: () =>
      `[ ! -e /run/misplaced ] || while read -r line; do bridge fdb replace $line self extern_learn; done </run/misplaced
       rm -f /run/misplaced`,
  },
  {
    name: 'vni-map',
    summary: 'the VLAN-to-VNI mapping is swapped on one leaf',
    example: 'leaf01',
    targets: ({ configuration }) => (configuration.ip.includes('link set vni10 master br10') ? ['node'] : []),
    begin: () => bridgeVnis('s/br10$/br20/; t; s/br20$/br10/'),
    heal: () => bridgeVnis(''),
  },
  {
    name: 'flooding-off',
    summary: 'BUM flooding is disabled on one leaf',
    example: 'leaf02',
    targets: (self) => (self.node.role === 'leaf' ? speaksBgp(self) : []),
    begin: () => inBgp('address-family l2vpn evpn', 'flooding disable'),
    heal: () => inBgp('address-family l2vpn evpn', 'flooding head-end-replication'),
  },
  {
    name: 'route-missing',
    summary: 'a router stops advertising its loopback',
    example: 'leaf02',
    targets: speaksBgp,
    begin: () => inIpv4('no redistribute connected'),
    heal: () => inIpv4(`$(grep -m 1 'redistribute connected' /etc/lab/frr.conf)`),
  },
  {
    name: 'blackhole',
    summary: 'blackhole route for the loopback of another router',
    example: 'spine01 10.0.0.5',
    targets: (self) =>
      isRouter(self)
        ? self.others.flatMap(({ ip }) => extractMatches(ip, /^addr add (10\.0\.0\.\d+)\/32 dev lo$/))
        : [],
    begin: (address) => `ip route replace blackhole ${address}/32`,
    heal: (address) => `ip route del blackhole ${address}/32 2>/dev/null || :`,
  },
  {
    name: 'ntp-stopped',
    summary: 'the NTP daemon is stopped',
    example: 'server01',
    targets: ({ hasNtp }) => (hasNtp ? ['node'] : []),
    begin: () => `kill $(cat ${CHRONYD}) && while [ -e ${CHRONYD} ]; do sleep 0.1; done`,
    heal: () => `[ -e ${CHRONYD} ] || sh /etc/lab/ntp`,
  },
  {
    name: 'agent-killed',
    summary: 'netq-agent is killed and not restarted',
    example: 'spine02',
    targets: anyNode,
    begin: () => `kill -KILL ${AGENT}`,
    heal: () => 'sh /etc/lab/agent',
  },
  {
    name: 'bgpd-stopped',
    summary: 'bgpd hangs',
    example: 'leaf01',
    targets: speaksBgp,
    begin: () => `kill -STOP ${BGPD}`,
    heal: () => `kill -CONT ${BGPD}`,
  },
  {
    name: 'bgpd-killed',
    summary: 'bgpd is killed; watchfrr restarts it, with backoff',
    example: 'leaf01',
    targets: speaksBgp,
    begin: () => `kill -KILL ${BGPD}`,
    // Pause watchfrr and let a restart in progress finish: two concurrent restarts would kill each other's
    // bgpd.
    heal: () => `kill -STOP ${WATCHFRR}
      while ps -C watchfrr.sh -o stat= | grep -qv Z; do sleep 0.1; done
      kill -0 ${BGPD} 2>/dev/null || /usr/lib/frr/watchfrr.sh start bgpd
      healed=$?
      kill -CONT ${WATCHFRR}
      exit $healed`,
  },
]
