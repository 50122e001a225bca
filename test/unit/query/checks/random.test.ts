import fc from 'fast-check'
import { expect, it } from 'vitest'
import { FakeNetwork } from '../../../support/query/fake-network.ts'
import { NOW, show } from '../../../support/query/fake-reader.ts'

/**
 * Small random networks, in which each pair of nodes is looked at as a child would. A check that passes what
 * that finds wrong, or the other way round, is wrong itself.
 */
const NODES = 4
const nodes = Array.from({ length: NODES }, (_, i) => i)
const pairs = nodes.flatMap((a) => nodes.filter((b) => b !== a).map((b) => [a, b] as const))
const called = (node: number) => `node${node}`
const vtepOf = (node: number) => `10.0.0.${node}`

const end = fc.record({
  mtu: fc.constantFrom(1500, 1500, 1500, 9216),
  vlans: fc.constantFrom('10', '10', '20'),
  speed: fc.constantFrom('100G', '100G', '40G'),
  area: fc.constantFrom('0.0.0.0', '0.0.0.0', '0.0.0.1'),
})
/** What a node has towards each other one, if there is a cable: those of both ends, by the lower of them. */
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
  /** Where each of some hosts is, and where each node believes it to be. */
  hosts: fc.array(
    fc.record({
      at: fc.constantFrom(...nodes),
      believed: fc.array(fc.option(fc.constantFrom(...nodes)), { minLength: NODES, maxLength: NODES }),
    }),
    { maxLength: 3 },
  ),
})
type Model = typeof model extends fc.Arbitrary<infer T> ? T : never

/** The end of the cable from one node to another, on the side of the first. */
function endOf({ cables }: Model, here: number, there: number) {
  const both = cables[Math.min(here, there) * NODES + Math.max(here, there)]
  return both?.[here < there ? 0 : 1]
}

function networkOf(random: Model): FakeNetwork {
  const network = new FakeNetwork()
  for (const node of nodes) network.node(called(node))
  for (const node of random.silent) network.silent(called(node))
  for (const [a, b] of pairs) {
    const own = endOf(random, a, b)
    if (!own) continue
    network.link(called(a), `swp${b}`, { mtu: own.mtu, vlans: [own.vlans], pvid: 1 })
    network.put('port', called(a), { interface: `swp${b}`, state: 'up', speed: own.speed })
    network.put('ospf', called(a), { interface: `swp${b}`, daemon: 'ospfd', area: own.area })
    network.put('lldp', called(a), {
      ...{ interface: `swp${b}`, peerHostname: called(b), peerInterface: `swp${a}` },
    })
  }
  for (const [node, { address, mac }] of random.gateways.entries()) {
    network.link(called(node), 'vlan10', { macAddress: mac })
    network.put('address', called(node), { address: `${address}/24`, interface: 'vlan10', vrf: 'default' })
  }
  for (const [node, list] of random.floods.entries()) {
    if (!list) continue
    network.put('vxlan', called(node), {
      ...{ vni: 10, interface: 'vni10', protocol: 'EVPN', vtepIp: vtepOf(node), vlan: 10 },
      replicationList: list.map(vtepOf),
    })
    network.put('evpn', called(node), { vni: 10, type: 'L2', interface: 'vni10', svi: 'vlan10' })
    network.link(called(node), 'vni10', { type: 'vxlan', master: 'bridge' })
    for (const [i, host] of random.hosts.entries()) {
      const behind = believedBy(host, node)
      if (behind === node) network.learned(called(node), macOf(i), 'swp9')
      else if (behind !== undefined)
        network.learned(called(node), macOf(i), 'vni10', { vtep: vtepOf(behind), remote: true })
    }
  }
  return network
}

const macOf = (host: number) => `02:00:00:00:01:0${host}`
/** A node knows who is at its own ports, and of others what it was told. */
const believedBy = ({ at, believed }: Model['hosts'][number], node: number) =>
  at === node ? node : believed[node] === node ? undefined : (believed[node] ?? undefined)

/** What is wrong between two nodes, seen from the first. */
type Wrong = (random: Model, here: number, there: number) => boolean
const differs =
  (field: 'mtu' | 'vlans' | 'speed' | 'area'): Wrong =>
  (random, a, b) =>
    endOf(random, a, b)?.[field] !== endOf(random, b, a)?.[field]

it.each<[check: string, tests: string, wrong: Wrong]>([
  ['mtu', '0', differs('mtu')],
  ['vlan', '0', differs('vlans')],
  ['interfaces', '2', differs('speed')],
  ['ospf', '4', differs('area')],
  // What several have with the same hardware address is a gateway that they share.
  [
    'addresses',
    '0',
    ({ gateways }, a, b) =>
      gateways[a]!.address === gateways[b]!.address && gateways[a]!.mac !== gateways[b]!.mac,
  ],
  ['vxlan', '1', ({ floods }, a, b) => !!floods[a] && !!floods[b] && !floods[a].includes(b)],
  [
    'evpn',
    '4',
    ({ floods, hosts }, a, b) => {
      if (!floods[a] || !floods[b]) return false
      const there = hosts.filter(({ at }) => at === b).map((host) => believedBy(host, a))
      const isNowhere = there.length > 0 && there.every((place) => place === undefined)
      return isNowhere || there.some((place) => place !== undefined && place !== b)
    },
  ],
])(
  'check %s %s fails where a look at each pair of nodes finds something wrong, and only there',
  async (name, tests, wrong) => {
    await fc.assert(
      fc.asyncProperty(model, async (random) => {
        const asked = { question: `check-${name}`, args: { include: true, tests, json: true } as const }
        const { body } = await show(asked, networkOf(random).reader(), NOW)
        const { verdict, failedNodes } = JSON.parse(body) as {
          verdict: string
          failedNodes: { hostname: string }[]
        }
        const isHeard = (node: number) => !random.silent.includes(node)
        const bad = pairs.filter(([a, b]) => isHeard(a) && isHeard(b) && wrong(random, a, b))
        const expected = new Set(bad.map(([a]) => called(a)))
        expect(new Set(failedNodes.map(({ hostname }) => hostname))).toEqual(expected)
        if (expected.size > 0) expect(verdict).toBe('failed')
        // Where one node is not heard, nobody knows that all is well.
        else if (random.silent.length > 0) expect(verdict).toBe('unknown')
      }),
    )
  },
)
