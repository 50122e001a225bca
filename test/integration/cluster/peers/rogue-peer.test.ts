import { mkdtempSync, rmSync } from 'node:fs'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer, request, type Server } from 'node:https'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { LabServer } from '../../../../lab/cluster/server.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { parseErrorResponse } from '../../../../src/base/text/parse/error-response.ts'
import { loadOrCreateTlsIdentity, type ServerTlsIdentity } from '../../../../src/cluster/pki/identity.ts'
import { callDaemon } from '../../../../src/http/client/rpc-client.ts'
import { PEER_PORT, SENDER_HEADER } from '../../../../src/protocol/cluster/peer.ts'
import { encodeServerReport } from '../../../../src/protocol/cluster/peer-report.ts'
import { PROBLEM_CONTENT_TYPE } from '../../../../src/protocol/messages/problem.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { configuredServer } from '../../../support/server/model/reports.ts'
import { until } from '../../../support/until.ts'

const [a, b, c] = freshAddresses()
const order = [a, b, c]
type Respond = (response: ServerResponse, call: IncomingMessage) => void

let directory: string
let server: LabServer
let identity: ServerTlsIdentity
/** Impersonates the second server, with the certificate that the first has pinned. */
let rogue: Server
let respond: Respond
let pid: number

const respondWith = (text: string, status = 200, headers = {}): Respond => {
  return (response) => response.writeHead(status, headers).end(text)
}
const report = (change: object = {}) =>
  JSON.stringify({ ...encodeServerReport(configuredServer(b, order)), ...change })
const redis = (change: object) => report({ redis: { ...configuredServer(b, order).redis, ...change } })

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'rogue-'))
  identity = loadOrCreateTlsIdentity(resolvePaths(join(directory, 'rogue')))
  respond = respondWith(report())
  rogue = createServer({ key: identity.key, cert: identity.certificate }, (call, response) =>
    respond(response, call),
  )
  await new Promise<void>((resolve) => rogue.listen(PEER_PORT, b, resolve))
  server = new LabServer('ts01', a, join(directory, 'ts01'))
  await server.start()
  // The response is text, not JSON, so the call rejects.
  await until('the server has the list', async () => {
    await callDaemon(server.paths.ctsAdminSocket, '/v1/servers', { addresses: order }).catch(() => {})
    return /^waiting for/.test((await readActivities()).doing)
  })
  pid = (await server.services.running('cts-auth'))!.pid
})
afterAll(async () => {
  await server.stop()
  rogue.closeAllConnections()
  await new Promise((resolve) => rogue.close(resolve))
  rmSync(directory, { recursive: true, force: true })
})

/** Returns the activity of the real and the rogue server from `netq config ts show server config`. */
async function readActivities(): Promise<{ doing: string; rogue: string }> {
  const { servers } = await callDaemon<{ servers: { server: string; doing: string }[] }>(
    server.paths.ctsAuthSocket,
    '/v1/servers/config',
    { json: true },
  )
  const of = (ip: string) => servers.find((line) => line.server === ip)?.doing ?? ''
  return { doing: of(a), rogue: of(b) }
}

/**
 * Waits until the pattern appears in the rogue's row and in the controller's decision, and checks that
 * cts-auth did not restart.
 */
async function expectReported(pattern: RegExp): Promise<void> {
  await until(`the server reports ${pattern}`, async () => {
    const { doing, rogue: rogueActivity } = await readActivities()
    if (!pattern.test(rogueActivity) || !pattern.test(doing)) throw new Error(`${rogueActivity} | ${doing}`)
    return true
  })
  expect((await server.services.running('cts-auth'))?.pid).toBe(pid)
}

describe('a peer with a valid certificate responds with', () => {
  const invalidReport = (where: string) => new RegExp(`${b} sent an invalid report \\(${where}`)
  test.each<[title: string, Respond, RegExp]>([
    ['nothing', respondWith(''), invalidReport('not JSON')],
    ['a text', respondWith('<html>hello</html>'), invalidReport('not JSON')],
    ['null', respondWith('null'), invalidReport('top level')],
    ['a list', respondWith('[]'), invalidReport('top level')],
    ['an empty object', respondWith('{}'), invalidReport('ip')],
    ['deep nesting', respondWith('['.repeat(100_000)), invalidReport('not JSON')],
    ['half of a report', respondWith(report().slice(0, 200)), invalidReport('not JSON')],
    ['a Redis of an unknown role', respondWith(redis({ role: 'king' })), invalidReport('redis.role')],
    ['an out-of-range epoch', respondWith(redis({ epoch: 1e300 })), invalidReport('redis.epoch')],
    [
      'too many replicas',
      respondWith(redis({ replicas: Array(9000).fill({}) })),
      invalidReport('redis.replicas'),
    ],
    ['an invalid server list', respondWith(report({ desired: 'mine' })), invalidReport('desired')],
    ['a null `greets` field', respondWith(report({ greets: null })), invalidReport('greets')],
    [
      'a status report for a different server',
      respondWith(report({ ip: c })),
      new RegExp(`${b} returned a status report for a different server, ${c}`),
    ],
    ['a megabyte', respondWith(report({ doing: 'x'.repeat(1e6) })), /the response from \S+ exceeds 256.0 kB/],
    [
      'a body that never ends',
      (response) => {
        response.writeHead(200).write('{"ip":')
      },
      /did not respond within 1200 ms/,
    ],
    [
      'a truncated body',
      (response) => {
        response.writeHead(200, { 'content-length': 1000 }).write('{"ip":', () => response.destroy())
      },
      /closed the connection/,
    ],
    [
      'an invalid membership header',
      respondWith(report(), 200, { 'x-netq-lists': '{"a":1}' }),
      /sent an invalid membership header/,
    ],
    [
      'a membership header that is not JSON',
      respondWith(report(), 200, { 'x-netq-lists': 'x' }),
      /sent an invalid membership header/,
    ],
    ['oversized headers', respondWith(report(), 200, { 'x-netq-lists': 'x'.repeat(1e5) }), /Overflow/i],
    ['terminal escape sequences', respondWith('\x1b[2Jno\x07', 500), /\?\[2Jno\?/],
    ['a status without a reason', respondWith('', 500), /responded with HTTP status 500/],
  ])('%s: cts-auth reports it and survives', async (_, reply, pattern) => {
    respond = reply
    await expectReported(pattern)
  })

  test('unknown fields, as a newer release does: the report is accepted', async () => {
    respond = respondWith(redis({ lost: 'newly', mood: 'good', role: 'master' }))
    await expectReported(new RegExp(`^its work$|waiting for ${c}`))
    expect((await readActivities()).rogue).toBe('its work')
  })
})

test('cts-auth sends 102 Processing at once while it waits for its peers', async () => {
  const socket = connect(server.paths.ctsAdminSocket)
  const body = JSON.stringify({ addresses: order })
  const head = ['POST /v1/servers HTTP/1.1', 'Host: localhost', 'Content-Type: application/json']
  socket.write(
    `${[...head, `Content-Length: ${body.length}`, 'Connection: close'].join('\r\n')}\r\n\r\n${body}`,
  )
  let reply = ''
  for await (const chunk of socket) reply += chunk
  expect(reply).toMatch(/^HTTP\/1\.1 102 Processing\r\n\r\nHTTP\/1\.1 200 OK\r\n/)
  expect(reply).toContain('servers are configured')
})

/** Sends a request as the rogue peer, and returns the status and message. */
function sendAsRogue(
  path: string,
  body: string,
  accept = PROBLEM_CONTENT_TYPE,
  { source = b, claim = '' } = {},
): Promise<string> {
  return new Promise((resolve, reject) => {
    const { key, certificate: cert } = identity
    const headers = {
      accept,
      'content-type': 'application/json',
      'content-length': Buffer.byteLength(body),
      ...(claim ? { [SENDER_HEADER]: claim } : {}),
    }
    const options = { host: a, port: PEER_PORT, localAddress: source, method: 'POST', path, headers }
    const call = request({ ...options, key, cert, rejectUnauthorized: false, agent: false }, (response) => {
      let text = ''
      response.setEncoding('utf8').on('data', (chunk: string) => {
        text += chunk
      })
      response.on('end', () => resolve(`${response.statusCode} ${parseErrorResponse(text).sentence}`))
    })
    call.on('error', reject)
    call.end(body)
  })
}

test('a claimed address counts only with the certificate that was pinned at that address', async () => {
  const source = a.replace(/\d+$/, '99')
  const sendAs = (claim: string) => sendAsRogue('/v1/hurry', '{}', PROBLEM_CONTENT_TYPE, { source, claim })
  expect(await sendAs(b)).toMatch(/^200 /)
  expect(await sendAs('')).toContain(`403 its server list does not include ${source}`)
  // The third server has never responded, so it has no pin, and a claim must not create one.
  for (const _ of [1, 2]) expect(await sendAs(c)).toContain(`403 it has not yet reached ${c} on port 9001`)
})

test.each<[title: string, path: string, body: string, expected: RegExp]>([
  ['a null vote', '/v1/vote', 'null', /^400 invalid peer request/],
  ['a vote with a string epoch', '/v1/vote', '{"epoch":"1"}', /^400 invalid peer request .*epoch/],
  ['a vote with an out-of-range epoch', '/v1/vote', '{"epoch":1e300}', /^400 invalid peer request .*epoch/],
  ['a truncated vote', '/v1/vote', '{"epoch":', /^400 /],
  ['a vote of 100 kB', '/v1/vote', `{"epoch":"${'1'.repeat(100_000)}"}`, /^413 .*too large/],
  ['an array as a Sentinel restart', '/v1/renew-sentinel', '[]', /^400 invalid peer request/],
  [
    'a Sentinel restart for an unknown master',
    '/v1/renew-sentinel',
    '{"master":"127.9.9.9","epoch":1}',
    /^404 127.9.9.9 is no/,
  ],
  [
    'an unknown statistics request',
    '/v1/stats',
    '{"what":"all","from":0,"to":1}',
    /^400 invalid peer request .*what/,
  ],
  ['a number as a statistics request', '/v1/stats', '7', /^400 invalid peer request/],
  ['a join request to a non-member', '/v1/join', '{"protocol":23}', /^409 .* is not a member of a cluster/],
])('a peer sends %s: cts-auth rejects it with a reason and survives', async (_, path, body, pattern) => {
  respond = respondWith(report())
  expect(await sendAsRogue(path, body)).toMatch(pattern)
  expect((await server.services.running('cts-auth'))?.pid).toBe(pid)
})
