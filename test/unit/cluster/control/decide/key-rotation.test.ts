import { describe, expect, test } from 'vitest'
import { decideKeyStep, evaluateClusterKey } from '../../../../../src/cluster/control/decide/key-rotation.ts'
import type { ControlDecisionInput } from '../../../../../src/cluster/control/decide/types.ts'
import type { ClusterKeyReport } from '../../../../../src/protocol/cluster/cluster-key.ts'
import { controllerReasons } from '../../../../../src/protocol/messages/controller-reasons.ts'
import {
  A,
  asMaster,
  B,
  C,
  D,
  following,
  healthy,
  member,
  ORDER,
  sentinel,
  view,
} from '../../../../support/server/model/reports.ts'

const key = (changes: Partial<ClusterKeyReport> = {}): ClusterKeyReport => ({
  id: 'old',
  serial: 0,
  acceptsPrevious: false,
  exposedTo: [],
  isRequested: false,
  unapplied: [],
  ...changes,
})
const exposed = key({ exposedTo: [D] })
const accepting = key({ next: { id: 'new', serial: 1 } })
const using = key({ id: 'new', serial: 1, acceptsPrevious: true })

type Changes = NonNullable<Parameters<typeof healthy>[1]>

/** The reports of a healthy cluster in which every server has this key, as `self` sees them. */
const reports = (self: string, clusterKey: ClusterKeyReport, changes: Changes = {}) =>
  healthy(A, Object.fromEntries(ORDER.map((ip) => [ip, { clusterKey, ...changes[ip] }])))(self)
const decide = (seen: ControlDecisionInput) => decideKeyStep(seen, { do: 'nothing' })?.action

test('only the first server generates a key, when any member reports an exposure or a request', () => {
  expect(decide(view(reports(A, key())))).toBeUndefined()
  expect(decide(view(reports(B, exposed)))).toBeUndefined()
  expect(decide(view(reports(A, key(), { [C]: { clusterKey: exposed } })))).toEqual({
    do: 'create-key',
    exposedTo: [D],
  })
  const requested = { [B]: { clusterKey: key({ isRequested: true }) } }
  expect(decide(view(reports(A, key(), requested)))).toEqual({ do: 'create-key', exposedTo: [] })
})

test('a rotation yields to any other action than a heartbeat', () => {
  expect(decideKeyStep(view(reports(A, exposed)), { do: 'stop-sentinel' })).toBeUndefined()
  expect(decideKeyStep(view(reports(A, exposed)), { do: 'heartbeat', roles: {} })).toBeDefined()
})

describe.each([exposed, accepting, using])('a rotation waits, and says why (%#)', (clusterKey) => {
  const expectWait = (seen: ControlDecisionInput, text: string) => {
    expect(decide(seen)).toBeUndefined()
    expect(controllerReasons.format(evaluateClusterKey(seen)!.waitsFor!)).toContain(text)
  }
  const seeing = (changes: Changes) => view(reports(A, clusterKey, changes))

  test('while a member is down', () => {
    expectWait(
      view(reports(A, clusterKey), { away: [C] }),
      `waiting for ${C}: cts-auth on ${C} is not running`,
    )
  })
  test('while a Sentinel would send the new password to a removed server', () => {
    expectWait(seeing({ [B]: { sentinel: sentinel(A, { knows: [A, C, D] }) } }), `to forget ${D}`)
  })
  test('while a Sentinel is due for a restart', () => {
    expectWait(seeing({ [B]: { outdated: ['sentinel'] } }), `on ${B} to be healthy`)
  })
  test('while a replica is not linked', () => {
    expectWait(seeing({ [B]: { redis: following(A, { linkUp: false }) } }), `on ${B} to be healthy`)
  })
})

test('a key is never fetched from a removed server', () => {
  const removed = member(D, { clusterKey: key({ id: 'forged', serial: 9 }) })
  expect(decide(view([...reports(A, key()), removed]))).toBeUndefined()
})

test('after HA is turned off, the former members get time to learn of it before the key is rotated', () => {
  const alone = member(A, { desired: undefined, redis: asMaster(), clusterKey: exposed })
  expect(decide(view([alone], { standaloneMs: 500 }))).toBeUndefined()
  expect(decide(view([alone], { standaloneMs: 3000 }))).toEqual({ do: 'create-key', exposedTo: [D] })
})
