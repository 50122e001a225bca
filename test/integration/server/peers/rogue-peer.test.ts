import { mkdtempSync, rmSync } from 'node:fs'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer, request, type Server } from 'node:https'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { LabServer } from '../../../../lab/cluster/server.ts'
import { PROBLEM_CONTENT_TYPE } from '../../../../src/model/messages/problem.ts'
import { PEER_PORT } from '../../../../src/model/protocol/peer.ts'
import { encodeServerReport } from '../../../../src/model/protocol/peer-report.ts'
import { callDaemon } from '../../../../src/platform/net/rpc-client.ts'
import { resolvePaths } from '../../../../src/platform/paths.ts'
import { loadIdentity, type ServerIdentity } from '../../../../src/server/pki/identity.ts'
import { parseProblem } from '../../../../src/text/parse/problem.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { told } from '../../../support/server/model/reports.ts'
import { until } from '../../../support/until.ts'

const [a, b, c] = freshAddresses()
const order = [a, b, c]
type Respond = (response: ServerResponse, call: IncomingMessage) => void

let folder: string
let server: LabServer
let identity: ServerIdentity
/** In the place of the second server of the list, with the certificate that the first one has pinned. */
let rogue: Server
let respond: Respond
let pid: number

const answers = (text: string, status = 200, headers = {}): Respond => {
  return (response) => response.writeHead(status, headers).end(text)
}
const report = (change: object = {}) => JSON.stringify({ ...encodeServerReport(told(b, order)), ...change })
const redis = (change: object) => report({ redis: { ...told(b, order).redis, ...change } })

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'rogue-'))
  identity = loadIdentity(resolvePaths(join(folder, 'rogue')))
  respond = answers(report())
  rogue = createServer({ key: identity.key, cert: identity.certificate }, (call, response) =>
    respond(response, call),
  )
  await new Promise<void>((resolve) => rogue.listen(PEER_PORT, b, resolve))
  server = new LabServer('ts01', a, join(folder, 'ts01'))
  await server.start()
  // What it answers is a text, not JSON.
  await until('it is told of the three', async () => {
    await callDaemon(server.paths.ctsAdminSocket, '/v1/servers', { addresses: order }).catch(() => {})
    return /^waiting for/.test((await shown()).doing)
  })
  pid = (await server.services.running('cts-auth'))!.pid
})
afterAll(async () => {
  await server.stop()
  rogue.closeAllConnections()
  await new Promise((resolve) => rogue.close(resolve))
  rmSync(folder, { recursive: true, force: true })
})

/**
 * What `netq config ts show server config` says: what this server does, and what it says of the rogue one.
 */
async function shown(): Promise<{ doing: string; rogue: string }> {
  const { servers } = await callDaemon<{ servers: { server: string; doing: string }[] }>(
    server.paths.ctsAuthSocket,
    '/v1/servers/config',
    { json: true },
  )
  const of = (ip: string) => servers.find((line) => line.server === ip)?.doing ?? ''
  return { doing: of(a), rogue: of(b) }
}

/**
 * Waits until the server says this of the rogue one, and has decided with it, and is the process that it was.
 */
async function expectSaid(pattern: RegExp): Promise<void> {
  await until(`it says ${pattern}`, async () => {
    const { doing, rogue: said } = await shown()
    if (!pattern.test(said) || !pattern.test(doing)) throw new Error(`${said} | ${doing}`)
    return true
  })
  expect((await server.services.running('cts-auth'))?.pid).toBe(pid)
}

describe('a peer with a valid certificate answers', () => {
  const noReport = (where: string) => new RegExp(`${b} answered something that is no report \\(${where}`)
  test.each<[what: string, Respond, RegExp]>([
    ['nothing', answers(''), noReport('not JSON')],
    ['a text', answers('<html>hello</html>'), noReport('not JSON')],
    ['null', answers('null'), noReport('all of it')],
    ['a list', answers('[]'), noReport('all of it')],
    ['an empty object', answers('{}'), noReport('ip')],
    ['a deep one', answers('['.repeat(100_000)), noReport('not JSON')],
    ['half of a report', answers(report().slice(0, 200)), noReport('not JSON')],
    ['a Redis of an unknown role', answers(redis({ role: 'king' })), noReport('redis.role')],
    ['an epoch beyond all numbers', answers(redis({ epoch: 1e300 })), noReport('redis.epoch')],
    ['a million replicas', answers(redis({ replicas: Array(9000).fill({}) })), noReport('redis.replicas')],
    ['a list that is none', answers(report({ desired: 'mine' })), noReport('desired')],
    ['no greetings', answers(report({ greets: null })), noReport('greets')],
    ['the report of another', answers(report({ ip: c })), new RegExp(`${b} answered the report of ${c}`)],
    ['a megabyte', answers(report({ doing: 'x'.repeat(1e6) })), /answered more than 256.0 kB/],
    [
      'without an end',
      (response) => {
        response.writeHead(200).write('{"ip":')
      },
      /did not answer in 1200 ms/,
    ],
    [
      'and hangs up in the middle',
      (response) => {
        response.writeHead(200, { 'content-length': 1000 }).write('{"ip":', () => response.destroy())
      },
      /hung up/,
    ],
    [
      'lists that are none',
      answers(report(), 200, { 'x-netq-lists': '{"a":1}' }),
      /told lists that are none/,
    ],
    ['lists that are no JSON', answers(report(), 200, { 'x-netq-lists': 'x' }), /told lists that are none/],
    ['headers without an end', answers(report(), 200, { 'x-netq-lists': 'x'.repeat(1e5) }), /Overflow/i],
    ['a reason that drives the terminal', answers('\x1b[2Jno\x07', 500), /\?\[2Jno\?/],
    ['a status without a reason', answers('', 500), /answered with status 500/],
  ])('%s: that is said, and cts-auth lives', async (_, answer, pattern) => {
    respond = answer
    await expectSaid(pattern)
  })

  test('more than this version knows, as a newer one does: it is understood', async () => {
    respond = answers(redis({ lost: 'newly', mood: 'good', role: 'master' }))
    await expectSaid(new RegExp(`^its work$|waiting for ${c}`))
    expect((await shown()).rogue).toBe('its work')
  })
})

test('whoever asks cts-auth is told at once that it is at work, while it waits for the others', async () => {
  const socket = connect(server.paths.ctsAdminSocket)
  const body = JSON.stringify({ addresses: order })
  const head = ['POST /v1/servers HTTP/1.1', 'Host: localhost', 'Content-Type: application/json']
  socket.write(
    `${[...head, `Content-Length: ${body.length}`, 'Connection: close'].join('\r\n')}\r\n\r\n${body}`,
  )
  let answer = ''
  for await (const part of socket) answer += part
  expect(answer).toMatch(/^HTTP\/1\.1 102 Processing\r\n\r\nHTTP\/1\.1 200 OK\r\n/)
  expect(answer).toContain('servers are configured')
})

/** What the server answers to a question of the rogue one: the status and the sentence. */
function asks(path: string, body: string, accept = PROBLEM_CONTENT_TYPE): Promise<string> {
  return new Promise((resolve, reject) => {
    const { key, certificate: cert } = identity
    const headers = { accept, 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) }
    const options = { host: a, port: PEER_PORT, localAddress: b, method: 'POST', path, headers }
    const call = request({ ...options, key, cert, rejectUnauthorized: false, agent: false }, (response) => {
      let text = ''
      response.setEncoding('utf8').on('data', (part: string) => {
        text += part
      })
      response.on('end', () => resolve(`${response.statusCode} ${parseProblem(text).sentence}`))
    })
    call.on('error', reject)
    call.end(body)
  })
}

test.each<[what: string, path: string, body: string, answer: RegExp]>([
  ['a vote of nothing', '/v1/vote', 'null', /^400 that is no question/],
  ['a vote in a word', '/v1/vote', '{"epoch":"1"}', /^400 that is no question .*epoch/],
  ['a vote beyond all numbers', '/v1/vote', '{"epoch":1e300}', /^400 that is no question .*epoch/],
  ['half a vote', '/v1/vote', '{"epoch":', /^400 /],
  ['a vote of 100 kB', '/v1/vote', `{"epoch":"${'1'.repeat(100_000)}"}`, /^413 .*too large/],
  ['a list for a Sentinel', '/v1/renew-sentinel', '[]', /^400 that is no question/],
  [
    'a stranger for a Sentinel',
    '/v1/renew-sentinel',
    '{"master":"127.9.9.9","epoch":1}',
    /^404 127.9.9.9 is no/,
  ],
  ['samples of everything', '/v1/stats', '{"what":"all","from":0,"to":1}', /^400 that is no question .*what/],
  ['samples of a number', '/v1/stats', '7', /^400 that is no question/],
  ['for the key of no cluster', '/v1/join', '{}', /^409 .* is in no cluster/],
])('a peer asks %s: it is refused with a reason, and cts-auth lives', async (_, path, body, pattern) => {
  respond = answers(report())
  expect(await asks(path, body)).toMatch(pattern)
  // A former version looks for the sentence alone, and knows one status.
  const told = await asks(path, body, '*/*')
  expect(told).toBe(`409 ${(await asks(path, body)).slice(4)}`)
  expect((await server.services.running('cts-auth'))?.pid).toBe(pid)
})
