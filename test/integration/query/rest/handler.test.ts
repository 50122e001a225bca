import { once } from 'node:events'
import { basename } from 'node:path'
import { type TLSSocket, connect as tlsConnect } from 'node:tls'
import { Validator } from '@seriousme/openapi-schema-validator'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import type { OpenApiDocument, OpenApiSchema } from '../../../../scripts/docs/rest-api.ts'
import type { HttpReply } from '../../../../src/http/reply.ts'
import type { DeliveryRecord } from '../../../../src/protocol/alerts/notifications.ts'
import { QUERY_HTTPS_PORT, type QueryRequest } from '../../../../src/protocol/cluster/local-api.ts'
import { buildOpenApiDocument } from '../../../../src/query/rest/openapi.ts'
import { getRestRoutes } from '../../../../src/query/rest/routes.ts'
import { queryHandlers } from '../../../../src/query/service/registry.ts'
import { TOKEN_SCOPES } from '../../../../src/settings/api-tokens/scopes.ts'
import { getFieldType, type Table } from '../../../../src/tables/core/table.ts'
import { tables } from '../../../../src/tables/index.ts'
import { linkTable } from '../../../../src/tables/link/link.ts'
import { buildAlertAcceptance } from '../../../support/acceptances.ts'
import { agent, FakeReader, HOUR, NOW, show, stored } from '../../../support/query/fake-reader.ts'
import { DATABASE, putSocket, WEB } from '../../../support/query/flows.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'
import { createAlert, createAlertingStatus } from '../../../support/query/sample-alerts.ts'
import { requiredArgs } from '../../../support/required-args.ts'
import { type RestResponse, TestQueryServer } from '../../../support/rest.ts'
import { selectCases } from '../../../support/thorough.ts'
import { leafSpine } from '../../../unit/query/trace/helpers.ts'
import { readAllFixtureRows } from '../../../unit/tables/shown.ts'

const VALID_TOKEN = `netq_${'a'.repeat(43)}`

const sent: DeliveryRecord = {
  time: NOW,
  integration: 'ops',
  filter: 'all',
  outcome: 'refused',
  tries: 2,
  problem: 'no such channel',
  event: {
    id: '1-0.0',
    time: NOW,
    hostname: 'leaf01',
    type: 'Link',
    severity: 'ERROR',
    message: 'LINK: leaf01 swp1: state changed from up to down',
    subject: 'Link leaf01 swp1',
    recovers: false,
  },
}
const fieldValues = { type: 'swp', vlans: ['10'], ports: ['swp1 10'], svis: ['10'], duplicates: ['10.0.0.1'] }
/** Builds a synthetic row. Each table gets its recorded rows, plus one of these per address family. */
const buildRow = (table: Table, family: Readonly<Record<string, string>>) =>
  Object.fromEntries(
    table.fields.map((field) => {
      const type = getFieldType(table, field)
      const sample = { text: `a ${field}`, integer: 1, boolean: true, list: [`a ${field}`] }[type]
      const value = { ...fieldValues, ...family }[field]
      return [field, typeof value === typeof sample ? value! : sample]
    }),
  )
const rows = Object.fromEntries(
  tables.map((table) => [
    table.name,
    [
      ...readAllFixtureRows(table).map((row) => stored('leaf01', row)),
      stored(
        'leaf01',
        buildRow(table, { address: '10.0.0.1/24', prefix: '10.0.0.0/24', ipAddress: '10.0.0.1' }),
      ),
      stored('leaf01', buildRow(table, { address: 'fd00::1/64', prefix: 'fd00::/64', ipAddress: 'fd00::1' })),
    ],
  ]),
)
const reader = Object.assign(
  new FakeReader(
    [
      agent('leaf01', {}, { stats: true, labels: { role: 'leaf' } }),
      agent('leaf02', {}, { unreadable: { bgp: { since: NOW - 9000, why: 'vtysh hangs' } } }),
    ],
    rows,
  ),
  {
    notifications: async () => [sent],
    baselineRows: new Map([
      ['a 0', '{"sources":["leaf01"],"destinations":[["route default 10.0.0.0/24","leaf02"]]}'],
    ]),
    alertOverview: {
      alerts: [createAlert('1', NOW)],
      live: { status: createAlertingStatus(NOW) },
    },
    scheduled: [{ name: 'peering', check: 'bgp', every: HOUR }],
  },
)

/** Only paths that work become rules, and the rows above form none. */
const fabricReader = (
  await putSocket(leafSpine(), 'server01', 'connect', WEB, 5432, DATABASE).learn()
).reader()
const selectReader = (question: string) =>
  ['learned-intent', 'flows', 'packet-loss'].includes(question) ? fabricReader : reader

/** History in which interfaces appear and go down, and addresses appear. */
const history = new HistoryFixture(NOW - 2 * HOUR)
const learned = { macAddress: '00:02:00:00:00:11', vlan: 10, bridge: 'bridge', egressPort: 'swp1' }
history.add(NOW - HOUR / 2, 'leaf01', {
  link: readAllFixtureRows(linkTable).map((row) => ({ ...row, state: 'up' })),
  mac: { ...learned, origin: false, vtep: null, remote: false },
  address: { address: '10.0.0.1/24', interface: 'swp1', vrf: 'default' },
})
history.add(NOW - HOUR / 3, 'leaf01', {
  link: readAllFixtureRows(linkTable).map((row) => ({ ...row, state: 'down' })),
})
history.observe(NOW - HOUR / 3, 'cluster', 'cluster', 'validation peering', {
  check: 'bgp',
  every: HOUR,
  verdict: 'failed',
  at: NOW - HOUR / 3,
  since: NOW - HOUR / 3,
  judged: 8,
  failed: 1,
  unknown: 0,
  what: 'leaf01 swp51: not established',
})

const ACCEPTANCES = [buildAlertAcceptance('7')]

/** If set, replaces the real query execution. */
let override: ((request: QueryRequest) => Promise<HttpReply>) | undefined
let received: QueryRequest[] = []
let server: TestQueryServer

const deps: ConstructorParameters<typeof TestQueryServer>[0] = {
  async show(request) {
    received.push(request)
    if (override) return override(request)
    const { body } = await show(request, selectReader(request.question), NOW, history.history, ACCEPTANCES)
    return { status: 200, type: 'application/json', body }
  },
  token: async (text) =>
    text.startsWith(VALID_TOKEN)
      ? { name: `dashboard${text}`, created: NOW, scopes: [...TOKEN_SCOPES] }
      : undefined,
}

beforeAll(async () => {
  server = new TestQueryServer(deps)
  await server.open()
})
afterAll(async () => {
  history.close()
  await server.close()
})
beforeEach(() => {
  override = undefined
  received = []
})

/** Each request uses a fresh token to stay below the per-token rate limit. */
let tokens = 0
const get = (path: string, token: string | undefined = `${VALID_TOKEN}${tokens++}`) =>
  server.get(`/api/v1/${path}`, { token })

/** All queries except those that need InfluxDB. */
const storeQueries = [...getRestRoutes().keys()].filter(
  (name) => !/^(interface-(stats|rates)|(resource|dom)-series)$/.test(name),
)

describe('each REST endpoint returns the `json` output of its command', () => {
  it.each(storeQueries)('%s', async (question) => {
    const { query = '', args = {} } = requiredArgs[question] ?? {}
    const { status, headers, body } = await get(question + query)
    expect(status).toBe(200)
    expect(headers['content-type']).toBe('application/json')
    expect(headers['cache-control']).toBe('no-store')
    const cliResult = await show(
      { question, args: { ...args, json: true } },
      selectReader(question),
      NOW,
      history.history,
      ACCEPTANCES,
    )
    expect(JSON.parse(body)).toEqual(JSON.parse(cliResult.body))
    // CLI output is indented for people. REST output is compact.
    expect(cliResult.body).toMatch(/^\{\n {4}"/)
    expect(body).toMatch(/^\{".*\}\n$/)
  })

  it('except SQL with csv=true, which can be raw', async () => {
    const path = `query?sql=${encodeURIComponent("select '-A INPUT' as line")}`
    const escaped = await get(`${path}&csv=true`)
    expect([escaped.headers['content-type'], escaped.body]).toEqual([
      'text/csv; charset=utf-8',
      `line\n"'-A INPUT"\n`,
    ])
    expect((await get(`${path}&csv=true&raw=true`)).body).toBe('line\n-A INPUT\n')
    for (const invalid of [`${path}&raw=true`, `${path}&csv=1`, 'bgp?csv=true'])
      expect((await get(invalid)).status).toBe(400)
  })

  it('passes on the URL parameters', async () => {
    await get('ip-routes?hostname=leaf*&ip=10.0.0.0%2F24&vrf=red&origin=true&count=true')
    expect(received).toEqual([
      {
        question: 'ip-routes',
        hostname: 'leaf*',
        args: { 'ip/prefixlen': '10.0.0.0/24', vrf: 'red', origin: true, count: true, json: true },
        inOneLine: true,
      },
    ])
  })
})

describe('the OpenAPI document', () => {
  it('is valid, needs no token, and lists every command', async () => {
    const { status, body } = await server.get('/api/v1/openapi.json')
    expect(status).toBe(200)
    const document = JSON.parse(body)
    expect(await new Validator().validate(structuredClone(document))).toMatchObject({ valid: true })
    const commands = [...queryHandlers.values()].filter(({ command }) => command)
    expect(Object.keys(document.paths).sort()).toEqual(
      [
        ...commands.map(({ name }) => name),
        'stream',
        'alerts/{id}/acknowledgment',
        'alerts/{id}/acceptance',
        'acceptances/{name}',
        'silences/{name}',
        ...['', '/schema', '/{section}/{name}'].map((rest) => `configuration${rest}`),
        ...['', '/begin', '/end'].map((verb) => `change/{name}${verb}`),
      ]
        .map((name) => `/api/v1/${name}`)
        .sort(),
    )
    const [hostname] = document.paths['/api/v1/macs'].get.parameters
    expect(hostname).toMatchObject({ name: 'hostname', in: 'query', required: false })
    expect(document.paths['/api/v1/macs'].get.parameters).toContainEqual({
      name: 'vlan',
      in: 'query',
      required: false,
      description: 'a number from 1 to 4096',
      schema: { type: 'integer', minimum: 1, maximum: 4096 },
    })
  })

  it('gives every field a usable type', () => {
    const listUntyped = (path: string, schema: OpenApiSchema): string[] => {
      if (schema.$ref) return []
      const types = [schema.type ?? []].flat().filter((type) => type !== 'null')
      // In changes across tables, a field has the types of all tables that declare it.
      const maxTypes = path.startsWith('AnyRow.') ? 3 : 1
      const isUsable =
        types.length > 0 &&
        types.length <= maxTypes &&
        (!types.includes('array') || schema.items) &&
        (!types.includes('object') || schema.properties || 'additionalProperties' in schema)
      return [
        ...(isUsable ? [] : [path]),
        ...(schema.items ? listUntyped(`${path}[]`, schema.items) : []),
        ...Object.entries(schema.properties ?? {}).flatMap(([key, item]) =>
          listUntyped(`${path}.${key}`, item),
        ),
      ]
    }
    const { paths, components } = buildOpenApiDocument() as OpenApiDocument
    const responses = Object.entries(paths).flatMap(([path, operations]) =>
      Object.values(operations)
        .flatMap(({ responses }) => Object.values(responses[200].content))
        .map(({ schema }) => [basename(path), schema] as const),
    )
    const schemas = [...responses, ...Object.entries(components.schemas)]
    expect(schemas.flatMap(([name, schema]) => listUntyped(name, schema))).toEqual([])
  })

  it.each(selectCases(storeQueries))('describes the response of %s', async (question) => {
    const document = buildOpenApiDocument() as {
      components: object
      paths: Record<
        string,
        { get: { responses: Record<string, { content: Record<string, { schema: object }> }> } }
      >
    }
    const { schema } = document.paths[`/api/v1/${question}`]!.get.responses[200]!.content['application/json']!
    const ajv = new Ajv2020({
      strict: false,
      // Each validator runs only a few times, and the document has been validated above.
      code: { optimize: false },
      meta: false,
      validateSchema: false,
      formats: { int64: { type: 'number', validate: Number.isInteger } },
    })
    const valid = ajv.compile({ ...schema, components: document.components })
    const { query = '' } = requiredArgs[question] ?? {}
    const { parameters } = getRestRoutes().get(question)!
    const counts = parameters.list.some(({ name }) => name === 'count')
    // Keywords select other fields: those of a view, of a change, or of the return path.
    const keywords = parameters.list.filter(({ values, choices }) => values.length + choices.length === 0)
    for (const { name } of keywords) {
      const { status, body } = await get(`${question}${query}${query === '' ? '?' : '&'}${name}=true`)
      if (name === 'changes' || name === 'bidir') expect(status, body).toBe(200)
      if (status === 200) expect(valid(JSON.parse(body)), JSON.stringify(valid.errors)).toBe(true)
    }
    for (const extraParam of counts ? ['', 'count=true'] : ['']) {
      const { body } = await get(
        [question + query, extraParam].filter(Boolean).join(query === '' ? '?' : '&'),
      )
      const result = JSON.parse(body)
      expect(valid(result), JSON.stringify(valid.errors)).toBe(true)
      const { name, fields, otherFields } = getRestRoutes().get(question)!.records
      // Every field is documented, and every documented field is present unless it is marked as conditional.
      const records = [...(result[name] ?? []), ...(result.unknownNodes ?? [])] as object[]
      // A check may have no failures to list.
      if (extraParam === '' && !question.startsWith('check-')) expect(records.length).toBeGreaterThan(0)
      const conditionalFields = Object.keys(fields).filter((field) =>
        String(fields[field]!.description).startsWith('Only with'),
      )
      const optionalFields = ['current', 'problem', ...conditionalFields]
      // The fields of a SQL result depend on the query.
      if (question === 'query') continue
      // The schema has validated the fields whose names depend on the data.
      const listKeys = (record: object) => Object.keys(record).filter((key) => !otherFields || key in fields)
      for (const record of records)
        expect([...new Set([...listKeys(record), ...optionalFields])].sort()).toEqual(
          [...new Set([...Object.keys(fields), ...optionalFields])].sort(),
        )
    }
  })
})

/** Asserts that the response is an RFC 9457 problem document. */
function expectProblem({ headers, body, status }: RestResponse, expected: object): void {
  expect(headers['content-type']).toBe('application/problem+json')
  const problem = JSON.parse(body)
  expect(problem).toMatchObject({ type: 'about:blank', status, ...expected })
  const { facts, ...rest } = problem
  expect(facts ?? {}).toEqual(expect.any(Object))
  expect(Object.keys(rest).sort()).toEqual(['code', 'detail', 'status', 'title', 'type'])
  expect(problem.detail).toMatch(/[.>]$/)
}

describe('errors are problem documents', () => {
  it.each([
    ['agents?colour=red', 400, 'Unknown parameter "colour". Valid parameters: hostname, around, count.'],
    ['agents?count=true&count=true', 400, 'The parameter "count" was given more than once.'],
    ['macs?vlan=9999', 400, 'Parameter vlan must be a number from 1 to 4096.'],
    ['agents?hostname=', 400, 'Parameter hostname must be a hostname.'],
    ['agents?hostname=%00', 400, 'Parameter hostname must be a hostname.'],
    ['sensors', 400, 'Missing required parameter kind: all, psu, temp, fan, regulator.'],
    ['ipv6-routes?ip=10.0.0.1', 400, '10.0.0.1 is an IPv4 address; use "show ip ...".'],
    ['nonsense', 404, 'Unknown query. See /api/v1/openapi.json for the list.'],
    ['names', 404, 'Unknown query'],
    ['constructor', 404, 'Unknown query'],
    ['../../v1/show', 404, 'Unknown query'],
    ['', 404, 'Unknown query'],
  ])('returns an error for %s: %i', async (path, status, detail) => {
    const result = await get(path)
    expect(result.status).toBe(status)
    expectProblem(result, { detail: expect.stringContaining(detail) })
  })

  it('returns 401 for a missing or unknown token, without running the query', async () => {
    const none = await get('agents', '')
    expect(none.status).toBe(401)
    expect(none.headers['www-authenticate']).toBe('Bearer realm="netq"')
    const detail = 'An API token is required. To create one, run: netq add api-token <name>'
    expectProblem(none, { code: 'no-token', detail })
    for (const token of [`${VALID_TOKEN.slice(0, -1)}b`, 'x', 'a'.repeat(8000)]) {
      const wrong = await get('agents', token)
      expect(wrong.status).toBe(401)
      expect(wrong.headers['www-authenticate']).toBe('Bearer realm="netq", error="invalid_token"')
      expectProblem(wrong, { code: 'unknown-token' })
    }
    expect((await server.get(`/api/v1/agents?token=${VALID_TOKEN}`)).status).toBe(401)
    expect(received).toEqual([])
    // The failure is logged once, and never with the token.
    expect(server.logged.filter((line) => line.includes('unknown API token'))).toHaveLength(1)
    expect(server.logged.join()).not.toContain('netq_')
  })

  it('returns 405 for other methods than GET, and 413 for a request body', async () => {
    for (const method of ['POST', 'PUT', 'DELETE', 'PATCH', 'OPTIONS']) {
      const result = await server.get('/api/v1/agents', { token: VALID_TOKEN, method })
      expect(result.status).toBe(405)
      expect(result.headers.allow).toBe('GET')
      expectProblem(result, { code: 'only-get' })
    }
    const result = await server.get('/api/v1/agents', {
      token: VALID_TOKEN,
      headers: { 'content-length': '70000' },
      body: 'x'.repeat(70_000),
    })
    expect(result.status).toBe(413)
    expectProblem(result, { code: 'no-body' })
    expect(received).toEqual([])
  })

  it('returns 503 with the unavailable dependency and Retry-After', async () => {
    override = () => Promise.reject(new Error('cannot query the local Redis: it is loading'))
    const result = await get('agents')
    expect(result.status).toBe(503)
    expect(result.headers['retry-after']).toBe('5')
    expectProblem(result, { detail: 'cannot query the local Redis: it is loading.' })
    override = undefined
    const stats = await get('interface-stats')
    expect(stats.status).toBe(503)
    expectProblem(stats, {
      detail: expect.stringContaining('(check the netq-influxdb and netq-stats-pushd services)'),
    })
  })

  it('returns 500 for a bug, without Retry-After, and logs its stack', async () => {
    override = () => Promise.reject(new TypeError('x is not a function'))
    const result = await get('agents')
    expectProblem(result, { status: 500, code: 'internal-error' })
    expect(result.headers['retry-after']).toBeUndefined()
    expect(server.logged.at(-1)).toMatch(/x is not a function .*handler\.test\.ts\S*:\d+/)
  })

  it('returns 431 for oversized headers, and 400 for malformed HTTP', async () => {
    const huge = await get(`agents?hostname=${'a'.repeat(20_000)}`)
    expect(huge.status).toBe(431)
    expectProblem(huge, { code: 'too-large' })
    const socket: TLSSocket = tlsConnect({
      host: server.address,
      port: QUERY_HTTPS_PORT,
      rejectUnauthorized: false,
    })
    await once(socket, 'secureConnect')
    let raw = ''
    socket.on('data', (chunk) => {
      raw += chunk
    })
    socket.write('TELNET\r\n\r\n')
    await once(socket, 'close')
    expect(raw).toMatch(/^HTTP\/1\.1 400 Bad Request\r\n/)
    expect(raw).toContain('"code":"not-http"')
  })
})

describe('concurrent requests', () => {
  it('run four at a time, and those over the per-token limit get 503', async () => {
    let running = 0
    let maxRunning = 0
    let release = () => {}
    const released = new Promise<void>((resolve) => {
      release = resolve
    })
    override = async () => {
      maxRunning = Math.max(maxRunning, ++running)
      await released
      running--
      return { status: 200, type: 'application/json', body: '{}' }
    }
    // Restart the server, because the earlier tests have used up this address's connection rate.
    await server.close()
    server = new TestQueryServer(deps)
    await server.open()
    const pending = Array.from({ length: 45 }, () => get('agents', VALID_TOKEN))
    const rejected: RestResponse[] = []
    const results = pending.map((item) =>
      item.then((result) => {
        if (result.status === 503 && rejected.push(result) === 13) release()
        return result.status
      }),
    )
    const statuses = await Promise.all(results)
    expect(maxRunning).toBe(4)
    expect(statuses.filter((status) => status === 200)).toHaveLength(32)
    expect(rejected).toHaveLength(13)
    expect(rejected[0]!.headers['retry-after']).toBe('1')
    expectProblem(rejected[0]!, { code: 'busy' })
  })
})
