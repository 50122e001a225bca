import type { OpenApiDocument, OpenApiOperation, OpenApiSchema } from '../../../scripts/docs/rest-api.ts'
import type { QueryRequest } from '../../../src/protocol/cluster/local-api.ts'
import { EPOCH_SECONDS_DESCRIPTION } from '../../../src/protocol/console/console-api.ts'
import { ALL_CHECKS } from '../../../src/query/checks/index.ts'
import { buildOpenApiDocument } from '../../../src/query/rest/openapi.ts'
import { sqlViews } from '../../../src/query/sql/views.ts'
import { tables } from '../../../src/tables/index.ts'
import { agent, FakeReader, HOUR, NOW, stored } from '../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../support/query/history-fixture.ts'
import { createAlert, createAlertingStatus } from '../../support/query/sample-alerts.ts'
import { describeColumns, describeJson, SAMPLE_DURATION_MS } from './describe.ts'

/** Lists the REST parameters, JSON keys and column headers of the queries, and the SQL tables. */
export async function listQueryFacts(): Promise<string[]> {
  const { paths, components } = buildOpenApiDocument() as OpenApiDocument
  return [
    ...Object.entries(paths).flatMap(([path, operations]) =>
      Object.entries(operations).flatMap(([method, operation]) => describeOperation(method, path, operation)),
    ),
    // AnyRow repeats the fields of all tables.
    ...Object.entries(components.schemas).flatMap(([name, schema]) =>
      name === 'AnyRow' ? [] : describeSchema(`schema ${name} `, schema),
    ),
    ...sqlViews.flatMap(({ name, fields }) =>
      Object.entries(fields).map(([field, type]) => `sql ${name}.${field}: ${type}`),
    ),
    ...listDeclaredColumns(),
    ...(await describeSampleQueries()),
  ]
}

function describeOperation(
  method: string,
  path: string,
  { parameters, responses }: OpenApiOperation,
): string[] {
  const query = path.slice(path.lastIndexOf('/') + 1)
  return [
    `route rest ${method.toUpperCase()} ${path}`,
    ...parameters.flatMap(({ name, required, schema }) =>
      describeSchema(`parameter ${query} ${name}${required ? '' : '?'}`, schema),
    ),
    ...Object.values(responses[200].content).flatMap(({ schema }) =>
      describeSchema(`schema ${query} `, schema),
    ),
  ]
}

function describeSchema(path: string, schema: OpenApiSchema): string[] {
  const types = [schema.type ?? schema.$ref?.split('/').at(-1)].flat()
  const unit = schema.description?.includes(EPOCH_SECONDS_DESCRIPTION) ? ', epoch seconds' : ''
  return [
    `${path.trimEnd()}: ${types.join(' or ')}${unit}`,
    ...(schema.enum ?? []).map((value) => `${path}: "${value}"`),
    ...(schema.items ? describeSchema(`${path}[]`, schema.items) : []),
    // The rows before and after a change repeat the fields of their tables.
    ...Object.entries(/\[\]\.(before|after)$/.test(path) ? {} : (schema.properties ?? {})).flatMap(
      ([key, item]) => describeSchema(`${path}.${key}`, item),
    ),
  ]
}

function listDeclaredColumns(): string[] {
  const shows = tables.flatMap((table) => table.shows)
  return [
    ...shows.flatMap(({ name, columns, changeColumns = [], views = {} }) => [
      ...columns.map(({ header }) => `column ${name}: ${header}`),
      ...changeColumns.map(({ header }) => `column ${name} changes: ${header}`),
      ...Object.entries(views).flatMap(([word, view]) =>
        view.columns.map(({ header }) => `column ${name} ${word}: ${header}`),
      ),
    ]),
    ...ALL_CHECKS.flatMap(({ line, columns, summary, tests }) => [
      ...Object.values(columns).map((head) => `column ${line.name}: ${head}`),
      ...summary.map(([label]) => `summary ${line.name}: ${label}`),
      // `include` and `exclude` select tests by number.
      ...tests.map(({ name }, index) => `test ${line.name} ${index}: ${name}`),
    ]),
  ]
}

const MAC = '02:00:00:00:00:01'

/** Queries that declare no columns. Their output for sample data has the headers, and the units in JSON. */
const SAMPLE_QUERIES: readonly QueryRequest[] = [
  ...['agents', 'changes', 'events', 'notifications', 'past', 'retention', 'query-tables', 'check-all'].map(
    (question) => ({ question, args: {} }),
  ),
  { question: 'alerts', args: {} },
  { question: 'audit', args: {} },
  { question: 'topology', args: {} },
  { question: 'resource-util', args: {} },
  { question: 'interface-utilization', args: {} },
  { question: 'ethtool-stats', args: { 'physical-port': 'swp1', rx: true } },
  { question: 'dom', args: { laser_rx_power: true } },
  { question: 'validation', args: {} },
  { question: 'validation-history', args: {} },
  { question: 'interfaces', args: { changes: true } },
  { question: 'query-fields', args: { table: 'link' } },
  { question: 'mac-history', args: { mac: MAC } },
  { question: 'address-history', args: { ip: '10.0.0.1' } },
  { question: 'resolve', args: { addresses: '10.0.0.1' } },
  { question: 'diff', args: { 'text-time': '2h', 'text-endtime': 'now' } },
]

async function describeSampleQueries(): Promise<string[]> {
  const link = { interface: 'swp1', type: 'swp', state: 'up', adminState: 'up', vrf: 'default', mtu: 1500 }
  const address = { interface: 'swp1', vrf: 'default', address: '10.0.0.1/24', family: 'ipv4' }
  const mac = { mac: MAC, vlan: 10, egressPort: 'swp1', origin: false }
  const validation = { name: 'peering', check: 'bgp', every: SAMPLE_DURATION_MS }
  const result = {
    ...validation,
    verdict: 'failed',
    at: NOW,
    since: NOW,
    judged: 2,
    failed: 1,
    unknown: 0,
  } as const
  const event = { id: '1', time: NOW, hostname: 'leaf01', type: 'Link', severity: 'INFO', recovers: true }
  const notification = { time: NOW, integration: 'chat', filter: 'default', outcome: 'sent', tries: 1 }
  const store = Object.assign(
    new FakeReader(
      [
        agent(
          'leaf01',
          { skew: SAMPLE_DURATION_MS },
          { protocol: 3, unreadable: {}, unacknowledgedBatches: 0 },
        ),
      ],
      {
        link: [stored('leaf01', link)],
        address: [stored('leaf01', address)],
      },
    ),
    {
      alertOverview: {
        alerts: [createAlert('1', NOW)],
        live: { status: createAlertingStatus(NOW) },
      },
      scheduled: [{ ...validation, result }],
      notifications: async () => [{ ...notification, event: { ...event, message: 'up', subject: 'swp1' } }],
    },
  )
  const history = new HistoryFixture(NOW - 3 * HOUR)
  try {
    history.add(NOW - 2.5 * HOUR, 'leaf01', { link })
    history.add(NOW - HOUR / 2, 'leaf01', { link: { ...link, state: 'down' }, address, mac })
    history.observe(NOW - HOUR / 4, 'cluster', 'cluster', 'validation peering', result)
    const facts: string[] = []
    for (const { question, args } of SAMPLE_QUERIES) {
      const name = args.changes ? `${question} changes` : question
      const text = await history.query({ question, args }, store)
      const json = await history.query({ question, args: { ...args, json: true } }, store)
      facts.push(...describeColumns(name, text.body), ...describeJson(`json ${name}`, JSON.parse(json.body)))
    }
    return facts
  } finally {
    history.close()
  }
}
