import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer, type Server } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text as textOf } from 'node:stream/consumers'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { PeerClient } from '../../../../src/cluster/peers/client.ts'
import { ClusterState } from '../../../../src/cluster/peers/cluster-state.ts'
import { loadOrCreateTlsIdentity, type ServerTlsIdentity } from '../../../../src/cluster/pki/identity.ts'
import { MEMBERSHIPS_HEADER, PEER_PORT } from '../../../../src/protocol/cluster/peer.ts'
import { encodeServerReport } from '../../../../src/protocol/cluster/peer-report.ts'
import { createProblem } from '../../../../src/protocol/messages/problem.ts'
import { unreachableReasons } from '../../../../src/protocol/messages/unreachable-reasons.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { configuredServer } from '../../../support/server/model/reports.ts'
import { until } from '../../../support/until.ts'

const [a, b, c] = freshAddresses()
const order = [a, b, c]
let directory: string
let clientIdentity: ServerTlsIdentity
let peerIdentity: ServerTlsIdentity
let other: ServerTlsIdentity
let state: ClusterState
let client: PeerClient
let peer: Server
let lost: number
let requests: string[]
let respond: (reply: ServerResponse, request: IncomingMessage) => void

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'pc-'))
  const identity = (name: string) => loadOrCreateTlsIdentity(resolvePaths(join(directory, name)))
  ;[clientIdentity, peerIdentity, other] = [identity('mine'), identity('theirs'), identity('other')]
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))
beforeEach(() => {
  rmSync(resolvePaths(directory).clusterState, { force: true })
  state = new ClusterState(resolvePaths(directory))
  state.setDesired({ order, clusterId: 'x', generation: 1, formed: true })
  requests = []
  lost = 0
  client = new PeerClient(
    clientIdentity,
    state,
    a,
    () => [],
    () => {
      lost += 1
    },
  )
})
afterEach(async () => {
  client.close()
  await stop()
})

async function start(identity = peerIdentity): Promise<void> {
  peer = createServer({ key: identity.key, cert: identity.certificate }, async (request, reply) => {
    requests.push(`${request.method} ${request.url} ${await textOf(request)}`.trim())
    respond(reply, request)
  })
  peer.listen({ host: b, port: PEER_PORT })
  await once(peer, 'listening')
  respond = (reply) => reply.end(JSON.stringify(encodeServerReport(configuredServer(b, order))))
}
async function stop(): Promise<void> {
  if (!peer.listening) return
  peer.closeAllConnections()
  peer.close()
  await once(peer, 'close')
}

test("fetches a listed server's report and pins its certificate", async () => {
  await start()
  expect(await client.report(b)).toMatchObject({ report: { ip: b } })
  expect(state.pin(b)).toBe(peerIdentity.fingerprint)
  expect(requests).toEqual(['GET /v1/report'])
})

test('does not use the report of a release that is too old, until that server is upgraded', async () => {
  await start()
  const upgraded = respond
  respond = (reply) => reply.end(JSON.stringify({ ip: b, version: '0.4.0', protocol: 18 }))
  expect(await client.report(b)).toEqual({
    unreachable: unreachableReasons.create('release-too-old', { server: b, version: '0.4.0' }),
  })
  respond = upgraded
  await expect.poll(() => client.report(b)).toMatchObject({ report: { ip: b } })
})

test('sends nothing to a server with a different certificate, but can read its fingerprint', async () => {
  state.setPin(b, peerIdentity.fingerprint)
  await start(other)
  const expected = `the certificate of ${b} has changed (expected ${peerIdentity.fingerprint}, got ${other.fingerprint})`
  await expect(client.clusterKey(b)).rejects.toThrow(expected)
  expect(requests).toEqual([])
  expect(await client.fingerprint(b)).toBe(other.fingerprint)
  expect(requests).toEqual([])
  expect(state.pin(b)).toBe(peerIdentity.fingerprint)
  state.setPin(b, other.fingerprint)
  expect(await client.report(b)).toMatchObject({ report: { ip: b } })
})

test('contacts an unlisted server only in a probe, which pins nothing', async () => {
  state.setDesired({ order: [a, c], clusterId: 'x', generation: 2, formed: true })
  await start()
  expect(await client.report(b)).toEqual({
    unreachable: unreachableReasons.create('not-told', { server: b }),
  })
  expect(requests).toEqual([])
  expect(await client.probe(b)).toMatchObject({ report: { ip: b } })
  expect(state.pin(b)).toBeUndefined()
})

test('reports an unresponsive peer, and notices when it responds again', async () => {
  await start()
  respond = () => {}
  expect(await client.report(b)).toEqual({
    unreachable: unreachableReasons.create('no-answer', { server: b, ms: 1200 }),
  })
  respond = (reply) => reply.end(JSON.stringify(encodeServerReport(configuredServer(b, order))))
  await until('the peer responds', async () => 'report' in (await client.report(b)))
  await stop()
  await until('the peer is reported as down', async () => {
    const seen = await client.report(b)
    return 'unreachable' in seen && seen.unreachable.code === 'not-running'
  })
  expect(lost).toBeGreaterThan(0)
})

test('reports a connection that is closed during a request', async () => {
  await start()
  respond = (reply) => reply.destroy()
  expect(await client.report(b)).toEqual({ unreachable: unreachableReasons.create('hung-up', { server: b }) })
})

test("passes on a peer's error message, and recognizes being rejected as a non-member", async () => {
  await start()
  respond = (reply) => reply.writeHead(409).end('it is not the turn of this server')
  await expect(client.promote(b, 5)).rejects.toThrow('it is not the turn of this server')
  expect(requests).toEqual(['POST /v1/take-over {"offset":5}'])
  expect(await client.vote(b, 3)).toBe(false)
  respond = (reply) => reply.writeHead(404).end('{"message":"Route not found"}')
  await expect(client.notifier(b, { do: 'settings' })).rejects.toThrow(
    `${b} runs an older version of netq: upgrade it first`,
  )
  // A 404 with a code: the route exists, but the requested object does not.
  const none = createProblem(404, 'no-other-server', `${c} is no other server of this cluster`)
  respond = (reply) => reply.writeHead(404).end(JSON.stringify(none))
  await expect(client.restartSentinel(b, c, 1)).rejects.toThrow(none.detail)
  respond = (reply) => reply.writeHead(403).end('who are you')
  const expected = unreachableReasons.create('said', { sentence: 'who are you' })
  expect(await client.report(b)).toEqual({ unreachable: expected, stranger: true })
  const reason = unreachableReasons.create('not-told', { server: a })
  const problem = createProblem(403, reason.code, unreachableReasons.format(reason), reason.facts)
  respond = (reply) => reply.writeHead(403).end(JSON.stringify(problem))
  expect(await client.report(b)).toEqual({ unreachable: reason, stranger: true })
})

test('waits for a peer that rejected the last request like for any responsive peer', async () => {
  await start()
  respond = (reply) => reply.writeHead(403).end('who are you')
  await client.report(b)
  // Slower than the wait for a silent peer.
  respond = (reply) => void setTimeout(() => reply.writeHead(403).end('not you again'), 250)
  expect(JSON.stringify(await client.report(b))).not.toContain('who are you')
})

test('marks the result of an earlier poll as stale while the peer has not responded', async () => {
  await start()
  // This server leaves its cluster while the poll is connecting, and later gets the list again.
  const polled = client.report(b)
  state.leave()
  const earlier = await polled
  expect(earlier).toEqual({ unreachable: unreachableReasons.create('not-told', { server: b }) })
  state.setDesired({ order, clusterId: '', generation: 0, formed: false })
  respond = () => {}
  expect(await client.report(b)).toEqual({ ...earlier, isStale: true })
})

test('learns of a newer membership even from a rejected request', async () => {
  await start()
  const lists = JSON.stringify([{ clusterId: 'x', generation: 7, order: [a, c] }])
  respond = (reply) => reply.writeHead(403, { [MEMBERSHIPS_HEADER]: lists }).end('you were replaced')
  expect(await client.report(b)).toMatchObject({ newer: { generation: 7, order: [a, c] } })
})
