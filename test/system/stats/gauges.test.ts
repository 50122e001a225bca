import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { createServer } from 'node:http'
import { dirname } from 'node:path'
import { json } from 'node:stream/consumers'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest'
import type { OpenApiDocument } from '../../../scripts/docs/rest-api.ts'
import { peerRequestSchemas, peerResponseSchemas } from '../../../src/protocol/cluster/peer.ts'
import type { ResourceSample } from '../../../src/protocol/stats/samples.ts'
import { buildOpenApiDocument } from '../../../src/query/rest/openapi.ts'
import { getRestRoutes } from '../../../src/query/rest/routes.ts'
import { StatsBackfill } from '../../../src/stats/backfill.ts'
import { MAX_INTERFACES_PER_HOST } from '../../../src/stats/cardinality-limit.ts'
import { GaugeReader, GaugeRecorder } from '../../../src/stats/gauge-recorder.ts'
import { InfluxStore } from '../../../src/stats/influx/store.ts'
import { createStatsPeers, handleStatsPeerRequest } from '../../../src/stats/peer-client.ts'
import type { QueryArguments } from '../../../src/tables/core/table.ts'
import { hasInflux, needsInflux, TestInflux } from '../../support/influx.ts'
import { agent, FakeReader, show } from '../../support/query/fake-reader.ts'
import { createFakeSamples } from '../../support/query/fake-samples.ts'
import { startThresholdStore, type ThresholdStore } from '../../support/threshold-store.ts'

/* Samples go through a real Redis into two real InfluxDBs. The second server misses some of them. */

const MINUTE = 60_000
/** Not a multiple of any step, so that steps must be aligned with the range. */
const END = Math.floor(Date.now() / MINUTE) * MINUTE - MINUTE + 7001
const START = END - 8 * MINUTE
const ODD_MOUNT = '/mnt/a b,c="é"\\'
const RANGE = { between: true, 'text-time': '8m', 'text-endtime': 'now', span: '2m' } as const

const logged: string[] = []
const log = { debug() {}, info() {}, warning: (text: string) => void logged.push(text), error() {} }
const influxes: TestInflux[] = []
let databases: InfluxStore[]
let recorders: GaugeRecorder[]
let redis: ThresholdStore
let reader: GaugeReader

const buildResources = (cpuPercent: number | undefined): ResourceSample => ({
  cpuPercent,
  memoryPercent: 25,
  memoryTotalBytes: 2 ** 32,
  memoryUsedBytes: 2 ** 30,
  services: [],
  disks: [
    { name: '/dev/sda1', mountPoint: ODD_MOUNT, totalBytes: 2 ** 33, usedBytes: 2 ** 31, percent: 26.3 },
  ],
})

beforeEach(needsInflux)
beforeAll(async () => {
  if (!hasInflux) return
  influxes.push(new TestInflux(), new TestInflux())
  ;[redis] = await Promise.all([startThresholdStore(), ...influxes.map((influx) => influx.start())])
  databases = influxes.map(({ place }) => new InfluxStore(place))
  await Promise.all(databases.map((database) => database.ensureDatabase(2)))
  reader = new GaugeReader(redis.paths)
  recorders = databases.map(({ gauges }) => new GaugeRecorder({ reader, store: gauges, onGap() {}, log }))
  const leaf = await redis.addAgent('leaf01')
  // The agent is silent in the second step, and cannot measure its CPU in the third.
  const samples = [
    [0, 10],
    [15, 30],
    [250, undefined],
    [400, 5],
    [415, 7],
  ] as const
  for (const [seconds, cpu] of samples) {
    const time = START + seconds * 1000
    await leaf.send('resources', time, buildResources(cpu))
    const module = { rxPower: { values: [0.5, (cpu ?? 0) / 100] }, temperature: { values: [-3.5] } }
    await leaf.send(
      'optics',
      time,
      new Map([
        ['swp1', module],
        ['port 2', { voltage: { values: [3.3] } }],
      ]),
    )
    await recorders[0]!.step()
    if (seconds === 0) {
      await recorders[1]!.step()
      await databases[1]!.gauges.closeGap(time)
    }
  }
  await recorders[1]!.step()
})
afterAll(async () => {
  reader?.close()
  await Promise.all([redis?.stop(), ...influxes.map((influx) => influx.remove())])
})

async function run(question: string, args: QueryArguments, { at = END, latest = 0, isPast = false } = {}) {
  const health = { markerTime: at, writableSince: 0, ...(isPast && { past: { at, server: 'ts01' } }) }
  const store = new FakeReader([agent('leaf01', { seen: at })], {}, health)
  const samples = createFakeSamples({ resources: { leaf01: { time: latest, data: buildResources(1) } } })
  const sources = { statistics: databases[0]!, samples }
  const { body, warnings } = await show({ question, args }, store, at, undefined, [], undefined, sources)
  const rows = body
    .split('\n')
    .slice(3, -1)
    .map((line) => line.split(/ {2,}/))
  return { body, rows, codes: warnings.map(({ code }) => code) }
}

test('show resource-series summarizes each step, and leaves those without a value empty', async () => {
  const { rows, codes } = await run('resource-series', { ...RANGE, cpu: true })
  expect(rows.map((row) => row.slice(4).join(' '))).toEqual([
    '20.0% 10.0% 30.0%',
    '- - -',
    '- - -',
    '6.0% 5.0% 7.0%',
  ])
  expect(codes).toEqual([])
  const result = JSON.parse((await run('resource-series', { ...RANGE, json: true })).body)
  expect(result).toMatchObject({ stepSeconds: 120, from: START / 1000, to: END / 1000 })
  expect(result['resource-series'].slice(8)).toMatchObject(
    [26.3, null, 26.3, 26.3].map((average, i) => ({
      resource: 'disk',
      diskName: '/dev/sda1',
      mountPoint: ODD_MOUNT,
      time: (START + i * 2 * MINUTE) / 1000,
      average,
    })),
  )
})

test('show dom-series has a series for each module, type and lane', async () => {
  const listFirstSteps = async (args: QueryArguments) =>
    (await run('dom-series', { ...RANGE, ...args })).rows
      .filter((_, i) => i % 4 === 0)
      .map((row) => [...row.slice(1, 4), row[5]].join(' | '))
  const all = [
    'port 2 | module_voltage | - | 3.3 V',
    'swp1 | laser_rx_power | 1 | 0.5 mW (-3.01 dBm)',
    'swp1 | laser_rx_power | 2 | 0.2 mW (-6.99 dBm)',
    'swp1 | module_temp | - | -3.5 °C',
  ]
  expect(await listFirstSteps({})).toEqual(all)
  expect(await listFirstSteps({ interface: 'port 2' })).toEqual([all[0]])
  expect(await listFirstSteps({ module_temp: true })).toEqual([all[3]])
  expect(await run('dom-series', { laser_bias_current: true })).toMatchObject({
    rows: [],
    codes: ['no-recorded-samples'],
  })
})

test.for(['resource-series', 'dom-series'])('the OpenAPI document describes %s', async (question) => {
  const { paths, components } = buildOpenApiDocument() as OpenApiDocument
  const { schema } = paths[`/api/v1/${question}`]!.get!.responses[200].content['application/json']!
  const isValid = new Ajv2020({ strict: false, validateFormats: false }).compile({ ...schema, components })
  const result = JSON.parse((await run(question, { ...RANGE, json: true })).body)
  expect(isValid(result), JSON.stringify(isValid.errors)).toBe(true)
  const { name, fields } = getRestRoutes().get(question)!.records
  expect(Object.keys(result[name][0]).sort()).toEqual(Object.keys(fields).sort())
})

test('warns if the database lacks the latest samples', async () => {
  expect((await run('resource-series', RANGE, { latest: END })).codes).toEqual(['samples-late'])
})

test('limits the step, the points and the samples', async () => {
  await expect(run('dom-series', { span: '1m' })).rejects.toThrow(/at least 120s/)
  await expect(run('resource-series', { ...RANGE, 'text-time': '30d', span: '30s' })).rejects.toThrow(
    /86400 points/,
  )
  await expect(run('dom-series', { ...RANGE, 'text-time': '90d', span: '1d' })).rejects.toThrow(
    /about 259200 samples/,
  )
})

test('show resource-util around shows the last sample before that time, unless it is old', async () => {
  const { rows } = await run('resource-util', {}, { at: START + 20_000, isPast: true })
  expect(rows).toEqual([['leaf01', '30.0%', '25.0%', '/dev/sda1', '8.0 GiB', '2.0 GiB', '26.3%', '5s']])
  const inGap = await run('resource-util', {}, { at: START + 3 * MINUTE, isPast: true })
  expect(inGap).toMatchObject({ rows: [], codes: expect.arrayContaining(['samples-missing']) })
})

/** Serves the first database through a fake cts-auth, which applies the peer schemas. */
async function startFakeRelay() {
  const socket = `${redis.paths.ctsAuthSocket}.relay`
  const server = createServer(async (request, response) => {
    const query = peerRequestSchemas.stats.parse(await json(request))
    const result = await handleStatsPeerRequest(databases[0]!, query)
    response.writeHead(200, { 'content-type': 'application/json' })
    response.end(JSON.stringify(peerResponseSchemas.stats.parse(result)))
  })
  mkdirSync(dirname(socket), { recursive: true })
  await once(server.listen(socket), 'listening')
  onTestFinished(() => void server.close())
  return { ...createStatsPeers(socket, 'gauges'), list: async () => ['10.0.0.5'] }
}

test('backfills an interruption from a peer', async () => {
  const [complete, store] = databases.map(({ gauges }) => gauges)
  const range = { from: START, to: END }
  expect(await store!.readPoints(range)).toHaveLength(2 * 4)
  const [gap] = await store!.listGaps()
  expect([await store!.readGapStart!(gap!), gap]).toEqual([START, START + 415_000])
  const backfill = new StatsBackfill({
    store: store!,
    peers: await startFakeRelay(),
    retentionDays: 2,
    log,
  })
  await backfill.step(new AbortController().signal)
  expect(await store!.readPoints(range)).toHaveLength(5 * 4)
  expect(await store!.readPoints(range)).toEqual(await complete!.readPoints(range))
  expect(await store!.listGaps()).toEqual([])
})

test('does not count the disks toward the limits of another resource', async () => {
  const [disk] = buildResources(1).disks
  const disks = Array.from({ length: 100 }, (_, i) => ({ ...disk!, mountPoint: `/mnt/${i}` }))
  const { gauges } = databases[0]!
  await gauges.writeSamples([
    { kind: 'resources', hostname: 'leaf02', time: START, data: { ...buildResources(1), disks } },
  ])
  const steps = { from: END - 300 * MINUTE, to: END, stepMs: MINUTE, count: 300 }
  expect(await gauges.readResourceSeries(steps, ['leaf02'], 'cpu')).toMatchObject([{ resource: 'cpu' }])
  await expect(gauges.readResourceSeries(steps, ['leaf02'], 'disk')).rejects.toThrow(/30000 points/)
})

test('limits the series of one host', async () => {
  const rogue = await redis.addAgent('rogue')
  const ports = Array.from({ length: MAX_INTERFACES_PER_HOST + 5 }, (_, i) => [`p${i}`, {}] as const)
  await rogue.send('optics', END, new Map(ports))
  await recorders[1]!.step()
  expect(await databases[1]!.gauges.readPoints({ from: END, to: END + 1 })).toHaveLength(
    MAX_INTERFACES_PER_HOST,
  )
  expect(logged).toEqual([expect.stringMatching(/^rogue reported more than 2000 disks and modules/)])
})

test('records again after a sample from a clock that was a year ahead', async () => {
  const { gauges } = databases[0]!
  const future = END + 365 * 24 * 60 * MINUTE
  await gauges.saveProgress(future)
  const time = END + 1000
  const times = new Map([
    ['dead', future],
    ['leaf03', time],
  ])
  const fakeReader = {
    readTimes: async (kind) => (kind === 'resources' ? times : new Map()),
    readSamples: async (kind, hosts) =>
      hosts.map((hostname) => ({ kind, hostname, time: times.get(hostname), data: buildResources(1) })),
  }
  await new GaugeRecorder({ reader: fakeReader, store: gauges, onGap() {}, log }).step()
  expect(await gauges.readProgress()).toBe(time)
  expect([...(await gauges.readResourcesAt(time, ['leaf03'])).keys()]).toEqual(['leaf03'])
})
