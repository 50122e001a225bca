import { expect, test } from 'vitest'
import { encodeServerReport, serverReportSchema } from '../../../../src/protocol/cluster/peer-report.ts'
import { controllerReasons } from '../../../../src/protocol/messages/controller-reasons.ts'
import {
  decodeServerStatus,
  encodeServerStatus,
  isRedisUnresponsive,
  isWriteOutage,
  type ServerStatus,
  serverStatuses,
  stripVolatileFacts,
  toStatusSeverity,
} from '../../../../src/protocol/messages/server-status.ts'
import { unreachableReasons } from '../../../../src/protocol/messages/unreachable-reasons.ts'
import { parseJsonWithSchema } from '../../../../src/protocol/values/schemas.ts'
import { A, B, C, member } from '../../../support/server/model/reports.ts'

const roundTrip = (report: object) =>
  parseJsonWithSchema(serverReportSchema, JSON.stringify(report), 'no report')
const waiting = controllerReasons.create('waiting-for-server', {
  server: C,
  why: unreachableReasons.create('no-answer', { server: C, ms: 1200 }),
})
const refusal = { id: 'p', reason: controllerReasons.create('several-new') }
const localReport = member(A, { doing: waiting, refusal })

test('sends a reason as a value, with its text for a release that lacks the code', () => {
  const wire = encodeServerReport(localReport) as { doing: string; refusal: object }
  expect(wire.doing).toBe(`waiting for ${C}: cts-auth on ${C} did not respond within 1200 ms`)
  expect(wire.refusal).toMatchObject({
    id: 'p',
    sentence: 'Only one server can be replaced at a time. Nothing was changed',
  })
  const received = roundTrip(wire)
  expect(received.doing).toEqual(waiting)
  expect(received.refusal).toEqual(refusal)
})

test.each([
  ['has no code', undefined],
  ['has an unknown code', { code: 'waiting-for-the-moon', facts: {} }],
  ['has mistyped facts', { code: 'waiting-for-server', facts: { server: 7 } }],
  ['has no facts', { code: 'waiting-for-server' }],
  ['is not an object', 'waiting'],
])('falls back to the text of a reason that %s', (_, reason) => {
  const { doing, refusal } = encodeServerReport(localReport) as {
    doing: string
    refusal: { sentence: string }
  }
  const extra = reason === undefined ? {} : { reason }
  const { reason: _1, ...rest } = encodeServerReport(localReport) as { reason: unknown }
  const received = roundTrip({
    ...rest,
    ...extra,
    refusal: { id: 'p', sentence: refusal.sentence, ...extra },
  })
  expect(received.doing).toEqual(controllerReasons.create('said', { sentence: doing }))
  expect(received.refusal).toEqual({
    id: 'p',
    reason: controllerReasons.create('said', { sentence: refusal.sentence }),
  })
})

test('replaces control characters in facts from a peer', () => {
  const reason = controllerReasons.create('failed', { problem: 'a\x1b[2Jb' })
  expect(controllerReasons.format(roundTrip({ ...encodeServerReport(localReport), reason }).doing)).toBe(
    'a?[2Jb',
  )
})

/** Every status that a server can have, with its text. */
const statusTexts: readonly (readonly [ServerStatus, string])[] = [
  ...(
    [
      ['ok', 'ok'],
      ['unknown', 'unknown'],
      ['not-configured', 'not configured'],
      ['waiting', 'waiting'],
      ['starting', 'starting'],
      ['loading', 'loading'],
      ['redis-silent', 'Redis does not answer'],
      ['redis-down', 'Redis is down'],
      ['disk-failing', 'disk full or failing'],
      ['fenced', 'fenced'],
      ['link-down', 'link down'],
      ['stale', 'stale'],
      ['no-writes', 'no writes'],
      ['no-writes-disk', 'no writes: disk full or failing'],
      ['no-writes-memory', 'no writes: memory full'],
      ['no-writes-replica', 'no writes: no replica'],
      ['sentinel-silent', 'Sentinel does not answer'],
      ['sentinel-down', 'Sentinel is down'],
      ['tilt', 'tilt'],
      ['stale-sentinel', 'stale sentinel'],
      ['no-quorum', 'no quorum'],
    ] as const
  ).map(([code, text]): [ServerStatus, string] => [serverStatuses.create(code), text]),
  [
    serverStatuses.create('unreachable', { why: unreachableReasons.create('said', { sentence: 'no' }) }),
    'unreachable: no',
  ],
  [serverStatuses.create('unreachable', {}), 'unreachable'],
  [serverStatuses.create('syncing', { percent: 42 }), 'syncing 42%'],
  [serverStatuses.create('syncing', {}), 'syncing'],
  [serverStatuses.create('follows-another', { server: B }), `follows ${B}, not the master`],
  [serverStatuses.create('not-heard', { by: B }), `not heard by ${B}`],
]

test.each(statusTexts)('decodes the status %o from its text: %s', (status, text) => {
  expect(serverStatuses.format(status)).toBe(text)
  expect(decodeServerStatus({ status: text })).toEqual(status)
  expect(decodeServerStatus(JSON.parse(JSON.stringify(encodeServerStatus(status))))).toEqual(status)
})

test('keeps the text of a status from a newer version and treats it as an error', () => {
  const newer = decodeServerStatus({ status: 'on fire', state: { code: 'on-fire', facts: {} } })
  expect(serverStatuses.format(newer)).toBe('on fire')
  expect([toStatusSeverity(newer.code), isRedisUnresponsive(newer), isWriteOutage(newer)]).toEqual([
    2,
    false,
    false,
  ])
})

test('strips the volatile facts from a status', () => {
  const strip = (text: string) =>
    serverStatuses.format(stripVolatileFacts(decodeServerStatus({ status: text })))
  expect(strip('unreachable: no answer within 1.2 s')).toBe('unreachable')
  expect(strip('syncing 42%')).toBe('syncing')
  expect(serverStatuses.format(serverStatuses.create('not-heard', { by: B, seconds: 64 }))).toBe(
    `not heard by ${B} for 1m:4s`,
  )
  expect(
    serverStatuses.format(stripVolatileFacts(serverStatuses.create('not-heard', { by: B, seconds: 64 }))),
  ).toBe(`not heard by ${B}`)
  expect(strip(`not heard by ${B} for 1m:4s`)).toBe(`not heard by ${B}`)
  expect(strip('link down')).toBe('link down')
})
