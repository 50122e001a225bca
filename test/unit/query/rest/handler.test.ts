import { once } from 'node:events'
import { type TLSSocket, connect as tlsConnect } from 'node:tls'
import { Validator } from '@seriousme/openapi-schema-validator'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import type { HttpReply } from '../../../../src/http/reply.ts'
import type { DeliveryRecord } from '../../../../src/model/events/notifications.ts'
import { SHOW_PORT, type ShowRequest } from '../../../../src/model/protocol/local-api.ts'
import { buildOpenApiDocument } from '../../../../src/query/rest/openapi.ts'
import { getRestRoutes } from '../../../../src/query/rest/routes.ts'
import { queryHandlers } from '../../../../src/query/service/registry.ts'
import { tables } from '../../../../src/tables/index.ts'
import { linkTable } from '../../../../src/tables/link/link.ts'
import { agent, FakeReader, HOUR, NOW, show, stored } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'
import { requiredArgs } from '../../../support/required-args.ts'
import { type RestResponse, TestQueryServer } from '../../../support/rest.ts'
import { shownRows } from '../../tables/shown.ts'

const GOOD = `netq_${'a'.repeat(43)}`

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
const known = { type: 'swp', vlans: ['10'], ports: ['swp1 10'], svis: ['10'], duplicates: ['10.0.0.1'] }
/** Those that were recorded, and a row of each table and of each family of addresses. */
const made = (fields: readonly string[], family: Readonly<Record<string, string>>) =>
  Object.fromEntries(fields.map((field) => [field, { ...known, ...family }[field] ?? `a ${field}`]))
const rows = Object.fromEntries(
  tables.map((table) => [
    table.name,
    [
      ...shownRows(table).map((row) => stored('leaf01', row)),
      stored(
        'leaf01',
        made(table.fields, { address: '10.0.0.1/24', prefix: '10.0.0.0/24', ipAddress: '10.0.0.1' }),
      ),
      stored(
        'leaf01',
        made(table.fields, { address: 'fd00::1/64', prefix: 'fd00::/64', ipAddress: 'fd00::1' }),
      ),
    ],
  ]),
)
const reader = Object.assign(
  new FakeReader(
    [
      agent('leaf01', {}, { stats: true }),
      agent('leaf02', {}, { unreadable: { bgp: { since: NOW - 9000, why: 'vtysh hangs' } } }),
    ],
    rows,
  ),
  {
    notifications: async () => [sent],
    scheduled: [{ name: 'peering', check: 'bgp', every: HOUR }],
  },
)

/** Interfaces are new, and go down; addresses are new. */
const past = new HistoryFixture(NOW - 2 * HOUR)
const learned = { macAddress: '00:02:00:00:00:11', vlan: 10, bridge: 'bridge', egressPort: 'swp1' }
past.add(NOW - HOUR / 2, 'leaf01', {
  link: shownRows(linkTable).map((row) => ({ ...row, state: 'up' })),
  mac: { ...learned, origin: false, vtep: null, remote: false },
  address: { address: '10.0.0.1/24', interface: 'swp1', vrf: 'default' },
})
past.add(NOW - HOUR / 3, 'leaf01', { link: shownRows(linkTable).map((row) => ({ ...row, state: 'down' })) })
past.observe(NOW - HOUR / 3, 'cluster', 'cluster', 'validation peering', {
  ...{ check: 'bgp', every: HOUR, verdict: 'failed', at: NOW - HOUR / 3, since: NOW - HOUR / 3 },
  ...{ judged: 8, failed: 1, unknown: 0, what: 'leaf01 swp51: not established' },
})

/** What the next questions are answered with in the place of the real answer. */
let instead: ((request: ShowRequest) => Promise<HttpReply>) | undefined
let asked: ShowRequest[] = []
let door: TestQueryServer

const parts: ConstructorParameters<typeof TestQueryServer>[0] = {
  async show(request) {
    asked.push(request)
    if (instead) return instead(request)
    const { body } = await show(request, reader, NOW, past.history)
    return { status: 200, type: 'application/json', body }
  },
  token: async (text) =>
    text.startsWith(GOOD) ? { name: `dashboard${text}`, created: NOW, by: 'alice' } : undefined,
}

beforeAll(async () => {
  door = new TestQueryServer(parts)
  await door.open()
})
afterAll(async () => {
  past.close()
  await door.close()
})
beforeEach(() => {
  instead = undefined
  asked = []
})

/** A token may ask so often a second only: each of these questions has its own. */
let tokens = 0
const get = (path: string, token: string | undefined = `${GOOD}${tokens++}`) =>
  door.get(`/api/v1/${path}`, { token })

/** All but the one that needs an InfluxDB. */
const plain = [...getRestRoutes().keys()].filter((name) => name !== 'interface-stats')

describe('every question is answered over REST as by its command with `json`', () => {
  it.each(plain)('%s', async (question) => {
    const { query = '', args = {} } = requiredArgs[question] ?? {}
    const { status, headers, body } = await get(question + query)
    expect(status).toBe(200)
    expect(headers['content-type']).toBe('application/json')
    expect(headers['cache-control']).toBe('no-store')
    const typed = await show({ question, args: { ...args, json: true } }, reader, NOW, past.history)
    expect(JSON.parse(body)).toEqual(JSON.parse(typed.body))
    // People read what they have typed; of what programs read half would be indentation.
    expect(typed.body).toMatch(/^\{\n {4}"/)
    expect(body).toMatch(/^\{".*\}\n$/)
  })

  it('with its parameters', async () => {
    await get('ip-routes?hostname=leaf*&ip=10.0.0.0%2F24&vrf=red&origin=true&count=true')
    expect(asked).toEqual([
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
  it('is one, needs no token, and has every command', async () => {
    const { status, body } = await door.get('/api/v1/openapi.json')
    expect(status).toBe(200)
    const document = JSON.parse(body)
    expect(await new Validator().validate(structuredClone(document))).toMatchObject({ valid: true })
    const commands = [...queryHandlers.values()].filter(({ command }) => command)
    expect(Object.keys(document.paths).sort()).toEqual(
      [...commands.map(({ name }) => name), 'stream'].map((name) => `/api/v1/${name}`).sort(),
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

  it.each(plain)('says what %s answers', async (question) => {
    const document = buildOpenApiDocument() as {
      components: object
      paths: Record<
        string,
        { get: { responses: Record<string, { content: Record<string, { schema: object }> }> } }
      >
    }
    const { schema } = document.paths[`/api/v1/${question}`]!.get.responses[200]!.content['application/json']!
    const ajv = new Ajv2020({ strict: false })
    const valid = ajv.compile({ ...schema, components: document.components })
    const { query = '' } = requiredArgs[question] ?? {}
    const { parameters } = getRestRoutes().get(question)!
    const counts = parameters.list.some(({ name }) => name === 'count')
    for (const more of counts ? ['', 'count=true'] : ['']) {
      const { body } = await get([question + query, more].filter(Boolean).join(query === '' ? '?' : '&'))
      const answer = JSON.parse(body)
      expect(valid(answer), JSON.stringify(valid.errors)).toBe(true)
      const { name, fields } = getRestRoutes().get(question)!.records
      // Each field is described, and each that is described is there, but for those that say when they are.
      const records = [...(answer[name] ?? []), ...(answer.unknownNodes ?? [])] as object[]
      // A check may have nothing to complain of.
      if (more === '' && !question.startsWith('check-')) expect(records.length).toBeGreaterThan(0)
      const inViews = Object.keys(fields).filter((field) =>
        String(fields[field]!.description).startsWith('only with'),
      )
      const sometimes = ['current', 'problem', ...inViews]
      // What a query has is said by the query.
      if (question === 'query') continue
      for (const record of records)
        expect([...new Set([...Object.keys(record), ...sometimes])].sort()).toEqual(
          [...new Set([...Object.keys(fields), ...sometimes])].sort(),
        )
    }
  })
})

/** A problem document, as RFC 9457 has it. */
function expectProblem({ headers, body, status }: RestResponse, expected: object): void {
  expect(headers['content-type']).toBe('application/problem+json')
  const problem = JSON.parse(body)
  expect(problem).toMatchObject({ type: 'about:blank', status, ...expected })
  const { facts, ...rest } = problem
  expect(facts ?? {}).toEqual(expect.any(Object))
  expect(Object.keys(rest).sort()).toEqual(['code', 'detail', 'status', 'title', 'type'])
  expect(problem.detail).toMatch(/[.>]$/)
}

describe('what cannot be answered is a problem document', () => {
  it.each([
    ['agents?colour=red', 400, 'There is no parameter "colour" here; there are: hostname, around, count.'],
    ['agents?count=true&count=true', 400, 'The parameter "count" is given twice.'],
    ['macs?vlan=9999', 400, 'The parameter vlan is not a number from 1 to 4096.'],
    ['agents?hostname=', 400, 'The parameter hostname is not a host name.'],
    ['agents?hostname=%00', 400, 'The parameter hostname is not a host name.'],
    ['sensors', 400, 'The parameter kind is missing: all, psu, temp, fan.'],
    [
      'ipv6-routes?ip=10.0.0.1',
      400,
      '10.0.0.1 is an IPv4 address, so nothing was looked up: use "show ip ...".',
    ],
    ['isis', 404, 'There is no such question; /api/v1/openapi.json has all there are.'],
    ['names', 404, 'There is no such question'],
    ['constructor', 404, 'There is no such question'],
    ['../../v1/show', 404, 'There is no such question'],
    ['', 404, 'There is no such question'],
  ])('%s: %i', async (path, status, detail) => {
    const answer = await get(path)
    expect(answer.status).toBe(status)
    expectProblem(answer, { detail: expect.stringContaining(detail) })
  })

  it('401 without a token, or with one that nobody has, and nothing is asked', async () => {
    const none = await get('agents', '')
    expect(none.status).toBe(401)
    expect(none.headers['www-authenticate']).toBe('Bearer realm="netq"')
    const detail = 'A token is missing. To make one: netq config ts add api-token <name>'
    expectProblem(none, { code: 'no-token', detail })
    for (const token of [`${GOOD.slice(0, -1)}b`, 'x', 'a'.repeat(8000)]) {
      const wrong = await get('agents', token)
      expect(wrong.status).toBe(401)
      expect(wrong.headers['www-authenticate']).toBe('Bearer realm="netq", error="invalid_token"')
      expectProblem(wrong, { code: 'unknown-token' })
    }
    expect((await door.get(`/api/v1/agents?token=${GOOD}`)).status).toBe(401)
    expect(asked).toEqual([])
    // That there was one is told once, and never what it was.
    expect(door.logged.filter((line) => line.includes('its token is not known'))).toHaveLength(1)
    expect(door.logged.join()).not.toContain('netq_')
  })

  it('405 for what would change something, 413 for a body', async () => {
    for (const method of ['POST', 'PUT', 'DELETE', 'PATCH', 'OPTIONS']) {
      const answer = await door.get('/api/v1/agents', { token: GOOD, method })
      expect(answer.status).toBe(405)
      expect(answer.headers.allow).toBe('GET')
      expectProblem(answer, { code: 'only-get' })
    }
    const answer = await door.get('/api/v1/agents', {
      token: GOOD,
      headers: { 'content-length': '70000' },
      body: 'x'.repeat(70_000),
    })
    expect(answer.status).toBe(413)
    expectProblem(answer, { code: 'no-body' })
    expect(asked).toEqual([])
  })

  it('503 with what is missing, and when to ask again', async () => {
    instead = () => Promise.reject(new Error('the Redis of this server cannot be asked: it is loading'))
    const answer = await get('agents')
    expect(answer.status).toBe(503)
    expect(answer.headers['retry-after']).toBe('5')
    expectProblem(answer, { detail: 'the Redis of this server cannot be asked: it is loading.' })
    instead = undefined
    const stats = await get('interface-stats')
    expect(stats.status).toBe(503)
    expectProblem(stats, { detail: expect.stringContaining('(services netq-influxdb, netq-stats-pushd)') })
  })

  it('431 for a head that is too large, 400 for what is no HTTP', async () => {
    const huge = await get(`agents?hostname=${'a'.repeat(20_000)}`)
    expect(huge.status).toBe(431)
    expectProblem(huge, { code: 'too-large' })
    const socket: TLSSocket = tlsConnect({ host: door.address, port: SHOW_PORT, rejectUnauthorized: false })
    await once(socket, 'secureConnect')
    let said = ''
    socket.on('data', (part) => {
      said += part
    })
    socket.write('TELNET\r\n\r\n')
    await once(socket, 'close')
    expect(said).toMatch(/^HTTP\/1\.1 400 Bad Request\r\n/)
    expect(said).toContain('"code":"not-http"')
  })
})

describe('many at once', () => {
  it('are answered as far as there is room, four at a time, and the others are told to come again', async () => {
    let [working, most] = [0, 0]
    let release = () => {}
    const released = new Promise<void>((resolve) => {
      release = resolve
    })
    instead = async () => {
      most = Math.max(most, ++working)
      await released
      working--
      return { status: 200, type: 'application/json', body: '{}' }
    }
    // An address may connect so often a second only, and the tests before this one have.
    await door.close()
    door = new TestQueryServer(parts)
    await door.open()
    const all = Array.from({ length: 45 }, () => get('agents', GOOD))
    const refused: RestResponse[] = []
    const answers = all.map((one) =>
      one.then((answer) => {
        if (answer.status === 503 && refused.push(answer) === 13) release()
        return answer.status
      }),
    )
    const statuses = await Promise.all(answers)
    expect(most).toBe(4)
    expect(statuses.filter((status) => status === 200)).toHaveLength(32)
    expect(refused).toHaveLength(13)
    expect(refused[0]!.headers['retry-after']).toBe('1')
    expectProblem(refused[0]!, { code: 'busy' })
  })
})
