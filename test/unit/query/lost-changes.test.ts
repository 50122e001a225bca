import { afterAll, expect, test } from 'vitest'
import { CLUSTER_STATUS_PSEUDO_HOST } from '../../../src/history/ingest/agent-status-recorder.ts'
import { BEGIN, RecordedNetwork } from '../../support/history/recorded-network.ts'
import { NOW, show } from '../../support/query/fake-reader.ts'
import { leafSpine } from './trace/helpers.ts'

const MINUTE = 60_000
const recorded = new RecordedNetwork(leafSpine())
afterAll(() => recorded.close())
const from = NOW - 40 * MINUTE
const until = NOW - 20 * MINUTE
const losses = [{ hostname: 'leaf01', from, until, reportedAt: until, reason: 'the spool was full' }]
recorded.db.agents.add(CLUSTER_STATUS_PSEUDO_HOST, until, JSON.stringify({ writableSince: BEGIN, losses }))

const between = (start: string, end: string) => ({ 'text-time': start, 'text-endtime': end })
const PATH = { source: 'server01', target: 'server02' }
async function query(question: string, args: object, at = NOW, hostname?: string) {
  const result = await recorded.query({ question, args: { ...args }, ...(hostname && { hostname }) }, at)
  return { ...result, isLost: (result.warnings ?? []).some(({ code }) => code === 'changes-lost') }
}

test.each([
  ['changes', {}],
  ['key-changes', {}],
  ['events', {}],
  ['diff', {}],
  ['alerts', {}],
  ['trace-history', PATH],
])('%s warns in the period of a loss, which ended before its report was recorded', async (question, args) => {
  const inside = await query(question, { ...args, ...between('35m', '30m'), json: true })
  expect(inside.isLost).toBe(true)
  expect(JSON.parse(inside.body).notes).toContainEqual(expect.objectContaining({ code: 'changes-lost' }))
  expect((await query(question, { ...args, ...between('15m', '5m') })).isLost).toBe(false)
  expect((await query(question, { ...args, ...between('55m', '45m') })).isLost).toBe(false)
})

test.each([
  ['interface-stats', {}],
  ['interface-rates', {}],
  ['query', { sql: 'select * from interface_stats' }],
])('%s warns of lost counters, and works without a history', async (question, args) => {
  const fakeStatistics = {
    readCheckpoint: async () => undefined,
    readUsage: async () => [],
    readSamples: async () => [],
  }
  const store = Object.assign(recorded.history.openAt(NOW, NOW), { statsEnd: async () => undefined })
  const isLost = async (range: object, hostname: string, history?: typeof recorded.history) => {
    const request = { question, hostname, args: { ...args, ...range } }
    const { warnings = [] } = await show(request, store, NOW, history, [], undefined, {
      statistics: fakeStatistics as never,
    })
    return warnings.some(({ code }) => code === 'changes-lost')
  }
  expect(await isLost(between('35m', '30m'), 'leaf01', recorded.history)).toBe(true)
  expect(await isLost(between('35m', '30m'), 'leaf02', recorded.history)).toBe(false)
  expect(await isLost(between('15m', '5m'), 'leaf01', recorded.history)).toBe(false)
  expect(await isLost(between('35m', '30m'), 'leaf01')).toBe(false)
})

test('the state of that time warns, and only for that host', async () => {
  const isLost = async (at: number, hostname: string) => (await query('agents', {}, at, hostname)).isLost
  expect([await isLost(from, 'leaf01'), await isLost(from, 'leaf02'), await isLost(until, 'leaf01')]).toEqual(
    [true, false, false],
  )
  expect((await query('changes', between('35m', '30m'), NOW, 'leaf02')).isLost).toBe(false)
})

test('a trace through the host is unknown in that period', async () => {
  expect([(await query('trace', PATH, from)).exit, (await query('trace', PATH, until)).exit]).toEqual([2, 0])
  expect((await query('trace-history', { ...PATH, ...between('35m', '30m') })).exit).toBe(2)
})

test('a diff is certain only if the loss is at neither end', async () => {
  expect(await query('diff', between('30m', '5m'))).toMatchObject({ isLost: true, exit: 2 })
  expect(await query('diff', between('50m', '5m'))).toMatchObject({ isLost: true, exit: 0 })
})

test('the outages of that period are unknown', async () => {
  const request = { question: 'outages', args: { ...between('35m', '30m'), json: true } }
  const outages = async () => ({ outages: new Map(), gaps: new Map(), recordedUntil: NOW })
  const { history } = recorded
  const { body } = await show(request, history.openAt(NOW, NOW), NOW, history, [], undefined, { outages })
  expect(JSON.parse(body).unknown).toMatchObject([{ code: 'lost-changes' }])
})
