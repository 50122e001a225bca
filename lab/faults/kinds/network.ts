import { AGENTS_ADDRESS } from '../../cluster/netns.ts'
import type { Testbed } from '../testbed/testbed.ts'
import { activeFault, type Fault } from './fault.ts'

const HOLD_MS = [1000, 20_000] as const

function cut(testbed: Testbed, on: string, directions: readonly (readonly [from: string, to: string])[]) {
  for (const [from, to] of directions) testbed.network.cut(from, to)
  return activeFault(on, () => {
    for (const [from, to] of directions) testbed.network.restore(from, to)
  })
}

const bothDirections = (a: string, b: string) =>
  [
    [a, b],
    [b, a],
  ] as const

const cutOff: Fault = {
  kind: 'server cut off',
  weight: 4,
  hold: HOLD_MS,
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random)
    // In a third of the cases the agents stay on the isolated side, where a stale master could accept their
    // writes.
    const withAgents = random.next() < 0.33
    const others = testbed.network.addresses.filter(
      (ip) => ip !== server.address && !(withAgents && ip === AGENTS_ADDRESS),
    )
    const on = withAgents ? `${label}, together with the agents` : label
    return cut(
      testbed,
      on,
      others.flatMap((ip) => bothDirections(server.address, ip)),
    )
  },
}

const oneDirection: Fault = {
  kind: 'one direction cut',
  weight: 3,
  hold: HOLD_MS,
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random)
    const out = random.next() < 0.5
    const others = testbed.network.addresses.filter((ip) => ip !== server.address)
    const directions = others.map((ip): [string, string] =>
      out ? [server.address, ip] : [ip, server.address],
    )
    return cut(testbed, `${label}: nothing ${out ? 'leaves' : 'reaches'} it`, directions)
  },
}

const bridge: Fault = {
  kind: 'partition between two servers',
  weight: 3,
  hold: HOLD_MS,
  async begin(testbed, random) {
    const [a, b, c] = random.shuffle(testbed.memberServers)
    const on = `${a!.name} and ${b!.name}, both see ${c!.name}`
    return cut(testbed, on, bothDirections(a!.address, b!.address))
  },
}

const agentsCut: Fault = {
  kind: 'agents cut off',
  weight: 2,
  hold: HOLD_MS,
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random)
    return cut(testbed, `from ${label}`, bothDirections(AGENTS_ADDRESS, server.address))
  },
}

const slowLink: Fault = {
  kind: 'slow and lossy link',
  weight: 3,
  hold: [2000, 20_000],
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random)
    const [rate, queueMs] = random.pick([
      ['256kbit', 800],
      ['512kbit', 400],
      ['1mbit', 200],
      ['2mbit', 50],
    ] as const)
    testbed.network.throttle(server.address, rate, queueMs)
    return activeFault(`${label}: ${rate}, ${queueMs} ms of queue`, () =>
      testbed.network.unthrottle(server.address),
    )
  },
}

export const networkFaults: readonly Fault[] = [cutOff, oneDirection, bridge, agentsCut, slowLink]
