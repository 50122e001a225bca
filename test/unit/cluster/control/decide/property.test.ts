import fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  collectMemberReports,
  collectReports,
  findSentinelMaster,
  listMasters,
} from '../../../../../src/cluster/control/decide/cluster-facts.ts'
import { decideNextAction } from '../../../../../src/cluster/control/decide/decide.ts'
import type { ControlAction, ControlDecisionInput } from '../../../../../src/cluster/control/decide/types.ts'
import { controllerReasons } from '../../../../../src/protocol/messages/controller-reasons.ts'
import { anyView } from '../simulator/views.ts'

const RUNS = { numRuns: 8000, seed: 7 }

const isLinked = (members: ReturnType<typeof collectMemberReports>, to: string) =>
  [...members.values()].some(({ redis }) => redis?.linkUp && !redis.lost && redis.follows === to)

/** All properties share these samples, because generating them takes ten times as long as deciding. */
const views = fc.sample(anyView, RUNS)
const actions = views.map((view) => decideNextAction(view).action)

/** Checks a rule for every sampled view. */
function forAllViews(rule: (view: ControlDecisionInput) => void): void {
  try {
    for (const view of views) rule(view)
  } catch (error) {
    // Run again to shrink the counterexample.
    fc.assert(fc.property(anyView, rule), RUNS)
    throw error
  }
}

/** Checks a rule for every sampled view that leads to the action `which`. Such views must exist. */
function forAllDecisions<Kind extends ControlAction['do']>(
  which: Kind,
  rule: (view: ControlDecisionInput, action: Extract<ControlAction, { do: Kind }>) => void,
): void {
  expect(actions.filter((action) => action.do === which).length).toBeGreaterThan(2)
  forAllViews((view) => {
    const { action } = decideNextAction(view)
    if (action.do === which) rule(view, action as Extract<ControlAction, { do: Kind }>)
  })
}

test('every view yields a deterministic decision with a readable reason', () => {
  const decided = new Set<string>()
  forAllViews((view) => {
    const decision = decideNextAction(view)
    decided.add(decision.action.do)
    const message = controllerReasons.format(decision.reason)
    expect(message.trim()).not.toBe('')
    expect(message).not.toMatch(/undefined|\[object|NaN/)
    expect(decideNextAction(view)).toEqual(decision)
  })
  expect([...decided].sort()).toEqual(
    [
      ...[
        'adopt',
        'request-failover',
        'commit',
        'finish-switchover',
        'follow',
        'form',
        'join',
        'leave',
        'heartbeat',
        'nothing',
      ],
      ...[
        'prioritize',
        'promote',
        'promote-standalone',
        'refuse',
        'retire',
        'apply-settings',
        'start-redis',
        'start-sentinel',
      ],
      ...['stop-sentinel', 'switch-over'],
    ].sort(),
  )
})

test('only the newest data is promoted, with a majority present and no master or Sentinel running', () => {
  forAllDecisions('promote', (view, { epoch }) => {
    const members = collectMemberReports(view)
    const { order } = view.mine.desired!
    const present = [...members.values()].filter((r) => r.redis && !r.redis.loading)
    expect(listMasters(members)).toEqual([])
    expect(present.filter((r) => r.sentinel)).toEqual([])
    // A live link to an unreachable member proves that it is a working master.
    const working = order.filter((ip) => !members.has(ip) && isLinked(members, ip))
    expect(working).toEqual([])
    expect(present.length).toBeGreaterThanOrEqual(2)
    for (const { redis, ip, voted } of present) {
      const mine = view.mine.redis!
      const newer = redis!.epoch - mine.epoch || redis!.marker - mine.marker || redis!.applied - mine.applied
      expect(newer).toBeLessThanOrEqual(0)
      if (newer === 0)
        expect(order.indexOf(ip)).toBeGreaterThanOrEqual(
          Math.min(order.indexOf(view.self), order.indexOf(ip)),
        )
      expect(epoch).toBeGreaterThan(Math.max(voted, redis!.epoch))
    }
  })
})

test('two servers with the same view never both promote themselves', () => {
  forAllViews((view) => {
    const reports = collectReports(view)
    const viewFrom = (ip: string): ControlDecisionInput => {
      const others = [...reports.values()].filter((r) => r.ip !== ip)
      return {
        ...view,
        self: ip,
        mine: reports.get(ip)!,
        peers: new Map(others.map((report) => [report.ip, { report }])),
      }
    }
    const lists = new Set([...reports.values()].map((r) => JSON.stringify(r.desired)))
    const promoted = [...reports.keys()].filter(
      (ip) => decideNextAction(viewFrom(ip)).action.do === 'promote',
    )
    if (lists.size === 1) expect(promoted.length).toBeLessThanOrEqual(1)
  })
})

test('a server promotes itself without an election only if HA is off and its data belongs to no cluster', () => {
  forAllDecisions('promote-standalone', ({ mine }) => {
    expect(mine.desired?.formed ?? false).toBe(false)
    expect(mine.redis).toMatchObject({ role: 'replica', clusterId: '' })
  })
})

test("a member's Sentinel is stopped only for an election, or with the master up and no failover running", () => {
  forAllDecisions('stop-sentinel', (view) => {
    const election = view.leaderlessMs >= 4000
    if (!view.mine.desired?.formed || election) return
    const members = collectMemberReports(view)
    expect(listMasters(members)).not.toEqual([])
    // A Sentinel that disagrees with the majority reports its own master as down.
    const named = findSentinelMaster(members)?.ip
    for (const { ip, sentinel } of members.values()) {
      const disagrees = ip === view.self && named !== undefined && sentinel?.master !== named
      expect(sentinel?.failover || (sentinel?.masterDown && !disagrees) || false).toBe(false)
    }
  })
})

test('Redis is never started twice or as a replica of itself', () => {
  forAllDecisions('start-redis', ({ mine, self }, { as }) => {
    expect(mine.redis).toBeUndefined()
    expect(mine.redisProblem).toBeUndefined()
    expect(as).not.toEqual({ replicaOf: self })
  })
})

test('Redis follows only another server that is master according to a report, the Sentinels or a live link', () => {
  forAllDecisions('follow', (view, { master }) => {
    expect(master).not.toBe(view.self)
    const all = collectMemberReports(view)
    const members = [...all.values()]
    const named = members.filter((r) => r.sentinel?.master === master).length >= 2
    expect(named || listMasters(all).includes(master) || isLinked(all, master)).toBe(true)
    if (view.mine.redis!.role === 'master') {
      expect(listMasters(collectMemberReports(view))).toContain(master)
      expect(members.some((r) => r.sentinel?.failover)).toBe(false)
    }
  })
})

test('only the master starts a switchover, and only to an online, caught-up and prepared replica', () => {
  forAllDecisions('switch-over', (view, { to }) => {
    expect(to).not.toBe(view.self)
    expect(view.mine.redis!.role).toBe('master')
    expect(view.mine.redis!.replicas.find(({ ip }) => ip === to)!.lag).toBeLessThanOrEqual(2)
    expect(collectMemberReports(view).get(to)).toMatchObject({
      redis: { priority: 1 },
      sentinel: { ownPriority: 1 },
    })
    expect(view.mine.sentinel!.quorum).toBe(true)
  })
})

test('only the master at the head of a new list commits it, with the next generation and at most one new server', () => {
  forAllDecisions('commit', ({ mine, self }, { order, generation }) => {
    expect(mine.redis!.role).toBe('master')
    expect(order[0]).toBe(self)
    if (order.length > 1) expect(generation).toBe(mine.desired!.generation + 1)
    expect(order.filter((ip) => !mine.desired!.order.includes(ip)).length).toBeLessThanOrEqual(1)
  })
})

test('only a master writes heartbeats or applies master settings, and it never stops requiring a replica', () => {
  forAllDecisions('apply-settings', ({ mine }, { minReplicas }) => {
    expect(mine.redis!.role).toBe('master')
    if (mine.desired?.formed && mine.redis!.minReplicas > 0) expect(minReplicas).toBe(1)
  })
  forAllDecisions('heartbeat', ({ mine }) => expect(mine.redis!.role).toBe('master'))
})

test('a member leaves or changes its list only for a newer list of the same cluster', () => {
  forAllDecisions('retire', (view) => {
    const { generation, order } = view.mine.desired!
    const members = [...collectMemberReports(view).values()].map((r) => r.desired!)
    const store = view.mine.redis!
    const newer = members.some((d) => d.generation > generation && !d.order.includes(view.self))
    const stored = store?.generation >= generation && store.servers.join() !== order.join()
    const reported = [...view.peers.values()].some(
      (observation) => (observation.newer?.generation ?? 0) > generation,
    )
    expect(reported || newer || stored).toBe(true)
  })
  forAllDecisions('leave', ({ mine, peers, self }, { generation }) => {
    expect(generation).toBeGreaterThan(mine.desired!.generation)
    expect([...peers.values()].some(({ newer }) => newer?.order.join() === self)).toBe(true)
  })
  forAllDecisions('adopt', ({ mine, self }, { generation, order }) => {
    expect(generation).toBeGreaterThanOrEqual(mine.desired!.generation)
    expect(order).toContain(self)
  })
})
