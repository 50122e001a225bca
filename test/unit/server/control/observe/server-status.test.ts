import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { buildHealthSnapshot } from '../../../../../src/app/health-snapshot.ts'
import type { PeerObservation } from '../../../../../src/model/cluster/report.ts'
import { serverStatuses as vocabulary } from '../../../../../src/model/messages/server-status.ts'
import { resolvePaths } from '../../../../../src/platform/paths.ts'
import { formatPendingChanges, listPendingChanges } from '../../../../../src/server/api/core/pending.ts'
import type { ControlView } from '../../../../../src/server/control/decide/types.ts'
import { buildServerDetail } from '../../../../../src/server/control/observe/server-detail.ts'
import {
  buildServerRows,
  formatServerTable,
  toServersJson,
} from '../../../../../src/server/control/observe/server-status.ts'
import { checkClusterHealth } from '../../../../../src/server/health/cluster-check.ts'
import { evaluateProbe } from '../../../../../src/server/health/probes.ts'
import { loadIdentity } from '../../../../../src/server/pki/identity.ts'
import {
  A,
  asMaster,
  B,
  C,
  following,
  healthy,
  member,
  online,
  said,
  sentinel,
  silent,
} from '../../../../support/server/model/reports.ts'

const NOW = 1000

/** What A shows of three members whose master it is, with these differences. */
function lines(changed: Parameters<typeof healthy>[1] = {}, without: readonly string[] = []) {
  const marked = {
    [A]: { redis: asMaster({ markerTime: NOW }) },
    [B]: { redis: following(A, { markerTime: NOW }) },
    [C]: { redis: following(A, { markerTime: NOW }) },
  }
  const [mine, ...others] = healthy(A, { ...marked, ...changed })(A)
  const peers = new Map(
    others.map((report): [string, PeerObservation] => [
      report.ip,
      without.includes(report.ip) ? { unreachable: silent('no answer within 1.2 s') } : { report },
    ]),
  )
  return buildServerRows({ mine, peers, roles: new Map(), now: NOW })
}

const statuses = (of: ReturnType<typeof lines>) => of.map(({ status }) => vocabulary.format(status))

test('a Sentinel that has no majority for a moment is not called so, and is when it lasts', () => {
  const shown = (noQuorumMs: number) =>
    lines({
      [A]: {
        redis: asMaster({ markerTime: NOW }),
        sentinel: sentinel(A, { quorum: false, noQuorumMs }),
      },
    }).map(({ status }) => vocabulary.format(status))[0]
  expect(shown(0)).toBe('ok')
  expect(shown(699)).toBe('ok')
  expect(shown(700)).toBe('no quorum')
})

test('the detail of a server has the last day of its certificate, and bears one that is none', () => {
  const folder = mkdtempSync(join(tmpdir(), 'sv-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const { certificate } = loadIdentity(resolvePaths(folder))
  const said = (pem: string, now = Date.now()) => {
    const [line] = lines()
    const report = { ...member(A), certificate: pem }
    return new Map(buildServerDetail(line!, { report }, now, undefined, undefined)).get('Certificate')
  }
  expect(said(certificate)).toMatch(/^valid until 21\d\d-\d\d-\d\d$/)
  expect(said(certificate, 0)).toMatch(/^not valid before /)
  expect(said(certificate, Date.UTC(2200, 1))).toMatch(/^has expired on 21/)
  expect(said('x')).toBe('cannot be read')
})

test('a server whose connections are all taken says so', () => {
  const [first, ...others] = lines({
    [A]: { redis: asMaster({ markerTime: NOW }), refuses: 'redis' },
  }).map(({ status }) => vocabulary.format(status))
  expect([first, ...others]).toEqual(['refuses connections', 'ok', 'ok'])
})

test('a Sentinel that knows more of them than there are servers is called stale', () => {
  const shown = (others: number) =>
    lines({ [A]: { redis: asMaster({ markerTime: NOW }), sentinel: sentinel(A, { others }) } }).map(
      ({ status }) => vocabulary.format(status),
    )[0]
  expect(shown(2)).toBe('ok')
  expect(shown(3)).toBe('stale sentinel')
})

describe('servers whose clocks are apart', () => {
  const HOUR = 3_600_000
  /**
   * The master's clock says `clock`, and `age` ms before that it wrote the mark that C has; A and B are heard
   * as they should be.
   */
  const apart = (clock: number, age = 800) => {
    const markerTime = clock - age
    return {
      [A]: { clock: NOW, redis: following(B, { markerTime: clock - 800 }), sentinel: sentinel(B) },
      [B]: {
        clock,
        redis: asMaster({ markerTime: clock - 800, replicas: online(A, C) }),
        sentinel: sentinel(B),
      },
      [C]: { clock: NOW + HOUR, redis: following(B, { markerTime }), sentinel: sentinel(B) },
    }
  }

  test('are in order: a mark is as old as its writer says', () => {
    for (const clock of [NOW - HOUR, NOW - 6000, NOW, NOW + HOUR])
      expect(statuses(lines(apart(clock)))).toEqual(['ok', 'ok', 'ok'])
  })

  test('and one whose copy is old is stale, whatever its clock and that of who looks say', () => {
    for (const clock of [NOW - HOUR, NOW, NOW + HOUR])
      expect(statuses(lines(apart(clock, 5001)))).toEqual(['ok', 'ok', 'stale'])
  })

  test('a master that writes no mark takes no writes, although its clock is behind', () => {
    const { [A]: replica, [B]: master, [C]: other } = apart(NOW - HOUR)
    const silent = { ...master, redis: { ...master.redis, markerTime: NOW - HOUR - 5001 } }
    expect(statuses(lines({ [A]: replica, [B]: silent, [C]: other }))[1]).toBe('no writes')
  })

  test('without a word of the master, a copy is as old as its own server says', () => {
    const shown = lines(apart(NOW + HOUR), [B])
    expect(shown[2]!.status.code).toBe('ok')
  })

  test('the age of the last mark in the detail is by the master, too', () => {
    const { [A]: mine, [B]: master } = apart(NOW - HOUR, 800)
    const [line] = lines(apart(NOW - HOUR))
    const detail = buildServerDetail(line!, { report: member(A, mine) }, NOW, undefined, member(B, master))
    expect(Object.fromEntries(detail)).toMatchObject({ 'Age of the last mark': '0s' })
  })

  test('a change that waits is as old as the server says that it was asked for on', () => {
    const proposal = { id: 'x', order: [B, A, C], base: 1, at: NOW - HOUR - 5000 }
    const pending = listPendingChanges([member(A, { clock: NOW - HOUR, proposal })])
    expect(formatPendingChanges(pending, NOW)).toContain(`(on ${A}, 5s ago)`)
  })

  test('health and check judge by the same clock', () => {
    const seen = (age: number) => {
      const [mine, ...others] = healthy(A, apart(NOW - HOUR))(A)
      const redis = { ...mine.redis!, markerTime: NOW - HOUR - age }
      const peers = new Map(others.map((report) => [report.ip, { report }]))
      const view = { self: A, mine: { ...mine, redis }, peers } as unknown as ControlView
      const last = { view, ageMs: 100 }
      const loop = { last, rounds: 1, roundAgeMs: 100, gapMs: undefined }
      return buildHealthSnapshot(loop, { activity: said('its work') }, {})
    }
    expect(evaluateProbe('replica', seen(800))).toMatchObject({
      ok: true,
      why: { code: 'copy-in-time', facts: { seconds: 0.9 } },
    })
    expect(evaluateProbe('replica', seen(6000)).ok).toBe(false)
    expect(checkClusterHealth(seen(800))).toMatchObject({
      state: 'in order',
      exit: 0,
      writesTaken: true,
      master: B,
    })
  })
})

describe('a replica that hangs', () => {
  const master = (...lags: [number, number]) => ({
    [A]: {
      sentinel: sentinel(A),
      redis: asMaster({
        markerTime: NOW,
        replicas: [B, C].map((ip, i) => ({ ip, lag: lags[i]!, offset: 100 })),
      }),
    },
  })

  test('is not among those that its master hears, and the age of its last word is shown', () => {
    const shown = lines(master(0, 8), [C])
    expect(shown[0]).toMatchObject({
      status: vocabulary.create('ok'),
      replicas: [B],
      silentReplicas: [{ server: C, silentSeconds: 8 }],
    })
    expect(formatServerTable(shown, NOW)).toContain(`${B}, ${C} (not heard for 8s)`)
  })

  test('for as long as a busy machine may hold it up, counts', () => {
    expect(lines(master(0, 3))[0]).toMatchObject({
      status: vocabulary.create('ok'),
      replicas: [B, C],
      silentReplicas: [],
    })
  })

  test('and that itself takes its link for whole, is not ok', () => {
    const shown = lines(master(0, 8))
    expect(statuses(shown)).toEqual(['ok', 'ok', `not heard by ${A} for 8s`])
    const { servers } = toServersJson(shown) as { servers: object[] }
    expect(servers[2]).toMatchObject({ state: { code: 'not-heard', facts: { by: A, seconds: 8 } } })
  })

  test('with the other one leaves a master that takes no writes', () => {
    expect(statuses(lines(master(4, 8)))[0]).toBe('no writes: no replica')
  })
})
