import { describe, expect, it } from 'vitest'
import { buildOpenApiDocument } from '../../../src/query/rest/openapi.ts'
import { buildLazyRows, findRowLevel } from '../../../web/lib/table/cells.ts'
import {
  type ApiRow,
  describeFields,
  listColumns,
  omitRedundant,
  type Schema,
  toTableColumns,
} from '../../../web/lib/table/columns.ts'
import { formatTableCsv, listCsvHeads } from '../../../web/lib/table/csv.ts'
import { humanizeField, toParameterLabel } from '../../../web/lib/table/labels.ts'
import { toShownRecords, toSourceRecords } from '../../../web/lib/table/records.ts'
import { groupBySubject, OTHER_SUBJECT } from '../../../web/lib/table/subjects.ts'
import { listQueryFacts } from '../stability/queries.ts'

interface Operation {
  readonly operationId: string
  readonly parameters: readonly { readonly name: string; readonly schema: Schema }[]
  readonly responses: { 200: { content: { 'application/json'?: { schema: Schema } } } }
}

const { paths } = buildOpenApiDocument() as { paths: Record<string, { get?: Operation }> }
const queries = Object.values(paths).flatMap(({ get }) => {
  const properties = get?.responses[200].content['application/json']?.schema.properties
  if (!get || !properties) return []
  // The columns of a SQL result depend on the statement.
  const lists = Object.values(properties).filter(
    ({ items }) => items?.properties && get.operationId !== 'query',
  )
  return [{ name: get.operationId, parameters: get.parameters, lists }]
})
const getList = (name: string) => queries.find((query) => query.name === name)!.lists[0]!
const listViews = (list: Schema) => [list['x-columns'] ?? [], ...Object.values(list['x-views'] ?? {})]

/** The column heads that the CLI prints. */
const cliHeads = [...(await listQueryFacts()).join('\n').matchAll(/^column ([\w-]+)(?: \w+)?: (.+)$/gm)].map(
  ([, query, head]) => ({ query, head }),
)

describe.each(queries)('$name', ({ name, parameters, lists }) => {
  it("publishes the CLI's columns, each with a field of its records", () => {
    for (const list of lists) {
      const { properties = {}, additionalProperties } = list.items!
      const known = [...Object.keys(properties), ...(additionalProperties ? ['counter', 'value'] : [])]
      for (const columns of listViews(list)) {
        expect(columns).not.toEqual([])
        const used = columns.flatMap(({ field, parts = [], span = [] }) => [field, ...parts, ...span])
        expect(known).toEqual(expect.arrayContaining(used))
      }
      const flags = parameters.filter(({ schema }) => schema.type === 'boolean').map((flag) => flag.name)
      // Servers have no history to explain a failure with.
      if (name !== 'check-cluster')
        expect(flags).toEqual(expect.arrayContaining(Object.keys(list['x-views'] ?? {})))
    }
    const titles = lists.flatMap(listViews).flatMap((columns) => columns.map(({ title }) => title))
    const heads = cliHeads.filter(({ query }) => query === name).map(({ head }) => head)
    expect(titles).toEqual(expect.arrayContaining(heads))
  })

  it('has distinct headings and labels, none of them a JSON key', () => {
    const isRaw = (label: string) => /_|^[a-z]+[A-Z]|\b(Asn|Vrf|Mtu|Vni|Mac|Ip|Vlan|Vtep|Ipv\d)\b/.test(label)
    for (const list of lists)
      for (const view of ['', ...Object.keys(list['x-views'] ?? {})]) {
        const fields = describeFields(list, { [view]: 'true' })
        const columns = toTableColumns(fields, omitRedundant(fields, Object.keys(fields)))
        const headings = [...columns.values()].map(({ heading }) => heading)
        expect(
          headings.filter((heading, i) => isRaw(heading) || headings.indexOf(heading) < i),
          view,
        ).toEqual([])
      }
    const labels = parameters.map(({ name, schema }) => toParameterLabel(name, schema.type === 'boolean'))
    expect(labels.filter((label, i) => isRaw(label) || labels.indexOf(label) < i)).toEqual([])
  })
})

it('lists every query under exactly one subject, and an unknown one under Other', () => {
  const names = queries.map(({ name }) => name).filter((name) => !name.startsWith('check-'))
  const groups = groupBySubject([...names, 'future'])
  expect(groups.at(-1)).toEqual([OTHER_SUBJECT, ['future']])
  expect(
    groups
      .slice(0, -1)
      .flatMap(([, members]) => members)
      .sort(),
  ).toEqual(names.sort())
})

it.each([
  ['peerAsn', 'Peer ASN'],
  ['remoteVteps', 'Remote VTEPs'],
  ['ipv6Disabled', 'IPv6 Disabled'],
  ['rx_errs', 'RX Errors'],
  ['in-sync', 'In Sync'],
  ['constructor', 'Constructor'],
])('words %s as %s', (field, label) => expect(humanizeField(field)).toBe(label))

const NOW_SECONDS = 1_795_446_000

/** Returns the cells of each row by heading. */
function render(query: string, records: readonly ApiRow[], params = {}) {
  const fields = describeFields(getList(query), params)
  const shown = toShownRecords(getList(query), records)
  const headers = omitRedundant(fields, listColumns(fields, shown))
  const headings = [...toTableColumns(fields, headers).values()].map(({ heading }) => heading)
  const times = { now: NOW_SECONDS * 1000, formatTime: (time: number) => new Date(time).toISOString() }
  return buildLazyRows(fields, headers, shown, times).map((row) => ({
    cells: Object.fromEntries(headings.map((heading, i) => [heading, row(i)])),
    texts: Object.fromEntries(headings.map((heading, i) => [heading, row(i).text])),
    level: findRowLevel(row),
  }))
}

const session = {
  hostname: 'leaf01',
  vrf: 'default',
  peerName: 'swp51',
  pfxRx: '5/-/16',
  holdTime: 180,
  lastReset: NOW_SECONDS - 90,
  peerHostname: 'spine01',
  asn: 65101,
  peerAsn: 65020,
  state: 'established',
  reason: null,
  neighbor: 'swp51(spine01)',
  lastChanged: NOW_SECONDS - 5,
}
const failed = { ...session, hostname: 'leaf02', state: 'failed', reason: 'Interface down', pfxRx: '-' }

describe('cells', () => {
  it("shows a BGP session with the CLI's columns first, and marks a failed one", () => {
    const [good, bad] = render('bgp', [session, failed])
    expect(Object.entries(bad!.texts)).toEqual(
      Object.entries({
        Hostname: 'leaf02',
        Neighbor: 'swp51(spine01)',
        VRF: 'default',
        ASN: '65101',
        'Peer ASN': '65020',
        State: 'failed',
        Reason: 'Interface down',
        PfxRx: '-',
        'Last Changed': '5s ago',
        'Peer Hostname': 'spine01',
        'Peer Name': 'swp51',
        'Hold Time': '3m',
        'Last Reset': '1m:30s ago',
      }),
    )
    expect([good!.level, good!.cells.State!.level, bad!.level]).toEqual([undefined, 'good', 'bad'])
    expect(bad!.cells['Last Changed']!.time).toBe((NOW_SECONDS - 5) * 1000)
  })

  it('never shows a stale row as good', () => {
    const [stale] = render('bgp', [{ ...session, current: false }])
    expect([stale!.level, stale!.cells.State!.level, stale!.texts.Current]).toEqual([
      'unknown',
      'unknown',
      'no',
    ])
    const agent = {
      status: 'Rotten',
      ntpSync: 'yes',
      sysUptime: NOW_SECONDS - 660,
      lastChanged: NOW_SECONDS - 600,
    }
    const [rotten] = render('agents', [agent])
    expect([rotten!.cells['NTP Sync']!.level, rotten!.texts['Sys Uptime']]).toEqual(['unknown', '1m:0s'])
  })

  it('survives a time that no date can hold', () => {
    const [{ time }] = Object.values(render('services', [{ since: 1e15 }])[0]!.cells) as [{ time?: number }]
    expect(time).toBeUndefined()
  })

  it('tells a failed link from one that is shut down', () => {
    const rows = render(
      'interfaces',
      ['up', 'down'].map((adminState) => ({ state: 'down', adminState })),
    )
    expect(rows.map(({ level, cells }) => [level, cells.State!.level])).toEqual([
      ['bad', 'bad'],
      [undefined, 'unused'],
    ])
  })

  it('marks an MLAG pair that is up, but has lost its backup link or a bond', () => {
    const pair = { peerRole: 'primary', state: 'up', backup: 'up', dual: ['bond1'], single: [], down: [] }
    const faults = [{}, { backup: 'down' }, { single: ['bond2'] }, { down: ['bond2 conflicted'] }]
    const rows = render(
      'mlag',
      faults.map((fault) => ({ ...pair, ...fault })),
    )
    expect(rows.map(({ level }) => level)).toEqual([undefined, 'bad', 'warning', 'bad'])
    expect(Object.keys(rows[3]!.texts).slice(-3)).toEqual(['Down', 'Single', 'Peer Role'])
    expect(render('evpn', [{ inKernel: true, duplicates: ['10.1.1.1'] }])[0]!.level).toBe('bad')
  })

  it('links both ends of a cable to their ports, and an alert to its page', () => {
    const [cable] = render('lldp', [
      { hostname: 'a', interface: 'swp1', peerHostname: 'b', peerInterface: 'swp2' },
    ])
    expect(cable!.cells.Interface!.link).toEqual({
      path: '/node',
      params: { hostname: 'a', interface: 'swp1' },
    })
    expect(cable!.cells['Peer Interface']!.link?.params).toEqual({ hostname: 'b', interface: 'swp2' })
    expect(render('alerts', [{ id: '7' }])[0]!.cells.ID!.link).toEqual({ path: '/alerts/7' })
  })

  it.each([
    ['probes', { lossPercent: 5, rttMs: 2, loss: '5%', rtt: '<2 ms' }, { Loss: '5%', RTT: '<2 ms' }],
    ['flows', { availabilityPercent: 99.988 }, { Availability: '99.988%' }],
    [
      'interface-utilization',
      { rxUtil: 12.345, speedMbps: 25_000, seconds: 15.02 },
      { 'RX Util': '12.3%', 'Port Speed': '25G', Over: '15s' },
    ],
    [
      'interface-stats',
      { rxBitsPerSecond: 12_345, firstSample: 100, lastSample: 400 },
      { 'RX Rate': '12.3 kbit/s', Over: '5m:0s' },
    ],
    ['dom', { value: 0.5, unit: 'mW' }, { Value: '0.5 mW (-3.01 dBm)' }],
    ['retention', { days: 30, bytes: 2 ** 30 }, { 'Kept For': '30d', Size: '1.0 GiB' }],
    ['filters', { interface: null, dropped: 100 }, { Interface: 'all', Dropped: '100+' }],
    ['ip-routes', { type: 'blackhole', nexthops: [] }, { Nexthops: 'blackhole' }],
    ['tca', { scope: { hostname: '*', ifname: 'swp1' } }, { Scope: 'Hostname: *, Interface: swp1' }],
    [
      'alerts',
      { since: 100, resolvedAt: 160, cause: { hostname: 'a', text: 'mtu', time: 1 } },
      { Lasted: '1m:0s', Cause: 'a: mtu' },
    ],
    [
      'agents',
      { unreadable: [{ table: 'bgp', since: NOW_SECONDS - 3 }] },
      { Unreadable: 'Table: bgp, Since: 3s ago' },
    ],
  ])('words the values of %s as the CLI does', (query, record, texts) => {
    expect(render(query, [record])[0]!.texts).toMatchObject(texts)
  })

  it('shows the fields of a changed row, and no status for a removed one', () => {
    const before = { interface: 'swp1', state: 'up', mtu: 1500 }
    const after = { interface: 'swp1', state: 'down', mtu: 1500 }
    const changes = [
      { hostname: 'a', interface: 'swp1', dbState: 'Update', before, after },
      { hostname: 'a', interface: 'swp1', dbState: 'Del', before, after: null },
    ]
    const [updated, removed] = render('interfaces', changes, { changes: 'true' })
    expect(updated!.texts).toEqual({
      Hostname: 'a',
      Interface: 'swp1',
      State: 'down',
      'Changed Fields': 'State: up -> down',
      'DB State': 'Update',
      MTU: '1500',
    })
    expect([removed!.texts.State, removed!.cells.State!.level]).toEqual(['up', undefined])
  })

  it("shows a row for each of a driver's counters", () => {
    const records = [{ hostname: 'a', interface: 'swp1', rx_bytes: 7, rx_drops: 0 }]
    expect(render('ethtool-stats', records).map(({ texts }) => Object.values(texts).join(' '))).toEqual([
      'a swp1 rx_bytes 7',
      'a swp1 rx_drops 0',
    ])
    expect(toSourceRecords(toShownRecords(getList('ethtool-stats'), records))).toEqual(records)
  })
})

describe('the CSV export', () => {
  const toCsv = (query: string, records: readonly ApiRow[], selected: readonly string[] = []) => {
    const fields = getList(query).items!.properties!
    return formatTableCsv(fields, listCsvHeads(fields, records, selected), records)
      .replaceAll('"', '')
      .split('\r\n')
  }

  it('has the released heads, order and values', () => {
    const constants = 'default,swp51,180,1795445910,spine01,65101,65020,swp51(spine01),2026-11-23T14:59:55Z'
    expect(toCsv('bgp', [session, failed])).toEqual([
      'hostname,state,pfxRx,reason,vrf,peerName,holdTime,lastReset,peerHostname,asn,peerAsn,neighbor,lastChanged',
      `leaf01,established,5/-/16,,${constants}`,
      `leaf02,failed,,Interface down,${constants}`,
      '',
    ])
    expect(toCsv('changes', [{ change: 'new: up', dbState: 'Add', after: { mtu: 1 } }])[1]).toBe(
      'new: up,Add,{mtu:1}',
    )
  })

  it('keeps that order for selected columns', () => {
    expect(toCsv('bgp', [session], ['asn', 'state', 'nonsense'])).toEqual([
      'state,asn',
      'established,65101',
      '',
    ])
  })
})
