import type { Row } from '../src/tables/core/table.ts'
import {
  addLink,
  buildMac,
  type ClosNode,
  completeRow,
  computeNexthops,
  linkLocal,
  loopback,
  type NodeTables,
  portMac,
  portRow,
} from './clos-nodes.ts'
import type { RowChange } from './row-writer.ts'

export interface RoutedShape {
  readonly pods: number
  readonly leavesPerPod: number
  /** The superspines in each of the four planes. */
  readonly supersPerPlane: number
  /** With hosts, the network is dual-stack. Without, it is an IPv4 underlay. */
  readonly hostsPerLeaf: number
}

export const ROUTED_SHAPES = {
  /** 200 switches and 4,800 hosts. */
  hosts: {
    full: { pods: 8, leavesPerPod: 20, supersPerPlane: 2, hostsPerLeaf: 30 },
    /** 764 switches and 20,160 hosts. */
    huge: { pods: 21, leavesPerPod: 32, supersPerPlane: 2, hostsPerLeaf: 30 },
    tenth: { pods: 1, leavesPerPod: 16, supersPerPlane: 0, hostsPerLeaf: 30 },
  },
  /** 2,000 routers. */
  routers: {
    full: { pods: 49, leavesPerPod: 36, supersPerPlane: 10, hostsPerLeaf: 0 },
    tenth: { pods: 4, leavesPerPod: 36, supersPerPlane: 10, hostsPerLeaf: 0 },
  },
} as const satisfies Record<string, Record<string, RoutedShape>>

export const ROUTED_FAULTS = ['loop', 'blackhole', 'dead switch'] as const
export type RoutedFault = (typeof ROUTED_FAULTS)[number] | 'blocked port'

type TableRow = readonly [table: string, row: Row]

interface Host {
  readonly name: string
  readonly leaf: ClosNode
  /** Also the number of the leaf's port. */
  readonly number: number
}

const SPINES_PER_POD = 4
const VLAN = 100
const SVI = 'vlan100'
const HOST_PORT = 'eth0'
const HOST_MTU = 9000
const vrf = 'default'

const SERVICE_PORTS = [80, 443, 2049, 3306, 5432, 5672, 6379, 8080, 9092, 9200]
const FIREWALL = {
  input: [
    'ct state established,related accept',
    'ct state invalid drop',
    'iif "lo" accept',
    'meta l4proto { icmp, ipv6-icmp } accept',
    'ip saddr 10.255.0.0/24 tcp dport 22 accept',
    `tcp dport { ${SERVICE_PORTS.join(', ')} } accept`,
  ],
  forward: [],
  output: [],
}

const loopback6 = ({ id }: ClosNode) => `fd00::${id.toString(16)}`
/** Both addresses with this number in the subnets of a leaf. Number 1 is the gateway. */
const listSubnetIps = ({ id }: ClosNode, n: number) => [
  `172.${16 + (id >> 8)}.${id & 255}.${n}`,
  `fd00:1:${id.toString(16)}::${n === 0 ? '' : n}`,
]
const toSubnetAddress = (ip: string) => `${ip}/${ip.includes(':') ? 64 : 24}`
const toHostPrefix = (ip: string) => `${ip}/${ip.includes(':') ? 128 : 32}`
const listHostIps = ({ leaf, number }: Host) => listSubnetIps(leaf, 10 + number)
const hostMac = ({ leaf, number }: Host) => buildMac(8, leaf.id, number)
const sviMac = ({ id }: ClosNode) => buildMac(1, id)

/** A 5-stage Clos network with unnumbered eBGP and no overlay. Each leaf is the gateway of its own hosts. */
export class RoutedClos {
  readonly leaves: ClosNode[] = []
  private readonly switches: ClosNode[] = []
  private readonly hosts = new Map<ClosNode, readonly Host[]>()
  private readonly isDualStack: boolean

  constructor({ pods, leavesPerPod, supersPerPlane, hostsPerLeaf }: RoutedShape) {
    this.isDualStack = hostsPerLeaf > 0
    const supers = countTo(SPINES_PER_POD * supersPerPlane).map((n) => this.addSwitch(`super${n}`))
    for (const pod of countTo(pods)) {
      const spines = countTo(SPINES_PER_POD).map((n) => this.addSwitch(`spine${pod}-${n}`))
      for (const [i, top] of supers.entries())
        addLink(spines[i % SPINES_PER_POD]!, `swp${51 + Math.floor(i / SPINES_PER_POD)}`, top, `swp${pod}`)
      for (const n of countTo(leavesPerPod)) {
        const leaf = this.addSwitch(`leaf${pod}-${n}`)
        for (const [plane, spine] of spines.entries()) addLink(leaf, `swp${51 + plane}`, spine, `swp${n}`)
        this.leaves.push(leaf)
        const hosts = countTo(hostsPerLeaf).map((number) => ({
          name: `host${pod}-${n}-${number}`,
          leaf,
          number,
        }))
        if (hosts.length > 0) this.hosts.set(leaf, hosts)
      }
    }
  }

  get hostnames(): string[] {
    return [...this.switches, ...[...this.hosts.values()].flat()].map(({ name }) => name)
  }

  /** Generates the tables that the agents would report. */
  *generateTables(flowCount = 0): Generator<readonly [hostname: string, tables: NodeTables]> {
    for (const node of this.switches)
      yield [node.name, toTables([...this.listSwitchRows(node), ...this.listBgpRoutes(node)])]
    const hosts = [...this.hosts.values()].flat()
    const flows = Map.groupBy(Array(flowCount).keys(), (n) => n % hosts.length)
    for (const [i, host] of hosts.entries()) {
      // Each flow has a server and port of its own, in the IP version that alternates with each round.
      const sockets = (flows.get(i) ?? []).map((n, round): TableRow => {
        const address = listHostIps(host)[round % 2]!
        const peer = listHostIps(hosts[(7 * n + 31 + 60 * round) % hosts.length]!)[round % 2]!
        return [
          'socket',
          {
            kind: 'connect',
            address: address,
            peer: peer,
            port: SERVICE_PORTS[(n + round) % SERVICE_PORTS.length]!,
          },
        ]
      })
      yield [host.name, toTables([...listHostRows(host), ...sockets])]
    }
  }

  /**
   * Returns the changes of a fault that hits the traffic to a leaf: to its hosts, or else to its loopback.
   * In a loop or a blackhole, only the leaf's first spine is wrong. A dead leaf's own rows stay as they were.
   */
  listChanges(fault: RoutedFault, leafIndex: number): RowChange[] {
    const leaf = this.leaves[leafIndex]!
    if (fault === 'blocked port') return [closePorts(this.hosts.get(leaf)![0]!)]
    const changes = fault === 'dead switch' ? this.listDeathChanges(leaf) : this.listMisroutes(fault, leaf)
    return changes.map(({ hostname, table, healthy, broken }) => ({
      hostname,
      table,
      healthy: healthy && completeRow(table, healthy),
      broken: broken && completeRow(table, broken),
    }))
  }

  private listMisroutes(fault: 'loop' | 'blackhole', leaf: ClosNode): RowChange[] {
    const spine = leaf.cables.get('swp51')!.node
    const prefix = this.isDualStack ? toSubnetAddress(listSubnetIps(leaf, 0)[0]!) : `${loopback(leaf)}/32`
    const healthy = toBgpRoute(prefix, computeNexthops(spine).get(leaf)!)
    const place = { hostname: spine.name, table: 'route' }
    if (fault === 'blackhole')
      return [
        { ...place, healthy, broken: undefined },
        {
          ...place,
          healthy: undefined,
          broken: { ...healthy, type: 'blackhole', protocol: 'static', nexthops: [] },
        },
      ]
    const [port, end] = [...spine.cables].find(([, { node }]) => node !== leaf && this.leaves.includes(node))!
    return [
      { ...place, healthy, broken: { ...healthy, nexthops: [`${linkLocal(end.node, end.port)}: ${port}`] } },
    ]
  }

  private listDeathChanges(leaf: ClosNode): RowChange[] {
    const losePort = (hostname: string, port: string, rows: readonly TableRow[]) =>
      rows.flatMap(([table, healthy]): RowChange | [] => {
        if ((healthy.interface ?? healthy.peerName) !== port) return []
        if (table === 'lldp' || table === 'neighbor') return { hostname, table, healthy, broken: undefined }
        if (healthy.state === undefined) return []
        return {
          hostname,
          table,
          healthy,
          broken: { ...healthy, state: table === 'bgp' ? 'failed' : 'down' },
        }
      })
    const withdraw = (node: ClosNode) => {
      const nexthops = computeNexthops(node).get(leaf)!
      return this.listPrefixes(leaf).map((prefix) => ({
        hostname: node.name,
        table: 'route',
        healthy: toBgpRoute(prefix, nexthops),
        broken: undefined,
      }))
    }
    return [
      ...[...leaf.cables.values()].flatMap(({ node, port }) =>
        losePort(node.name, port, this.listSwitchRows(node)),
      ),
      ...(this.hosts.get(leaf) ?? []).flatMap((host) => losePort(host.name, HOST_PORT, listHostRows(host))),
      ...this.switches.filter((node) => node !== leaf).flatMap(withdraw),
    ]
  }

  private addSwitch(name: string): ClosNode {
    const id = this.switches.length + 1
    const node = { name, id, asn: 4_200_000_000 + id, cables: new Map() }
    this.switches.push(node)
    return node
  }

  private listLoopbacks(node: ClosNode): string[] {
    return this.isDualStack ? [loopback(node), loopback6(node)] : [loopback(node)]
  }

  /** Returns what a switch announces: its loopbacks, and then its subnets. */
  private listPrefixes(node: ClosNode): string[] {
    const subnets = this.hosts.has(node) ? listSubnetIps(node, 0).map(toSubnetAddress) : []
    return [...this.listLoopbacks(node).map(toHostPrefix), ...subnets]
  }

  private listBgpRoutes(node: ClosNode): TableRow[] {
    return [...computeNexthops(node)].flatMap(([other, nexthops]) =>
      other === node
        ? []
        : this.listPrefixes(other).map((prefix): TableRow => ['route', toBgpRoute(prefix, nexthops)]),
    )
  }

  private listSwitchRows(node: ClosNode): TableRow[] {
    const families = this.isDualStack ? ['ipv4Unicast', 'ipv6Unicast'] : ['ipv4Unicast']
    const uplinks = [...node.cables].flatMap(([port, { node: peer, port: peerPort }]): TableRow[] => {
      const localAddress = linkLocal(node, port)
      const peerAddress = linkLocal(peer, peerPort)
      const session = { vrf, peerName: port }
      return [
        ...listLinkRows(portRow(port, { macAddress: portMac(node, port) }), ROUTER_SETTINGS),
        ...listCableRows(port, '100G', peer.name, peerPort, portMac(peer, peerPort)),
        ['address', { address: `${localAddress}/64`, interface: port, vrf }],
        toNeighbor(port, peerAddress, portMac(peer, peerPort)),
        [
          'bgp',
          { ...session, peerHostname: peer.name, asn: node.asn, peerAsn: peer.asn, state: 'established' },
        ],
        [
          'bgp-details',
          {
            ...{
              ...session,
              routerId: loopback(node),
              peerRouterId: loopback(peer),
              localAddress,
              peerAddress,
            },
            ...{ holdTime: 9, configuredHoldTime: 9, keepalive: 3, configuredKeepalive: 3 },
            ...{ sentFamilies: families, receivedFamilies: families, activeFamilies: families },
          },
        ],
      ]
    })
    const hosts = this.hosts.get(node)
    return [
      ...listSystemRows('Cumulus Linux', '4.4.5', ROUTER_SETTINGS),
      ...['psu1', 'psu2', 'fan1', 'fan2', 'temp1'].map(
        (name): TableRow => ['sensors', { type: name.replace(/\d/, ''), name, state: 'ok' }],
      ),
      ...this.listLoopbacks(node).flatMap((ip): TableRow[] => [
        ['address', { address: toHostPrefix(ip), interface: 'lo', vrf }],
        toKernelRoute(toHostPrefix(ip), 'local', 'lo'),
      ]),
      ...uplinks,
      ...(hosts ? listBridgeRows(node, hosts) : []),
    ]
  }
}

const countTo = (length: number) => Array.from({ length }, (_, i) => i + 1)

const toTables = (rows: readonly TableRow[]): NodeTables =>
  [...Map.groupBy(rows, ([table]) => table)].map(([table, some]) => [
    table,
    some.map(([, row]) => completeRow(table, row)),
  ])

const ROUTER_SETTINGS: Row = { ipv4Forwarding: true, ipv6Forwarding: true, rpFilter: 0 }
const HOST_SETTINGS: Row = { ipv4Forwarding: false, ipv6Forwarding: false, rpFilter: 2 }
const BRIDGE_PORT_SETTINGS: Row = {
  ...{ ...ROUTER_SETTINGS, portState: 'forwarding', isolated: false, locked: false, hairpin: false },
  ...{ portLearning: true, flood: true, broadcastFlood: true, neighborSuppression: false },
}

/** A leaf's bridge, with its SVI and the ports of its hosts. */
function listBridgeRows(leaf: ClosNode, hosts: readonly Host[]): TableRow[] {
  const vlans = [String(VLAN)]
  const macAddress = sviMac(leaf)
  const members = hosts.map(({ number }) => `swp${number}`)
  const toMac = (mac: string, egressPort: string, origin: boolean): TableRow => [
    'mac',
    { macAddress: mac, vlan: VLAN, bridge: 'bridge', origin, egressPort, remote: false },
  ]
  const shared = { mtu: HOST_MTU, vlans, macAddress }
  return [
    ...listLinkRows(
      portRow('bridge', { ...shared, type: 'bridge', kind: 'bridge', members }),
      ROUTER_SETTINGS,
    ),
    ...listLinkRows(
      portRow(SVI, { ...shared, type: 'vlan', kind: 'vlan', parent: 'bridge' }),
      ROUTER_SETTINGS,
    ),
    ['vlan', { interface: 'bridge', vlans, svis: vlans, ports: members }],
    ...listSubnetRows(SVI, leaf, 1),
    toMac(macAddress, 'bridge', true),
    ...hosts.flatMap((host, i): TableRow[] => {
      const port = members[i]!
      const link = portRow(port, { ...shared, master: 'bridge', pvid: VLAN, macAddress: portMac(leaf, port) })
      return [
        ...listLinkRows(link, BRIDGE_PORT_SETTINGS),
        ...listCableRows(port, '25G', host.name, HOST_PORT, hostMac(host)),
        toMac(portMac(leaf, port), port, true),
        toMac(hostMac(host), port, false),
        ...listHostIps(host).map((ip) => toNeighbor(SVI, ip, hostMac(host))),
      ]
    }),
  ]
}

function closePorts(host: Host): RowChange {
  const healthy = completeRow(...listHostRows(host).find(([table]) => table === 'ruleset')!)
  return {
    hostname: host.name,
    table: 'ruleset',
    healthy,
    broken: { ...healthy, entries: FIREWALL.input.slice(0, -1) },
  }
}

function listHostRows(host: Host): TableRow[] {
  const { leaf, number } = host
  const gateways = listSubnetIps(leaf, 1)
  const table = { kind: 'nftables', family: 'inet', tableName: 'filter', type: 'filter', priority: 0 }
  return [
    ...listSystemRows('Debian GNU/Linux', '12', HOST_SETTINGS),
    ...listLinkRows(
      portRow(HOST_PORT, { type: 'eth', mtu: HOST_MTU, macAddress: hostMac(host) }),
      HOST_SETTINGS,
    ),
    ...listCableRows(HOST_PORT, '25G', leaf.name, `swp${number}`, portMac(leaf, `swp${number}`)),
    ...listSubnetRows(HOST_PORT, leaf, 10 + number),
    ...gateways.flatMap((ip, i): TableRow[] => [
      toNeighbor(HOST_PORT, ip, sviMac(leaf)),
      [
        'route',
        {
          ...{ vrf, prefix: i === 0 ? '0.0.0.0/0' : '::/0', type: 'unicast', metric: i === 0 ? 0 : 1024 },
          ...{ origin: false, protocol: 'boot', nexthops: [`${ip}: ${HOST_PORT}`] },
        },
      ],
    ]),
    ...Object.entries(FIREWALL).flatMap(([hook, entries]): TableRow[] => {
      const policy = hook === 'output' ? 'accept' : 'drop'
      const chain: TableRow = ['ruleset', { ...table, name: hook, hook, policy, entries }]
      const filter: TableRow = [
        'filter',
        { kind: 'nftables', name: `inet filter ${hook}`, hook, family: 'any' },
      ]
      return policy === 'drop' ? [chain, filter] : [chain]
    }),
  ]
}

/** What every Linux node has. */
function listSystemRows(name: string, version: string, settings: Row): TableRow[] {
  const rules = [4, 6].flatMap((version) =>
    Object.entries({ local: 0, main: 32766, ...(version === 4 && { default: 32767 }) }).map(
      ([table, priority]): TableRow => [
        'rule',
        { version, priority, packets: 'from all', action: `lookup ${table}`, protocol: 'kernel' },
      ],
    ),
  )
  return [
    ...listLinkRows(portRow('lo', { type: 'loopback', mtu: 65536 }), settings),
    ...rules,
    ['ntp', { ntpApp: 'chrony', ntpSync: 'yes', currentServer: '10.255.0.1', stratum: 3 }],
    ['os', { name, version }],
  ]
}

const listLinkRows = (link: Row, settings: Row): TableRow[] => [
  ['link', link],
  [
    'forwarding',
    {
      interface: link.interface!,
      ipv6Disabled: false,
      arp: true,
      arpIgnore: 0,
      proxyArp: false,
      ...settings,
    },
  ],
]

const listCableRows = (
  port: string,
  speed: string,
  peerHostname: string,
  peerInterface: string,
  peerPortId: string,
): TableRow[] => [
  ['port', { interface: port, state: 'up', speed, autoneg: 'off' }],
  ['lldp', { interface: port, peerHostname, peerInterface, peerPortId, peerPortDescription: peerInterface }],
]

/** The addresses with this number in the subnets of a leaf, and their routes. */
const listSubnetRows = (name: string, leaf: ClosNode, n: number): TableRow[] => [
  ['address', { address: `fe80::${leaf.id.toString(16)}:0:${n}/64`, interface: name, vrf }],
  ...listSubnetIps(leaf, n).flatMap((ip, i): TableRow[] => [
    ['address', { address: toSubnetAddress(ip), interface: name, vrf }],
    toKernelRoute(toHostPrefix(ip), 'local', name),
    toKernelRoute(toSubnetAddress(listSubnetIps(leaf, 0)[i]!), 'unicast', name),
  ]),
]

const toNeighbor = (name: string, ipAddress: string, macAddress: string): TableRow => [
  'neighbor',
  { ipAddress, interface: name, macAddress, vrf, remote: false },
]

function toKernelRoute(prefix: string, type: string, name: string): TableRow {
  const metric = type === 'unicast' && prefix.includes(':') ? 256 : 0
  return ['route', { vrf, prefix, type, metric, origin: true, protocol: 'kernel', nexthops: [name] }]
}

function toBgpRoute(prefix: string, nexthops: readonly string[]): Row {
  return { vrf, prefix, type: 'unicast', metric: 20, origin: false, protocol: 'bgp', nexthops }
}
