import { describe, expect, it } from 'vitest'
import { Random } from '../../../../lab/faults/random.ts'
import { PairMonitor } from '../../../../src/agent/probe/pair-monitor.ts'
import { type AgentOptions, type FakePath, SimulatedAgent, SimulatedClock } from './simulated-agent.ts'

/** The figures in src/agent/probe/README.md are printed with `NETQ_LOSS_TRIALS=100`. */
const TRIALS = Number(process.env.NETQ_LOSS_TRIALS ?? 10)
const MINUTE = 60_000
const HOUR = 3_600_000
/** The agents have learned their paths by then. */
const START = 30_000

interface Scenario extends AgentOptions {
  readonly agents?: number
  readonly pairs: number
  createPath(random: Random): FakePath
}

function start({ agents: length = 1, pairs, createPath, ...options }: Scenario, seed = 0) {
  const clock = new SimulatedClock()
  const random = new Random(seed)
  const path = createPath(random)
  const agents = Array.from({ length }, () => new SimulatedAgent(clock, random, pairs, path, options))
  return { clock, agents, hasFailed: () => agents.some((agent) => agent.hasFailed) }
}

/** Returns the share of the trials in which a pair fails within this time. */
function measureFailures(name: string, scenario: Scenario, durationMs: number, trials = TRIALS): number {
  const times = Array.from({ length: Math.ceil(trials) }, (_, seed) => {
    const { clock, hasFailed } = start(scenario, seed)
    clock.runUntil(START + durationMs, hasFailed)
    return hasFailed() ? clock.now - START : Infinity
  }).sort((a, b) => a - b)
  const share = times.filter(Number.isFinite).length / times.length
  if (process.env.NETQ_LOSS_TRIALS)
    process.stdout.write(
      `${name}: ${share} of ${times.length} fail, median ${Math.round(times[trials >> 1]! / 1000)} s\n`,
    )
  return share
}

const lose =
  (share: number, lossyPairs = Infinity, until = Infinity) =>
  (random: Random): FakePath =>
  (pair, now) =>
    now < START || now >= until || pair >= lossyPairs || random.next() >= share

/** A token bucket at the target of pair 0, which also loses 2.5 s of packets every minute. */
const limit = (perSecond: number, burst: number) => (): FakePath => {
  let tokens = burst
  let last = 0
  return (pair, now) => {
    if (pair > 0) return true
    if (now % MINUTE > MINUTE - 2500) return false
    tokens = Math.min(burst, tokens + ((now - last) * perSecond) / 1000)
    last = now
    if (tokens < 1) return false
    tokens--
    return true
  }
}

describe('sustained loss fails within a minute', () => {
  it.each<[string, number, Scenario]>([
    ['5%, two nodes', 0.95, { agents: 2, pairs: 1, createPath: lose(0.05) }],
    ['5% on 6 pairs of hosts', 0.9, { agents: 6, pairs: 11, createPath: lose(0.05, 1) }],
    ['5% to one of 8 switches', 0.8, { agents: 7, pairs: 7, kind: 'loopback', createPath: lose(0.05, 1) }],
    ['15% on 6 pairs of hosts', 0.99, { agents: 6, pairs: 11, createPath: lose(0.15, 1) }],
    ['50%, two nodes', 0.9, { agents: 2, pairs: 1, createPath: lose(0.5) }],
  ])('%s', (name, minShare, scenario) => {
    expect(measureFailures(name, scenario, MINUTE)).toBeGreaterThanOrEqual(minShare)
  })

  it('but takes longer on a single pair of a busy agent', () => {
    const scenario = { pairs: 21, createPath: lose(0.05, 1) }
    expect(measureFailures('5% on one pair, 1 minute', scenario, MINUTE)).toBeLessThan(0.9)
    expect(measureFailures('5% on one pair, 5 minutes', scenario, 5 * MINUTE)).toBeGreaterThanOrEqual(0.9)
  })

  it('stays while the loss lasts, ends after it, and keeps the packet budget', () => {
    const end = START + 10 * MINUTE
    const { clock, agents } = start({ pairs: 24, createPath: lose(0.05, 24, end) })
    const agent = agents[0]!
    clock.runUntil(START + 2 * MINUTE)
    clock.runUntil(end, () => !agent.isFailing)
    expect(agent.isFailing).toBe(true)
    clock.runUntil(end + 1.5 * MINUTE)
    expect(agent.isFailing).toBe(false)
    const perSecond = Map.groupBy(agent.sentAt, (at) => Math.floor(at / 1000))
    expect(Math.max(...perSecond.values().map(({ length }) => length))).toBeLessThanOrEqual(20)
  })
})

describe('nothing fails', () => {
  const loseOne = (): FakePath => {
    let count = 0
    return (_, now) => now < START || ++count > 1
  }
  it.each<[string, Scenario['createPath']]>([
    ['one lost packet', loseOne],
    ['an interruption of 1 s', lose(1, Infinity, START + 1000)],
    ['an interruption of 7 s', lose(1, Infinity, START + 7000)],
    ['30% loss for 5 s', lose(0.3, Infinity, START + 5000)],
  ])('after %s', (name, createPath) => {
    for (const pairs of [1, 21])
      expect(measureFailures(`${name}, ${pairs} pairs`, { pairs, createPath }, 2 * MINUTE)).toBe(0)
  })

  it('in an hour of 0.1% loss', () => {
    expect(
      measureFailures('an hour of 0.1%', { pairs: 21, createPath: lose(0.001) }, HOUR, TRIALS / 10),
    ).toBe(0)
  })

  it.each<[string, Scenario]>([
    ['1 a second', { pairs: 1, createPath: limit(1, 5) }],
    ['2 a second', { pairs: 1, createPath: limit(2, 5) }],
    ['5 a second', { pairs: 3, createPath: limit(5, 5) }],
    [
      '100 a second, with 32 sources',
      { agents: 32, pairs: 21, kind: 'loopback', createPath: limit(100, 40) },
    ],
  ])('at a target that limits ICMP to %s', (name, scenario) => {
    expect(measureFailures(`limit of ${name}`, scenario, 2 * MINUTE, TRIALS / 20)).toBe(0)
  })
})

describe('large packets', () => {
  const carry =
    (getMtu: (now: number) => number, reportsMtu = false) =>
    (): FakePath =>
    (_, now, size) =>
      !size || size.bytes <= getMtu(now) || (reportsMtu && size.mayFragment)
  const run = (createPath: Scenario['createPath'], durationMs: number) => {
    const { clock, agents, hasFailed } = start({ pairs: 2, localMtu: 9000, createPath })
    clock.runUntil(START + durationMs)
    return { ...agents[0]!.pairs[0]!.monitor.fields, hasFailed: hasFailed() }
  }
  const shrink = (now: number) => (now < START ? 9000 : 1500)

  it('fail within a minute once they vanish, and stay failed', () => {
    const createPath = carry((now) => (now < START ? 1500 : 1400))
    expect(measureFailures('large packets', { pairs: 21, createPath }, MINUTE)).toBe(1)
    expect(run(carry(shrink), HOUR)).toMatchObject({ state: 'lossy', impairment: 'large-packets', mtu: 9000 })
  })

  it('recover', () => {
    const createPath = carry((now) => (now < START + MINUTE ? shrink(now) : 9000))
    expect(run(createPath, MINUTE + 15_000)).toMatchObject({ state: 'ok', mtu: 9000, hasFailed: true })
  })

  it('pass on a path that has always been smaller, or that reports its new MTU', () => {
    expect(
      run(
        carry(() => 1450),
        HOUR,
      ),
    ).toMatchObject({ mtu: 1450, hasFailed: false })
    expect(
      run(
        carry(() => 576),
        HOUR,
      ),
    ).toMatchObject({ mtu: null, hasFailed: false })
    expect(run(carry(shrink, true), HOUR)).toMatchObject({ mtu: 1500, hasFailed: false })
  })

  it('follow a path that grows', () => {
    expect(
      run(
        carry((now) => (now < START ? 1500 : 9000)),
        HOUR,
      ),
    ).toMatchObject({ mtu: 9000 })
  })
})

it('a restart keeps both impairments', () => {
  const saved = { state: 'ok', lossPercent: 0, rttMs: 1, mtu: 1500 } as const
  const restart = (extra: object) => new PairMonitor(new PairMonitor({ ...saved, ...extra }).saved).fields
  expect(restart({ sustainedLossPercent: 5 })).toMatchObject({
    state: 'lossy',
    lossPercent: 5,
    impairment: 'loss',
  })
  expect(restart({ losesLargePackets: true })).toMatchObject({ impairment: 'large-packets', mtu: 1500 })
})
