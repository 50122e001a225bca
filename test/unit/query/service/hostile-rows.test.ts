import { expect, it, onTestFinished } from 'vitest'
import type { QueryParams } from '../../../../src/query/core/handler.ts'
import { queryHandlers } from '../../../../src/query/service/registry.ts'
import type { Row, StoredRow } from '../../../../src/tables/core/table.ts'
import { tables } from '../../../../src/tables/index.ts'
import { agent, FakeReader, HOUR, NOW, SECOND, show, stored } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

/*
 * Any host on the network may push what it likes as rows, a megabyte each: what it costs to answer may not
 * grow with the square of that.
 */

/** To be looked through for each of its parts, either takes minutes. A row may have a million letters. */
const long = `${'.'.repeat(500_000)}x`
const listOf = (letter: string) => Array.from({ length: 100_000 }, (_, i) => `${letter}${i}`)
const [list, other] = [listOf('a'), listOf('b')]

/** Of the processor, in milliseconds, and not by the clock: the machine may be busy with something else. */
async function costOf(work: () => unknown): Promise<number> {
  const start = process.cpuUsage()
  await work()
  return process.cpuUsage(start).user / 1000
}
const MOST_MS = 10_000

/** A row with the same in all fields. */
const rowOf = (fields: readonly string[], value: string | readonly string[]): Row =>
  Object.fromEntries(fields.map((field) => [field, value]))
/** Rows in which each field in turn is of this kind. */
const rowsWith = (fields: readonly string[], value: readonly string[]): Row[] =>
  fields.map((field) => ({ ...rowOf(fields, 'x'), [field]: value }))

const leaves = Array.from({ length: 20 }, (_, i) => `leaf${i}`)
const agents = ['rogue', ...leaves].map((name) => agent(name))

/** Beside what `rogue` has pushed 2,000 rows of others in each table. */
function reader(rogue: (fields: readonly string[]) => readonly Row[]): FakeReader {
  const rows = tables.map(({ name, fields }): [string, StoredRow[]] => {
    const usual = rowOf(fields, 'x')
    const others = leaves.flatMap((host) => Array.from({ length: 100 }, () => stored(host, usual)))
    return [name, [...rogue(fields).map((row) => stored('rogue', row)), ...others]]
  })
  return new FakeReader(agents, Object.fromEntries(rows))
}

/** Those that need neither the past nor the statistics. */
const asked = [...queryHandlers.keys()].filter(
  (name) => !/^(changes|events|.*-history|diff|past|retention|interface-stats|notifications)$/.test(name),
)
const args: Readonly<Record<string, QueryParams['args']>> = {
  trace: { ip: '10.0.0.1', source: 'leaf1', '1-4096': '10' },
  query: { sql: 'select hostname, state from bgp' },
  'query-fields': { table: 'bgp' },
}

it.each(asked)('%s is answered beside rows of a megabyte, and shows the others', async (question) => {
  const withThem = reader((fields) => [rowOf(fields, long), rowOf(fields, list)])
  const answers: string[] = []
  const cost = await costOf(async () => {
    answers.push((await show({ question, args: args[question] ?? {} }, withThem, NOW)).body)
  })
  expect(cost).toBeLessThan(MOST_MS)
  expect(answers[0]!.length).toBeLessThan(100_000_000)
  if (['interfaces', 'bgp', 'lldp', 'services'].includes(question)) expect(answers[0]).toMatch(/^leaf19 /m)
})

it('checks judge the others beside a host with as many rows as it may have', async () => {
  const row = (i: number): Row => ({
    ...{ interface: `swp${i}`, type: 'bridge', master: 'swp1', parent: 'swp1', macAddress: 'a', mtu: i },
    ...{ peerHostname: 'rogue', peerInterface: `swp${i}`, address: '10.0.0.1/24', vrf: 'default' },
    ...{ vni: 10, vtepIp: `10.1.${i >> 8}.${i & 255}`, replicationList: [], vlans: ['10'], pvid: 10 },
    ...{ routerId: 'a', state: 'up' },
  })
  const rows = Array.from({ length: 10_000 }, (_, i) => row(i))
  const answers: string[] = []
  for (const pushed of [rows, [...rows, row(0)]])
    expect(
      await costOf(async () => {
        const { body } = await show(
          { question: 'check-all', args: {} },
          reader(() => pushed),
          NOW,
        )
        answers.push(body)
      }),
    ).toBeLessThan(2 * MOST_MS)
  const { body } = await show(
    { question: 'check-mtu', args: {} },
    reader(() => [...rows, row(0)]),
    NOW,
  )
  expect(body).toMatch(/^rogue +.*it has more rows of lldp than are looked through/m)
})

it('what changed is told beside a row whose lists were exchanged', async () => {
  const past = new HistoryFixture(NOW - 5 * HOUR)
  onTestFinished(() => past.close())
  const vni = (replicationList: readonly string[]) => ({
    vxlan: { vni: 10, interface: 'vni10', protocol: 'evpn', vtepIp: '10.0.0.1', vlan: 10, replicationList },
  })
  past.add(NOW - 4 * HOUR, 'rogue', vni(list))
  past.add(NOW - 20 * SECOND, 'rogue', vni(other))
  past.add(NOW - 10 * SECOND, 'leaf01', vni([]))
  for (const question of ['changes', 'diff'])
    expect(
      await costOf(async () => {
        const times = { 'text-time': '1h', 'text-endtime': 'now' }
        expect((await past.query({ question, args: times })).body).toMatch(/leaf01 /)
      }),
    ).toBeLessThan(MOST_MS)
})

it.each(
  tables
    .filter(({ toEvent }) => toEvent)
    .map(({ name, toEvent, fields }) => ({
      name,
      fields,
      happening: toEvent!,
    })),
)('the notifier is not held up by rows of $name', async ({ fields, happening }) => {
  const [before, after] = [rowsWith(fields, list), rowsWith(fields, other)]
  const cost = await costOf(() => {
    for (const [i, row] of before.entries()) happening({ hostname: 'rogue', before: row, after: after[i]! })
  })
  expect(cost).toBeLessThan(MOST_MS)
})
