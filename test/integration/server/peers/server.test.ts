import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { FastifyInstance } from 'fastify'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest'
import { PinnedHttpsClient, readResponseBody } from '../../../../src/http/pinned-client.ts'
import { ApiError, apiErrors } from '../../../../src/model/messages/errors.ts'
import { MEMBERSHIPS_HEADER, PEER_PORT } from '../../../../src/model/protocol/peer.ts'
import { resolvePaths } from '../../../../src/platform/paths.ts'
import { PeerClient } from '../../../../src/server/peers/client.ts'
import { ClusterState } from '../../../../src/server/peers/cluster-state.ts'
import { createPeerServer, type PeerHandlers } from '../../../../src/server/peers/server.ts'
import { loadIdentity, type ServerIdentity } from '../../../../src/server/pki/identity.ts'
import { parseProblem } from '../../../../src/text/parse/problem.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { told } from '../../../support/server/model/reports.ts'

const [a, b, c] = freshAddresses()
const order = [a, b, c]
const span = { begin: 1, settled: 2, gaps: [], shortened: [], tables: [], damages: [] }
let folder: string
let mine: ServerIdentity
let theirs: ServerIdentity
let state: ClusterState
let handlers: { [K in keyof PeerHandlers]: ReturnType<typeof vi.fn<PeerHandlers[K]>> }
let server: FastifyInstance<never>
let https: PinnedHttpsClient

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'psv-'))
  mine = loadIdentity(resolvePaths(join(folder, 'mine')))
  theirs = loadIdentity(resolvePaths(join(folder, 'theirs')))
})
afterAll(() => rmSync(folder, { recursive: true, force: true }))
beforeEach(async () => {
  rmSync(resolvePaths(folder).clusterState, { force: true })
  state = new ClusterState(resolvePaths(folder))
  state.setDesired({ order, clusterId: 'x', generation: 1, formed: true })
  handlers = {
    report: vi.fn(async () => told(a, order)),
    clusterKey: vi.fn(() => 'ab'.repeat(32)),
    vote: vi.fn(() => true),
    failover: vi.fn(async () => {}),
    cancel: vi.fn(() => {}),
    promote: vi.fn(async () => {}),
    wakeUp: vi.fn(() => {}),
    restartSentinel: vi.fn(async () => {}),
    trust: vi.fn(() => {}),
    stage: vi.fn(async () => {}),
    notifier: vi.fn(async () => ({ version: 3, text: 'x' })),
    decommission: vi.fn(async () => ({ gone: ['leaf01'], heard: [] })),
    token: vi.fn(async () => 'TAKEN' as const),
    clearText: vi.fn(async () => {}),
    enrolment: vi.fn(async () => ({ outcome: 'OK' as const, changed: ['leaf02'] })),
    limit: vi.fn(async () => {}),
    stats: vi.fn(async () => ({ counts: [], upTo: 0 })),
    past: vi.fn(async () => span),
    candidates: vi.fn(() => []),
  }
  server = createPeerServer(mine, state, handlers) as never
  await server.listen({ host: a, port: PEER_PORT })
  https = new PinnedHttpsClient({
    identity: theirs,
    localAddress: b,
    connectMs: 5000,
    maxKeepAliveSockets: 1,
  })
})
afterEach(async () => {
  https.close()
  await server.close()
})

async function ask(path: string, body?: object, from = https) {
  const question = { host: a, port: PEER_PORT, path, body: body && JSON.stringify(body), judge: () => {} }
  const response = await from.request(question).response
  const { statusCode: status, headers } = response
  const { sentence: text, code } = parseProblem(await readResponseBody(response, 100_000, 'it answered'))
  return { status, lists: headers[MEMBERSHIPS_HEADER], text, code }
}

const edit = {
  do: 'add',
  digest: 'ab'.repeat(32),
  token: { name: 'dashboard', created: 1, by: `alice on ${b}` },
} as const

test('what a member asks comes to its handler as it was said, with who asks', async () => {
  const client = new PeerClient(theirs, new ClusterState(resolvePaths(join(folder, 'theirs'))), b, () => [a])
  try {
    expect(await client.report(a)).toMatchObject({ report: { ip: a } })
    expect(await client.clusterKey(a)).toBe('ab'.repeat(32))
    expect(await client.vote(a, 4)).toBe(true)
    await client.cancel(a, 'id1')
    await client.failover(a, 6)
    await client.promote(a, 77)
    await client.wakeUp(a)
    await client.restartSentinel(a, c, 5)
    await client.trust(a, c, mine.fingerprint)
    expect(await client.token(a, edit)).toBe('TAKEN')
    expect(await client.decommission(a, { hosts: ['leaf01'] })).toEqual({ gone: ['leaf01'], heard: [] })
    const accept = { do: 'accept', agents: [{ host: 'leaf02', digest: '-' }] } as const
    await client.limit(a, { name: 'rows', amount: 5 })
    expect(await client.enrolment(a, accept)).toEqual({ outcome: 'OK', changed: ['leaf02'] })
    await client.clearText(a, true)
    await client.stage(a, { step: 'begin', id: 'id2' }, 5000)
    expect(await client.notifier(a, { do: 'settings' })).toEqual({ version: 3, text: 'x' })
    expect(await client.stats(a, { what: 'holding', from: 1, to: 2 })).toEqual({ counts: [], upTo: 0 })
    expect(await client.past(a, { what: 'span' })).toEqual(span)
  } finally {
    client.close()
  }
  expect(handlers.clusterKey).toHaveBeenCalledWith(b)
  expect(handlers.vote).toHaveBeenCalledWith(b, 4)
  expect(handlers.cancel).toHaveBeenCalledWith('id1', b)
  expect(handlers.failover).toHaveBeenCalledWith(b, 6)
  expect(handlers.promote).toHaveBeenCalledWith(b, 77, expect.any(Function))
  expect(handlers.wakeUp).toHaveBeenCalledOnce()
  expect(handlers.restartSentinel).toHaveBeenCalledWith(c, 5)
  expect(handlers.trust).toHaveBeenCalledWith(c, mine.fingerprint, b)
  expect(handlers.token).toHaveBeenCalledWith(edit)
  expect(handlers.limit).toHaveBeenCalledWith({ name: 'rows', amount: 5 })
  expect(handlers.stage).toHaveBeenCalledWith({ step: 'begin', id: 'id2' })
  expect(handlers.stats).toHaveBeenCalledWith({ what: 'holding', from: 1, to: 2 })
  expect(state.pin(b)).toBe(theirs.fingerprint)
})

test('who shows no certificate, another than the known one, or is in no list, is refused', async () => {
  const nobody = new PinnedHttpsClient({ localAddress: b, connectMs: 5000, maxKeepAliveSockets: 0 })
  expect(await ask('/v1/join', {}, nobody)).toMatchObject({
    status: 403,
    code: 'no-certificate',
    text: `${b} showed no certificate`,
  })
  nobody.close()
  state.setPin(b, mine.fingerprint)
  expect(await ask('/v1/join', {})).toMatchObject({
    status: 403,
    text: expect.stringContaining(`the certificate of ${b} is not the known one`),
  })
  state.setPin(b, theirs.fingerprint)
  state.setDesired({ order: [a, c], clusterId: 'x', generation: 2, formed: true })
  expect(await ask('/v1/join', {})).toMatchObject({
    status: 403,
    text: expect.stringContaining(`${b} is not in the cluster of ${a} ${c}`),
    // It was a member: it is told of the list without it.
    lists: JSON.stringify([{ clusterId: 'x', generation: 2, order: [a, c] }]),
  })
  expect(handlers.clusterKey).not.toHaveBeenCalled()
})

test('what a handler refuses goes back in its words; what is no question comes to none', async () => {
  for (const [error, status] of [
    [new ApiError(apiErrors.create('in-no-cluster')), 409],
    [new Error('Redis does not answer'), 503],
    // Only who asked it knows what that means for its command.
    [new Error('NOREPLICAS Not enough good replicas to write.'), 503],
  ] as const) {
    handlers.promote.mockRejectedValue(error)
    expect(await ask('/v1/take-over', { offset: 1 })).toMatchObject({ status, text: error.message })
  }
  expect((await ask('/v1/vote', { epoch: -1 })).text).toMatch(/^that is no question for this server \(epoch/)
  for (const question of [
    { do: 'publish', version: 1 },
    { do: 'publish', version: 1, text: 'x'.repeat(1_000_001) },
    { do: 'record', records: [{ time: 1 }] },
    { do: 'everything' },
  ])
    expect((await ask('/v1/notifier', question)).text).toMatch(/^that is no question for this server \(/)
  expect((await ask('/v1/notifier', { do: 'x'.repeat(4_000_000) })).text).toMatch(/too large/)
  expect(handlers.notifier).not.toHaveBeenCalled()
  expect((await ask('/v1/renew-sentinel', { master: '127.9.9.9', epoch: 1 })).text).toBe(
    '127.9.9.9 is no other server of this cluster',
  )
  const { fingerprint } = mine
  expect((await ask('/v1/trust', { server: '127.9.9.9', fingerprint })).text).toBe(
    '127.9.9.9 is no other server of this cluster',
  )
  expect((await ask('/v1/trust', { server: c, fingerprint: fingerprint.slice(0, 23) })).text).toMatch(
    /^that is no question for this server \(fingerprint/,
  )
  expect(handlers.trust).not.toHaveBeenCalled()
  for (const wrong of [
    { ...edit, digest: 'x' },
    { ...edit, token: { ...edit.token, name: '\n' } },
    { do: 'all' },
  ])
    expect((await ask('/v1/token', wrong)).text).toMatch(/^that is no question for this server/)
  expect(handlers.token).not.toHaveBeenCalled()
  for (const wrong of [
    { name: 'cows', amount: 5 },
    { name: 'rows', amount: 0 },
  ])
    expect((await ask('/v1/limit', wrong)).text).toMatch(/^that is no question for this server/)
  expect(handlers.limit).not.toHaveBeenCalled()
  expect(handlers.vote).not.toHaveBeenCalled()
  expect(handlers.restartSentinel).not.toHaveBeenCalled()
})
