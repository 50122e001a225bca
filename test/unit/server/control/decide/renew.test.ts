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

const check = (_: string, seen: ControlView, action: ControlAction['do'], why: RegExp) => {
  const decision = decideNextAction(seen)
  expect([decision.action.do, controllerReasons.format(decision.reason)]).toEqual([
    action,
    expect.stringMatching(why),
  ])
}

describe('what runs with the settings of another version', () => {
  const both = { outdated: ['redis', 'sentinel'] } as const
  const redis = { outdated: ['redis'] } as const
  const all = (self: string, changed: Parameters<typeof healthy>[1]) => view(healthy(A, changed)(self))
  test.each<Row>([
    ['the Sentinel goes first', all(B, { [B]: both }), 'stop-sentinel', /Sentinel here has the settings/],
    ['then the Redis of a replica', all(B, { [B]: redis }), 'stop-redis', /Redis here has the settings/],
    ['the Redis of the master goes on', all(A, { [A]: redis }), 'mark', /is the master/],
    ['the first of two', all(B, { [B]: redis, [C]: redis }), 'stop-redis', /another version/],
    ['the second waits', all(C, { [B]: redis, [C]: redis }), 'nothing', /a replica of/],
    [
      'nobody waits for a master that has to hand over first',
      all(B, { [A]: redis, [B]: redis }),
      'stop-redis',
      /another version/,
    ],
    [
      'it waits while another replica is not in step',
      all(B, { [B]: redis, [C]: { redis: lost(A) } }),
      'nothing',
      /a replica of/,
    ],
    [
      'it waits while the master lacks a replica',
      all(B, { [B]: redis, [A]: { redis: asMaster({ replicas: online(B) }) } }),
      'nothing',
      /a replica of/,
    ],
    [
      'it waits while a server is away',
      view(healthy(A, { [B]: redis })(B).filter(({ ip }) => ip !== C) as never, { away: [C] }),
      'nothing',
      /a replica of/,
    ],
    [
      'it waits while the Sentinels replace a master',
      all(B, { [B]: redis, [C]: { sentinel: sentinel(A, { failover: true }) } }),
      'nothing',
      /a replica of/,
    ],
    [
      'a single server does it at once',
      view([{ ...member(A, { desired: undefined, ...redis }), redis: asMaster({ clusterId: '' }) }]),
      'stop-redis',
      /another version/,
    ],
  ])('%s', check)

  test('a Sentinel that somebody else started is told how often to look', () => {
    const seen = all(B, { [B]: { sentinel: sentinel(A, { slow: true }) } })
    expect(decideNextAction(seen).action).toEqual({ do: 'hasten-sentinel' })
  })
})

describe('a member of build f0105f5, which hands over by logging in', () => {
  const former = { protocol: PROTOCOL.initial } as const
  const lets = (ip: string) => ({ redis: following(ip, { letsFormerIn: true }) })
  test.each<readonly [string, ControlView, ControlAction]>([
    ['is let in', view(healthy(A, { [A]: former })(B)), { do: 'let-former-in', enabled: true }],
    ['until there is none', view(healthy(A, { [B]: lets(A) })(B)), { do: 'let-former-in', enabled: false }],
    [
      'that a server which is away may be',
      view(healthy(A, { [B]: lets(A) })(B).filter(({ ip }) => ip !== C) as never, { away: [C] }),
      { do: 'nothing' },
    ],
    ['is in already', view(healthy(A, { [A]: former, [B]: lets(A) })(B)), { do: 'nothing' }],
    [
      'and its own Redis goes on with that log-in until it is restarted',
      view(healthy(A, { [A]: { outdated: ['redis'], redis: asMaster({ letsFormerIn: true }) } })(A)),
      { do: 'mark', roles: { [A]: 'master', [B]: 'replica', [C]: 'replica' } },
    ],
  ])('%s', (_, seen, action) => {
    expect(decideNextAction(seen).action).toEqual(action)
  })
})

describe('a restore that is asked for', () => {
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
  test('is not refused because the report of who asks is newer than what was read of the own store', () => {
    expect(asked(0)).toBe('mark')
    expect(asked(0, { id, ready: false, fenced: false, at: 1 })).toBe('mark')
    expect(asked(500)).toBe('refuse')
    expect(asked(undefined, { id, ready: true, fenced: false, at: 1 })).toBe('fence')
  })
})

describe('a master that was asked to step down', () => {
  const ready = { redis: following(A, { priority: 1 }), sentinel: sentinel(A, { ownPriority: 1 }) }
  test('has its successor prepare, and hands over once it has', () => {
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

  test('stays it where the successor is lost, and goes on with its work', () => {
    const asked = { stepsDown: { to: C }, redis: asMaster({ replicas: online(B) }) }
    const decision = decideNextAction(view(healthy(A, { [A]: asked, [C]: { redis: lost(A) } })(A)))
    expect(decision.action.do).toBe('mark')
    expect(controllerReasons.format(decision.reason)).toBe(`waiting until ${C} is a replica that is online`)
  })

  test('is forgotten by its successor once it is over', () => {
    const after = { [A]: { stepsDown: {} }, [C]: ready }
    expect(decideNextAction(view(healthy(A, after)(C))).action).toEqual({ do: 'prioritize', priority: 100 })
  })
})
