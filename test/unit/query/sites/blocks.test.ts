import { afterAll, expect, it } from 'vitest'
import type { QueryRequest } from '../../../../src/protocol/cluster/local-api.ts'
import { type BlockContent, formatBlocks } from '../../../../src/query/core/blocks.ts'
import { queryHandlers } from '../../../../src/query/service/registry.ts'
import { parseBlockContent } from '../../../../src/query/sites/received-blocks.ts'
import { isSiteQuery } from '../../../../src/settings/sites/site-query.ts'
import type { FieldValue } from '../../../../src/tables/core/table.ts'
import { tables } from '../../../../src/tables/index.ts'
import { agent, FakeReader, HOUR, NOW, show, stored } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'
import { createAlert, createAlertingStatus } from '../../../support/query/sample-alerts.ts'

const history = new HistoryFixture(NOW - 2 * HOUR)
afterAll(() => history.close())
const session = (state: string) => ({ vrf: 'default', peerName: 'swp1', asn: 65011, peerAsn: 65020, state })
history.add(NOW - 2 * HOUR, 'leaf01', { bgp: session('established') })
history.add(NOW - HOUR / 2, 'leaf01', { bgp: session('failed') })

/** Each table has a row per value, with that value in every field. */
function createStore(values: readonly FieldValue[]): FakeReader {
  const rows = tables.map(({ name, fields }) => [
    name,
    values.map((value) => stored('leaf01', Object.fromEntries(fields.map((field) => [field, value])))),
  ])
  const store = new FakeReader([agent('leaf01')], Object.fromEntries(rows))
  const live = { status: createAlertingStatus(NOW) }
  store.alertOverview = { alerts: [createAlert('1', NOW - HOUR)], live }
  return store
}

/** Returns what the asking server receives, and checks that it prints as the site's own text. */
async function readBlocks(
  request: QueryRequest,
  store: Parameters<typeof show>[1],
): Promise<BlockContent | undefined> {
  const text = await history.query({ ...request, forSite: true }, store)
  const { body, ...rest } = await history.query({ ...request, forSite: true, asBlocks: true }, store)
  const content = parseBlockContent(JSON.parse(body))
  expect(text).toEqual({ ...rest, type: 'text', body: content && formatBlocks(content.blocks) })
  expect(content!.blocks.filter((block) => typeof block === 'string').join('')).not.toMatch(/^---/m)
  return content
}

const ARGUMENTS: Readonly<Record<string, QueryRequest['args']>> = {
  resolve: { addresses: '10.0.0.1' },
  'mac-history': { mac: '00:02:00:00:00:1a' },
  'address-history': { ip: '10.0.0.1' },
}
/** `interface-stats` needs InfluxDB. */
const questions = [...queryHandlers.keys()].filter((name) => isSiteQuery(name) && name !== 'interface-stats')

it.each(questions)('%s sends its tables as cells, whatever an agent has pushed', async (question) => {
  const store = createStore(['x', 7, true, null, ['a', 'b'], '\x1b[2J😀'])
  expect(await readBlocks({ question, args: ARGUMENTS[question] ?? {} }, store)).toBeDefined()
})

it.each<[string, QueryRequest['args']]>([
  ['check-bgp', { explain: true }],
  ['check-all', { explain: true }],
  ['check-bgp', { against: true, 'text-endtime': '1h' }],
  ['check-all', { against: true, 'text-endtime': '1h' }],
])('%s with %j sends its changes as cells', async (question, args) => {
  const content = await readBlocks({ question, args }, history.history.openAt(NOW, NOW))
  expect(content!.blocks).toContainEqual(
    expect.objectContaining({ headers: expect.arrayContaining(['Change']) }),
  )
})

it.each([
  ['alerts', { 'alert-id': '1' }],
  ['outages', { 'outage-id': 'toyn0d' }],
])('the report of one of the %s sends its tables as cells', async (question, args) => {
  const content = await readBlocks({ question, args }, createStore([]))
  expect(content!.blocks).toContainEqual(expect.objectContaining({ rows: expect.any(Array) }))
})

it.each([{}, { against: true, 'text-endtime': '1h' }] as const)(
  'an empty check with %j is marked',
  async (args) => {
    const store = history.history.openAt(NOW, NOW)
    expect(await readBlocks({ question: 'check-ospf', args }, store)).toMatchObject({ isEmptyCheck: true })
    expect(await readBlocks({ question: 'check-bgp', args }, store)).toMatchObject({ isEmptyCheck: false })
  },
)

it('a site cuts a huge cell as it would for printing', async () => {
  const rows = Array.from({ length: 1000 }, (_, i) =>
    stored('leaf01', { ...session('failed'), peerName: `swp${i}` }),
  )
  rows.push(stored('leaf01', { ...session('failed'), vrf: 'x'.repeat(1e6) }))
  const request = { question: 'bgp', args: {}, forSite: true, asBlocks: true } as const
  const { body } = await show(request, new FakeReader([agent('leaf01')], { bgp: rows }), NOW)
  expect(JSON.parse(body).blocks[0].rows).toHaveLength(1001)
  expect(body.length).toBeLessThan(100_000)
})
