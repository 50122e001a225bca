import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Row } from '../src/tables/core/table.ts'

export interface RouteUpdate {
  readonly isAdded: boolean
  readonly router: string
  readonly prefix: string
  /** The first address of the prefix, and the one after its last. */
  readonly range: readonly [start: number, end: number]
  /** A physical port, a VLAN or `self`. The data has no next hops. */
  readonly port: string
}

/** One direction of a connection. A port on a shared segment has several. */
interface Link {
  readonly router: string
  readonly port: string
  readonly peer: string
  readonly peerPort: string
}

const FIRST_TABLE_ID = 100
/** Stands for all ports that lead out of the backbone. */
const EDGE_PORT = 'edge'

export const formatAddress = (bits: number): string => [24, 16, 8, 0].map((n) => (bits >>> n) & 255).join('.')

const toInterface = (port: string, peer: string) => `${port}-${peer.slice(0, 4)}`
export const toPhysicalPort = (name: string): string => name.split('-')[0]!

/**
 * The Stanford backbone in APKeep's format, as netq's rows. APKeep sends a packet to every router behind a
 * route's port, which becomes ECMP. It never sends one back through its ingress port, which takes a policy
 * rule and a table for each port. Addresses and neighbors are invented.
 */
export class StanfordNetwork {
  readonly updates: readonly RouteUpdate[]
  readonly routers: readonly string[]
  private readonly links: ReadonlyMap<string, readonly Link[]>
  private readonly vlans: ReadonlyMap<string, readonly string[]>

  /** @param directory has `topo.txt`, `vlan.txt` and `updates` */
  constructor(directory: string) {
    const read = (file: string) =>
      readFileSync(join(directory, file), 'utf8')
        .trim()
        .split('\n')
        .map((line) => line.trim().split(' ') as [string, string, string, string, ...string[]])
    const links = read('topo.txt').map(([router, port, peer, peerPort]) => ({ router, port, peer, peerPort }))
    this.links = Map.groupBy(links, ({ router }) => router)
    this.routers = [...this.links.keys()]
    this.vlans = new Map(read('vlan.txt').map(([router, vlan, ...ports]) => [`${router} ${vlan}`, ports]))
    this.updates = read('updates').map(([sign, , router, start, length, port]) => ({
      isAdded: sign === '+',
      router,
      prefix: `${formatAddress(Number(start))}/${length}`,
      range: [Number(start), Number(start) + 2 ** (32 - Number(length))],
      port: port!,
    }))
  }

  /** Returns the rows of a router by table, apart from the routes of the updates. */
  listRows(router: string): Record<string, Row[]> {
    const links = this.links.get(router)!
    const ports = this.listPorts(router)
    const up = { state: 'up', adminState: 'up', vrf: 'default', mtu: 1500, master: null, parent: null }
    const toLink = (name: string, type: string) => ({
      ...up,
      interface: name,
      type,
      macAddress: this.toMac(router),
    })
    const toRule = (priority: number, packets: string, table: string | number) => ({
      version: 4,
      priority,
      packets,
      action: `lookup ${table}`,
    })
    const names = links.map(({ port, peer }) => toInterface(port, peer))
    return {
      link: [toLink('lo', 'loopback'), ...[EDGE_PORT, ...names].map((name) => toLink(name, 'swp'))],
      address: [{ address: `203.0.113.${this.toNumber(router)}/32`, interface: 'lo', vrf: 'default' }],
      lldp: links.map(({ peer, peerPort }, i) => ({
        interface: names[i]!,
        peerHostname: peer,
        peerInterface: toInterface(peerPort, router),
      })),
      neighbor: links.map(({ peer }, i) => ({
        ipAddress: this.toGateway(peer),
        interface: names[i]!,
        macAddress: this.toMac(peer),
        vrf: 'default',
      })),
      rule: [
        toRule(0, 'from all', 'local'),
        ...links.map(({ port }, i) =>
          toRule(1 + i, `from all iif ${names[i]}`, FIRST_TABLE_ID + ports.indexOf(port)),
        ),
        toRule(32_766, 'from all', 'main'),
      ],
    }
  }

  /** Returns the route in the main table, and in the table of each ingress port. */
  toRoutes({ router, prefix, port }: RouteUpdate): Row[] {
    const egress = this.vlans.get(`${router} ${port}`) ?? [port]
    const links = this.links.get(router)!.filter((link) => egress.includes(link.port))
    return [undefined, ...this.listPorts(router)].map((ingress, i) => {
      const nexthops = links
        .filter((link) => link.port !== ingress)
        .map((link) => `${this.toGateway(link.peer)}: ${toInterface(link.port, link.peer)}`)
      const vrf = ingress === undefined ? 'default' : `table-${FIRST_TABLE_ID + i - 1}`
      const route = { vrf, prefix, type: 'unicast', metric: 0, origin: false, protocol: 'ospf' }
      return { ...route, nexthops: nexthops.length > 0 ? nexthops : [EDGE_PORT] }
    })
  }

  private toNumber(router: string): number {
    return 10 + this.routers.indexOf(router)
  }

  private toMac(router: string): string {
    return `02:00:00:00:00:${this.toNumber(router)}`
  }

  private toGateway(router: string): string {
    return `fe80::${this.toNumber(router)}`
  }

  private listPorts(router: string): string[] {
    return [...new Set(this.links.get(router)!.map(({ port }) => port))]
  }
}
