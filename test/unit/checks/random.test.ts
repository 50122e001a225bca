import fc from 'fast-check'
import { expect, it } from 'vitest'
import { FakeNetwork } from '../../support/query/fake-network.ts'
import { NOW, show } from '../../support/query/fake-reader.ts'

/** Compares the checks with a brute-force oracle over all node pairs of small random networks. */
const NODES = 4
const nodes = Array.from({ length: NODES }, (_, i) => i)
const pairs = nodes.flatMap((a) => nodes.filter((b) => b !== a).map((b) => [a, b] as const))
const toName = (node: number) => `node${node}`
const toVtep = (node: number) => `10.0.0.${node}`

const end = fc.record({
  mtu: fc.constantFrom(1500, 1500, 1500, 9216),
  vlans: fc.constantFrom('10', '10', '20'),
  speed: fc.constantFrom('100G', '100G', '40G'),
  area: fc.constantFrom('0.0.0.0', '0.0.0.0', '0.0.0.1'),
})
/** `cables` holds both ends of the link of each node pair, lower node first; null for no link. */
const model = fc.record({
  silent: fc.subarray(nodes, { maxLength: 1 }),
  cables: fc.array(fc.option(fc.tuple(end, end)), { minLength: NODES ** 2, maxLength: NODES ** 2 }),
  gateways: fc.array(
    fc.record({ address: fc.constantFrom('10.1.0.1', '10.1.0.2'), mac: fc.constantFrom('02:aa', '02:bb') }),
    { minLength: NODES, maxLength: NODES },
  ),
  floods: fc.array(fc.option(fc.subarray(nodes, { minLength: NODES - 1 })), {
    minLength: NODES,
    maxLength: NODES,
  }),
  /** The actual location of each host, and the location in each node's FDB. */
  hosts: fc.array(
    fc.record({
      at: fc.constantFrom(...nodes),
      learnedAt: fc.array(fc.option(fc.constantFrom(...nodes)), { minLength: NODES, maxLength: NODES }),
    }),
    { maxLength: 3 },
  ),
})
type Model = typeof model extends fc.Arbitrary<infer T> ? T : never

/** Returns the first node's end of the link between two nodes. */
function getLinkEnd({ cables }: Model, local: number, remote: number) {
  const both = cables[Math.min(local, remote) * NODES + Math.max(local, remote)]
  return both?.[local < remote ? 0 : 1]
}

function buildNetwork(random: Model): FakeNetwork {
  const network = new FakeNetwork()
  for (const node of nodes) network.node(toName(node))
  for (const node of random.silent) network.silent(toName(node))
  for (const [a, b] of pairs) {
    const localEnd = getLinkEnd(random, a, b)
    if (!localEnd) continue
    network.link(toName(a), `swp${b}`, { mtu: localEnd.mtu, vlans: [localEnd.vlans], pvid: 1 })
    network.put('port', toName(a), { interface: `swp${b}`, state: 'up', speed: localEnd.speed })
    network.put('ospf', toName(a), { interface: `swp${b}`, daemon: 'ospfd', area: localEnd.area })
    network.put('lldp', toName(a), {
      interface: `swp${b}`,
      peerHostname: toName(b),
      peerInterface: `swp${a}`,
    })
  }
  for (const [node, { address, mac }] of random.gateways.entries()) {
    network.link(toName(node), 'vlan10', { macAddress: mac })
    network.put('address', toName(node), { address: `${address}/24`, interface: 'vlan10', vrf: 'default' })
  }
  for (const [node, list] of random.floods.entries()) {
    if (!list) continue
    network.put('vxlan', toName(node), {
      vni: 10,
      interface: 'vni10',
      protocol: 'EVPN',
      vtepIp: toVtep(node),
      vlan: 10,
      replicationList: list.map(toVtep),
    })
    network.put('evpn', toName(node), { vni: 10, type: 'L2', interface: 'vni10', svi: 'vlan10' })
    network.link(toName(node), 'vni10', { type: 'vxlan', master: 'bridge' })
    for (const [i, host] of random.hosts.entries()) {
      const behind = getFdbLocation(host, node)
      if (behind === node) network.learned(toName(node), toMac(i), 'swp9')
      else if (behind !== undefined)
        network.learned(toName(node), toMac(i), 'vni10', { vtep: toVtep(behind), remote: true })
    }
  }
  return network
}

const toMac = (host: number) => `02:00:00:00:01:0${host}`
/** A node is always right about its local hosts, but may be wrong about remote ones. */
const getFdbLocation = ({ at, learnedAt }: Model['hosts'][number], node: number) =>
  at === node ? node : learnedAt[node] === node ? undefined : (learnedAt[node] ?? undefined)

/** The oracle: true if the first node should fail because of the second. */
type Oracle = (random: Model, local: number, remote: number) => boolean
const differs =
  (field: 'mtu' | 'vlans' | 'speed' | 'area'): Oracle =>
  (random, a, b) =>
    getLinkEnd(random, a, b)?.[field] !== getLinkEnd(random, b, a)?.[field]

it.each<[check: string, tests: string, wrong: Oracle]>([
  ['mtu', '0', differs('mtu')],
  ['vlan', '0', differs('vlans')],
  ['interfaces', '2', differs('speed')],
  ['ospf', '4', differs('area')],
  // The same IP and MAC address on several nodes is an anycast gateway.
  [
    'addresses',
    '0',
    ({ gateways }, a, b) =>
      gateways[a]!.address === gateways[b]!.address && gateways[a]!.mac !== gateways[b]!.mac,
  ],
  [
    'vxlan',
    '1',
    ({ floods, silent }, a, b) => {
      if (!floods[a] || !floods[b]) return false
      // A VTEP that several others all lack fails in their place.
      const isAbsent = (vtep: number) => {
        const others = nodes.filter((node) => node !== vtep && floods[node] && !silent.includes(node))
        return others.length > 1 && others.every((node) => !floods[node]!.includes(vtep))
      }
      return isAbsent(a) || (!floods[a].includes(b) && !isAbsent(b))
    },
  ],
  [
    'evpn',
    '4',
    ({ floods, hosts }, a, b) => {
      if (!floods[a] || !floods[b]) return false
      const remote = hosts.filter(({ at }) => at === b).map((host) => getFdbLocation(host, a))
      const isNowhere = remote.length > 0 && remote.every((location) => location === undefined)
      return isNowhere || remote.some((location) => location !== undefined && location !== b)
    },
  ],
])('check %s %s fails on exactly the nodes that a pairwise comparison finds', async (name, tests, oracle) => {
  await fc.assert(
    fc.asyncProperty(model, async (random) => {
      const request = { question: `check-${name}`, args: { include: true, tests, json: true } as const }
      const { body } = await show(request, buildNetwork(random).reader(), NOW)
      const { verdict, failedNodes } = JSON.parse(body) as {
        verdict: string
        failedNodes: { hostname: string }[]
      }
      const isLive = (node: number) => !random.silent.includes(node)
      const bad = pairs.filter(([a, b]) => isLive(a) && isLive(b) && oracle(random, a, b))
      const expected = new Set(bad.map(([a]) => toName(a)))
      expect(new Set(failedNodes.map(({ hostname }) => hostname))).toEqual(expected)
      if (expected.size > 0) expect(verdict).toBe('failed')
      // A check cannot pass while a node is silent.
      else if (random.silent.length > 0) expect(verdict).toBe('unknown')
    }),
  )
})
