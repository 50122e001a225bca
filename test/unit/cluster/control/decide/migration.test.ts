import { describe, expect, test } from 'vitest'
import { decideNextAction } from '../../../../../src/cluster/control/decide/decide.ts'
import { MIN_PROTOCOL_VERSION } from '../../../../../src/protocol/core/version.ts'
import {
  A,
  asMaster,
  B,
  C,
  configuredServer,
  D,
  following,
  lost,
  member,
  ORDER,
  sentinel,
  view,
} from '../../../../support/server/model/reports.ts'

const PREVIOUS = { protocol: MIN_PROTOCOL_VERSION }
const master = (redis = {}, overrides = {}) =>
  member(A, { redis: asMaster({ isUnmigrated: true, ...redis }), sentinel: sentinel(A), ...overrides })
const replica = (ip, overrides = {}) =>
  member(ip, { redis: following(A), sentinel: sentinel(A), ...overrides })

function decide(reports, overrides = {}) {
  const { action, reason } = decideNextAction(view(reports, { isConfigApplied: true, ...overrides }))
  return [action.do, reason.code, ...(reason.facts.servers ?? [])].join(' ')
}

describe('a master with the store of the previous release', () => {
  test('migrates once all servers are upgraded', () => {
    expect(decide([master(), replica(B), replica(C)])).toBe('migrate migrating')
  })

  test('waits for each server that runs the previous release, and keeps writing', () => {
    const waiting = 'heartbeat waiting-for-upgrade'
    expect(decide([master(), replica(B, PREVIOUS), replica(C, PREVIOUS)])).toBe(`${waiting} ${B} ${C}`)
    expect(decide([master(), replica(B), replica(C, PREVIOUS)])).toBe(`${waiting} ${C}`)
  })

  test('migrates with one upgraded replica once the third server has stayed away', () => {
    const decideAfter = (memberAbsentMs) => decide([master(), replica(B)], { away: [C], memberAbsentMs })
    expect(decideAfter(29_000)).toBe(`heartbeat waiting-for-upgrade ${C}`)
    expect(decideAfter(30_000)).toBe('migrate migrating')
  })

  test.each([
    ['runs the previous release', [replica(B, PREVIOUS)], [C]],
    ['is not linked', [replica(B, { redis: lost(A) })], [C]],
    ['is away too', [], [B, C]],
  ])('never migrates while its only replica %s', (_, replicas, away) => {
    expect(decide([master(), ...replicas], { away, memberAbsentMs: 3_600_000 })).toMatch(/^heartbeat waiting/)
  })

  test('lets a restore of the previous release finish first', () => {
    const staged = { id: 'r', ready: false, fenced: false, at: 0 }
    expect(decide([master({ staged }), replica(B), replica(C)])).toBe('heartbeat idle')
  })

  test('keeps writing during an attempt, and says why one has failed', () => {
    const decideWith = (mine) =>
      decide([master({}, mine), replica(B), replica(C)], { isMigrationPaused: true })
    expect(decideWith({})).toBe('heartbeat migrating')
    expect(decideWith({ migrationProblem: 'the disk is full' })).toBe('heartbeat migration-failed')
  })

  test('migrates at once as a single server', () => {
    const { redis } = configuredServer(A, ORDER)
    const alone = member(A, { desired: undefined, redis: { ...redis, isUnmigrated: true } })
    expect(decide([alone])).toBe('migrate migrating')
  })
})

describe('a server of the previous release', () => {
  test('cannot form a cluster behind an upgraded first server', () => {
    const servers = [
      configuredServer(A, ORDER),
      configuredServer(B, ORDER),
      configuredServer(C, ORDER, PREVIOUS),
    ]
    expect(decide(servers)).toBe('heartbeat release-too-old')
  })

  test('cannot replace a member', () => {
    const order = [A, B, D]
    const mine = master({ isUnmigrated: undefined }, { proposal: { id: 'p', order, base: 1, at: 0 } })
    expect(decide([mine, replica(B), replica(C), configuredServer(D, order, PREVIOUS)])).toBe(
      'heartbeat release-too-old',
    )
  })
})
