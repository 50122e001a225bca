import { afterAll, expect, it, vi } from 'vitest'
import { compactHostLog } from '../../../../src/history/ingest/compactor.ts'
import type { QueryRequest } from '../../../../src/protocol/cluster/local-api.ts'
import type { CustomCheck } from '../../../../src/settings/custom-checks/schema.ts'
import type { Row } from '../../../../src/tables/core/table.ts'
import { agent, FakeReader, HOUR, NOW, show, stored } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'
import { testAtScale } from '../../../support/thorough.ts'

/* These queries must not depend on reading all rows at once, which the store refuses for large hosts. */

const HOSTS = ['leaf01', 'leaf02', 'leaf03']
const MACS = 100
const buildRows = (count: number, toRow: (i: number) => Row) =>
  Array.from({ length: count }, (_, i) => toRow(i))
const toMac = (host: string, i: number, owner = HOSTS[i % HOSTS.length]!): Row => ({
  macAddress: `02:00:00:00:00:${i.toString(16).padStart(2, '0')}`,
  vlan: 10,
  bridge: 'bridge',
  origin: false,
  remote: owner !== host,
  vtep: owner === host ? null : owner,
})
const routes = buildRows(40_000, (i) => ({
  vrf: i % 4 === 0 ? 'red' : 'blue',
  prefix: `10.${i >> 8}.${i & 255}.0/24`,
}))

function buildReader(extra: Record<string, Record<string, readonly Row[]>> = {}): FakeReader {
  const buildTables = (host: string): Record<string, readonly Row[]> => ({
    bgp: [{ vrf: 'default', peerName: 'swp51', state: 'established' }],
    evpn: [{ vni: 10, type: 'L2', inKernel: true, duplicates: [] }],
    vxlan: [{ vni: 10, interface: 'vni10', vtepIp: host, vlan: 10 }],
    link: [{ interface: 'vni10', type: 'vxlan', master: 'bridge' }],
    mac: buildRows(MACS, (i) => toMac(host, i)),
    route: routes,
    ...extra[host],
  })
  const tables = Object.keys(buildTables('')).map((name) => [
    name,
    HOSTS.flatMap((host) => buildTables(host)[name]!.map((row) => stored(host, row))),
  ])
  const reader = new FakeReader(
    HOSTS.map((host) => agent(host)),
    Object.fromEntries(tables),
  )
  reader.oversizedHosts = HOSTS
  return reader
}

const history = new HistoryFixture(NOW - 5 * HOUR)
afterAll(() => history.close())

async function run(
  question: string,
  args: QueryRequest['args'],
  reader = buildReader(),
  checks: CustomCheck[] = [],
) {
  const request = { question, args: { ...args, json: true } } as const
  const sources = { customChecks: async () => checks }
  return JSON.parse((await show(request, reader, NOW, history.history, [], undefined, sources)).body)
}

it('finds one inconsistent MAC address, and when it became so', async () => {
  const wrong = toMac('leaf02', 99, 'leaf03')
  const mac = buildRows(MACS, (i) => toMac('leaf02', i))
  history.add(NOW - 4 * HOUR, 'leaf02', { mac })
  history.add(NOW - HOUR, 'leaf02', { mac: wrong })
  compactHostLog(history.file, 'leaf02', NOW)
  const reader = buildReader({ leaf02: { mac: mac.with(99, wrong) } })
  const result = await run('check-evpn', { 'mac-consistency': true, explain: true }, reader)
  expect(result.unknownNodes).toEqual([])
  const reason = '02:00:00:00:00:63 points to VTEP leaf03 instead of leaf01'
  expect(result.failedNodes).toMatchObject([
    { hostname: 'leaf02', reason, failingSince: (NOW - HOUR) / 1000 },
  ])
})

it('checks a host with more than 10,000 sessions', async () => {
  const bgp = buildRows(12_000, (i) => ({
    vrf: 'default',
    peerName: `p${i}`,
    state: i ? 'established' : 'failed',
  }))
  expect(await run('check-bgp', {}, buildReader({ leaf01: { bgp } }))).toMatchObject({
    judged: 12_002,
    unknownNodes: [],
    failedNodes: [{ hostname: 'leaf01', peerName: 'p0' }],
  })
})

it('counts the failed rows of a custom check that are too many to list', async () => {
  const must = { vrf: ['green'] }
  const check = { name: 'vrf', table: 'route', hosts: '*', where: {}, must, atLeast: 0, message: 'wrong VRF' }
  const { judged, failedNodes } = await run('check-own', {}, buildReader(), [check])
  expect([judged, failedNodes.length]).toEqual([120_000, 80_001])
  expect(failedNodes.at(-1)).toMatchObject({
    hostname: 'leaf03',
    reason: 'wrong VRF (40000 rows, too many to list)',
  })
})

it('warns about malformed rows in a check', async () => {
  const reader = buildReader()
  reader.malformedRowHosts = ['leaf01']
  expect(await run('check-bgp', {}, reader)).toMatchObject({ notes: [{ code: 'no-rows' }] })
})

it('aggregates all rows in SQL', async () => {
  expect(await run('query', { sql: 'select vrf, count(*) as n from route group by 1' })).toMatchObject({
    truncatedResult: false,
    query: [
      { vrf: 'blue', n: 90_000 },
      { vrf: 'red', n: 30_000 },
    ],
  })
})

it('reads only the hosts and keys that the SQL selects', async () => {
  const reader = buildReader()
  const scan = vi.spyOn(reader, 'scan')
  const sql = "select hostname, vrf from route where hostname = 'leaf02' and prefix = '10.0.4.0/24'"
  expect((await run('query', { sql }, reader)).query).toEqual([{ hostname: 'leaf02', vrf: 'red' }])
  const pages = await Array.fromAsync(reader.scan(...scan.mock.calls[0]!))
  expect(pages.flatMap(({ rows }) => rows)).toHaveLength(1)
})

testAtScale('aggregates a host with more than 64 MiB of selected values in SQL', async () => {
  const reason = 'x'.repeat(2 ** 20)
  const reader = buildReader({ leaf01: { bgp: buildRows(65, (i) => ({ peerName: `p${i}`, reason })) } })
  const sql = 'select count(*) as n, sum(length(reason)) as chars from bgp'
  const { query, truncatedResult, notes } = await run('query', { sql }, reader)
  expect([query, truncatedResult, notes]).toEqual([[{ n: 67, chars: 65 * 2 ** 20 }], false, undefined])
})

it('looks up a prefix in the history without parsing the other routes', async () => {
  const odd = { vrf: 'red', prefix: '10.0.4.1/24' }
  history.add(NOW - 3 * HOUR, 'leaf03', { route: [...routes.slice(0, 100), odd] })
  compactHostLog(history.file, 'leaf03', NOW)
  history.add(NOW - 2 * HOUR, 'leaf03', { route: routes.slice(100, 200) })
  const reader = history.history.openAt(NOW - HOUR, NOW)
  const lookup = ['10.0.4.0/24', '10.0.150.0/24']
  const pages = await Array.fromAsync(reader.scan(['route'], HOSTS, { lookup }))
  // A value that is not canonical may be equal to a wanted one.
  expect(pages.flatMap(({ rows }) => rows.map(({ row }) => row.prefix)).sort()).toEqual(
    [...lookup, odd.prefix].sort(),
  )
})

it('fails a count of changes that runs out of time, rather than return part of it', async () => {
  let clock = 0
  using _ = vi.spyOn(performance, 'now').mockImplementation(() => (clock += 30_000))
  history.add(NOW - 10, 'leaf01', { route: routes[0]! })
  await expect(run('changes', { count: true })).rejects.toThrow('Too many changes')
})
