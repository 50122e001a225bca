import { AGENTS_ADDRESS } from '../../cluster/netns.ts'
import type { Impairment } from '../checkers/naming.ts'
import type { Testbed } from '../testbed/testbed.ts'
import { type ActiveFault, activeFault, type Fault } from './fault.ts'

const HOLD_MS = [1000, 20_000] as const

function cut(
  testbed: Testbed,
  on: string,
  directions: readonly (readonly [from: string, to: string])[],
  impairments: readonly Impairment[],
): ActiveFault {
  for (const [from, to] of directions) testbed.network.cut(from, to)
  const heal = () => {
    for (const [from, to] of directions) testbed.network.restore(from, to)
  }
  return activeFault(on, heal, impairments)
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
  held: 'impairment',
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
      [{ server: server.address }],
    )
  },
}

const oneDirection: Fault = {
  kind: 'one direction cut',
  weight: 3,
  hold: HOLD_MS,
  held: 'impairment',
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random)
    const out = random.next() < 0.5
    const others = testbed.network.addresses.filter((ip) => ip !== server.address)
    const directions = others.map((ip): [string, string] =>
      out ? [server.address, ip] : [ip, server.address],
    )
    return cut(testbed, `${label}: nothing ${out ? 'leaves' : 'reaches'} it`, directions, [
      { server: server.address },
    ])
  },
}

const bridge: Fault = {
  kind: 'partition between two servers',
  weight: 3,
  hold: HOLD_MS,
  held: 'impairment',
  async begin(testbed, random) {
    const [a, b, c] = random.shuffle(testbed.memberServers)
    const on = `${a!.name} and ${b!.name}, both see ${c!.name}`
    return cut(testbed, on, bothDirections(a!.address, b!.address), [
      { server: a!.address, peer: b!.address },
    ])
  },
}

const fullPartition: Fault = {
  kind: 'partition between all servers',
  weight: 1,
  hold: HOLD_MS,
  held: 'outage',
  async begin(testbed) {
    const paths = testbed.members.map((server, i, all) => ({ server, peer: all[(i + 1) % all.length]! }))
    const directions = paths.flatMap(({ server, peer }) => bothDirections(server, peer))
    return cut(testbed, 'the agents see all three', directions, paths)
  },
}

const agentsCut: Fault = {
  kind: 'agents cut off',
  weight: 2,
  hold: HOLD_MS,
  held: 'impairment',
  blocksAgents: true,
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random)
    return cut(testbed, `from ${label}`, bothDirections(AGENTS_ADDRESS, server.address), [
      { server: server.address, peer: AGENTS_ADDRESS },
    ])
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

export const networkFaults: readonly Fault[] = [
  cutOff,
  oneDirection,
  bridge,
  fullPartition,
  agentsCut,
  slowLink,
]
