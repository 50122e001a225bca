import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer, type Server } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text as textOf } from 'node:stream/consumers'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { createProblem } from '../../../../src/model/messages/problem.ts'
import { unreachableReasons } from '../../../../src/model/messages/unreachable.ts'
import { MEMBERSHIPS_HEADER, PEER_PORT } from '../../../../src/model/protocol/peer.ts'
import { encodeServerReport } from '../../../../src/model/protocol/peer-report.ts'
import { resolvePaths } from '../../../../src/platform/paths.ts'
import { PeerClient } from '../../../../src/server/peers/client.ts'
import { ClusterState } from '../../../../src/server/peers/cluster-state.ts'
import { loadIdentity, type ServerIdentity } from '../../../../src/server/pki/identity.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { told } from '../../../support/server/model/reports.ts'
import { until } from '../../../support/until.ts'

const [a, b, c] = freshAddresses()
const order = [a, b, c]
let folder: string
let mine: ServerIdentity
let theirs: ServerIdentity
let other: ServerIdentity
let state: ClusterState
let client: PeerClient
let peer: Server
let lost: number
let asked: string[]
let respond: (reply: ServerResponse, call: IncomingMessage) => void

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'pc-'))
  const identity = (name: string) => loadIdentity(resolvePaths(join(folder, name)))
  ;[mine, theirs, other] = [identity('mine'), identity('theirs'), identity('other')]
})
afterAll(() => rmSync(folder, { recursive: true, force: true }))
beforeEach(() => {
  rmSync(resolvePaths(folder).clusterState, { force: true })
  state = new ClusterState(resolvePaths(folder))
  state.setDesired({ order, clusterId: 'x', generation: 1, formed: true })
  asked = []
  lost = 0
  client = new PeerClient(
    mine,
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

async function start(identity = theirs): Promise<void> {
  peer = createServer({ key: identity.key, cert: identity.certificate }, async (call, reply) => {
    asked.push(`${call.method} ${call.url} ${await textOf(call)}`.trim())
    respond(reply, call)
  })
  peer.listen({ host: b, port: PEER_PORT })
  await once(peer, 'listening')
  respond = (reply) => reply.end(JSON.stringify(encodeServerReport(told(b, order))))
}
async function stop(): Promise<void> {
  if (!peer.listening) return
  peer.closeAllConnections()
  peer.close()
  await once(peer, 'close')
}

test('a report comes from a server of the list, whose certificate is known from then on', async () => {
  await start()
  expect(await client.report(b)).toMatchObject({ report: { ip: b } })
  expect(state.pin(b)).toBe(theirs.fingerprint)
  expect(asked).toEqual(['GET /v1/report'])
})

test('a server with another certificate than the known one is asked nothing; what it shows can be looked at', async () => {
  state.setPin(b, theirs.fingerprint)
  await start(other)
  const said = `the certificate of ${b} is not the known one (${theirs.fingerprint}) but ${other.fingerprint}`
  await expect(client.clusterKey(b)).rejects.toThrow(said)
  expect(asked).toEqual([])
  expect(await client.fingerprint(b)).toBe(other.fingerprint)
  expect(asked).toEqual([])
  expect(state.pin(b)).toBe(theirs.fingerprint)
  state.setPin(b, other.fingerprint)
  expect(await client.report(b)).toMatchObject({ report: { ip: b } })
})

test('a server that this one was not told of is asked nothing but in a probe, which believes nothing', async () => {
  state.setDesired({ order: [a, c], clusterId: 'x', generation: 2, formed: true })
  await start()
  expect(await client.report(b)).toEqual({
    unreachable: unreachableReasons.create('not-told', { server: b }),
  })
  expect(asked).toEqual([])
  expect(await client.probe(b)).toMatchObject({ report: { ip: b } })
  expect(state.pin(b)).toBeUndefined()
})

test('who does not answer holds up nobody the next time, and is heard when it answers again', async () => {
  await start()
  respond = () => {}
  expect(await client.report(b)).toEqual({
    unreachable: unreachableReasons.create('no-answer', { server: b, ms: 1200 }),
  })
  respond = (reply) => reply.end(JSON.stringify(encodeServerReport(told(b, order))))
  await until('it is heard', async () => 'report' in (await client.report(b)))
  await stop()
  await until('it is known to be gone', async () => {
    const seen = await client.report(b)
    return 'unreachable' in seen && seen.unreachable.code === 'not-running'
  })
  expect(lost).toBeGreaterThan(0)
})

test('one that ends while it is asked has hung up, in words', async () => {
  await start()
  respond = (reply) => reply.destroy()
  expect(await client.report(b)).toEqual({ unreachable: unreachableReasons.create('hung-up', { server: b }) })
})

test('what a server refuses is told in its words; who calls this one a stranger is known as such', async () => {
  await start()
  respond = (reply) => reply.writeHead(409).end('it is not the turn of this server')
  await expect(client.promote(b, 5)).rejects.toThrow('it is not the turn of this server')
  expect(asked).toEqual(['POST /v1/take-over {"offset":5}'])
  expect(await client.vote(b, 3)).toBe(false)
  respond = (reply) => reply.writeHead(404).end('{"message":"Route not found"}')
  await expect(client.notifier(b, { do: 'settings' })).rejects.toThrow(
    `${b} runs an older version of netq: upgrade it first`,
  )
  // It knows the question: what is asked for is not there.
  const none = createProblem(404, 'no-other-server', `${c} is no other server of this cluster`)
  respond = (reply) => reply.writeHead(404).end(JSON.stringify(none))
  await expect(client.restartSentinel(b, c, 1)).rejects.toThrow(none.detail)
  respond = (reply) => reply.writeHead(403).end('who are you')
  const said = unreachableReasons.create('said', { sentence: 'who are you' })
  expect(await client.report(b)).toEqual({ unreachable: said, stranger: true })
  const reason = unreachableReasons.create('not-told', { server: a })
  const problem = createProblem(403, reason.code, unreachableReasons.format(reason), reason.facts)
  respond = (reply) => reply.writeHead(403).end(JSON.stringify(problem))
  expect(await client.report(b)).toEqual({ unreachable: reason, stranger: true })
})

test('a server that has refused is waited for like any that answers', async () => {
  await start()
  respond = (reply) => reply.writeHead(403).end('who are you')
  await client.report(b)
  // Later than one is waited for that was silent.
  respond = (reply) => void setTimeout(() => reply.writeHead(403).end('not you again'), 250)
  expect(JSON.stringify(await client.report(b))).not.toContain('who are you')
})

test('a newer list of its own cluster is heard also where the question is refused', async () => {
  await start()
  const lists = JSON.stringify([{ clusterId: 'x', generation: 7, order: [a, c] }])
  respond = (reply) => reply.writeHead(403, { [MEMBERSHIPS_HEADER]: lists }).end('you were replaced')
  expect(await client.report(b)).toMatchObject({ newer: { generation: 7, order: [a, c] } })
})
