import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { formatSiUnits } from '../../../src/base/text/format/units.ts'
import { queryWarnings } from '../../../src/protocol/messages/query-warnings.ts'
import { LocalHistory } from '../../../src/query/core/time-range.ts'
import { executeQuery } from '../../../src/query/service/registry.ts'
import { entryToLineProtocol } from '../../../src/stats/influx/line-protocol.ts'
import { InfluxStore } from '../../../src/stats/influx/store.ts'
import { createNameFilter } from '../../../src/tables/core/filters.ts'
import { hasInflux, needsInflux, TestInflux } from '../../support/influx.ts'
import { agent, FakeReader, stored } from '../../support/query/fake-reader.ts'
import { createFakeSamples } from '../../support/query/fake-samples.ts'

const now = Date.now()
let influx: TestInflux
let database: InfluxStore

beforeAll(async () => {
  influx = new TestInflux()
  await influx.start()
  database = new InfluxStore(influx.place)
})
afterAll(() => influx?.remove())

let agents = [agent('leaf01', {}, { stats: true }), agent('spine01', {}, { stats: false })]

const links = ['swp2', 'swp10', 'swp11'].map((port) => stored('leaf01', { interface: port }))

const unused = () => Promise.reject(new Error('not expected to be called'))

/** Returns the output of the query. `end` is the time of the newest stream entry. */
async function runQuery(
  args: Record<string, string | true>,
  hostname?: string,
  end?: number,
  markerTime = now,
  question = 'interface-stats',
) {
  const health = { markerTime, writableSince: now - 1e9 }
  const reader = Object.assign(new FakeReader(agents, { link: links }, health), { statsEnd: async () => end })
  const request = { question, args, ...(hostname ? { hostname } : {}) }
  const { body, warnings } = await executeQuery(
    request,
    {
      store: reader,
      history: new LocalHistory('/nowhere', 'ts01'),
      statistics: database,
      acceptances: async () => [],
      thresholds: unused,
      samples: createFakeSamples(),
      audit: unused,
      servers: unused,
      blueprint: unused,
      customChecks: unused,
      storedLabels: unused,
      devices: unused,
      snapshots: unused,
      plannedChanges: unused,
    },
    now,
  )
  return [...(args.json ? [] : warnings.map((note) => `${queryWarnings.format(note)}\n`)), body].join('')
}

describe('show interface-stats', () => {
  beforeEach(needsInflux)

  it('reports the missing database before netq-stats-pushd has created it', async () => {
    await expect(runQuery({})).rejects.toThrow(
      /^cannot read interface statistics on this server: InfluxDB .* database not found: netq \(check the netq-influxdb and netq-stats-pushd services\)$/,
    )
  })

  it('shows rates and totals per host, in natural order', async () => {
    await database.ensureDatabase(30)
    const sample = (host: string, port: string, secondsAgo: number, counters: string) =>
      entryToLineProtocol({
        id: '',
        host,
        time: String(now - secondsAgo * 1000),
        lines: `${port}\t{${counters}}`,
      })
    await database.write([
      // This sample is in another shard, which must not count the interface twice.
      ...sample('leaf01', 'swp10', 25 * 3600, '"rx_bytes":0'),
      ...sample('leaf01', 'swp10', 7200, '"rx_bytes":1'),
      ...sample('leaf01', 'swp10', 60, '"rx_bytes":1000,"tx_bytes":5'),
      ...sample('leaf01', 'swp10', 0, '"rx_bytes":7501000,"tx_bytes":5,"rx_packets":6000,"rx_drop":3'),
      ...sample('leaf01', 'swp2', 0, '"rx_bytes":7'),
      ...sample('spine01', 'swp1', 30, '"tx_bytes":10'),
      ...sample('spine01', 'swp1', 0, '"tx_bytes":85'),
    ])
    expect(await runQuery({})).toBe(
      `Matching interface-stats records:
Hostname    Interface    RX Rate     TX Rate    RX Bytes    TX Bytes    RX Packets    TX Packets    RX Multicast    Over
----------  -----------  ----------  ---------  ----------  ----------  ------------  ------------  --------------  ------
leaf01      swp2         -           -          0           0           0             0             0               0s
leaf01      swp10        1.0 Mbit/s  0 bit/s    7500000     0           6000          0             0               1m:0s
spine01     swp1         0 bit/s     20 bit/s   0           75          0             0             0               30s
`,
    )
  })

  it('shows the errors and drops of one interface, for a range given in either order', async () => {
    const args = { interface: 'swp10', errors: true } as const
    const text = await runQuery(
      { ...args, between: true, 'text-time': 'now', 'text-endtime': '3h' },
      'leaf01',
    )
    const [, headers, , row] = text.split('\n')
    expect(headers!.split(/ {2,}/)).toEqual([
      ...['Hostname', 'Interface', 'RX Errors', 'RX Drops', 'RX Frame'],
      ...['TX Errors', 'TX Drops', 'TX Carrier', 'TX Colls', 'Over'],
    ])
    expect(row!.split(/ {2,}/)).toEqual(['leaf01', 'swp10', '0', '3', '0', '0', '0', '0', '0', '2h:0m:0s'])
  })

  it('prints JSON', async () => {
    const { 'interface-stats': records } = JSON.parse(await runQuery({ interface: 'swp10', json: true }))
    expect(records).toEqual([
      expect.objectContaining({
        hostname: 'leaf01',
        interface: 'swp10',
        rxBitsPerSecond: 1_000_000,
        rx_bytes: 7_500_000,
        rx_drop: 3,
        samples: 2,
        lastSample: now / 1000,
      }),
    ])
  })

  it('joins the statistics to other tables in SQL', async () => {
    const sql = `select s.hostname, s.interface, rx_drop, samples from interface_stats s
      join link l on l.hostname = s.hostname and l.interface = s.interface where rx_bytes > 0`
    const { body } = await executeQuery(
      { question: 'query', args: { sql, csv: true } },
      {
        store: new FakeReader(agents, { link: links }),
        history: new LocalHistory('/nowhere', 'ts01'),
        statistics: database,
        samples: createFakeSamples(),
        audit: unused,
        servers: unused,
        blueprint: unused,
        customChecks: unused,
        storedLabels: unused,
        devices: unused,
        snapshots: unused,
        plannedChanges: unused,
        acceptances: unused,
        thresholds: unused,
      },
      now,
    )
    expect(body).toBe('hostname,interface,rx_drop,samples\nleaf01,swp10,3,2\n')
  })

  it('explains empty and stale results with warnings', async () => {
    expect(await runQuery({}, 'leaf9')).toBe(
      'UNKNOWN: no agent named leaf9 has ever reported to these servers.\nNo matching interface-stats records found\n',
    )
    expect(await runQuery({}, 'spine*')).toMatch(
      /^OFF: spine\* is not collecting interface statistics\. To enable them, run netq config add stats/,
    )
    const empty = 'No matching interface-stats records found\n'
    expect(await runQuery({ interface: 'swp99' })).toBe(
      `UNKNOWN: interface swp99 was not found on the selected hosts; known values: swp2, swp10, swp11.\n${empty}`,
    )
    expect(await runQuery({ interface: 'swp[89]*' }, 'leaf*')).toMatch(/^UNKNOWN: interface swp\[89\]\*/)
    // The interface exists but has no samples in the range.
    expect(await runQuery({ interface: 'swp11' })).toBe(empty)
    // A host that has reported no interfaces yet cannot be said to lack one.
    expect(await runQuery({ interface: 'swp99' }, 'spine01')).not.toContain('UNKNOWN')
    await database.saveCheckpoint({ id: `${now - 3_600_000}-0`, replid: 'x' })
    expect(await runQuery({}, undefined, now)).toMatch(
      /^BEHIND: netq-stats-pushd has not yet written the last 1h:0m:0s of samples to this server's InfluxDB\./,
    )
    expect(await runQuery({}, undefined, now - 3_600_000)).toMatch(/^Matching/)
    expect(await runQuery({}, undefined, now, now - 60_000)).toMatch(/^STALE: .*\nMatching/)
  })

  it('rejects invalid time ranges', async () => {
    const between = (from: string, to: string) => runQuery({ 'text-time': from, 'text-endtime': to })
    await expect(between('now', 'soon')).rejects.toThrow(/^Invalid time "soon"\. Expected now, /)
    await expect(between('5000w', 'now')).rejects.toThrow(/about \d+ samples from 3 interfaces/)
    await expect(between('9998-01-01', '9998-01-02')).rejects.toThrow(
      /^Invalid time range: both times are in the future \(the server time is \S+Z\)$/,
    )
    await expect(between('5m', '300s')).rejects.toThrow('the start and end are the same')
  })
})

it.each([
  [0, '0 bit/s'],
  [999, '999 bit/s'],
  [1000, '1.0 kbit/s'],
  [999_949, '999.9 kbit/s'],
  [999_960, '1.0 Mbit/s'],
  [12_345_678_901, '12.3 Gbit/s'],
])('formats %d bits per second as %s', (bits, text) => {
  expect(formatSiUnits(bits, 'bit/s')).toBe(text)
})

describe('with a host that has too many interfaces to query', () => {
  const between = { between: true, 'text-time': '1d', 'text-endtime': 'now' } as const
  const run = (question: string, args: Record<string, string | true>, hostname?: string) =>
    runQuery(args, hostname, undefined, now, question)
  const listPorts = (text: string) =>
    [...text.matchAll(/^(\w+\d) +(\S+)/gm)].map(([, ...key]) => key.join(' '))

  beforeEach(needsInflux)
  beforeAll(async () => {
    if (!hasInflux) return
    agents = [...agents, ...['big01', 'leaf02'].map((name) => agent(name, {}, { stats: true }))]
    const lines = Array.from({ length: 200 }, (_, i) => `eth${i}\t{}`).join('\n')
    // 1 Mbit/s and a drop per sample, for 2 minutes before and after a silence of 4.
    const ticks = Array.from({ length: 33 }, (_, i) => i).filter((i) => i <= 8 || i >= 24)
    await database.writeEntries([
      { id: '', host: 'big01', time: String(now), lines },
      ...ticks.map((i) => ({
        id: '',
        host: 'leaf02',
        time: String(now - (32 - i) * 15_000),
        lines: `swp1.10\t{"rx_bytes":${i * 1_875_000},"rx_drop":${i}}`,
      })),
    ])
  })

  it('reads only the hosts and interfaces that a pattern selects', async () => {
    await expect(runQuery(between)).rejects.toThrow(/samples from 204 interfaces/)
    expect(listPorts(await runQuery(between, 'leaf*'))).toEqual([
      'leaf01 swp2',
      'leaf01 swp10',
      'leaf02 swp1.10',
    ])
    expect(listPorts(await runQuery({ ...between, interface: 'swp1.*' }))).toEqual(['leaf02 swp1.10'])
    expect(await runQuery(between, 'laef01')).toMatch(/^UNKNOWN: no agent named laef01/)
  })

  it('takes a filter of 10,000 hosts', async () => {
    const hostnames = [...Array.from({ length: 10_000 }, (_, i) => `rack${i}.example.net`), 'leaf02']
    const usages = await database.readUsage({ from: now - 60_000, to: now + 1 }, { hostnames })
    expect(usages.map(({ hostname }) => hostname)).toEqual(['leaf02'])
  })

  it('reads only the hosts and interfaces that SQL selects', async () => {
    const select = (where: string, hostname?: string) =>
      run(
        'query',
        { ...between, csv: true, sql: `select count(*) n from interface_stats ${where}` },
        hostname,
      )
    await expect(select('')).rejects.toThrow(/samples from 204 interfaces/)
    expect(await select('', 'leaf*')).toMatch(/(^|\n)n\n3\n$/)
    expect(await select("where hostname in ('leaf02', 'spine01')")).toMatch(/(^|\n)n\n2\n$/)
    expect(await select("where interface like 'SWP1%'")).toMatch(/(^|\n)n\n3\n$/)
  })

  it('show interface-rates has a row for each step, and leaves a gap empty', async () => {
    const args = { ...between, 'text-time': '8m', span: '2m' }
    const rows = (await run('interface-rates', args, 'leaf02')).trim().split('\n').slice(3)
    const busy = ['1.0 Mbit/s', '0 bit/s', '0', '0', '0', '0', '0.0667', '0']
    const gap = busy.map(() => '-')
    expect(rows.map((row) => row.split(/ {2,}/).slice(3))).toEqual([busy, gap, gap, busy])
    const json = JSON.parse(await run('interface-rates', { ...args, json: true }, 'leaf02'))
    expect(json).toMatchObject({ stepSeconds: 120, to: now / 1000 })
    expect(json['interface-rates'].slice(0, 2)).toMatchObject([
      { interface: 'swp1.10', time: (now - 480_000) / 1000, rxBitsPerSecond: 1e6, coveredSeconds: 120 },
      { time: (now - 360_000) / 1000, rxBitsPerSecond: null, coveredSeconds: 0 },
    ])
    expect(
      JSON.parse(await run('interface-rates', { json: true }, 'leaf02'))['interface-rates'],
    ).toHaveLength(60)
  })

  it('show interface-rates limits the step, the points and the samples', async () => {
    for (const span of ['10s', 'soon'])
      await expect(run('interface-rates', { span })).rejects.toThrow(/^The step must be .* at least 30s/)
    await expect(run('interface-rates', { span: '30s' }, 'big01')).rejects.toThrow(/24000 points/)
    await expect(run('interface-rates', between, 'big01')).rejects.toThrow(/samples from 200 interfaces/)
  })
})

it.each(['Ethernet1/1', 'xe-0/0/0:1', 'Slot: 0 Port: 1', 'a,b=(c) [1] "100%" \\'])(
  'keeps the port name %s of a polled device, also on the way to another server',
  async (port) => {
    needsInflux()
    await database.ensureDatabase(30)
    const time = now - 10 * 24 * 3_600_000
    const range = { from: time - 1000, to: time + 1000 }
    const lines = `${port}\t{"rx_bytes":5}`
    expect(await database.writeEntries([{ id: '', host: 'fw1', time: `${time}`, lines }])).toBeUndefined()
    const filter = {
      hostnames: ['fw1'],
      matchesInterface: createNameFilter({ interface: port }, 'interface'),
    }
    expect(await database.readSamples(range, filter)).toMatchObject([{ interface: port }])
    expect(await database.readPoints(range)).toContain(
      entryToLineProtocol({ id: '', host: 'fw1', time: `${time}`, lines })[0],
    )
  },
)
