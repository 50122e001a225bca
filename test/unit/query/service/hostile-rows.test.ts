import { expect, it, onTestFinished } from 'vitest'
import type { QueryParams } from '../../../../src/query/core/handler.ts'
import { queryHandlers } from '../../../../src/query/service/registry.ts'
import type { Row, StoredRow } from '../../../../src/tables/core/table.ts'
import { tables } from '../../../../src/tables/index.ts'
import { agent, FakeReader, HOUR, NOW, SECOND, show, stored } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'
import { selectCases, testAtScale } from '../../../support/thorough.ts'

/*
 * Any host can push arbitrary rows of up to 1 MB each. Query cost must not grow quadratically with their
 * size.
 */

/** A quadratic scan of either value would take minutes. */
const long = `${'.'.repeat(500_000)}x`
const buildList = (letter: string) => Array.from({ length: 100_000 }, (_, i) => `${letter}${i}`)
const list = buildList('a')
const other = buildList('b')

/** Returns CPU time in ms. Wall time is unreliable on a busy machine. */
async function measureCpuMs(work: () => unknown): Promise<number> {
  const start = process.cpuUsage()
  await work()
  return process.cpuUsage(start).user / 1000
}
const MAX_CPU_MS = 10_000

/** Builds a row with the same value in every field. */
const buildRow = (fields: readonly string[], value: string | readonly string[]): Row =>
  Object.fromEntries(fields.map((field) => [field, value]))
/** Builds one row per field, with the value in that field. */
const rowsWith = (fields: readonly string[], value: readonly string[]): Row[] =>
  fields.map((field) => ({ ...buildRow(fields, 'x'), [field]: value }))

const leaves = Array.from({ length: 20 }, (_, i) => `leaf${i}`)
const agents = ['rogue', ...leaves].map((name) => agent(name))

/** Builds the rows of `rogue` and 2,000 normal rows in each table. */
function buildTables(rogue: (fields: readonly string[]) => readonly Row[]): Record<string, StoredRow[]> {
  const rows = tables.map(({ name, fields }): [string, StoredRow[]] => {
    const usual = buildRow(fields, 'x')
    const others = leaves.flatMap((host) => Array.from({ length: 100 }, () => stored(host, usual)))
    return [name, [...rogue(fields).map((row) => stored('rogue', row)), ...others]]
  })
  return Object.fromEntries(rows)
}
const hugeRows = buildTables((fields) => [buildRow(fields, long), buildRow(fields, list)])

/** The queries that need neither history nor statistics. */
const queryNames = [...queryHandlers.keys()].filter(
  (name) =>
    !/^((key-)?changes|events|.*-(history|series)|diff|evaluate-change|declared-addresses|past|retention|interface-(stats|rates)|notifications)$/.test(
      name,
    ),
)
const args: Readonly<Record<string, QueryParams['args']>> = {
  trace: { ip: '10.0.0.1', source: 'leaf1', '1-4096': '10' },
  query: { sql: 'select hostname, state from bgp' },
  'query-fields': { table: 'bgp' },
  'change-report': { 'change-name': 'upgrade' },
}

it.each(selectCases(queryNames))(
  '%s stays fast with 1 MB rows, and still shows the other hosts',
  async (question) => {
    const hostileReader = new FakeReader(agents, hugeRows)
    const results: string[] = []
    const cost = await measureCpuMs(async () => {
      const target = question === 'impact' && { hostname: 'rogue' }
      results.push((await show({ question, args: args[question] ?? {}, ...target }, hostileReader, NOW)).body)
    })
    expect(cost).toBeLessThan(MAX_CPU_MS)
    expect(results[0]!.length).toBeLessThan(100_000_000)
    if (['interfaces', 'bgp', 'lldp', 'services'].includes(question)) expect(results[0]).toMatch(/^leaf19 /m)
  },
)

testAtScale('checks stay fast and complete when one host has over 10,000 rows in every table', async () => {
  const row = (i: number): Row => ({
    interface: `swp${i}`,
    type: 'bridge',
    master: 'swp1',
    parent: 'swp1',
    macAddress: 'a',
    mtu: i,
    peerHostname: 'rogue',
    peerInterface: `swp${i}`,
    address: '10.0.0.1/24',
    vrf: 'default',
    vni: 10,
    vtepIp: `10.1.${i >> 8}.${i & 255}`,
    replicationList: [],
    vlans: ['10'],
    pvid: 10,
    routerId: 'a',
    state: 'up',
  })
  const rows = Array.from({ length: 15_000 }, (_, i) => row(i))
  const hostileReader = new FakeReader(
    agents,
    buildTables(() => rows),
  )
  const runAll = () => show({ question: 'check-all', args: {} }, hostileReader, NOW)
  expect(await measureCpuMs(runAll)).toBeLessThan(2 * MAX_CPU_MS)
  const { body } = await show({ question: 'check-mtu', args: { json: true } }, hostileReader, NOW)
  const { judged, unknownNodes } = JSON.parse(body)
  expect(judged).toBeGreaterThanOrEqual(rows.length)
  expect(unknownNodes).not.toContainEqual(expect.objectContaining({ hostname: 'rogue' }))
})

testAtScale('changes and diff stay fast when a huge list is replaced', async () => {
  const history = new HistoryFixture(NOW - 5 * HOUR)
  onTestFinished(() => history.close())
  const vni = (replicationList: readonly string[]) => ({
    vxlan: { vni: 10, interface: 'vni10', protocol: 'evpn', vtepIp: '10.0.0.1', vlan: 10, replicationList },
  })
  history.add(NOW - 4 * HOUR, 'rogue', vni(list))
  history.add(NOW - 20 * SECOND, 'rogue', vni(other))
  history.add(NOW - 10 * SECOND, 'leaf01', vni([]))
  for (const question of ['changes', 'diff'])
    expect(
      await measureCpuMs(async () => {
        const times = { 'text-time': '1h', 'text-endtime': 'now' }
        expect((await history.query({ question, args: times })).body).toMatch(/leaf01 /)
      }),
    ).toBeLessThan(MAX_CPU_MS)
})

testAtScale('key-changes stays fast when a huge row is replaced', async () => {
  const history = new HistoryFixture(NOW - 5 * HOUR)
  onTestFinished(() => history.close())
  const { fields } = tables.find(({ name }) => name === 'link')!
  const link = (value: string | readonly string[]) => ({
    link: { ...buildRow(fields, value), interface: 'swp1' },
  })
  history.add(NOW - 4 * HOUR, 'rogue', link(list))
  history.add(NOW - 4 * HOUR, 'leaf01', link('up'))
  history.add(NOW - 30 * SECOND, 'rogue', link(other))
  history.add(NOW - 20 * SECOND, 'rogue', link(long))
  history.add(NOW - 10 * SECOND, 'leaf01', link('down'))
  const cost = await measureCpuMs(async () => {
    expect((await history.query({ question: 'key-changes', args: {} })).body).toMatch(/leaf01 /)
  })
  expect(cost).toBeLessThan(MAX_CPU_MS)
})

it.each(
  selectCases(
    tables
      .filter(({ toEvent }) => toEvent)
      .map(({ name, toEvent, fields }) => ({
        name,
        fields,
        happening: toEvent!,
      })),
  ),
)('event generation stays fast with huge $name rows', async ({ fields, happening: buildEvent }) => {
  const before = rowsWith(fields, list)
  const after = rowsWith(fields, other)
  const cost = await measureCpuMs(() => {
    for (const [i, row] of before.entries()) buildEvent({ hostname: 'rogue', before: row, after: after[i]! })
  })
  expect(cost).toBeLessThan(MAX_CPU_MS)
})
