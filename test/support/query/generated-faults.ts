import { type Row, toListItems } from '../../../src/tables/core/table.ts'
import type { FakeNetwork } from './fake-network.ts'
import { toChainRow } from './fake-rulesets.ts'
import { type GeneratedNetwork, OUTSIDE_PREFIXES, toHostPrefix } from './generated-network.ts'
import type { RowChange } from './shared-model.ts'

/** Returns a random policy or fault for a network, without applying it. */
export function pickChange(network: GeneratedNetwork): RowChange[] {
  const { random, hosts, adjacencies } = network
  const version = random.pick(network.versions)
  const ip = version === 4 ? 'ip' : 'ip6'
  const host = random.pick(hosts)
  const other = random.pick(hosts)
  const link = random.pick(adjacencies)
  const router = link.from
  const pickPrefix = () => {
    const { ips, subnets } = random.pick(hosts)
    const loopback = network.getLoopbacks(random.pick(network.routers))[version]
    return random.pick([
      toHostPrefix(ips[version]),
      subnets[version],
      subnets[version],
      toHostPrefix(loopback),
    ])
  }
  const pickMatch = () => pickPrefix().replace(/\/(32|128)$/, '')
  const pickPort = () =>
    random.pick([...adjacencies.filter(({ from }) => from === router).map(({ name }) => name), 'vlan10'])
  const pickRow = (table: string, hostname: string, matches: (row: Row) => unknown = () => true) =>
    random.pick(network.rows(table).filter((one) => one.hostname === hostname && matches(one.row)))?.row
  const edit = (table: string, hostname: string, row: Row | undefined, fields?: Row): RowChange[] =>
    row ? [fields ? [table, hostname, { ...row, ...fields }] : [table, hostname, row, true]] : []
  const chain = (hostname: string, ...args: Parameters<typeof toChainRow>): RowChange[] => [
    ['ruleset', hostname, { ...toChainRow(...args), name: `${args[0]}-${args[2] ?? 'filter'}` }],
  ]
  const route = (hostname: string, prefix: string, nexthops: string[], fields: Row = {}): RowChange => {
    const defaults = { vrf: 'default', type: 'unicast', metric: 0, origin: false, protocol: 'boot' }
    return ['route', hostname, { ...defaults, prefix, nexthops, ...fields }]
  }
  const rule = (packets: string, actions = ['blackhole', 'lookup 7']): RowChange[] => {
    // Rules of equal priority have no order in a fake store.
    const priority = 100 + network.rows('rule').length + random.between(0, 700)
    const action = random.pick(actions)
    return [
      ['rule', router, { version, priority, packets, action }],
      route(router, pickPrefix(), [link.nextHops[version]], { vrf: 'table-7' }),
    ]
  }
  const mark = (match: string): RowChange[] => [
    ...chain(router, 'prerouting', [`${match} meta mark set 0x00000001`]),
    // The graph does not follow the outer packet of VXLAN into another table.
    ...rule('from all fwmark 0x1', network.rows('vxlan').length > 0 ? ['blackhole'] : undefined),
  ]
  const settings = (hostname: string, name: string, fields: Row): RowChange => [
    'forwarding',
    hostname,
    { ...pickRow('forwarding', hostname, (row) => row.interface === name), interface: name, ...fields },
  ]
  const isLearned = (row: Row) => !row.origin
  const neighbors = hosts.filter(({ subnets }) => subnets[4] === host.subnets[4])
  const established = 'ct state established,related accept'
  const changes: Record<string, () => RowChange[]> = {
    'from rule': () => rule(`from ${pickMatch()}`),
    'to rule': () => rule(`from all to ${pickMatch()}`),
    'iif rule': () => rule(`from all iif ${pickPort()}`),
    'mark rule': () => mark(`${ip} ${random.pick(['saddr', 'daddr'])} ${pickMatch()}`),
    'undecided mark': () => mark('limit rate 5/second'),
    'connection mark': () => [
      ...chain(router, 'prerouting', [
        'meta mark set ct mark',
        `${ip} saddr ${pickMatch()} ct state new ct mark set 0x00000001`,
      ]),
      ...chain(router, 'forward', ['meta mark 0x00000001 drop']),
    ],
    'random filter': () =>
      chain(router, 'forward', [`${ip} daddr ${pickMatch()} numgen random mod 2 0 drop`]),
    'reverse path filter': () => chain(router, 'prerouting', ['fib saddr . iif oif missing drop']),
    'bridged filter': () => [
      settings(host.access[0], 'bridge', { bridgeNetfilter: [ip, 'vlan'] }),
      ...chain(host.access[0], 'forward', [`${ip} saddr ${pickMatch()} drop`]),
    ],
    rp_filter: () =>
      network
        .rows('link')
        .filter(({ hostname }) => hostname === router || hostname === host.hostname)
        .map(({ hostname, row }) =>
          settings(hostname, `${row.interface}`, { rpFilter: random.pick([1, 1, 2]) }),
        ),
    'address filter': () =>
      chain(router, random.pick(['forward', 'prerouting', 'input', 'output', 'postrouting']), [
        `${ip} saddr ${pickMatch()} ${ip} daddr ${pickMatch()} accept`,
        `${ip} ${random.pick(['saddr', 'daddr'])} ${pickMatch()} drop`,
      ]),
    'interface filter': () =>
      chain(router, 'forward', [`${random.pick(['iifname', 'oifname'])} "${pickPort()}" drop`]),
    'port filter': () =>
      chain(host.access[0], 'ingress', [`${ip} daddr ${pickMatch()} drop`], 'filter', [host.access[1]]),
    'stateful filter': () =>
      chain(router, 'forward', [
        established,
        random.pick(['ct state invalid drop', 'ct state invalid drop', `iifname "${pickPort()}" drop`]),
      ]),
    'host firewall': () => {
      const entries = [established, `${ip} ${random.pick(['saddr', 'daddr'])} ${pickMatch()} drop`]
      const hook = random.pick(['input', 'output'])
      return neighbors.flatMap(({ hostname }) => chain(hostname, hook, entries))
    },
    SNAT: () => {
      const action = random.pick(['masquerade', `snat ${ip} to ${network.getLoopbacks(router)[version]}`])
      return chain(router, 'postrouting', [`${ip} saddr ${host.subnets[version]} ${action}`], 'nat')
    },
    DNAT: () => {
      const entry = `${ip} daddr ${host.ips[version]} dnat ${ip} to ${other.ips[version]}`
      return chain(router, random.pick(['prerouting', 'prerouting', 'output']), [entry], 'nat')
    },
    'isolated ports': () => neighbors.slice(1).map(({ access }) => settings(...access, { isolated: true })),
    'blocked port': () => [settings(...host.access, { portState: 'blocking' })],
    'wrong VLAN': () =>
      edit(
        'link',
        host.access[0],
        pickRow('link', host.access[0], (row) => row.interface === host.access[1]),
        { vlans: ['99'], pvid: 99 },
      ),
    'wrong neighbor': () =>
      edit('neighbor', host.hostname, pickRow('neighbor', host.hostname), { macAddress: other.mac }),
    'wrong FDB entry': () =>
      edit('mac', host.access[0], pickRow('mac', host.access[0]), { egressPort: host.access[1], vtep: null }),
    'missing FDB entry': () => edit('mac', host.router, pickRow('mac', host.router)),
    'missing gateway': () => edit('route', host.hostname, pickRow('route', host.hostname, isLearned)),
    'route on a host': () => [route(host.hostname, pickPrefix(), [], { type: 'blackhole' })],
    'missing route': () => edit('route', router, pickRow('route', router, isLearned)),
    blackhole: () => [route(router, pickPrefix(), [], { type: 'blackhole' })],
    loop: () => {
      const back = adjacencies.find(({ from, to }) => from === link.to && to === router)!
      const prefix = random.pick([pickPrefix(), OUTSIDE_PREFIXES[version]])
      return [link, back].map(({ from, nextHops }) => route(from, prefix, [nextHops[version]]))
    },
    'forwarding off': () => [settings(router, link.name, { ipv4Forwarding: false, ipv6Forwarding: false })],
    'port down': () =>
      edit(
        'link',
        router,
        pickRow('link', router, (row) => row.interface === link.name),
        { state: 'down' },
      ),
  }
  const feature = random.pick([...Object.keys(changes), 'stateful filter', 'rp_filter', 'SNAT'])
  network.features.add(feature)
  return changes[feature]!()
}

/**
 * Lists what changes at once when ports lose their carrier: their bonds, and what was learned over them.
 * @param ports each as `<hostname> <interface>`
 */
export function listCarrierLosses(network: FakeNetwork, ports: ReadonlySet<string>): RowChange[] {
  const down = new Set(ports)
  const links = network.rows('link').flatMap(({ hostname, row }): RowChange[] => {
    const active = toListItems(row.active).filter((name) => !ports.has(`${hostname} ${name}`))
    if (row.type === 'bond' && active.length === 0) down.add(`${hostname} ${row.interface}`)
    const state = down.has(`${hostname} ${row.interface}`) ? 'down' : row.state!
    return [['link', hostname, { ...row, active, state }]]
  })
  const routes = network.rows('route').flatMap(({ hostname, row }): RowChange[] => {
    const all = toListItems(row.nexthops)
    const nexthops = all.filter((hop) => !down.has(`${hostname} ${hop.split(' ').at(-1)}`))
    if (row.protocol !== 'bgp' || nexthops.length === all.length) return []
    return [nexthops.length > 0 ? ['route', hostname, { ...row, nexthops }] : ['route', hostname, row, true]]
  })
  const macs = network.rows('mac').filter(({ hostname, row }) => down.has(`${hostname} ${row.egressPort}`))
  return [...links, ...routes, ...macs.map(({ hostname, row }): RowChange => ['mac', hostname, row, true])]
}
