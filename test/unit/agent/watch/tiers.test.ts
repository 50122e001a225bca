import { expect, it } from 'vitest'
import { inferTiers } from '../../../../src/query/topology/tiers.ts'

function listTiers(...pairs: string[]) {
  const bundles = pairs.map((pair, index) => {
    const hosts = pair.split('-')
    return { hosts, cables: [{ ends: hosts.map((hostname) => ({ hostname, port: `eth${index + 1}` })) }] }
  })
  const nodes = new Map(bundles.flatMap(({ hosts }) => hosts.map((name) => [name, {}])))
  return Object.fromEntries(inferTiers({ nodes, bundles }))
}

it('the map has tiers although all ports are named eth', () => {
  const fabric = ['leaf1-s1', 'leaf1-s2', 'leaf2-s1', 'leaf2-s2']
  const routers = { leaf1: 1, leaf2: 1, s1: 2, s2: 2 }
  expect(listTiers(...fabric)).toEqual(routers)
  expect(listTiers(...fabric, 'h1-leaf1', 'h2-leaf2')).toEqual({ ...routers, h1: 0, h2: 0 })
})
