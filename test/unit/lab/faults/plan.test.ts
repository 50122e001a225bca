import { describe, expect, it } from 'vitest'
import { attackFaults } from '../../../../lab/faults/kinds/attackers.ts'
import { externalFaults } from '../../../../lab/faults/kinds/external/index.ts'
import { listFaults } from '../../../../lab/faults/kinds/index.ts'
import { parseOptions } from '../../../../lab/faults/options.ts'
import {
  type FaultSpec,
  HELD_ROTATION,
  planExternalEpisode,
  planHeldEpisode,
  planRound,
} from '../../../../lab/faults/plan.ts'
import { regressionRounds } from '../../../../lab/faults/regression-rounds.ts'

const faults: readonly FaultSpec[] = listFaults(true)
const planInjections = (rounds: number) =>
  Array.from({ length: rounds }, (_, i) => planRound(7, i + 1, faults)).flatMap((plan) =>
    plan.map(({ injections }) => injections),
  )

describe('planRound', () => {
  it('depends only on the seed and the round', () => {
    const again = planRound(3, 12, faults)
    for (let round = 1; round < 12; round++) planRound(3, round, faults)
    expect(planRound(3, 12, faults)).toEqual(again)
  })

  it('differs between seeds and between rounds', () => {
    const plans = [planRound(3, 12, faults), planRound(4, 12, faults), planRound(3, 13, faults)]
    expect(new Set(plans.map((plan) => JSON.stringify(plan))).size).toBe(3)
  })

  it('eventually includes every fault, alone and in pairs', () => {
    const episodes = planInjections(300)
    expect(new Set(episodes.flat().map(({ kind }) => kind))).toEqual(new Set(faults.map(({ kind }) => kind)))
    const pairs = episodes.filter((injections) => injections.length === 2).length
    expect(pairs).toBeGreaterThan(150)
    expect(pairs).toBeLessThan(350)
  })

  it('overlaps the faults of a pair, and never pairs an exclusive fault', () => {
    const alone = new Set(faults.filter((fault) => fault.exclusive !== undefined).map(({ kind }) => kind))
    for (const [first, second] of planInjections(300)) {
      if (!second) continue
      expect(second.at).toBeLessThanOrEqual(first!.hold)
      expect([first!.kind, second.kind].filter((kind) => alone.has(kind))).toEqual([])
      expect(second.kind).not.toBe(first!.kind)
    }
  })

  it('adds attacks without changing the rest of the plan', () => {
    const attacked = (round: number) =>
      planRound(7, round, faults, attackFaults).map(({ injections }) => injections)
    const plans = Array.from({ length: 200 }, (_, i) => attacked(i + 1)).flat()
    const isAttack = ({ kind }: { kind: string }) => attackFaults.some((fault) => fault.kind === kind)
    expect(plans.map((injections) => injections.filter((one) => !isAttack(one)))).toEqual(planInjections(200))
    expect(
      new Set(
        plans
          .flat()
          .filter(isAttack)
          .map(({ kind }) => kind),
      ).size,
    ).toBe(attackFaults.length)
  })

  it("keeps each duration within the fault's range", () => {
    for (const injection of planInjections(300).flat()) {
      const [least, most] = faults.find(({ kind }) => kind === injection.kind)!.hold
      expect(injection.hold).toBeGreaterThanOrEqual(least)
      expect(injection.hold).toBeLessThanOrEqual(most)
    }
  })
})

describe('planHeldEpisode', () => {
  const planKinds = (from: number, rounds: number, pool = faults) =>
    Array.from({ length: rounds }, (_, i) => planHeldEpisode(7, from + i, pool)?.kind)

  it('holds a latent fault, an impairment and an outage in any turn of the rotation', () => {
    for (let from = 1; from < 10; from++) {
      const effects = planKinds(from, HELD_ROTATION.length).map(
        (kind) => faults.find((one) => one.kind === kind)!.held,
      )
      expect(new Set(effects)).toEqual(new Set(['latent', 'impairment', 'outage']))
    }
  })

  it('eventually holds every fault that may be held, and no other', () => {
    const holdable = faults.filter(({ held }) => held !== undefined).map(({ kind }) => kind)
    expect(new Set(planKinds(1, 600))).toEqual(new Set(holdable))
  })

  it('holds a chosen kind in every round, if it may be held', () => {
    const only = (kind: string) => faults.filter((one) => one.kind === kind)
    expect(new Set(planKinds(1, 4, only('clock jump')))).toEqual(new Set(['clock jump']))
    expect(planKinds(1, 1, only('switchover'))).toEqual([undefined])
  })
})

describe('planExternalEpisode', () => {
  const plan = (from: number, rounds: number, others = faults) =>
    Array.from({ length: rounds }, (_, i) => planExternalEpisode(7, from + i, externalFaults, others)!)

  it('plays every external fault in any six consecutive rounds', () => {
    for (let from = 1; from < 10; from++) expect(new Set(plan(from, 6).map(({ kind }) => kind)).size).toBe(6)
  })

  it('overlaps half of them, but not with an exclusive or conflicting fault', () => {
    const pairs = plan(1, 3000).filter(({ overlapping }) => overlapping)
    expect(pairs.length / 3000).toBeCloseTo(0.5, 1)
    for (const { kind, overlapping } of pairs) {
      const { conflicts = {} } = externalFaults.find((one) => one.kind === kind)!
      expect(conflicts).not.toHaveProperty([overlapping!.kind])
      expect(faults.find((one) => one.kind === overlapping!.kind)!.exclusive).toBeUndefined()
    }
  })

  it('has only known faults as conflicts', () => {
    const known = faults.map(({ kind }) => kind)
    for (const { conflicts = {} } of externalFaults)
      for (const kind of Object.keys(conflicts)) expect(known).toContain(kind)
  })

  it('plans only the chosen kinds', () => {
    expect(plan(1, 20, []).filter(({ overlapping }) => overlapping)).toEqual([])
    expect(planExternalEpisode(7, 1, [], faults)).toBeUndefined()
  })
})

it('has only known faults in the regression rounds', () => {
  const known = [...faults, ...attackFaults].map(({ kind }) => kind)
  const injections = regressionRounds.flatMap(({ episodes }) => episodes.flatMap((one) => one.injections))
  for (const { kind } of injections) expect(known).toContain(kind)
})

describe('parseOptions', () => {
  it('parses seed, round and duration', () => {
    expect(parseOptions(['--seed', '5', '--round', '3', '--minutes', '0.5'])).toMatchObject({
      seed: 5,
      round: 3,
      minutes: 0.5,
    })
  })

  it('accepts the kind of an external fault', () => {
    expect(parseOptions(['--kinds', 'route leak'])).toMatchObject({ kinds: ['route leak'] })
  })

  it('rejects invalid options with a message', () => {
    expect(parseOptions(['--seeds', '5'])).toBe('--seeds is not an option.')
    expect(parseOptions(['--round', '0'])).toBe('--round needs a valid number, but got 0.')
    expect(parseOptions(['--seed'])).toBe('--seed needs a valid number, but got nothing.')
    expect(parseOptions(['--episodes', 'long'])).toBe(
      '--episodes needs all, short, external or held, but got long.',
    )
    expect(parseOptions(['--regression', '99'])).toMatch(
      /^--regression needs a number from 1 to \d+, but got 99/,
    )
    expect(parseOptions(['--kinds', 'restore,fire'])).toMatch(
      /but got restore,fire\. The kinds are: kill -9 redis, /,
    )
  })
})
