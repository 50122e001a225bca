import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import type { FastifyInstance } from 'fastify'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { parseErrorResponse } from '../../../../src/base/text/parse/error-response.ts'
import { PeerClient } from '../../../../src/cluster/peers/client.ts'
import { ClusterState } from '../../../../src/cluster/peers/cluster-state.ts'
import { createPeerServer, type PeerHandlers } from '../../../../src/cluster/peers/server.ts'
import { loadOrCreateTlsIdentity, type ServerTlsIdentity } from '../../../../src/cluster/pki/identity.ts'
import { PinnedPool } from '../../../../src/http/client/pinned-pool.ts'
import { readResponseBody, sendRequest } from '../../../../src/http/client/request.ts'
import { MEMBERSHIPS_HEADER, PEER_PORT } from '../../../../src/protocol/cluster/peer.ts'
import { PROTOCOL_VERSION } from '../../../../src/protocol/core/version.ts'
import { ApiError, apiErrors } from '../../../../src/protocol/messages/errors.ts'
import { apiTokenSetting } from '../../../../src/settings/api-tokens/schema.ts'
import { buildAddEdit } from '../../../../src/settings/registry.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { configuredServer } from '../../../support/server/model/reports.ts'

const [a, b, c] = freshAddresses()
const order = [a, b, c]
const span = { begin: 1, settled: 2, gaps: [], shortened: [], tables: [], damages: [] }
const TAKEN = { outcome: 'TAKEN' as const, hasReplaced: false, devices: [] }
let directory: string
let serverIdentity: ServerTlsIdentity
let clientIdentity: ServerTlsIdentity
let state: ClusterState
const log = { error: vi.fn() }
let handlers: { [K in Exclude<keyof PeerHandlers, 'log'>]: ReturnType<typeof vi.fn<PeerHandlers[K]>> }
let server: FastifyInstance<never>
let https: PinnedPool

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'psv-'))
  serverIdentity = loadOrCreateTlsIdentity(resolvePaths(join(directory, 'mine')))
  clientIdentity = loadOrCreateTlsIdentity(resolvePaths(join(directory, 'theirs')))
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))
const KEYS = { key: 'ab'.repeat(32), keyring: { active: { key: 'cd'.repeat(32), serial: 1 } } }

beforeEach(async () => {
  rmSync(resolvePaths(directory).clusterState, { force: true })
  state = new ClusterState(resolvePaths(directory))
  state.setDesired({ order, clusterId: 'x', generation: 1, formed: true })
  handlers = {
    report: vi.fn(async () => configuredServer(a, order)),
    clusterKey: vi.fn(() => KEYS),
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
    writeSetting: vi.fn(async (kind: string) => (kind === 'approval' ? { changed: ['leaf02'] } : TAKEN)),
    stats: vi.fn(async () => ({ counts: [], upTo: 0 })),
    readHistory: vi.fn(async () => span),
    candidates: vi.fn(() => []),
    // A fake Redis that echoes.
    connectToRedis: vi.fn(() => new PassThrough()),
  }
  server = createPeerServer(serverIdentity, state, { ...handlers, log }) as never
  await server.listen({ host: a, port: PEER_PORT })
  https = new PinnedPool({
    identity: clientIdentity,
    localAddress: b,
    connectMs: 5000,
    maxKeepAliveSockets: 1,
  })
})
afterEach(async () => {
  https.close()
  await server.close()
})

async function send(path: string, body?: object, from = https) {
  const destination = from.getDestination(a, PEER_PORT, () => {})
  const response = await sendRequest(destination, { path, json: body })
  const { statusCode: status, headers } = response
  const { sentence: text, code } = parseErrorResponse(await readResponseBody(response, 100_000, a))
  return { status, lists: headers[MEMBERSHIPS_HEADER], text, code }
}

const TOKEN = { name: 'dashboard', created: 1, by: `alice on ${b}` }
const edit = buildAddEdit(apiTokenSetting, TOKEN, 'ab'.repeat(32))
const toEdit = (hash: string, field: string, text: string) => ({ records: [{ hash, field, text }] })

test('relays a connection to Redis for a member, and for no other server', async () => {
  const theirs = new ClusterState(resolvePaths(join(directory, 'theirs')))
  const client = new PeerClient(clientIdentity, theirs, b, () => [a])
  try {
    const socket = await client.connectToRedis(a)
    socket.write('PING')
    expect(String(await once(socket, 'data'))).toBe('PING')
    state.setDesired({ order: [a, c], clusterId: 'x', generation: 2, formed: true })
    handlers.candidates.mockReturnValue([b])
    await expect(client.connectToRedis(a)).rejects.toThrow()
    expect(handlers.connectToRedis).toHaveBeenCalledTimes(1)
  } finally {
    client.close()
  }
})

test("passes each member request to its handler, with the caller's address", async () => {
  const client = new PeerClient(
    clientIdentity,
    new ClusterState(resolvePaths(join(directory, 'theirs'))),
    b,
    () => [a],
  )
  try {
    expect(await client.report(a)).toMatchObject({ report: { ip: a } })
    expect(await client.clusterKey(a)).toEqual(KEYS)
    expect(await client.vote(a, 4)).toBe(true)
    await client.cancel(a, 'id1')
    await client.failover(a, 6)
    await client.promote(a, 77)
    await client.wakeUp(a)
    await client.restartSentinel(a, c, 5)
    await client.trust(a, c, serverIdentity.fingerprint)
    expect(await client.writeSetting(a, 'configuration', edit)).toEqual(TAKEN)
    expect(await client.decommission(a, { hosts: ['leaf01'] })).toEqual({ gone: ['leaf01'], heard: [] })
    const accept = { agents: [{ host: 'leaf02', digest: 'a'.repeat(16) }] } as const
    await client.writeSetting(a, 'configuration', toEdit('limits', 'rows', '5'))
    expect(await client.writeSetting(a, 'approval', accept)).toEqual({ changed: ['leaf02'] })
    await client.writeSetting(a, 'configuration', toEdit('cluster', 'passive-loss', 'off'))
    await client.stage(a, { step: 'begin', id: 'id2' }, 5000)
    expect(await client.notifier(a, { do: 'settings' })).toEqual({ version: 3, text: 'x' })
    expect(await client.stats(a, { what: 'holding', from: 1, to: 2 })).toEqual({ counts: [], upTo: 0 })
    expect(await client.fetchHistory(a, { what: 'span' })).toEqual(span)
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
  expect(handlers.trust).toHaveBeenCalledWith(c, serverIdentity.fingerprint, b)
  expect(handlers.writeSetting).toHaveBeenCalledWith('configuration', edit)
  expect(handlers.writeSetting).toHaveBeenCalledWith('configuration', toEdit('limits', 'rows', '5'))
  expect(handlers.stage).toHaveBeenCalledWith({ step: 'begin', id: 'id2' })
  expect(handlers.stats).toHaveBeenCalledWith({ what: 'holding', from: 1, to: 2 })
  expect(state.pin(b)).toBe(clientIdentity.fingerprint)
})

test('rejects a client with no certificate, a different certificate, or an unlisted address', async () => {
  const anonymous = new PinnedPool({ localAddress: b, connectMs: 5000, maxKeepAliveSockets: 0 })
  expect(await send('/v1/join', {}, anonymous)).toMatchObject({
    status: 403,
    code: 'no-certificate',
    text: `${b} presented no certificate`,
  })
  anonymous.close()
  state.setPin(b, serverIdentity.fingerprint)
  expect(await send('/v1/join', {})).toMatchObject({
    status: 403,
    text: expect.stringContaining(`the certificate of ${b} has changed`),
  })
  state.setPin(b, clientIdentity.fingerprint)
  state.setDesired({ order: [a, c], clusterId: 'x', generation: 2, formed: true })
  expect(await send('/v1/join', {})).toMatchObject({
    status: 403,
    text: expect.stringContaining(`${b} is not a member of the cluster ${a} ${c}`),
    // A former member is sent the list that excludes it.
    lists: JSON.stringify([{ clusterId: 'x', generation: 2, order: [a, c] }]),
  })
  expect(handlers.clusterKey).not.toHaveBeenCalled()
})

test('gives a proposed server the key, the data and the settings only once it is admitted', async () => {
  state.setDesired({ order: [a, c], clusterId: 'x', generation: 1, formed: true })
  handlers.candidates.mockReturnValue([b])
  expect(await send('/v1/report')).toMatchObject({ status: 200 })
  for (const path of [
    'join',
    'past',
    'stats',
    'notifier',
    'settings/named',
    'restore/stage',
    'failover',
    'trust',
  ])
    expect(await send(`/v1/${path}`, {})).toMatchObject({
      status: 404,
      text: `${b} is not a peer of this server`,
    })
  expect(handlers.clusterKey).not.toHaveBeenCalled()
  state.setDesired({ order, clusterId: 'x', generation: 2, formed: true })
  expect(await send('/v1/join', { protocol: PROTOCOL_VERSION })).toMatchObject({ status: 200 })
})

test("returns a handler's error message, and never passes invalid requests to a handler", async () => {
  for (const [error, status] of [
    [new ApiError(apiErrors.create('in-no-cluster')), 409],
    [new Error('Redis does not answer'), 503],
    // Passed on unchanged: only the caller knows what it means for its command.
    [new Error('NOREPLICAS Not enough good replicas to write.'), 503],
  ] as const) {
    handlers.promote.mockRejectedValue(error)
    expect(await send('/v1/take-over', { offset: 1 })).toMatchObject({ status, text: error.message })
  }
  expect((await send('/v1/vote', { epoch: -1 })).text).toMatch(/^invalid peer request \(epoch/)
  for (const payload of [
    { do: 'publish', version: 1 },
    { do: 'publish', version: 1, text: 'x'.repeat(1_000_001) },
    { do: 'record', records: [{ time: 1 }] },
    { do: 'everything' },
  ])
    expect((await send('/v1/notifier', payload)).text).toMatch(/^invalid peer request \(/)
  expect((await send('/v1/notifier', { do: 'x'.repeat(4_000_000) })).text).toMatch(/too large/)
  expect(handlers.notifier).not.toHaveBeenCalled()
  expect((await send('/v1/renew-sentinel', { master: '127.9.9.9', epoch: 1 })).text).toBe(
    '127.9.9.9 is not a peer of this server',
  )
  const { fingerprint } = serverIdentity
  expect((await send('/v1/trust', { server: '127.9.9.9', fingerprint })).text).toBe(
    '127.9.9.9 is not a peer of this server',
  )
  expect((await send('/v1/trust', { server: c, fingerprint: fingerprint.slice(0, 23) })).text).toMatch(
    /^invalid peer request \(fingerprint/,
  )
  expect(handlers.trust).not.toHaveBeenCalled()
  for (const wrong of [
    buildAddEdit(apiTokenSetting, TOKEN, 'x'),
    buildAddEdit(apiTokenSetting, { ...TOKEN, name: '\n' }, 'ab'.repeat(32)),
    { do: 'all' },
    toEdit('limits', 'cows', '5'),
    toEdit('limits', 'rows', '0'),
    toEdit('cluster', 'servers', b),
    toEdit('cursors', 'syslog', '0-0'),
    toEdit('settings', 'text', 'x'.repeat(1_000_001)),
  ])
    expect((await send('/v1/settings/configuration', wrong)).text).toMatch(/^invalid peer request/)
  expect(handlers.writeSetting).not.toHaveBeenCalled()
  expect(handlers.vote).not.toHaveBeenCalled()
  expect(handlers.restartSentinel).not.toHaveBeenCalled()
})

test.each(['/v1/token', '/v1/probes', '/v1/configuration', '/v1/stage'])(
  'tells a server of the previous release that sends %s to upgrade',
  async (path) => {
    expect((await send(path, {})).text).toContain(`while ${b} runs an earlier release. Nothing was changed.`)
  },
)

test('answers a bug in a handler with 500, and logs its stack', async () => {
  handlers.writeSetting.mockRejectedValueOnce(new TypeError('x is not a function'))
  expect(await send('/v1/settings/configuration', edit)).toMatchObject({
    status: 500,
    code: 'internal-error',
  })
  expect(log.error).toHaveBeenCalledExactlyOnceWith(
    expect.stringMatching(/x is not a function.*server\.test\.ts/),
  )
})
