import { Random } from '../../../lab/faults/random.ts'
import { formatIp, parsePrefix, toNetworkAddress } from '../../../src/base/text/net/ip.ts'
import type { Row } from '../../../src/tables/core/table.ts'
import { selectCases } from '../thorough.ts'
import { FakeNetwork } from './fake-network.ts'

export type Version = 4 | 6

/** One direction of a routed link. */
export interface Adjacency {
  readonly from: string
  readonly to: string
  readonly name: string
  readonly nextHops: Readonly<Record<Version, string>>
}

export interface GeneratedHost {
  readonly hostname: string
  readonly name: string
  readonly mac: string
  readonly vlan: number
  readonly router: string
  /** The switch and the port that it is attached to. */
  readonly access: readonly [hostname: string, port: string]
  readonly ips: Readonly<Record<Version, string>>
  readonly subnets: Readonly<Record<Version, string>>
}

export const OUTSIDE_PREFIXES = { 4: '203.0.113.0/24', 6: '2001:db8:5::/48' }
const DEFAULT_PREFIXES = { 4: '0.0.0.0/0', 6: '::/0' }
const LINK_LENGTHS = { 24: 64, 30: 126, 31: 127 }
const VLANS = { plain: 10, tenant: 20, stretched: 30, routed: 4001 }

export const toHostPrefix = (ip: string): string => `${ip}/${ip.includes(':') ? 128 : 32}`
const toIps = (a: number, b: number, c: number) => ({ 4: `10.${a}.${b}.${c}`, 6: `fd00:${a}:${b}::${c}` })
const listRange = (count: number) => Array.from({ length: count }, (_, i) => i + 1)

/** Returns the first seeds, or those of `NETQ_TEST_SEEDS=1000-1299`. */
export function listSeeds(count: number): number[] {
  const [first, last = first] = process.env.NETQ_TEST_SEEDS?.split('-').map(Number) ?? []
  return first ? listRange(last! - first + 1).map((n) => first + n - 1) : selectCases(listRange(count))
}

function toSubnet(address: string): string {
  const prefix = parsePrefix(address)!
  return `${formatIp({ ...prefix, bits: toNetworkAddress(prefix) })}/${prefix.length}`
}

/** A fake network of random design, in which everything that has a route works. */
export class GeneratedNetwork extends FakeNetwork {
  readonly random: Random
  /** What the design and its faults include. */
  readonly features = new Set<string>()
  readonly versions: readonly Version[]
  readonly routers: string[] = []
  readonly adjacencies: Adjacency[] = []
  readonly hosts: GeneratedHost[] = []
  private readonly portCounts = new Map<string, number>()
  private macCount = 0

  constructor(seed: number) {
    super()
    this.random = new Random(seed)
    this.versions = this.random.pick<Version[]>([[4], [4], [6], [4, 6]])
    for (const version of this.versions) this.features.add(`IPv${version}`)
    const edges = this.addRouters()
    const hasTenant = this.choose('L3 VNI', this.versions.includes(4) ? 0.35 : 0)
    const isStretched = this.choose('L2 VNI', this.versions.includes(4) ? 0.2 : 0)
    for (const router of edges) {
      this.link(router, 'bridge', { type: 'bridge', vlans: Object.values(VLANS).map(String) })
      if (hasTenant) this.link(router, 'red', { type: 'vrf', vrf: 'red', tableId: 10 })
      this.addLan(router, VLANS.plain, 'default', this.random.between(2, 4))
      if (hasTenant || this.choose('second VLAN', 0.3))
        this.addLan(router, VLANS.tenant, hasTenant ? 'red' : 'default', this.random.between(1, 2))
    }
    if (hasTenant) this.addTenant(edges)
    if (isStretched) this.addStretchedLan(edges)
    this.addRoutes(edges)
    for (const router of this.routers) this.addKernelRules(router)
  }

  /** Returns true with some probability, and then notes the feature. */
  choose(feature: string, probability: number): boolean {
    const isChosen = this.random.next() < probability
    if (isChosen) this.features.add(feature)
    return isChosen
  }

  getLoopbacks(router: string): Record<Version, string> {
    return toIps(100, 1, this.routers.indexOf(router) + 1)
  }

  override link(hostname: string, name: string, overrides: Partial<Row> = {}): string {
    const suffix = (++this.macCount).toString(16).padStart(4, '0').replace(/../, '$&:')
    return super.link(hostname, name, { macAddress: `02:00:00:00:${suffix}`, ...overrides })
  }

  override address(hostname: string, name: string, address: string, vrf = 'default'): this {
    const own = toHostPrefix(address.split('/')[0]!)
    const fields = { vrf, origin: true, protocol: 'kernel' }
    this.put('address', hostname, { address, interface: name, vrf })
    this.route(hostname, own, [name], { ...fields, type: 'local' })
    return own === address ? this : this.route(hostname, toSubnet(address), [name], fields)
  }

  /** Returns the routers that may have hosts. */
  private addRouters(): string[] {
    const shape = this.random.pick(['Clos', 'Clos', 'ring', 'chain'])
    this.features.add(shape)
    const count = this.random.between(shape === 'chain' ? 3 : 4, 5)
    for (const n of listRange(count)) {
      const router = shape !== 'Clos' ? `r${n}` : n <= 2 ? `spine0${n}` : `leaf0${n - 2}`
      this.routers.push(router)
      this.node(router).put('bgp', router, { vrf: 'default', peerName: '192.0.2.1', state: 'established' })
      for (const version of this.versions)
        this.address(router, 'lo', toHostPrefix(this.getLoopbacks(router)[version]))
    }
    const { routers } = this
    if (shape === 'Clos') {
      for (const leaf of routers.slice(2)) for (const spine of routers.slice(0, 2)) this.join(leaf, spine)
      return routers.slice(2)
    }
    for (const n of listRange(shape === 'ring' ? count : count - 1))
      for (const _ of listRange(this.choose('parallel links', 0.2) ? 2 : 1))
        this.join(routers[n - 1]!, routers[n % count]!)
    return [routers[0]!, routers[2]!]
  }

  /** Cables two nodes, perhaps with a bond. Returns the name and the MAC address of each end. */
  private connect(ends: readonly (readonly [hostname: string, fields: Partial<Row>])[], hasLldp = true) {
    const width = this.choose('bond', 0.15) ? 2 : 1
    const [near, far] = ends.map(([hostname, fields]) => {
      const first = this.portCounts.get(hostname) ?? 0
      this.portCounts.set(hostname, first + width)
      const members = listRange(width).map((n) => `swp${first + n}`)
      const name = width > 1 ? `bond${first}` : members[0]!
      const bond = width > 1 && { type: 'bond', members, active: members }
      const mac = this.link(hostname, name, { ...fields, ...bond })
      for (const member of bond ? members : []) this.link(hostname, member, { master: name, macAddress: mac })
      return { hostname, name, mac, members }
    })
    for (const [i, port] of hasLldp ? near!.members.entries() : [])
      this.cable(near!.hostname, port, far!.hostname, far!.members[i]!)
    return [near!, far!] as const
  }

  private join(a: string, b: string): void {
    const ends = this.connect([a, b].map((hostname) => [hostname, {}]))
    const length = this.random.pick([undefined, 24, 30, 31] as const)
    this.features.add(length ? `/${length} link` : 'unnumbered link')
    const number = this.adjacencies.length + 1
    const getIps = (side: number) => {
      const linkLocal = `fe80::${number}:${side + 1}`
      return length ? toIps(200, number, side + (length === 31 ? 2 : 1)) : { 4: linkLocal, 6: linkLocal }
    }
    for (const [side, { hostname, name }] of ends.entries()) {
      const peer = ends[1 - side]!
      const far = getIps(1 - side)
      for (const ip of new Set(this.versions.map((version) => far[version])))
        this.neighbor(hostname, name, ip, peer.mac)
      for (const version of length ? this.versions : [])
        this.address(
          hostname,
          name,
          `${getIps(side)[version]}/${version === 4 ? length : LINK_LENGTHS[length!]}`,
        )
      const nextHops = { 4: `${far[4]}: ${name}`, 6: `${far[6]}: ${name}` }
      this.adjacencies.push({ from: hostname, to: peer.hostname, name, nextHops })
    }
  }

  private addGateway(router: string, vlan: number, vrf: string) {
    const master = vrf === 'default' ? null : vrf
    const name = `vlan${vlan}`
    const mac = this.link(router, name, { type: 'vlan', parent: 'bridge', vlans: [`${vlan}`], vrf, master })
    const site = this.routers.indexOf(router) + 1
    const lengths = this.random.pick([
      { 4: 24, 6: 64 },
      { 4: 26, 6: 112 },
    ])
    const ips = toIps(site, vlan, 1)
    for (const version of this.versions)
      this.address(router, name, `${ips[version]}/${lengths[version]}`, vrf)
    return { router, name, mac, site, vlan, lengths, ips }
  }

  private addLan(router: string, vlan: number, vrf: string, count: number): void {
    const gateway = this.addGateway(router, vlan, vrf)
    const hasLldp = !this.choose('no LLDP', 0.2)
    const bridge = this.choose('access switch', 0.25) ? `sw${gateway.site}${vlan}` : undefined
    const trunk = { master: 'bridge', vlans: [`${vlan}`] }
    if (bridge) this.node(bridge).link(bridge, 'bridge', { type: 'bridge' })
    const ends = bridge ? this.connect([router, bridge].map((hostname) => [hostname, trunk])) : []
    const hosts = listRange(count).map((n) =>
      this.addHost(gateway, router, bridge && n > 1 ? bridge : router, n, hasLldp),
    )
    for (const { hostname, name } of ends)
      for (const { mac, access } of [...hosts, { mac: gateway.mac, access: [router] }])
        if (access[0] !== hostname) this.learned(hostname, mac, name, { vlan })
    this.addNeighbors(hosts)
  }

  private addHost(
    gateway: ReturnType<GeneratedNetwork['addGateway']>,
    router: string,
    bridge: string,
    n: number,
    hasLldp: boolean,
  ): GeneratedHost {
    const { site, vlan, lengths } = gateway
    const hostname = `h${site}${vlan}${n}`
    const ips = toIps(site, vlan, 10 + n)
    this.node(hostname)
    const port = { master: 'bridge', vlans: [`${vlan}`], pvid: vlan }
    const [near, { name, mac }] = this.connect(
      [
        [bridge, port],
        [hostname, {}],
      ],
      hasLldp,
    )
    this.learned(bridge, mac, near.name, { vlan })
    for (const version of this.versions) {
      this.address(hostname, name, `${ips[version]}/${lengths[version]}`)
      this.route(hostname, DEFAULT_PREFIXES[version], [`${gateway.ips[version]}: ${name}`], {
        protocol: 'boot',
      })
      this.neighbor(hostname, name, gateway.ips[version], gateway.mac)
      this.neighbor(gateway.router, gateway.name, ips[version], mac)
    }
    const subnets = { 4: toSubnet(`${ips[4]}/${lengths[4]}`), 6: toSubnet(`${ips[6]}/${lengths[6]}`) }
    const host = { hostname, name, mac, vlan, router, access: [bridge, near.name] as const, ips, subnets }
    this.hosts.push(host)
    return host
  }

  private addNeighbors(hosts: readonly GeneratedHost[]): void {
    const share = this.random.pick([0, 0.5, 1])
    for (const host of hosts)
      for (const { ips, mac } of hosts.filter((other) => other !== host && this.random.next() < share))
        for (const version of this.versions) this.neighbor(host.hostname, host.name, ips[version], mac)
  }

  private addVni(router: string, vlan: number, peers: readonly string[]): void {
    const name = `vni${vlan}`
    this.link(router, name, { type: 'vxlan', master: 'bridge', vlans: [`${vlan}`], pvid: vlan, vni: vlan })
    const [vtepIp, ...replicationList] = [router, ...peers].map((one) => this.getLoopbacks(one)[4])
    this.put('vxlan', router, { vni: vlan, interface: name, protocol: 'EVPN', vtepIp, vlan, replicationList })
  }

  private addRemoteMac(router: string, mac: string, vlan: number, owner: string): void {
    this.learned(router, mac, `vni${vlan}`, { vlan, vtep: this.getLoopbacks(owner)[4], remote: true })
  }

  private addTenant(edges: readonly string[]): void {
    const vlan = VLANS.routed
    const name = `vlan${VLANS.routed}`
    const svi = { type: 'vlan', parent: 'bridge', vlans: [`${vlan}`], vrf: 'red', master: 'red' }
    for (const owner of edges) {
      this.addVni(owner, vlan, [])
      const mac = this.link(owner, name, svi)
      const vtep = this.getLoopbacks(owner)[4]
      const { subnets } = this.hosts.find((host) => host.router === owner && host.vlan === VLANS.tenant)!
      for (const router of edges.filter((other) => other !== owner)) {
        this.addRemoteMac(router, mac, vlan, owner)
        for (const version of this.versions) {
          const gateway = version === 4 ? vtep : `::ffff:${vtep}`
          this.neighbor(router, name, gateway, mac, true)
          this.route(router, subnets[version], [`${gateway}: ${name}`], { vrf: 'red' })
        }
      }
      if (!this.choose('route leak', 0.4)) continue
      const plain = this.hosts.find((host) => host.router === owner)!
      for (const version of this.versions) {
        this.route(owner, subnets[version], ['red'])
        this.route(owner, plain.subnets[version], [`vlan${VLANS.plain}`], { vrf: 'red' })
      }
    }
  }

  /** The first router is the gateway for all. */
  private addStretchedLan(edges: readonly string[]): void {
    const vlan = VLANS.stretched
    const gateway = this.addGateway(edges[0]!, vlan, 'default')
    const hosts = [...edges, edges[1]!].map((router, i) => this.addHost(gateway, router, router, i + 1, true))
    for (const router of edges) {
      this.addVni(
        router,
        vlan,
        edges.filter((other) => other !== router),
      )
      for (const other of [...hosts, gateway])
        if (other.router !== router) this.addRemoteMac(router, other.mac, vlan, other.router)
    }
    this.addNeighbors(hosts)
  }

  private addRoutes(edges: readonly string[]): void {
    const protocol = this.choose('static routes', 0.25) ? 'boot' : 'bgp'
    const isSinglePath = this.choose('asymmetric routes', 0.3)
    const announce = (origin: string, prefix: string) => {
      const distances = new Map([[origin, 0]])
      for (const [router, distance] of distances)
        for (const { from, to } of this.adjacencies)
          if (from === router && !distances.has(to)) distances.set(to, distance + 1)
      for (const router of this.routers.filter((other) => other !== origin)) {
        const hops = this.adjacencies
          .filter(({ from, to }) => from === router && distances.get(to)! < distances.get(from)!)
          .map(({ nextHops }) => nextHops[prefix.includes(':') ? 6 : 4])
        if (hops.length > 1 && !isSinglePath) this.features.add('ECMP')
        this.route(router, prefix, isSinglePath ? [this.random.pick(hops)] : hops, { protocol })
      }
    }
    const border = this.random.pick(this.routers)
    const hasDefault = this.choose('default route', 0.5)
    this.link(border, 'swp48')
    this.neighbor(border, 'swp48', 'fe80::ffff', '02:ff:00:00:00:01')
    for (const version of this.versions) {
      for (const router of this.routers) announce(router, toHostPrefix(this.getLoopbacks(router)[version]))
      for (const prefix of [OUTSIDE_PREFIXES[version], ...(hasDefault ? [DEFAULT_PREFIXES[version]] : [])]) {
        this.route(border, prefix, ['fe80::ffff: swp48'])
        announce(border, prefix)
      }
      for (const router of edges) {
        const connected = this.rows('address').filter(
          ({ hostname, row }) =>
            hostname === router && row.vrf === 'default' && /^vlan/.test(`${row.interface}`),
        )
        const subnets = connected.map(({ row }) => toSubnet(`${row.address}`))
        const own = subnets.filter((text) => text.includes(':') === (version === 6))
        const aggregate = toSubnet(own[0]!.replace(/\d+$/, version === 4 ? '16' : '32'))
        if (this.choose('aggregate', 0.3)) {
          this.route(router, aggregate, [], { type: 'blackhole' })
          announce(router, aggregate)
        } else for (const subnet of own) announce(router, subnet)
        const host = this.hosts.find((one) => one.router === router)!
        if (this.choose('host route', 0.25)) announce(router, toHostPrefix(host.ips[version]))
      }
    }
  }

  private addKernelRules(router: string): void {
    const tables = { 0: 'local', 1000: '[l3mdev-table]', 32766: 'main' }
    for (const version of [4, 6])
      for (const [priority, table] of Object.entries(tables))
        this.put('rule', router, {
          version,
          priority: +priority,
          packets: 'from all',
          action: `lookup ${table}`,
        })
  }
}
