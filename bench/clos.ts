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

export type { NodeTables }

/**
 * A 5-stage Clos network with EVPN: pods of leaves and spines, joined by one superspine plane per spine.
 * Every VLAN of a pod is on all its leaves. Each leaf also has its own subnet, which the others reach through
 * an L3 VNI.
 */
const SIZE = { spines: 4, supers: 10 } as const
const L3VNI = 4001
const ACCESS_PORTS = 16

export interface ClosShape {
  readonly leaves: number
  readonly leavesPerPod: number
  readonly vlans: number
  /** MAC addresses and neighbors that a leaf has learned per VLAN. */
  readonly learnedPerVlan: number
  /** Prefixes that the leaves import into the tenant VRF, in equal shares, as EVPN type-5 routes. */
  readonly externalPrefixes: number
}

/** 1,000 nodes with the spines. */
const SMALL_LEAVES: ClosShape = {
  leaves: 864,
  leavesPerPod: 36,
  vlans: 20,
  learnedPerVlan: 10,
  externalPrefixes: 0,
}

/** The first three octets of a leaf's own subnet. */
const leafSubnet = ({ id }: ClosNode) => `172.${16 + (id >> 8)}.${id & 255}`

/** Returns the first three octets of an external prefix. */
export const getExternalSubnet = (index: number) => `100.${64 + (index >> 8)}.${index & 255}`

/** Generates the tables that the agents would report. */
export class Clos {
  readonly leaves: readonly ClosNode[]
  private readonly nodes: ClosNode[] = []
  private readonly shape: ClosShape

  /** Each pod also has 4 spines, and 40 superspines are added. */
  constructor(shape: Partial<ClosShape> = {}) {
    this.shape = { ...SMALL_LEAVES, ...shape }
    const { spines, supers } = SIZE
    const { leaves, leavesPerPod } = this.shape
    const top = Array.from({ length: spines * supers }, (_, i) => this.node(`super${i + 1}`, 65000))
    this.leaves = Array.from({ length: Math.ceil(leaves / leavesPerPod) }, (_, pod) => {
      const above = Array.from({ length: spines }, (_, i) =>
        this.node(`spine${pod + 1}-${i + 1}`, 65100 + pod),
      )
      for (const [plane, spine] of above.entries())
        for (let i = 0; i < supers; i++)
          addLink(spine, `swp${51 + i}`, top[plane * supers + i]!, `swp${pod + 1}`)
      return Array.from({ length: Math.min(leavesPerPod, leaves - pod * leavesPerPod) }, (_, i) => {
        const leaf = this.node(`leaf${pod + 1}-${i + 1}`, 4_200_000_000 + this.nodes.length)
        for (const [plane, spine] of above.entries()) addLink(leaf, `swp${51 + plane}`, spine, `swp${i + 1}`)
        return leaf
      })
    }).flat()
  }

  /** Returns an address on a leaf, in VRF `red`, that every other leaf can reach. */
  getHostAddress(leaf: number): string {
    return `${leafSubnet(this.leaves[leaf]!)}.1`
  }

  /** Returns the loopback of a leaf, and the ports of the spines that lead to it. */
  describeLeaf(leaf: number): { loopback: string; spines: (readonly [hostname: string, port: string])[] } {
    const node = this.leaves[leaf]!
    return {
      loopback: loopback(node),
      spines: [...node.cables.values()].map((end) => [end.node.name, end.port]),
    }
  }

  get hostnames(): string[] {
    return this.nodes.map(({ name }) => name)
  }

  /** @param only the tables to generate; all by default */
  *generateTables(only?: readonly string[]): Generator<readonly [hostname: string, tables: NodeTables]> {
    for (const node of this.nodes) {
      const isLeaf = node.name.startsWith('leaf')
      const commonTables = this.common(node)
      const all = isLeaf ? Map.groupBy([...commonTables, ...this.leaf(node)], ([table]) => table) : undefined
      const nodeTables = all
        ? [...all].map(([name, some]) => [name, some.flatMap(([, rows]) => rows)] as const)
        : commonTables
      const links = nodeTables.find(([name]) => name === 'link')![1]
      const withSettings: NodeTables = [...nodeTables, ['forwarding', links.map(toForwardingRow)]]
      const wanted = withSettings.filter(([name]) => only?.includes(name) ?? true)
      yield [node.name, wanted.map(([name, rows]) => [name, rows.map((row) => completeRow(name, row))])]
    }
  }

  private node(name: string, asn: number): ClosNode {
    const node = { name, asn, id: this.nodes.length + 1, cables: new Map() }
    this.nodes.push(node)
    return node
  }

  private common(node: ClosNode): NodeTables {
    const cables = [...node.cables]
    const vrf = 'default'
    const peers = cables.map(([port, { node: peer }]) => ({
      vrf,
      peerName: port,
      peerHostname: peer.name,
      peer,
    }))
    const families = ['ipv4Unicast', 'l2VpnEvpn']
    return [
      [
        'link',
        [
          portRow('lo', { type: 'loopback', mtu: 65536, macAddress: null }),
          ...cables.map(([port]) => portRow(port, { macAddress: portMac(node, port) })),
        ],
      ],
      ['port', cables.map(([port]) => ({ interface: port, state: 'up', speed: '100G', autoneg: 'off' }))],
      ['address', [{ address: `${loopback(node)}/32`, interface: 'lo', vrf }]],
      [
        'lldp',
        cables.map(([port, end]) => ({
          interface: port,
          peerHostname: end.node.name,
          peerInterface: end.port,
        })),
      ],
      [
        'neighbor',
        cables.map(([port, end]) =>
          neighborRow(port, linkLocal(end.node, end.port), portMac(end.node, end.port)),
        ),
      ],
      [
        'bgp',
        peers.map(({ peer, ...row }) => ({ ...row, asn: node.asn, peerAsn: peer.asn, state: 'established' })),
      ],
      [
        'bgp-details',
        peers.map(({ peer, peerHostname: _, ...row }) => ({
          ...row,
          routerId: loopback(node),
          peerRouterId: loopback(peer),
          holdTime: 9,
          configuredHoldTime: 9,
          keepalive: 3,
          configuredKeepalive: 3,
          sentFamilies: families,
          receivedFamilies: families,
        })),
      ],
      [
        'route',
        [...computeNexthops(node)].map(([other, nexthops]) =>
          routeRow(vrf, `${loopback(other)}/32`, nexthops, other === node ? 'local' : 'unicast'),
        ),
      ],
      ['ntp', [{ ntpApp: 'chrony', ntpSync: 'yes', currentServer: '10.0.0.1', stratum: 3 }]],
      [
        'sensors',
        ['psu1', 'psu2', 'fan1', 'fan2', 'temp1'].map((name) => ({
          type: name.replace(/\d/, ''),
          name,
          state: 'ok',
        })),
      ],
      ['os', [{ name: 'Cumulus Linux', version: '4.4.5' }]],
      [
        'inventory',
        [
          {
            switch: 'SN2700',
            os: 'Cumulus Linux',
            cpu: 'x86_64',
            asic: 'Mellanox',
            ports: '32 x 100G-QSFP28',
          },
        ],
      ],
    ]
  }

  /** A leaf's additional rows: the bridge with its VLANs and VNIs, the L3 VNI, and learned entries. */
  private leaf(node: ClosNode): NodeTables {
    const { leavesPerPod, learnedPerVlan, externalPrefixes } = this.shape
    const pod = Math.floor(this.leaves.indexOf(node) / leavesPerPod)
    const inPod = this.leaves.slice(pod * leavesPerPod, (pod + 1) * leavesPerPod)
    const vlans = Array.from({ length: this.shape.vlans }, (_, i) => 100 + i)
    const all = [...vlans, 500].map(String)
    const vrf = 'red'
    const vtep = loopback(node)
    const others = inPod.filter((one) => one !== node).map(loopback)
    const vniOf = (vlan: number) => 10_000 * (pod + 1) + vlan
    const svi = (vlan: number, macAddress: string) =>
      portRow(`vlan${vlan}`, { type: 'vlan', parent: 'bridge', vlans: [String(vlan)], vrf, macAddress })
    const vni = (name: string, vlan: number, id: number) =>
      portRow(name, {
        type: 'vxlan',
        master: 'bridge',
        vlans: [String(vlan)],
        pvid: vlan,
        vni: id,
        vtep,
        macAddress: buildMac(5, node.id, vlan),
      })
    const learned = vlans.flatMap((vlan) =>
      Array.from({ length: learnedPerVlan }, (_, i) => ({ vlan, i, at: inPod[(i * 3) % inPod.length]! })),
    )
    const routers = this.leaves.filter((one) => one !== node)
    return [
      [
        'link',
        [
          portRow('bridge', { type: 'bridge', vlans: ['1'], pvid: 1, macAddress: buildMac(1, node.id) }),
          portRow('red', { type: 'vrf', mtu: 65536, macAddress: buildMac(2, node.id) }),
          ...Array.from({ length: ACCESS_PORTS }, (_, i) =>
            portRow(`swp${i + 1}`, {
              master: 'bridge',
              vlans: all,
              pvid: 100 + i,
              macAddress: buildMac(3, node.id, i),
            }),
          ),
          ...vlans.flatMap((vlan) => [
            svi(vlan, buildMac(4, 0, vlan)),
            vni(`vni${vniOf(vlan)}`, vlan, vniOf(vlan)),
          ]),
          ...[
            svi(500, buildMac(6, node.id)),
            svi(L3VNI, buildMac(7, node.id)),
            vni(`vni${L3VNI}`, L3VNI, L3VNI),
          ],
        ],
      ],
      [
        'address',
        [
          ...vlans.map((vlan) => ({
            address: `10.${100 + pod}.${vlan}.1/24`,
            interface: `vlan${vlan}`,
            vrf,
          })),
          { address: `${leafSubnet(node)}.1/24`, interface: 'vlan500', vrf },
        ],
      ],
      [
        'vxlan',
        [
          ...vlans.map((vlan) => ({
            vni: vniOf(vlan),
            interface: `vni${vniOf(vlan)}`,
            vlan,
            replicationList: others,
          })),
          { vni: L3VNI, interface: `vni${L3VNI}`, vlan: L3VNI, replicationList: [] },
        ].map((row) => ({ ...row, protocol: 'EVPN', vtepIp: vtep })),
      ],
      [
        'evpn',
        [
          ...vlans.map((vlan) => ({ vni: vniOf(vlan), type: 'L2', remoteVteps: others })),
          { vni: L3VNI, type: 'L3', remoteVteps: [] },
        ].map((row) => ({
          ...row,
          daemon: 'zebra',
          vrf,
          vtepIp: vtep,
          inKernel: true,
          advertiseAll: true,
          duplicates: [],
        })),
      ],
      [
        'route',
        [
          ...vlans.map((vlan) => routeRow(vrf, `10.${100 + pod}.${vlan}.0/24`, [`vlan${vlan}`])),
          routeRow(vrf, `${leafSubnet(node)}.0/24`, ['vlan500']),
          routeRow(vrf, `${leafSubnet(node)}.1/32`, ['vlan500'], 'local'),
          ...routers.map((one) =>
            routeRow(vrf, `${leafSubnet(one)}.0/24`, [`${loopback(one)}: vlan${L3VNI}`]),
          ),
          // The first leaf is the border.
          routeRow(vrf, '0.0.0.0/0', [
            node === this.leaves[0]
              ? `${leafSubnet(node)}.2: vlan500`
              : `${loopback(this.leaves[0]!)}: vlan${L3VNI}`,
          ]),
          ...Array.from({ length: externalPrefixes }, (_, i) => {
            const owner = this.leaves[i % this.leaves.length]!
            const nexthop =
              owner === node ? `${leafSubnet(node)}.2: vlan500` : `${loopback(owner)}: vlan${L3VNI}`
            return routeRow(vrf, `${getExternalSubnet(i)}.0/24`, [nexthop])
          }),
        ],
      ],
      [
        'neighbor',
        [
          ...routers.map((one) => neighborRow(`vlan${L3VNI}`, loopback(one), buildMac(7, one.id), true)),
          ...learned.map(({ vlan, i, at }) =>
            neighborRow(
              `vlan${vlan}`,
              `10.${100 + pod}.${vlan}.${10 + i}`,
              buildMac(8, pod, vlan * 100 + i),
              at !== node,
            ),
          ),
        ],
      ],
      [
        'mac',
        [
          ...routers.map((one) => macRow(buildMac(7, one.id), L3VNI, `vni${L3VNI}`, loopback(one))),
          ...learned.map(({ vlan, i, at }) =>
            at === node
              ? macRow(buildMac(8, pod, vlan * 100 + i), vlan, 'swp1', null)
              : macRow(buildMac(8, pod, vlan * 100 + i), vlan, `vni${vniOf(vlan)}`, loopback(at)),
          ),
        ],
      ],
    ]
  }
}

const toForwardingRow = ({ interface: name, type, master }: Row): Row => ({
  interface: name!,
  ipv4Forwarding: true,
  ipv6Forwarding: true,
  rpFilter: 0,
  arp: true,
  arpIgnore: 0,
  ...(master
    ? { portState: 'forwarding', isolated: false, portLearning: type !== 'vxlan', flood: true }
    : {}),
  ...(type === 'vxlan' ? { udpPort: 4789 } : {}),
})

const neighborRow = (name: string, ipAddress: string, macAddress: string, remote = false): Row => ({
  ipAddress,
  interface: name,
  macAddress,
  remote,
  vrf: name.startsWith('vlan') ? 'red' : 'default',
})

const macRow = (macAddress: string, vlan: number, egressPort: string, vtep: string | null): Row => ({
  macAddress,
  vlan,
  egressPort,
  vtep,
  bridge: 'bridge',
  origin: false,
  remote: vtep !== null,
})

const routeRow = (vrf: string, prefix: string, nexthops: string[], type = 'unicast'): Row => ({
  vrf,
  prefix,
  type,
  nexthops,
  metric: 20,
  origin: type === 'local',
  protocol: 'bgp',
})
