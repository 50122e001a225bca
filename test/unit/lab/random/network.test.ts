import { createHash } from 'node:crypto'
import { expect, test } from 'vitest'
import { buildNetwork } from '../../../../lab/random/network/build.ts'
import { FEATURES } from '../../../../lab/random/network/features/index.ts'
import { FIRST_EXTENDED_SEED } from '../../../../lab/random/network/mix.ts'
import { createPlan } from '../../../../lab/random/network/plan.ts'
import { listReductions } from '../../../../lab/random/shrink.ts'

const plans = Array.from({ length: 600 }, (_, seed) => createPlan(seed))
const extendedPlans = Array.from({ length: 600 }, (_, i) => createPlan(FIRST_EXTENDED_SEED + i))
const EXTENDED_FEATURES = ['clamped-tunnel', 'containers', 'second-addresses']
const getShare = (items, matches) => items.filter(matches).length / items.length

test('the mix has its stated shares', () => {
  const hosts = plans.flatMap((plan) => plan.hosts.map(({ id }) => plan.withoutAgent.includes(`h${id}`)))
  expect(getShare(hosts, Boolean)).toBeCloseTo(1 / 2, 1)
  expect(getShare(plans, ({ withoutAgent }) => withoutAgent.some((name) => name[0] === 'r'))).toBe(1 / 3)
  for (const name of ['provider', 'edge-firewall'])
    expect(getShare(plans, ({ features }) => features.includes(name))).toBe(1 / 2)
  for (const { name, needsOwnKernel } of FEATURES) {
    const hasIt = ({ features }) => features.includes(name)
    expect(getShare(extendedPlans, hasIt) > 0.05, name).toBe(!needsOwnKernel)
    if (EXTENDED_FEATURES.includes(name)) expect(getShare(plans, hasIt), name).toBe(0)
    else expect(getShare(plans, hasIt) > 0.05, name).toBe(!needsOwnKernel)
  }
})

test('second addresses and containers have addresses of their own', () => {
  const networks = extendedPlans.slice(0, 100).map((plan) => ({ plan, ...buildNetwork(plan).facts }))
  for (const { nodes } of networks) {
    const addresses = nodes.flatMap(({ endpoints, otherAddresses }) => [...endpoints, ...otherAddresses])
    expect(new Set(addresses).size).toBe(addresses.length)
  }
  const countNetworks = (matches) =>
    networks.filter(({ plan, nodes }) => nodes.some((node) => node.name[0] === 'h' && matches(node, plan)))
      .length
  expect(countNetworks(({ endpoints }, { versions }) => endpoints.length > versions.length)).toBeGreaterThan(
    20,
  )
  expect(countNetworks(({ otherAddresses }) => otherAddresses.length > 0)).toBeGreaterThan(20)
})

test('a seed keeps its network when the mix gains features', () => {
  const first = [
    ...['static', 'ospf', 'isis', 'bgp', 'provider', 'edge-firewall', 'unnumbered', 'evpn', 'vxlan', 'nat'],
    ...['bridged-lan', 'bridged-hosts', 'guest-bridges', 'aggregates', 'floating-routes', 'policy-rules'],
    ...['marks', 'lan-firewall', 'host-firewall'],
  ]
  const fixed = plans.map((plan) => [
    ...[plan.shape, plan.versions, plan.links, plan.hosts, plan.withoutAgent, plan.withoutLldpd],
    first.filter((name) => plan.features.includes(name)),
  ])
  expect(createHash('md5').update(JSON.stringify(fixed)).digest('hex')).toMatchInlineSnapshot(
    `"e3bdb26a2d58738385b33598fde96e13"`,
  )
})

test('the networks have 4 to 12 nodes, distinct endpoints and every IPv4 prefix length from 16', () => {
  const lengths = new Set()
  for (const plan of plans.slice(0, 200)) {
    const { facts, layout } = buildNetwork(plan)
    const endpoints = facts.nodes.flatMap((node) => node.endpoints)
    expect(facts.nodes.length).toBeGreaterThanOrEqual(4)
    expect(facts.nodes.length).toBeLessThanOrEqual(12)
    expect(new Set(endpoints).size).toBe(facts.nodes.length * plan.versions.length)
    for (const [, length] of JSON.stringify(layout).matchAll(/address replace [\d.]+\/(\d+)/g))
      lengths.add(+length)
  }
  expect([...lengths].sort()).toEqual(Array.from({ length: 17 }, (_, i) => 16 + i))
})

test('a reduction is a network that keeps the changed node, and the addresses of the routers', () => {
  const steps = [{ change: { node: 'r2', summary: 'a change' } }]
  for (const plan of plans.slice(0, 30)) {
    const reductions = listReductions({ plan, steps })
    const findEndpoints = (one) => buildNetwork(one).facts.nodes.find(({ name }) => name === 'r2')?.endpoints
    expect(reductions.length).toBeGreaterThan(3)
    for (const { name, plan: smaller } of reductions)
      expect(findEndpoints(plan), name).toEqual(expect.arrayContaining(findEndpoints(smaller)))
  }
})
