import { describe, expect, test } from 'vitest'
import type { RedisReport } from '../../../../../src/model/cluster/report.ts'
import { controllerReasons } from '../../../../../src/model/messages/controller-reasons.ts'
import { PROTOCOL } from '../../../../../src/model/protocol/version.ts'
import { decideNextAction } from '../../../../../src/server/control/decide/decide.ts'
import type { ControlAction, ControlView } from '../../../../../src/server/control/decide/types.ts'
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

type Row = readonly [situation: string, seen: ControlView, action: ControlAction['do'], why: RegExp]

const check = (_: string, input: ControlView, action: ControlAction['do'], reason: RegExp) => {
  const decision = decideNextAction(input)
  expect([decision.action.do, controllerReasons.format(decision.reason)]).toEqual([
    action,
    expect.stringMatching(reason),
  ])
}

describe('a rolling restart for outdated settings', () => {
  const both = { outdated: ['redis', 'sentinel'] } as const
  const redis = { outdated: ['redis'] } as const
  const all = (self: string, changed: Parameters<typeof healthy>[1]) => view(healthy(A, changed)(self))
  test.each<Row>([
    ['restarts Sentinel first', all(B, { [B]: both }), 'stop-sentinel', /Sentinel here has the settings/],
    [
      'then restarts the Redis of a replica',
      all(B, { [B]: redis }),
      'stop-redis',
      /Redis here has the settings/,
    ],
    ['leaves the Redis of the master running', all(A, { [A]: redis }), 'mark', /is the master/],
    [
      'starts with the first of two servers',
      all(B, { [B]: redis, [C]: redis }),
      'stop-redis',
      /another version/,
    ],
    ['makes the second server wait', all(C, { [B]: redis, [C]: redis }), 'nothing', /a replica of/],
    [
      'does not wait for an outdated master',
      all(B, { [A]: redis, [B]: redis }),
      'stop-redis',
      /another version/,
    ],
    [
      'waits while another replica is unlinked',
      all(B, { [B]: redis, [C]: { redis: lost(A) } }),
      'nothing',
      /a replica of/,
    ],
    [
      'waits while the master lacks a replica',
      all(B, { [B]: redis, [A]: { redis: asMaster({ replicas: online(B) }) } }),
      'nothing',
      /a replica of/,
    ],
    [
      'waits while a server is unreachable',
      view(healthy(A, { [B]: redis })(B).filter(({ ip }) => ip !== C) as never, { away: [C] }),
      'nothing',
      /a replica of/,
    ],
    [
      'waits during a failover',
      all(B, { [B]: redis, [C]: { sentinel: sentinel(A, { failover: true }) } }),
      'nothing',
      /a replica of/,
    ],
    [
      'restarts a standalone server at once',
      view([{ ...member(A, { desired: undefined, ...redis }), redis: asMaster({ clusterId: '' }) }]),
      'stop-redis',
      /another version/,
    ],
  ])('%s', check)

  test('a Sentinel that cts-auth did not start gets the short INFO period', () => {
    const input = all(B, { [B]: { sentinel: sentinel(A, { slow: true }) } })
    expect(decideNextAction(input).action).toEqual({ do: 'hasten-sentinel' })
  })
})

describe('the switchover login for a member of build f0105f5', () => {
  const legacy = { protocol: PROTOCOL.initial } as const
  const allowsLegacyLogin = (ip: string) => ({ redis: following(ip, { letsFormerIn: true }) })
  test.each<readonly [string, ControlView, ControlAction]>([
    ['is enabled', view(healthy(A, { [A]: legacy })(B)), { do: 'let-former-in', enabled: true }],
    [
      'is disabled once there is no such member',
      view(healthy(A, { [B]: allowsLegacyLogin(A) })(B)),
      { do: 'let-former-in', enabled: false },
    ],
    [
      'stays enabled while an unreachable server might be one',
      view(healthy(A, { [B]: allowsLegacyLogin(A) })(B).filter(({ ip }) => ip !== C) as never, { away: [C] }),
      { do: 'nothing' },
    ],
    [
      'is not enabled twice',
      view(healthy(A, { [A]: legacy, [B]: allowsLegacyLogin(A) })(B)),
      { do: 'nothing' },
    ],
    [
      'is left alone on a Redis that was started by that build',
      view(healthy(A, { [A]: { outdated: ['redis'], redis: asMaster({ letsFormerIn: true }) } })(A)),
      { do: 'mark', roles: { [A]: 'master', [B]: 'replica', [C]: 'replica' } },
    ],
  ])('%s', (_, input, action) => {
    expect(decideNextAction(input).action).toEqual(action)
  })
})

describe('a proposed restore', () => {
  const id = 'r'
  const asked = (unstagedMs: number | undefined, staged?: RedisReport['staged']) =>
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
    expect(asked(0)).toBe('mark')
    expect(asked(0, { id, ready: false, fenced: false, at: 1 })).toBe('mark')
    expect(asked(500)).toBe('refuse')
    expect(asked(undefined, { id, ready: true, fenced: false, at: 1 })).toBe('fence')
  })
})

describe('a master that is stepping down', () => {
  const ready = { redis: following(A, { priority: 1 }), sentinel: sentinel(A, { ownPriority: 1 }) }
  test('lets the candidate prepare, then switches over', () => {
    const asked = { [A]: { stepsDown: { to: C } } }
    expect(controllerReasons.format(decideNextAction(view(healthy(A, asked)(A))).reason)).toBe(
      `${C} prepares to be the master`,
    )
    expect(decideNextAction(view(healthy(A, asked)(C))).action).toEqual({ do: 'prioritize', priority: 1 })
    expect(decideNextAction(view(healthy(A, asked)(B))).action).toEqual({ do: 'nothing' })
    expect(decideNextAction(view(healthy(A, { ...asked, [C]: ready })(A))).action).toEqual({
      do: 'switch-over',
      to: C,
    })
  })

  test('remains master and keeps writing heartbeats if the candidate is lost', () => {
    const asked = { stepsDown: { to: C }, redis: asMaster({ replicas: online(B) }) }
    const decision = decideNextAction(view(healthy(A, { [A]: asked, [C]: { redis: lost(A) } })(A)))
    expect(decision.action.do).toBe('mark')
    expect(controllerReasons.format(decision.reason)).toBe(`waiting until ${C} is a replica that is online`)
  })

  test('has the candidate reset its priority when the step-down ends', () => {
    const after = { [A]: { stepsDown: {} }, [C]: ready }
    expect(decideNextAction(view(healthy(A, after)(C))).action).toEqual({ do: 'prioritize', priority: 100 })
  })
})
