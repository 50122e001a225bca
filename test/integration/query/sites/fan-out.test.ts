import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import type { ServerResponse } from 'node:http'
import { createServer } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { requireAcceptedToken } from '../../../../src/admin/settings/sites/verification.ts'
import { createLog } from '../../../../src/base/platform/log.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { formatTable } from '../../../../src/base/text/format/table.ts'
import { loadOrCreateTlsIdentity } from '../../../../src/cluster/pki/identity.ts'
import { ensureHttpsCertificate } from '../../../../src/cluster/pki/service-certificates.ts'
import type { HttpReply } from '../../../../src/http/reply.ts'
import {
  EXIT_STATUS_HEADER,
  NOTE_CODES_HEADER,
  QUERY_HTTPS_PORT,
  type QueryRequest,
  WARNING_HEADER,
} from '../../../../src/protocol/cluster/local-api.ts'
import { type Block, serializeBlocks } from '../../../../src/query/core/blocks.ts'
import { QueryScheduler } from '../../../../src/query/service/scheduler.ts'
import { MAX_SITE_BYTES } from '../../../../src/query/sites/answer.ts'
import { SiteFanOut } from '../../../../src/query/sites/fan-out.ts'
import type { SiteServer } from '../../../../src/settings/sites/schema.ts'
import { freshAddresses } from '../../../support/addresses.ts'

const TOKEN = `netq_${'t'.repeat(43)}`
const folder = mkdtempSync(join(tmpdir(), 'sites-'))
afterAll(() => rmSync(folder, { recursive: true }))
const paths = resolvePaths(folder)
const identity = loadOrCreateTlsIdentity(paths)

function issueCertificate() {
  rmSync(paths.httpsCertificate, { force: true })
  ensureHttpsCertificate(paths, identity)
  const pem = readFileSync(paths.httpsCertificate, 'utf8')
  return { key: pem, cert: pem }
}
const certificate = issueCertificate()

type Respond = (response: ServerResponse) => unknown

/** A fake netqd with a real identity, which counts connections and records the queries. */
async function startFakeServer(respond: Respond) {
  const seen = { connections: 0, queries: [] as unknown[] }
  const server = createServer(certificate, async (incoming, response) => {
    if (incoming.url!.startsWith('/api/')) return void respond(response)
    if (incoming.url !== '/v1/show') return void response.end('{}')
    seen.queries.push({ ...JSON.parse(await text(incoming)), token: incoming.headers.authorization })
    respond(response)
  })
  server.keepAliveTimeout = 600_000
  server.on('secureConnection', () => seen.connections++)
  const [address] = freshAddresses()
  await once(server.listen(QUERY_HTTPS_PORT, address), 'listening')
  onTestFinished(() => void server.close().closeAllConnections())
  return { address, fingerprint: identity.fingerprint, seen, server }
}

const reply =
  (body: object | string, headers: Record<string, string> = {}, status = 200): Respond =>
  (response) => {
    const type = typeof body === 'string' ? 'text/plain' : 'application/json'
    const content = typeof body === 'string' ? body : `${JSON.stringify(body)}\n`
    response.writeHead(status, { 'content-type': type, [NOTE_CODES_HEADER]: '', ...headers }).end(content)
  }

const toLocalBlocks = (...blocks: Block[]) => ({ body: serializeBlocks({ blocks }) })

const toCheck = (verdict: string) => ({ verdict, failedNodes: [], truncatedResult: false })
const PASSED = toCheck('passed')
const CHECK: QueryRequest = { question: 'check-bgp', args: { json: true }, site: 'all' }
const MACS: QueryRequest = { question: 'macs', args: {}, site: 'far' }

function createFanOut(servers: readonly SiteServer[], local: Partial<HttpReply> = {}, nextServerMs = 60_000) {
  const access = {
    servers: servers.map(({ address, fingerprint }) => ({ address, fingerprint })),
    token: TOKEN,
  }
  const fanOut = new SiteFanOut({
    readSites: async () => [{ name: 'far', created: 0, by: '', access }],
    show: async () => ({
      status: 200,
      type: 'application/json',
      body: `${JSON.stringify(PASSED)}\n`,
      ...local,
    }),
    scheduler: new QueryScheduler(),
    log: createLog('sites', 'error'),
    timeouts: { nextServerMs, slowServerMs: 60_000, acceptMs: 60_000, answerMs: 60_000 },
  })
  onTestFinished(() => fanOut.close())
  return fanOut
}

const toJson = ({ body }: HttpReply) => JSON.parse(String(body))

test.each<[string, string, Respond]>([
  ['an unknown token', 'token-refused', reply({ code: 'unknown-token', detail: 'Unknown.' }, {}, 401)],
  ['an older release', 'unsupported', reply({ code: 'unknown-question', detail: 'No.' }, {}, 404)],
  ['a store that is down', 'unreachable', reply({ code: 'unavailable', detail: 'Down.' }, {}, 503)],
  ['an error of its own', 'rejected', reply({ code: 'no-time', detail: 'No such snapshot.' }, {}, 400)],
  ['a redirect', 'invalid', reply('', { location: '/' }, 302)],
  ['text for JSON', 'invalid', reply('passed\n')],
  ['no verdict', 'invalid', reply({ failedNodes: [], truncatedResult: false })],
  ['rows that are not objects', 'invalid', reply({ ...PASSED, failedNodes: [1] })],
  ['deep nesting', 'invalid', reply({ ...PASSED, deep: JSON.parse(`${'['.repeat(99)}${']'.repeat(99)}`) })],
  ['a verdict that contradicts its exit status', 'invalid', reply(toCheck('failed'))],
  ['an unknown exit status', 'invalid', reply(PASSED, { [EXIT_STATUS_HEADER]: '7' })],
  ['too many bytes', 'too-large', reply({ ...PASSED, padding: 'x'.repeat(MAX_SITE_BYTES) })],
  [
    'half an answer',
    'invalid',
    (response) =>
      response
        .writeHead(200, { 'content-type': 'application/json', 'content-length': 999 })
        .write(`${JSON.stringify(PASSED)}\n`, () => response.socket!.end()),
  ],
])('a site with %s is named, and the result is unknown', async (_, state, respond) => {
  const result = await createFanOut([await startFakeServer(respond)]).show(CHECK)
  expect(result.exitStatus).toBe(2)
  expect(toJson(result)).toMatchObject({
    notes: [{ code: 'site-unknown', facts: { site: 'far', failure: state } }],
    verdict: 'unknown',
    complete: false,
    sites: [
      { site: 'local', state: 'answered' },
      { site: 'far', state },
    ],
  })
})

test('a failure elsewhere still fails', async () => {
  const local = { body: `${JSON.stringify(toCheck('failed'))}\n`, exitStatus: 1 }
  const down = { address: freshAddresses()[0], fingerprint: identity.fingerprint }
  const result = await createFanOut([down], local).show(CHECK)
  expect([result.exitStatus, toJson(result).verdict, toJson(result).complete]).toEqual([1, 'failed', false])
})

test('a server with another identity is sent nothing, and a reissued certificate keeps its pin', async () => {
  const far = await startFakeServer(reply(PASSED))
  const wrong = await createFanOut([{ ...far, fingerprint: 'AB:'.repeat(32).slice(0, -1) }]).show(CHECK)
  expect(toJson(wrong).sites[1].state).toBe('wrong-certificate')
  far.server.setSecureContext(issueCertificate())
  expect(toJson(await createFanOut([far]).show(CHECK)).verdict).toBe('passed')
  // One request has arrived, and it names no site.
  const forwarded = { question: 'check-bgp', args: { json: true }, inOneLine: true, forSite: true }
  expect(far.seen.queries).toEqual([{ ...forwarded, token: `Bearer ${TOKEN}` }])
})

test('a silent server is passed over once, and the connection to the next is kept', async () => {
  const silent = await startFakeServer(() => {})
  const alive = await startFakeServer(reply(PASSED))
  const fanOut = createFanOut([silent, alive], {}, 1)
  expect(toJson(await fanOut.show(CHECK)).sites[1].server).toBe(alive.address)
  // With that short delay, a starved test would ask both servers each time.
  const other = await startFakeServer(reply({ code: 'unavailable', detail: 'Down.' }, {}, 503))
  const patient = createFanOut([other, alive])
  const before = alive.seen.connections
  for (let i = 0; i < 3; i++) expect(toJson(await patient.show(CHECK)).verdict).toBe('passed')
  expect(other.seen.queries).toHaveLength(1)
  // A keep-alive request may overlap with a query.
  expect(alive.seen.connections - before).toBeLessThan(3)
})

test('a stale server is used only if no other is current, and its warning names the site', async () => {
  const headers = { [NOTE_CODES_HEADER]: 'stale', [WARNING_HEADER]: encodeURIComponent('STALE: old\x1b[2J') }
  const stale = await startFakeServer(reply({ blocks: ['old\n'] }, headers))
  const current = await startFakeServer(reply({ blocks: ['new\n'] }))
  expect((await createFanOut([stale, current]).show(MACS)).body).toBe('far: new\n')
  expect(await createFanOut([stale]).show(MACS)).toMatchObject({
    body: 'far: old\n',
    warningText: 'far: STALE: old?[2J',
  })
})

const toMacTable = (...rows: string[][]) => ({
  title: 'Matching mac records',
  headers: ['Host', 'Port', 'Age'],
  rows,
})

test('tables are merged under a Site column, and remote text stays text', async () => {
  const blocks = [
    toMacTable(['😀 a  b', '', '2s ?'], ['\x1b[2J', 'a\nb', '\u202e']),
    'and 3 more \x1b]0;x\x07\0exit 0\n',
    { title: 'Other\x1b[2J\n', headers: ['A\r'], rows: [] },
  ]
  const far = await startFakeServer(reply({ blocks }))
  const local = toLocalBlocks(toMacTable(['a-long-hostname', 'swp1', '1s']))
  const rows = [
    ['local', 'a-long-hostname', 'swp1', '1s'],
    ['far', '😀 a  b', '', '2s ?'],
    ['far', '?[2J', 'a?b', '?'],
  ]
  expect((await createFanOut([far], local).show({ ...MACS, site: 'all' })).body).toBe(
    [
      'far: and 3 more ?]0;x??exit 0\n',
      `Matching mac records:\n${formatTable(['Site', 'Host', 'Port', 'Age'], rows)}`,
      `Other?[2J?:\n${formatTable(['Site', 'A?'], [])}`,
    ].join('\n'),
  )
  expect(far.seen.queries).toMatchObject([{ forSite: true, asBlocks: true }])
})

test('a line that lines up with the columns does not become a row', async () => {
  const far = await startFakeServer(reply({ blocks: [toMacTable(['leaf', 'swp1', '1s']), 'Done\n'] }))
  const table = formatTable(['Site', 'Host', 'Port', 'Age'], [['far', 'leaf', 'swp1', '1s']])
  const { body } = await createFanOut([far]).show(MACS)
  expect(body).toBe(`far: Done\n\nMatching mac records:\n${table}`)
})

test('a fake site of 0.5.0 is printed unmerged under its name, and its verdict counts', async () => {
  const table = formatTable(['Test', 'Verdict'], [['0', 'failed']])
  const far = await startFakeServer(reply(`Failed: 1\x1b[2J\n\n${table}`, { [EXIT_STATUS_HEADER]: '1' }))
  const local = toLocalBlocks({ headers: ['Test', 'Verdict'], rows: [['0', 'passed']] })
  expect(await createFanOut([far], local).show({ ...CHECK, args: {} })).toMatchObject({
    exitStatus: 1,
    body: `\
Site    Test    Verdict
------  ------  ---------
local   0       passed

far:
Failed: 1?[2J

Test    Verdict
------  ---------
0       failed

Site    Verdict
------  ---------
local   passed
far     failed

Overall verdict: failed
`,
  })
})

test.each<[string, string, object | string]>([
  ['no blocks', 'invalid', PASSED],
  ['a cell that is not text', 'invalid', { blocks: [{ headers: ['Host'], rows: [[{}]] }] }],
  ['a short row', 'invalid', { blocks: [toMacTable(['leaf'])] }],
  ['a title that is not text', 'invalid', { blocks: [{ ...toMacTable(), title: 1 }] }],
  ['too many columns', 'invalid', { blocks: [{ headers: Array(65).fill('Host'), rows: [] }] }],
  ['too many tables', 'invalid', { blocks: Array(201).fill(toMacTable()) }],
  ['too many rows', 'too large', { blocks: [{ headers: ['Host'], rows: Array(200_001).fill(['a']) }] }],
  ['too many lines', 'too large', { blocks: ['a\n'.repeat(200_001)] }],
  ['too many printed lines', 'too large', 'a\n'.repeat(200_001)],
  [
    'short rows under a wide header',
    'too large',
    { blocks: [{ headers: ['x'.repeat(100_000)], rows: Array(1000).fill(['a']) }] },
  ],
])('a check of a site that sends %s is unknown', async (_, problem, body) => {
  const far = await startFakeServer(reply(body))
  expect(await createFanOut([far]).show({ ...CHECK, args: {}, site: 'far' })).toMatchObject({
    exitStatus: 2,
    warningText: expect.stringContaining(problem),
    body: expect.stringContaining('Overall verdict: unknown'),
  })
})

test('a row cannot name another site, and counts add up', async () => {
  const body = { mac: [{ site: 'local' }], count: 2, sites: [], complete: false, truncatedResult: false }
  const fanOut = createFanOut([await startFakeServer(reply(body))], { body: `${JSON.stringify(body)}\n` })
  expect(toJson(await fanOut.show({ ...MACS, args: { json: true } }))).toMatchObject({
    mac: [{ site: 'far' }],
    complete: true,
  })
  expect(toJson(await fanOut.show({ ...MACS, site: 'all', args: { json: true, count: true } })).count).toBe(4)
})

test('a host that is not found is unknown while a site is missing', async () => {
  const local = {
    ...{ ...toLocalBlocks('No matching mac records found\n'), exitStatus: 1 },
    ...{ warningText: 'Unknown host.', headers: { [NOTE_CODES_HEADER]: 'unknown-host' } },
  }
  const down = { address: freshAddresses()[0], fingerprint: identity.fingerprint }
  expect(await createFanOut([down], local).show({ ...MACS, hostname: 'leaf', site: 'all' })).toMatchObject({
    exitStatus: 2,
    body: 'local: No matching mac records found\n\nThe result is unknown: no answer from far.\n',
  })
})

test('a fake of a site with release 0.2.0, which sends no codes, is refused as too old', async () => {
  const old = await startFakeServer((response) =>
    response.setHeader('content-type', 'text/plain').end('rows\n'),
  )
  const fanOut = createFanOut([old])
  expect((await fanOut.show(MACS)).warningText).toContain('older release')
})

const toNote = (code: string) => ({ code, facts: {}, sentence: code })
const UNKNOWN_EXIT = { [EXIT_STATUS_HEADER]: '2' }
const FINDINGS = [{ hostname: 'leaf' }]

test.each<[string, string, object, string]>([
  ['an unreadable host that may have the VRF', 'unknown-value', { unknownNodes: FINDINGS }, 'unknown'],
  ['no such VRF', 'unknown-value', { unknownNodes: [] }, 'passed'],
  ['a failing host that did not exist earlier', 'unknown-host', { against: FINDINGS }, 'unknown'],
  ['no such host at either time', 'unknown-host', { against: [] }, 'passed'],
])('a check of a site with %s', async (_, code, lists, verdict) => {
  const body = { ...toCheck('unknown'), ...lists, notes: [toNote(code)] }
  const fanOut = createFanOut([await startFakeServer(reply(body, UNKNOWN_EXIT))])
  const result = await fanOut.show({
    ...CHECK,
    args: { json: true, ...('against' in lists && { against: true }) },
  })
  expect([toJson(result).verdict, result.exitStatus]).toEqual([verdict, verdict === 'passed' ? undefined : 2])
})

test.each<[object | string, string]>([
  [{ blocks: ['Total Nodes: 1\nNothing to check.\n'] }, 'unknown'],
  [{ blocks: ['Total Nodes: 1\n'], isEmptyCheck: true }, 'passed'],
  // As 0.5.0 sends them.
  ['Total Nodes: 1\n\nNot checked:\n', 'unknown'],
  ['Total Nodes: 1\nNothing to check.\n', 'passed'],
])('the report %j of a site without the VRF', async (report, verdict) => {
  const headers = { ...UNKNOWN_EXIT, [NOTE_CODES_HEADER]: 'unknown-value', [WARNING_HEADER]: 'UNKNOWN' }
  const far = await startFakeServer(reply(report, headers))
  const result = await createFanOut([far], toLocalBlocks('ok\n')).show({ ...CHECK, args: {} })
  expect(result.body).toContain(`Overall verdict: ${verdict}`)
})

test('a stale server is passed over, and its "not found" is unknown', async () => {
  const warnings = 'STALE: this data is 5m old.\nUNKNOWN: no agent named leaf.'
  const stale = await startFakeServer(
    reply(
      { blocks: ['none\n'] },
      {
        [WARNING_HEADER]: encodeURIComponent(warnings),
        [NOTE_CODES_HEADER]: 'stale,unknown-host',
        [EXIT_STATUS_HEADER]: '1',
      },
    ),
  )
  const current = await startFakeServer(reply({ blocks: ['new\n'] }))
  expect((await createFanOut([stale, current]).show(MACS)).body).toBe('far: new\n')
  expect((await createFanOut([stale]).show(MACS)).exitStatus).toBe(2)
})

test('each site has its own count, and a stale site is the first warning', async () => {
  const body = 'Count of matching mac records: 2\n'
  const far = await startFakeServer(
    reply({ blocks: [body] }, { [NOTE_CODES_HEADER]: 'stale', [WARNING_HEADER]: 'STALE' }),
  )
  const local = { ...toLocalBlocks(body), warningText: 'CLOCK' }
  expect(await createFanOut([far], local).show({ ...MACS, site: 'all' })).toMatchObject({
    body: `local: ${body}far: ${body}`,
    warningText: 'far: STALE\nlocal: CLOCK',
  })
})

test('a wide cell of one site does not pad the rows of another', async () => {
  const wide = 'x'.repeat(100_000)
  const headers = ['Host', 'Port']
  const far = await startFakeServer(reply({ blocks: [{ headers, rows: [[wide, 'swp1']] }] }))
  const local = toLocalBlocks({ headers, rows: Array(1000).fill(['leaf', 'swp1']) })
  const merged = String((await createFanOut([far], local).show({ ...MACS, site: 'all' })).body)
  expect(merged.length).toBeLessThan(10 * wide.length)
  expect(merged.match(/swp1/g)).toHaveLength(1001)
})

test('a wide cell does not pad the rows of another table of the same site', async () => {
  const wide = toMacTable(['x'.repeat(10_000), '', ''])
  const long = toMacTable(...Array(1000).fill(['leaf', 'swp1', '1s']))
  const far = await startFakeServer(reply({ blocks: [wide, long] }))
  const merged = String((await createFanOut([far]).show(MACS)).body)
  expect(merged.length).toBeLessThan(100_000)
  expect(merged.match(/swp1/g)).toHaveLength(1000)
})

test('a token can be replaced while the store of a pinned server is down', async () => {
  const up = await startFakeServer(reply({ count: 1 }))
  const down = await startFakeServer(reply({ code: 'unavailable', detail: 'Down.' }, {}, 503))
  await requireAcceptedToken([up, down], TOKEN, [up, down])
  await expect(requireAcceptedToken([down], TOKEN, [up, down])).rejects.toThrow('did not accept')
  await expect(requireAcceptedToken([up, down], TOKEN, [])).rejects.toThrow('did not accept')
})

test.each<[Partial<QueryRequest>, string]>([
  [{ site: 'nowhere' }, 'unknown-site'],
  [{ site: '' }, 'bad-argument'],
  [{ question: 'audit' }, 'bad-argument'],
  [{ question: 'continuous-checks' }, 'bad-argument'],
  [{ args: { junit: true } }, 'bad-argument'],
  [{ page: { limit: 1, cursor: 'x' } }, 'bad-argument'],
])('%j is refused before any site is asked', async (change, code) => {
  const far = await startFakeServer(reply(PASSED))
  expect((await createFanOut([far]).show({ ...CHECK, ...change })).problem?.code).toBe(code)
  expect(far.seen.connections).toBe(0)
})
