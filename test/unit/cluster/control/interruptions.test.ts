import { describe, expect, test } from 'vitest'
import { selectCases, thorough } from '../../../support/thorough.ts'
import { INTERRUPTIONS, type Interruption, runOperation } from './simulator/every-step.ts'
import { findClusterProblem } from './simulator/health.ts'
import { createCluster, OPERATIONS, type Operation } from './simulator/operations.ts'
import { ADDRESSES } from './simulator/world.ts'

type InterruptionName = keyof typeof INTERRUPTIONS

const SEED = thorough ? Date.now() % 1_000_000 : 1

const FOR_ALL: readonly InterruptionName[] = [
  'its cts-auth is killed',
  'its machine loses power',
  'its network is cut',
]
/** A thorough run combines every operation with every interruption, at every step. */
const FOR_SOME: { readonly [Name in keyof typeof OPERATIONS]?: readonly InterruptionName[] } = {
  'a switchover': ["the other servers' cts-auth is killed"],
  'turning HA off': ['its Redis is killed'],
  'a key rotation': ['its Redis is killed', 'its Sentinel is killed', 'all machines lose power'],
  'a restore': ["the other servers' cts-auth is killed", 'its Redis is killed'],
}

describe.each(Object.keys(OPERATIONS) as (keyof typeof OPERATIONS)[])('%s', (name) => {
  const operation: Operation = OPERATIONS[name]
  const kinds = thorough ? Object.keys(INTERRUPTIONS) : [...FOR_ALL, ...(FOR_SOME[name] ?? [])]

  test.each(kinds)('loses nothing and converges if, after any step of a server, %s', async (kind) => {
    const interruption: Interruption = INTERRUPTIONS[kind as InterruptionName]
    const { steps, failureLog } = await runOperation(operation, SEED)
    expect(failureLog, `seed ${SEED}`).toEqual([])
    const end = thorough ? -1 : steps.findIndex((step) => operation.endsAt?.test(step))
    const points = [...steps.slice(0, end < 0 ? undefined : end).keys()].filter(
      (step) => thorough || (interruption.after?.test(steps[step]!) ?? true),
    )
    expect(points.length).toBeGreaterThan(2)
    for (const step of selectCases(points)) {
      const run = await runOperation(operation, SEED, { step, interruption })
      expect(run.failureLog, `seed ${SEED}, after ${steps[step]}`).toEqual([])
      // The run was the same up to here, so the interruption hit the intended step.
      expect(run.steps.slice(0, step + 1)).toEqual(steps.slice(0, step + 1))
    }
  })
})

test('the successor completes a switchover while cts-auth on the demoted master stays down', async () => {
  const [a, b, c] = ADDRESSES
  const world = await createCluster(SEED)
  world.onStep = (actor, step) => {
    if (actor.ip === a && step.startsWith(`REPLICAOF ${b}`)) actor.killDaemon()
  }
  world.server(c).addServers([b, a, c])
  const findOldList = () => (world.server(c).disk.state.desired?.order[0] === b ? undefined : 'the old list')
  expect(await world.runUntilResolved(30_000, findOldList)).toBeUndefined()
  expect(world.server(a).daemon).toBeUndefined()
  expect(world.server(b).redis?.role).toBe('master')
  world.server(a).boot()
  expect(await world.runUntilResolved(30_000, () => findClusterProblem(world, [b, a, c]))).toBeUndefined()
  expect(world.failureLog).toEqual([])
})
