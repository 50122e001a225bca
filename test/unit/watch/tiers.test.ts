import { expect, it } from 'vitest'
import { inferTiers } from '../../../src/query/topology/tiers.ts'

const toPort = (hostname: string, index: number) =>
  `${/^(lan|srl)/.test(hostname) ? 'e1-' : 'eth'}${index + 1}`

function listTiers(...pairs: string[]) {
  const bundles = pairs.map((pair, index) => {
    const hosts = pair.split('-')
    return {
      hosts,
      cables: [{ ends: hosts.map((hostname) => ({ hostname, port: toPort(hostname, index) })) }],
    }
  })
  const nodes = new Map(bundles.flatMap(({ hosts }) => hosts.map((name) => [name, {}])))
  return Object.fromEntries(inferTiers({ nodes, bundles }, (name) => name.startsWith('lan')))
}

it('the map has tiers although all ports are named eth', () => {
  const fabric = ['leaf1-s1', 'leaf1-s2', 'leaf2-s1', 'leaf2-s2']
  const routers = { leaf1: 1, leaf2: 1, s1: 2, s2: 2 }
  expect(listTiers(...fabric)).toEqual(routers)
  expect(listTiers(...fabric, 'h1-leaf1', 'h2-leaf2')).toEqual({ ...routers, h1: 0, h2: 0 })
})

it('keeps the tiers beside a bridge, a node of another kind and a host with two uplinks', () => {
  const fabric = ['r1', 'r2', 'r3'].flatMap((leaf) => [`${leaf}-s1`, `${leaf}-s2`])
  const edge = ['h1-r1', 'h1-r2', 'srl-r1', 'lan-r3', 'lan-a', 'lan-b']
  expect(listTiers(...fabric, ...edge)).toMatchObject({
    ...{ h1: 0, a: 0, b: 0 },
    ...{ r1: 1, r2: 1, r3: 1, lan: 1 },
    ...{ s1: 2, s2: 2 },
  })
})
