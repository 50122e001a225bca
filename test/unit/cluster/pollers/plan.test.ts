import fc from 'fast-check'
import { expect, test } from 'vitest'
import { planMoves } from '../../../../src/cluster/pollers/plan.ts'

const settled = (...servers: string[]) => servers.map((server) => ({ server, isSettled: true }))
const toDevices = (servers: readonly (string | undefined)[]) =>
  new Map(servers.map((server, i) => [`d${i}`, server]))

test('only the devices of a dead poller move, all at once', () => {
  const devices = toDevices(Array.from({ length: 300 }, (_, i) => 'abc'[i % 3]))
  const moves = planMoves(devices, settled('a', 'b'))
  expect([...moves.keys()].map((name) => devices.get(name))).toEqual(Array(100).fill('c'))
  expect([...moves.values()].filter((server) => server === 'a')).toHaveLength(50)
})

test('nothing moves without a live poller', () => {
  expect(planMoves(toDevices(['a', undefined]), []).size).toBe(0)
})

test('a poller that has just returned gets only devices that nobody polls', () => {
  const pollers = [...settled('a'), { server: 'b', isSettled: false }]
  expect(planMoves(toDevices(['a', 'a', 'a', 'a', 'c']), pollers)).toEqual(new Map([['d4', 'b']]))
})

test('any start ends in even shares that then stay', () => {
  const start = fc.array(fc.constantFrom('a', 'b', 'c', 'dead', undefined), { maxLength: 200, size: 'max' })
  fc.assert(
    fc.property(start, (servers) => {
      const devices = toDevices(servers)
      const pollers = settled('a', 'b', 'c')
      for (let round = 0; round < 10; round++)
        for (const [name, server] of planMoves(devices, pollers)) devices.set(name, server)
      const sizes = pollers.map(({ server }) => [...devices.values()].filter((one) => one === server).length)
      expect(sizes[0] + sizes[1] + sizes[2]).toBe(servers.length)
      expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThanOrEqual(1)
      expect(planMoves(devices, pollers).size).toBe(0)
    }),
  )
})

test('never balances a device onto a server that it does not answer', () => {
  const servers = new Map(['w', 'x', 'y', 'z'].map((name) => [name, 'a']))
  const reach = new Map(['x', 'y', 'z'].map((name) => [name, { a: 'answered', b: 'silent' }]))
  const both = ['a', 'b'].map((server) => ({ server, isSettled: true }))
  expect([...planMoves(servers, both, reach)]).toEqual([['w', 'b']])
  expect([...planMoves(servers, [...both, { server: 'c', isSettled: true }], reach)]).toEqual([
    ['w', 'b'],
    ['z', 'c'],
  ])
})
