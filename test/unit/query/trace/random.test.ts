import fc from 'fast-check'
import { expect, it } from 'vitest'
import { containsSubnet, parsePrefix } from '../../../../src/base/text/net/ip.ts'
import { createRouteFilter } from '../../../../src/network/state/route-filter.ts'
import { FakeNetwork, linkLocal } from '../../../support/query/fake-network.ts'
import { NOW, show } from '../../../support/query/fake-reader.ts'

interface TraceJson {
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

async function traceJson(network: FakeNetwork, args: Record<string, string>): Promise<TraceJson> {
  const request = { question: 'trace', args: { ...args, json: true as const } }
  return JSON.parse((await show(request, network.reader(), NOW)).body)
}

const NODES = 5
const nodes = Array.from({ length: NODES }, (_, i) => i)
const toName = (node: number) => `node${node}`
const port = (to: number) => `swp${to}`
const pairs = nodes.flatMap((a) => nodes.filter((b) => b > a).map((b) => [a, b] as const))
const cable = fc.constantFrom('up', 'up', 'up', 'down', 'none')
/** The next hops of a route. Empty is a blackhole; undefined is no route. */
const routes = fc.option(fc.oneof(fc.constant([]), fc.subarray(nodes, { minLength: 1 })), { nil: undefined })

/** Each node may have a host route to the destination, a default route, or both. */
const routed = fc.record({
  cables: fc.array(cable, { minLength: pairs.length, maxLength: pairs.length }),
  exact: fc.array(routes, { minLength: NODES, maxLength: NODES }),
  general: fc.array(routes, { minLength: NODES, maxLength: NODES }),
  silent: fc.subarray(nodes.slice(1), { maxLength: 1 }),
})
type Routed = typeof routed extends fc.Arbitrary<infer T> ? T : never

/** The destination is the last node. */
const END = NODES - 1
const getCable = ({ cables }: Pick<Routed, 'cables'>, a: number, b: number) =>
  cables[pairs.findIndex(([low, high]) => low === Math.min(a, b) && high === Math.max(a, b))] ?? 'none'

/** Next hops without a cable are ignored. */
function getNextHops(model: Routed, node: number): readonly number[] | undefined {
  const linked = (nextHops: readonly number[] | undefined) => {
    const usable = nextHops?.filter((to) => getCable(model, node, to) !== 'none')
    return nextHops && nextHops.length > 0 && usable!.length === 0 ? undefined : usable
  }
  return linked(model.exact[node]) ?? linked(model.general[node])
}

/** The oracle: returns every path as its nodes and its outcome. */
function walk(model: Routed, node: number, before: readonly number[]): string[] {
  const path = [...before, node]
  const ended = (outcome: string) => [`${path.join('>')} ${outcome}`]
  if (before.includes(node)) return ended('routing-loop')
  if (node === END) return ended('delivered')
  const nextHops = getNextHops(model, node)
  if (!nextHops) return ended('no-route')
  if (nextHops.length === 0) return ended('route-to-nowhere')
  return nextHops.flatMap((to) => {
    if (getCable(model, node, to) === 'down') return ended('interface-down')
    return model.silent.includes(to) ? ended('no-agent') : walk(model, to, path)
  })
}

function buildNetwork(model: Routed): FakeNetwork {
  const network = new FakeNetwork()
  for (const node of nodes) network.node(toName(node), `10.0.0.${node}`)
  for (const [a, b] of pairs) {
    const state = getCable(model, a, b)
    if (state !== 'none') network.routed(toName(a), port(b), toName(b), port(a), { state })
  }
  for (const [all, prefix] of [
    [model.exact, `10.0.0.${END}/32`],
    [model.general, '0.0.0.0/0'],
  ] as const)
    for (const node of nodes) {
      const usable = all[node]?.filter((to) => getCable(model, node, to) !== 'none') ?? []
      if (node === END || !all[node] || (all[node].length > 0 && usable.length === 0)) continue
      const nextHops = usable.map((to) => `${linkLocal(toName(to), port(node))}: ${port(to)}`)
      network.route(toName(node), prefix, nextHops, { type: nextHops.length > 0 ? 'unicast' : 'blackhole' })
    }
  for (const node of model.silent) network.agents.delete(toName(node))
  return network
}

it('finds exactly the paths of a naive walk through random routes', async () => {
  await fc.assert(
    fc.asyncProperty(routed, async (model) => {
      const { paths } = await traceJson(buildNetwork(model), { ip: `10.0.0.${END}`, source: toName(0) })
      const found = paths.map(({ hops, verdict, errors, unknown }) => {
        const path = hops.map(({ hostname }) => hostname.replace('node', '')).join('>')
        return `${path} ${[...errors, ...unknown][0]?.code ?? verdict}`
      })
      expect(found.sort()).toEqual(walk(model, 0, []).sort())
    }),
  )
})

/** Switches whose trunks carry the VLAN, carry another, or are down. FDB entries point to random ports. */
const bridged = fc.record({
  cables: fc.array(cable, { minLength: pairs.length, maxLength: pairs.length }),
  carries: fc.array(fc.boolean(), { minLength: pairs.length, maxLength: pairs.length }),
  learned: fc.array(fc.option(fc.constantFrom(...nodes), { nil: undefined }), {
    minLength: NODES,
    maxLength: NODES,
  }),
  knows: fc.boolean(),
})

it('terminates on random bridges, and delivers a flood exactly if the VLAN is connected', async () => {
  await fc.assert(
    fc.asyncProperty(bridged, async (model) => {
      const network = new FakeNetwork()
      const trunk = { master: 'bridge', vlans: ['1', '10'], pvid: 1 }
      for (const node of nodes) {
        network.node(toName(node)).link(toName(node), 'bridge', { type: 'bridge', vlans: ['1'], pvid: 1 })
        if (node === 0 || node === END) continue
        const to = model.learned[node]
        if (model.knows && to !== undefined && to !== node)
          network.learned(toName(node), '02:ff:00:00:00:01', port(to))
      }
      network.link(toName(0), 'vlan10', { type: 'vlan', parent: 'bridge', vlans: ['10'] })
      const macAddress = '02:ff:00:00:00:01'
      network.link(toName(END), 'vlan10', { type: 'vlan', parent: 'bridge', vlans: ['10'], macAddress })
      const open = pairs.filter(([a, b], i) => {
        const state = getCable(model, a, b)
        const vlans = model.carries[i] ? trunk.vlans : ['1', '20']
        if (state !== 'none')
          network.routed(toName(a), port(b), toName(b), port(a), { ...trunk, vlans, state })
        return state === 'up' && model.carries[i]
      })
      const { verdict, paths } = await traceJson(network, {
        mac: macAddress,
        '1-4096': '10',
        source: toName(0),
      })
      const isOpen = (a: string, b: string) =>
        open.some((pair) => pair.map(toName).includes(a) && pair.map(toName).includes(b))
      for (const { hops, verdict: end } of paths)
        if (end === 'delivered') {
          expect(hops.at(-1)!.hostname).toBe(toName(END))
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

/** Few distinct values, so that prefixes often overlap. */
const byte = fc.constantFrom(0, 1, 127, 128, 255)
const ip = fc.oneof(
  fc.tuple(byte, byte).map(([a, b]) => `10.${a}.0.${b}`),
  fc.tuple(byte, byte).map(([a, b]) => `fd00:${a.toString(16)}::${b.toString(16)}`),
)
const prefix = fc
  .tuple(ip, fc.constantFrom(0, 1, 8, 15, 16, 24, 25, 31, 32, 64, 120, 127, 128))
  .map(([address, length]) => `${address}/${address.includes(':') ? length : Math.min(length, 32)}`)

it('the route filter agrees with testing each address against each prefix', () => {
  fc.assert(
    fc.property(fc.array(ip), fc.array(fc.oneof(prefix, fc.constant('nonsense'))), (ips, prefixes) => {
      const leads = createRouteFilter([...ips, 'nonsense'])
      for (const text of [...prefixes, ...prefixes]) {
        const route = parsePrefix(text)
        const expected = route !== undefined && ips.some((item) => containsSubnet(route, parsePrefix(item)!))
        expect(leads(`default ${text} unicast 20`), text).toBe(expected)
      }
    }),
  )
})
