import { describe, expect, test } from 'vitest'
import { decideNextAction } from '../../../../../src/cluster/control/decide/decide.ts'
import type { ControlAction, ControlDecisionInput } from '../../../../../src/cluster/control/decide/types.ts'
import type { RedisReport } from '../../../../../src/protocol/cluster/server-report.ts'
import { controllerReasons } from '../../../../../src/protocol/messages/controller-reasons.ts'
import {
  A,
  asMaster,
  B,
  C,
  following,
  healthy,
  lost,
  member,
  online,
  sentinel,
  view,
} from '../../../../support/server/model/reports.ts'
import type { ExpectedReason } from '../simulator/decision-cases.ts'

type Row = readonly [
  title: string,
  view: ControlDecisionInput,
  action: ControlAction['do'],
  reason: ExpectedReason,
]

const check = (
  _: string,
  input: ControlDecisionInput,
  action: ControlAction['do'],
  expected: ExpectedReason,
) => {
  const decision = decideNextAction(input)
  const reason = typeof expected === 'string' ? decision.reason.code : decision.reason
  expect([decision.action.do, reason]).toEqual([action, expected])
}

const outdated = (service: 'redis' | 'sentinel') => controllerReasons.create('settings-outdated', { service })

describe('a rolling restart for outdated settings', () => {
  const both = { outdated: ['redis', 'sentinel'] } as const
  const redis = { outdated: ['redis'] } as const
  const all = (self: string, changed: Parameters<typeof healthy>[1]) => view(healthy(A, changed)(self))
  test.each<Row>([
    ['restarts Sentinel first', all(B, { [B]: both }), 'stop-sentinel', outdated('sentinel')],
    ['then restarts the Redis of a replica', all(B, { [B]: redis }), 'stop-redis', outdated('redis')],
    ['leaves the Redis of the master running', all(A, { [A]: redis }), 'heartbeat', 'idle'],
    [
      'starts with the first of two servers',
      all(B, { [B]: redis, [C]: redis }),
      'stop-redis',
      outdated('redis'),
    ],
    ['makes the second server wait', all(C, { [B]: redis, [C]: redis }), 'nothing', 'replica'],
    [
      'does not wait for an outdated master',
      all(B, { [A]: redis, [B]: redis }),
      'stop-redis',
      outdated('redis'),
    ],
    [
      'waits while another replica is unlinked',
      all(B, { [B]: redis, [C]: { redis: lost(A) } }),
      'nothing',
      'replica',
    ],
    [
      'waits while the master lacks a replica',
      all(B, { [B]: redis, [A]: { redis: asMaster({ replicas: online(B) }) } }),
      'nothing',
      'replica',
    ],
    [
      'waits while a server is unreachable',
      view(healthy(A, { [B]: redis })(B).filter(({ ip }) => ip !== C) as never, { away: [C] }),
      'nothing',
      'replica',
    ],
    [
      'waits during a failover',
      all(B, { [B]: redis, [C]: { sentinel: sentinel(A, { failover: true }) } }),
      'nothing',
      'replica',
    ],
    [
      'restarts a standalone server at once',
      view([{ ...member(A, { desired: undefined, ...redis }), redis: asMaster({ clusterId: '' }) }]),
      'stop-redis',
      'redis-outdated',
    ],
  ])('%s', check)

  test('a Sentinel that cts-auth did not start gets the short INFO period', () => {
    const input = all(B, { [B]: { sentinel: sentinel(A, { slow: true }) } })
    expect(decideNextAction(input).action).toEqual({ do: 'tune-sentinel' })
  })
})

describe('a proposed restore', () => {
  const id = 'r'
  const proposed = (unstagedMs: number | undefined, staged?: RedisReport['staged']) =>
    decideNextAction(
      view(
        healthy(A, {
          [A]: { redis: asMaster({ staged }) },
          [C]: { proposal: { id, order: [A, B, C], base: 1, at: 1, restore: 'x.gz' } },
        })(A),
        { unstagedMs },
      ),
    ).action.do
  test("is not rejected just because the proposer's report is newer than the local one", () => {
    expect(proposed(0)).toBe('heartbeat')
    expect(proposed(0, { id, ready: false, fenced: false, at: 1 })).toBe('heartbeat')
    expect(proposed(500)).toBe('refuse')
    expect(proposed(undefined, { id, ready: true, fenced: false, at: 1 })).toBe('fence')
  })
})

describe('a master that is stepping down', () => {
  const ready = { redis: following(A, { priority: 1 }), sentinel: sentinel(A, { ownPriority: 1 }) }
  test('lets the candidate prepare, then switches over', () => {
    const steppingDown = { [A]: { stepsDown: { to: C } } }
    expect(decideNextAction(view(healthy(A, steppingDown)(A))).reason).toEqual(
      controllerReasons.create('preparing', { server: C }),
    )
    expect(decideNextAction(view(healthy(A, steppingDown)(C))).action).toEqual({
      do: 'prioritize',
      priority: 1,
    })
    expect(decideNextAction(view(healthy(A, steppingDown)(B))).action).toEqual({ do: 'nothing' })
    expect(decideNextAction(view(healthy(A, { ...steppingDown, [C]: ready })(A))).action).toEqual({
      do: 'switch-over',
      to: C,
    })
  })

  test('remains master and keeps writing heartbeats if the candidate is lost', () => {
    const steppingDown = { stepsDown: { to: C }, redis: asMaster({ replicas: online(B) }) }
    const decision = decideNextAction(view(healthy(A, { [A]: steppingDown, [C]: { redis: lost(A) } })(A)))
    expect(decision.action.do).toBe('heartbeat')
    expect(decision.reason).toEqual(controllerReasons.create('waiting-for-replica', { server: C }))
  })

  test('has the candidate reset its priority when the step-down ends', () => {
    const after = { [A]: { stepsDown: {} }, [C]: ready }
    expect(decideNextAction(view(healthy(A, after)(C))).action).toEqual({ do: 'prioritize', priority: 100 })
  })
})
