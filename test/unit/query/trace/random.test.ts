import fc from 'fast-check'
import { expect, it } from 'vitest'
import { createRouteFilter } from '../../../../src/query/trace/route-lookup.ts'
import { containsPrefix, parsePrefix } from '../../../../src/text/net/ip.ts'
import { FakeNetwork, linkLocal } from '../../../support/query/fake-network.ts'
import { NOW, show } from '../../../support/query/fake-reader.ts'

interface Answered {
  readonly verdict: string
  readonly paths: readonly {
    readonly verdict: string
    readonly errors: readonly { readonly code: string }[]
    readonly unknown: readonly { readonly code: string }[]
    readonly hops: readonly {
      readonly hostname: string
      readonly inPort: string | null
      readonly outPort: string | null
    }[]
  }[]
}

async function traced(network: FakeNetwork, args: Record<string, string>): Promise<Answered> {
  const asked = { question: 'trace', args: { ...args, json: true as const } }
  return JSON.parse((await show(asked, network.reader(), NOW)).body)
}

const NODES = 5
const nodes = Array.from({ length: NODES }, (_, i) => i)
const called = (node: number) => `node${node}`
const port = (to: number) => `swp${to}`
const pairs = nodes.flatMap((a) => nodes.filter((b) => b > a).map((b) => [a, b] as const))
const cable = fc.constantFrom('up', 'up', 'up', 'down', 'none')
/** Where a route leads: to these nodes, or nowhere; undefined: there is none. */
const routes = fc.option(fc.oneof(fc.constant([]), fc.subarray(nodes, { minLength: 1 })), { nil: undefined })

/** Each node has a route to the one that is looked for, or to everywhere, or both. */
const routed = fc.record({
  cables: fc.array(cable, { minLength: pairs.length, maxLength: pairs.length }),
  exact: fc.array(routes, { minLength: NODES, maxLength: NODES }),
  general: fc.array(routes, { minLength: NODES, maxLength: NODES }),
  silent: fc.subarray(nodes.slice(1), { maxLength: 1 }),
})
type Routed = typeof routed extends fc.Arbitrary<infer T> ? T : never

/** The last node is looked for. */
const END = NODES - 1
const cableOf = ({ cables }: Pick<Routed, 'cables'>, a: number, b: number) =>
  cables[pairs.findIndex(([one, other]) => one === Math.min(a, b) && other === Math.max(a, b))] ?? 'none'

/** A route has only ways where there is a cable. */
function waysOf(model: Routed, node: number): readonly number[] | undefined {
  const linked = (ways: readonly number[] | undefined) => {
    const there = ways?.filter((to) => cableOf(model, node, to) !== 'none')
    return ways && ways.length > 0 && there!.length === 0 ? undefined : there
  }
  return linked(model.exact[node]) ?? linked(model.general[node])
}

/** All ways of a packet as a child would find them: the nodes, and how it ends. */
function walked(model: Routed, node: number, before: readonly number[]): string[] {
  const way = [...before, node]
  const ended = (how: string) => [`${way.join('>')} ${how}`]
  if (before.includes(node)) return ended('routing-loop')
  if (node === END) return ended('delivered')
  const ways = waysOf(model, node)
  if (!ways) return ended('no-route')
  if (ways.length === 0) return ended('route-to-nowhere')
  return ways.flatMap((to) => {
    if (cableOf(model, node, to) === 'down') return ended('interface-down')
    return model.silent.includes(to) ? ended('no-agent') : walked(model, to, way)
  })
}

function networkOf(model: Routed): FakeNetwork {
  const network = new FakeNetwork()
  for (const node of nodes) network.node(called(node), `10.0.0.${node}`)
  for (const [a, b] of pairs) {
    const state = cableOf(model, a, b)
    if (state !== 'none') network.routed(called(a), port(b), called(b), port(a), { state })
  }
  for (const [all, prefix] of [
    [model.exact, `10.0.0.${END}/32`],
    [model.general, '0.0.0.0/0'],
  ] as const)
    for (const node of nodes) {
      const there = all[node]?.filter((to) => cableOf(model, node, to) !== 'none') ?? []
      if (node === END || !all[node] || (all[node].length > 0 && there.length === 0)) continue
      const ways = there.map((to) => `${linkLocal(called(to), port(node))}: ${port(to)}`)
      network.route(called(node), prefix, ways, { type: ways.length > 0 ? 'unicast' : 'blackhole' })
    }
  for (const node of model.silent) network.agents.delete(called(node))
  return network
}

it('finds the ways that a naive walk through any routes finds, and no others', async () => {
  await fc.assert(
    fc.asyncProperty(routed, async (model) => {
      const { paths } = await traced(networkOf(model), { ip: `10.0.0.${END}`, source: called(0) })
      const found = paths.map(({ hops, verdict, errors, unknown }) => {
        const way = hops.map(({ hostname }) => hostname.replace('node', '')).join('>')
        return `${way} ${[...errors, ...unknown][0]?.code ?? verdict}`
      })
      expect(found.sort()).toEqual(walked(model, 0, []).sort())
    }),
  )
})

/** Switches between which a trunk carries the VLAN, or another, or is down. Each has learned any port. */
const bridged = fc.record({
  cables: fc.array(cable, { minLength: pairs.length, maxLength: pairs.length }),
  carries: fc.array(fc.boolean(), { minLength: pairs.length, maxLength: pairs.length }),
  learned: fc.array(fc.option(fc.constantFrom(...nodes), { nil: undefined }), {
    minLength: NODES,
    maxLength: NODES,
  }),
  knows: fc.boolean(),
})

it('comes to an end through any bridges, and floods to whom there is a way in the VLAN', async () => {
  await fc.assert(
    fc.asyncProperty(bridged, async (model) => {
      const network = new FakeNetwork()
      const trunk = { master: 'bridge', vlans: ['1', '10'], pvid: 1 }
      for (const node of nodes) {
        network.node(called(node)).link(called(node), 'bridge', { type: 'bridge', vlans: ['1'], pvid: 1 })
        if (node === 0 || node === END) continue
        const to = model.learned[node]
        if (model.knows && to !== undefined && to !== node)
          network.learned(called(node), '02:ff:00:00:00:01', port(to))
      }
      network.link(called(0), 'vlan10', { type: 'vlan', parent: 'bridge', vlans: ['10'] })
      const macAddress = '02:ff:00:00:00:01'
      network.link(called(END), 'vlan10', { type: 'vlan', parent: 'bridge', vlans: ['10'], macAddress })
      const open = pairs.filter(([a, b], i) => {
        const state = cableOf(model, a, b)
        const vlans = model.carries[i] ? trunk.vlans : ['1', '20']
        if (state !== 'none')
          network.routed(called(a), port(b), called(b), port(a), { ...trunk, vlans, state })
        return state === 'up' && model.carries[i]
      })
      const { verdict, paths } = await traced(network, { mac: macAddress, '1-4096': '10', source: called(0) })
      const isOpen = (a: string, b: string) =>
        open.some((pair) => pair.map(called).includes(a) && pair.map(called).includes(b))
      for (const { hops, verdict: end } of paths)
        if (end === 'delivered') {
          expect(hops.at(-1)!.hostname).toBe(called(END))
          for (const [i, { hostname }] of hops.slice(1).entries())
            expect(isOpen(hops[i]!.hostname, hostname)).toBe(true)
        }
      if (model.knows) return
      const reached = new Set([0])
      for (const _ of nodes)
        for (const [a, b] of open) if (reached.has(a) || reached.has(b)) reached.add(a).add(b)
      expect(verdict).toBe(reached.has(END) ? 'delivered' : 'dropped')
    }),
  )
})

/** Few networks, so that many of them have something to do with each other. */
const byte = fc.constantFrom(0, 1, 127, 128, 255)
const ip = fc.oneof(
  fc.tuple(byte, byte).map(([a, b]) => `10.${a}.0.${b}`),
  fc.tuple(byte, byte).map(([a, b]) => `fd00:${a.toString(16)}::${b.toString(16)}`),
)
const prefix = fc
  .tuple(ip, fc.constantFrom(0, 1, 8, 15, 16, 24, 25, 31, 32, 64, 120, 127, 128))
  .map(([address, length]) => `${address}/${address.includes(':') ? length : Math.min(length, 32)}`)

it('routes that lead to one of many addresses are told by their keys as by looking at each', () => {
  fc.assert(
    fc.property(fc.array(ip), fc.array(fc.oneof(prefix, fc.constant('nonsense'))), (ips, prefixes) => {
      const leads = createRouteFilter([...ips, 'nonsense'])
      for (const text of [...prefixes, ...prefixes]) {
        const route = parsePrefix(text)
        const expected = route !== undefined && ips.some((one) => containsPrefix(route, parsePrefix(one)!))
        expect(leads(`default ${text} unicast 20`), text).toBe(expected)
      }
    }),
  )
})
