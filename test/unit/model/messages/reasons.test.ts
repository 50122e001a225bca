import { expect, test } from 'vitest'
import { clusterViewSchema } from '../../../../src/model/cluster/view.ts'
import { controllerReasons } from '../../../../src/model/messages/controller-reasons.ts'
import {
  decodeStatus,
  encodeStatus,
  isRedisUnresponsive,
  isWriteOutage,
  type ServerStatus,
  serverStatuses,
  stripVolatileFacts,
  toStatusLevel,
} from '../../../../src/model/messages/server-status.ts'
import { unreachableReasons } from '../../../../src/model/messages/unreachable.ts'
import { peerResponseSchemas } from '../../../../src/model/protocol/peer.ts'
import { encodeServerReport } from '../../../../src/model/protocol/peer-report.ts'
import { parseJsonWithSchema } from '../../../../src/model/schemas.ts'
import { A, B, C, member } from '../../../support/server/model/reports.ts'

const overWire = (report: object) =>
  parseJsonWithSchema(peerResponseSchemas.report, JSON.stringify(report), 'no report')
const waits = controllerReasons.create('waiting-for-server', {
  server: C,
  why: unreachableReasons.create('no-answer', { server: C, ms: 1200 }),
})
const refusal = { id: 'p', reason: controllerReasons.create('several-new') }
const mine = member(A, { doing: waits, refusal })

test('a reason arrives as the value that it was, and a former version finds its sentence', () => {
  const wire = encodeServerReport(mine) as { doing: string; refusal: object }
  expect(wire.doing).toBe(`waiting for ${C}: cts-auth on ${C} did not answer in 1200 ms`)
  expect(wire.refusal).toMatchObject({
    id: 'p',
    sentence: 'Only one server can be replaced at a time. Nothing was changed',
  })
  const heard = overWire(wire)
  expect(heard.doing).toEqual(waits)
  expect(heard.refusal).toEqual(refusal)
})

test.each([
  ['of a former version says sentences only', undefined],
  ['of a newer version has a code that is not known here', { code: 'waiting-for-the-moon', facts: {} }],
  ['has facts of other kinds', { code: 'waiting-for-server', facts: { server: 7 } }],
  ['has no facts', { code: 'waiting-for-server' }],
  ['is no value', 'waiting'],
])('a reason that %s costs no more than the value', (_, reason) => {
  const { doing, refusal } = encodeServerReport(mine) as { doing: string; refusal: { sentence: string } }
  const changed = reason === undefined ? {} : { reason }
  const { reason: _1, ...rest } = encodeServerReport(mine) as { reason: unknown }
  const heard = overWire({
    ...rest,
    ...changed,
    refusal: { id: 'p', sentence: refusal.sentence, ...changed },
  })
  expect(heard.doing).toEqual(controllerReasons.create('said', { sentence: doing }))
  // Words that are always the same are a code, too.
  expect(heard.refusal).toEqual({ id: 'p', reason: controllerReasons.create('several-new') })
  expect(overWire({ ...rest, doing: 'this server is the master' }).doing).toEqual(
    controllerReasons.create('idle'),
  )
})

test('what a peer says in a fact is fit for a terminal', () => {
  const reason = controllerReasons.create('failed', { problem: 'a\x1b[2Jb' })
  expect(controllerReasons.format(overWire({ ...encodeServerReport(mine), reason }).doing)).toBe('a?[2Jb')
})

/** One of each code that can be seen of a server, and how it reads. */
const seen: readonly (readonly [ServerStatus, string])[] = [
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
  ).map(([code, words]): [ServerStatus, string] => [serverStatuses.create(code), words]),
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

test.each(seen)('the status %o is known by its words, too: %s', (status, words) => {
  expect(serverStatuses.format(status)).toBe(words)
  expect(decodeStatus({ status: words })).toEqual(status)
  expect(decodeStatus(JSON.parse(JSON.stringify(encodeStatus(status))))).toEqual(status)
})

test('a status of a newer version keeps its words, and is bad until it is known', () => {
  const newer = decodeStatus({ status: 'on fire', state: { code: 'on-fire', facts: {} } })
  expect(serverStatuses.format(newer)).toBe('on fire')
  expect([toStatusLevel(newer.code), isRedisUnresponsive(newer), isWriteOutage(newer)]).toEqual([
    2,
    false,
    false,
  ])
})

test('what changes by itself is left out of a steady status', () => {
  const of = (words: string) => serverStatuses.format(stripVolatileFacts(decodeStatus({ status: words })))
  expect(of('unreachable: no answer within 1.2 s')).toBe('unreachable')
  expect(of('syncing 42%')).toBe('syncing')
  expect(serverStatuses.format(serverStatuses.create('not-heard', { by: B, seconds: 64 }))).toBe(
    `not heard by ${B} for 1m:4s`,
  )
  expect(
    serverStatuses.format(stripVolatileFacts(serverStatuses.create('not-heard', { by: B, seconds: 64 }))),
  ).toBe(`not heard by ${B}`)
  expect(of(`not heard by ${B} for 1m:4s`)).toBe(`not heard by ${B}`)
  expect(of('link down')).toBe('link down')
})

test('the view of a cts-auth that has not been started since the upgrade is understood', () => {
  const server = { server: A, role: 'master', status: 'no writes: no replica' }
  const view = clusterViewSchema.parse({ self: A, formed: true, servers: [server] })
  expect(view.servers[0]!.status).toEqual(serverStatuses.create('no-writes-replica'))
})
