import { describe, expect, test } from 'vitest'
import { decideNextAction } from '../../../../../src/cluster/control/decide/decide.ts'
import { ConditionTimers } from '../../../../../src/cluster/control/observe/condition-timers.ts'
import { controllerReasons } from '../../../../../src/protocol/messages/controller-reasons.ts'
import { canLoadFrom } from '../../../../../src/protocol/values/engine.ts'
import {
  REDIS_7,
  REDIS_8,
  VALKEY_8,
  VALKEY_9,
  withEngines,
} from '../../../../support/server/model/engines.ts'
import {
  A,
  asMaster,
  B,
  C,
  configuredServer,
  D,
  following,
  healthy,
  lost,
  member,
  ORDER,
  online,
  redis,
  sentinel,
  view,
} from '../../../../support/server/model/reports.ts'

const REDIS_12 = { name: 'redis', version: '12.0.0', rdbVersion: 21 }
const FORK = { name: 'fork', version: '1.0.0', rdbVersion: 90 }

/** The decision of `self`. Servers of the list without a report are unreachable. */
function decide(self, reports, overrides = {}) {
  const mine = reports.find(({ ip }) => ip === self)
  const away = ORDER.filter((ip) => !reports.some((report) => report.ip === ip))
  return decideNextAction(view([mine, ...reports.filter((r) => r !== mine)], { away, ...overrides }))
}

/** Lists the servers that decide on this action. */
const listActors = (action, reports, overrides = {}) =>
  reports.map(({ ip }) => ip).filter((ip) => decide(ip, reports, overrides).action.do === action)

test.each([
  [REDIS_8, REDIS_7, true],
  [REDIS_7, REDIS_8, false],
  [REDIS_8, { ...REDIS_8, version: '8.2.0' }, true],
  [VALKEY_8, REDIS_7, true],
  [REDIS_7, VALKEY_8, false],
  [REDIS_8, VALKEY_8, true],
  [VALKEY_9, VALKEY_8, true],
  [VALKEY_9, REDIS_8, false],
  [REDIS_8, VALKEY_9, false],
  [REDIS_12, REDIS_8, true],
  [REDIS_8, REDIS_12, false],
  [FORK, REDIS_7, true],
  [FORK, VALKEY_9, false],
])('%j loads the format of %j: %s', (reader, writer, expected) => {
  expect(canLoadFrom(reader, writer)).toBe(expected)
})

describe('after the loss of the master A', () => {
  const orphans = (engines, b = {}, c = {}) =>
    withEngines(engines, [
      member(B, { redis: lost(A, { lost: 'refuses', ...b }), sentinel: sentinel(A) }),
      member(C, { redis: lost(A, { lost: 'refuses', ...c }), sentinel: sentinel(A) }),
    ])

  test.each([
    ['the older engine wins a tie', { [B]: REDIS_8, [C]: REDIS_7 }, C],
    ['Redis 7 wins a tie with Valkey', { [B]: VALKEY_9, [C]: REDIS_7 }, C],
    ['a known version wins a tie with a future one', { [B]: REDIS_12, [C]: REDIS_8 }, C],
    ['the order decides if neither can load the other', { [B]: VALKEY_9, [C]: REDIS_8 }, B],
    ['the order decides if the first reports no engine', { [C]: REDIS_7 }, B],
    ['the order decides if the second reports no engine', { [B]: REDIS_8 }, B],
  ])('%s', (_, engines, winner) => {
    expect(listActors('take-over', orphans(engines))).toEqual([winner])
  })

  test.each([{ offset: 1 }, { applied: 6 }, { marker: 11 }, { epoch: 2 }])(
    'the newer engine wins if it is ahead by %j',
    (lead) => {
      expect(listActors('take-over', orphans({ [B]: REDIS_7, [C]: REDIS_8 }, {}, lead))).toEqual([C])
    },
  )
})

describe('after a full stop', () => {
  const LATE = { leaderlessMs: 9000 }
  const fenced = (ip, overrides = {}) => member(ip, { redis: redis(overrides) })
  const EMPTIED = { syncFailed: true, priority: 0, epoch: 0, marker: 0, applied: 0, clusterId: '' }

  test.each([
    ['the oldest engine wins a tie', { [A]: REDIS_8, [B]: VALKEY_8, [C]: REDIS_7 }, C],
    ['the engine that most can load wins a tie', { [A]: REDIS_8, [B]: VALKEY_9, [C]: VALKEY_9 }, B],
  ])('%s', (_, engines, winner) => {
    const reports = withEngines(engines, [fenced(A), fenced(B), fenced(C)])
    expect(listActors('promote', reports, LATE)).toEqual([winner])
  })

  test('the newer engine wins if only it has the newest data', () => {
    const engines = { [A]: REDIS_7, [B]: REDIS_8, [C]: REDIS_7 }
    const reports = withEngines(engines, [fenced(A), fenced(B, { applied: 6 }), fenced(C)])
    expect(listActors('promote', reports, LATE)).toEqual([B])
  })

  test.each([
    ['one other server is left', [fenced(B), fenced(C, EMPTIED)], [C]],
    [
      'the only other copy is gone',
      [fenced(A, { applied: 0 }), fenced(B, EMPTIED), fenced(C, EMPTIED)],
      [B, C],
    ],
  ])(
    'servers that a failed sync has emptied reload their disks before an election, if %s',
    (_, reports, ips) => {
      expect(listActors('stop-redis', reports, LATE)).toEqual(ips)
      expect(listActors('promote', reports, LATE)).toEqual([])
      expect(decide(reports[0].ip, reports, LATE).reason).toEqual({
        code: 'reloading',
        facts: { server: ips[0] },
      })
    },
  )

  test('an election waits for a server that is still reloading, however long there was no master', () => {
    let now = 0
    const timers = new ConditionTimers(() => now)
    const decideAt = (ms, third) => {
      now = ms
      const { mine, peers } = view([fenced(B), fenced(A, { applied: 0 }), third])
      return decideNextAction({ ...timers.buildView(B, mine, peers), isConfigApplied: true })
    }
    expect(decideAt(60_000, fenced(C, EMPTIED)).reason.code).toBe('reloading')
    const restarting = member(C, { redis: undefined })
    expect(decideAt(60_100, restarting).reason.code).toBe('leaderless')
    expect(decideAt(65_000, restarting).reason.code).toBe('waiting-for-third')
    expect(decideAt(66_000, fenced(C, { applied: 6 })).reason.facts).toEqual({ server: C })
  })
})

describe('a master with a newer engine', () => {
  const MIXED = { [A]: REDIS_8, [B]: REDIS_7, [C]: REDIS_7 }
  const READY = { redis: following(A, { priority: 1 }), sentinel: sentinel(A, { ownPriority: 1 }) }
  const cluster = (changes = {}, engines = MIXED) => withEngines(engines, healthy(A, changes)(A))
  const handingBack = (server) => controllerReasons.create('handing-back', { server })

  test('announces an older successor, which raises its priority, and then switches over', () => {
    expect(decide(A, cluster())).toMatchObject({ action: { do: 'heartbeat' }, reason: handingBack(B) })
    expect(listActors('prioritize', cluster())).toEqual([])
    expect(listActors('prioritize', cluster({ [A]: { doing: handingBack(B) } }))).toEqual([B])
    expect(decide(A, cluster({ [B]: READY }))).toEqual({
      action: { do: 'switch-over', to: B },
      reason: handingBack(B),
    })
  })

  test('hands back while the third server is down', () => {
    const changes = { [A]: { redis: asMaster({ replicas: online(B) }) }, [B]: READY }
    const reports = cluster(changes).filter(({ ip }) => ip !== C)
    expect(decide(A, reports).action).toEqual({ do: 'switch-over', to: B })
  })

  test('keeps the role while a connected replica cannot report its engine', () => {
    const reports = cluster({ [B]: READY }).filter(({ ip }) => ip !== C)
    expect(decide(A, reports).reason.code).toBe('idle')
  })

  test('hands back while a replacement waits for its new server', () => {
    const proposal = { id: 'p', order: [A, B, D], base: 1, at: 0 }
    expect(decide(A, cluster({ [A]: { proposal }, [B]: READY })).action).toEqual({ do: 'switch-over', to: B })
  })

  test.each([
    ['has the oldest engine', {}, { [A]: REDIS_12, [B]: REDIS_8, [C]: REDIS_7 }],
    ['is not stopping', { [B]: { stepsDown: {} } }, MIXED],
    ['has not lost its link', { [B]: { redis: lost(A, { syncFailed: true }) } }, MIXED],
  ])('chooses the replica that %s', (_, changes, engines) => {
    expect(decide(A, cluster(changes, engines)).reason).toEqual(handingBack(C))
  })

  test.each([
    ['another server can sync from it', {}, { ...MIXED, [C]: REDIS_8 }],
    ['the replicas report no engine', {}, { [A]: REDIS_8 }],
    ["it could not load the replicas' format either", {}, { [A]: REDIS_8, [B]: VALKEY_9, [C]: VALKEY_9 }],
    ['the successor lags', { [A]: { redis: asMaster({ replicas: [{ ip: B, lag: 3, offset: 0 }] }) } }, MIXED],
    ['its promotion is not in the store yet', { [C]: { sentinel: sentinel(A, { epoch: 2 }) } }, MIXED],
    ['a Sentinel is failing over', { [C]: { sentinel: sentinel(A, { failover: true }) } }, MIXED],
    ['a restore is being staged', { [A]: { redis: asMaster({ staged: { id: 'r', at: 0 } }) } }, MIXED],
  ])('keeps the role if %s', (_, changes, engines) => {
    expect(decide(A, cluster({ [B]: READY, ...changes }, engines)).reason.code).toBe('idle')
  })

  test('never gets the role back, whatever the engines', () => {
    const all = [REDIS_7, REDIS_8, REDIS_12, VALKEY_8, VALKEY_9, undefined]
    for (const [a, b, c] of all.flatMap((a) => all.flatMap((b) => all.map((c) => [a, b, c])))) {
      const findSuccessor = (master) =>
        decide(master, withEngines({ [A]: a, [B]: b, [C]: c }, healthy(master)(master))).reason.facts.server
      const successor = findSuccessor(A)
      expect(successor && findSuccessor(successor)).toBeUndefined()
    }
  })

  test('waits half a minute after a failed switchover', () => {
    let now = 0
    const timers = new ConditionTimers(() => now)
    const { mine, peers } = view(cluster({ [B]: READY }))
    const decideAt = (ms) => {
      now = ms
      return decideNextAction({ ...timers.buildView(A, mine, peers), isConfigApplied: true })
    }
    timers.recordFailure({ do: 'heartbeat', roles: {} })
    timers.recordFailure(decideAt(0).action)
    expect(decideAt(29_000).reason.code).toBe('idle')
    expect(decideAt(30_000).action.do).toBe('switch-over')
  })

  test('causes no restart of a replica that could not sync afterward', () => {
    const outdated = { [B]: { outdated: ['redis'] }, [C]: { outdated: ['redis'] } }
    expect(listActors('stop-redis', cluster(outdated, { ...MIXED, [C]: REDIS_8 }))).toEqual([C])
  })
})

describe('a replica whose sync failed', () => {
  const stuck = (overrides) => ({ redis: lost(A, { everLinked: false, ...overrides }), sentinel: undefined })

  test('is excluded from failovers until it has synced', () => {
    const decideWith = (changed) => decide(B, healthy(A, { [B]: changed })(B)).action
    expect(decideWith(stuck({ syncFailed: true }))).toEqual({ do: 'prioritize', priority: 0 })
    expect(decideWith(stuck({ syncFailed: true, priority: 0 }))).toEqual({ do: 'nothing' })
    expect(decideWith({ redis: following(A, { priority: 0 }) })).toEqual({ do: 'prioritize', priority: 100 })
  })

  test('does not hold up the first Sentinel', () => {
    const reports = [
      member(A, { redis: asMaster({ replicas: online(C) }) }),
      member(B, stuck({ syncFailed: true, priority: 0 })),
      member(C, { redis: following(A) }),
    ]
    expect(listActors('start-sentinel', reports)).toEqual([A, C])
  })
})

describe('a server list', () => {
  const propose = (order, engines) => {
    const members = healthy(A, { [A]: { proposal: { id: 'p', order, base: 1, at: 0 }, greets: [D] } })(A)
    return decide(A, withEngines(engines, [...members, configuredServer(D, order)]))
  }

  test('takes effect only once its new server can sync', () => {
    const engines = { [A]: REDIS_8, [B]: REDIS_8, [C]: REDIS_8 }
    expect(propose([A, B, D], { ...engines, [D]: REDIS_7 })).toMatchObject({
      action: { do: 'heartbeat' },
      reason: {
        code: 'engine-too-old',
        facts: { server: D, engine: REDIS_7, master: A, masterEngine: REDIS_8 },
      },
    })
    expect(propose([A, B, D], { ...engines, [D]: REDIS_12 }).action.do).toBe('commit')
    expect(propose([A, B, D], engines).action.do).toBe('commit')
  })

  test("that replaces the master names the new server's old engine on the next master", () => {
    const order = [B, C, D]
    const members = healthy(A, { [B]: { proposal: { id: 'p', order, base: 1, at: 0 }, greets: [D] } })(A)
    const engines = { [A]: REDIS_8, [B]: REDIS_8, [C]: REDIS_8, [D]: REDIS_7 }
    expect(decide(B, withEngines(engines, [...members, configuredServer(D, order)]))).toMatchObject({
      action: { do: 'nothing' },
      reason: { code: 'engine-too-old', facts: { server: D, master: B } },
    })
  })

  test('forms a cluster only if every server can sync from the first', () => {
    const form = (engines) =>
      decide(
        A,
        withEngines(
          engines,
          ORDER.map((ip) => configuredServer(ip, ORDER)),
        ),
      )
    expect(form({ [A]: REDIS_8, [B]: REDIS_8, [C]: REDIS_7 })).toMatchObject({
      action: { do: 'heartbeat' },
      reason: { code: 'engine-incompatible', facts: { server: C, master: A } },
    })
    expect(form({ [A]: REDIS_7, [B]: REDIS_8, [C]: VALKEY_9 }).action.do).toBe('form')
  })
})
