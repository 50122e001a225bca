import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { toNodeList } from '../../../src/protocol/outages/node-list.ts'
import { OUTAGE_SERIES, type OutageState } from '../../../src/protocol/outages/outage.ts'
import { LocalHistory } from '../../../src/query/core/time-range.ts'
import { agent, FakeReader, HOUR, NOW, show, stored } from '../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../support/query/history-fixture.ts'

let fixture: HistoryFixture
let recent: OutageState
beforeEach(() => {
  fixture = new HistoryFixture(NOW - 48 * HOUR)
  recent = { outages: new Map(), gaps: new Map(), recordedUntil: NOW - 2000 }
})
afterEach(() => fixture.close())

const START = NOW - 3 * HOUR
const at = (time) => ({ time, uncertaintyMs: 1000 })
const createOutage = (id, start, end, overrides = {}) => ({
  id,
  start: at(start),
  ...(end && { end: at(end) }),
  hostname: 'spine01',
  title: 'spine01 drops 10.0.0.5/32',
  affected: toNodeList(['leaf03']),
  paths: [{ from: toNodeList(['leaf01']), to: toNodeList(['leaf03']) }],
  examplePath: { from: 'leaf01', to: '10.0.0.5', vrf: 'default' },
  ...overrides,
})
/** Writes a row, and deletes it as the notifier does. */
function archive(key, row, time) {
  fixture.observe(time + 1000, 'cluster', OUTAGE_SERIES.host, key, row)
  fixture.observe(time + HOUR / 4, 'cluster', OUTAGE_SERIES.host, key, undefined)
}
const addOutage = (id, start, end, overrides = {}) =>
  archive(`outage ${id}`, createOutage(id, start, end, overrides), end ?? start)
function query(args = {}, request = {}, history = fixture.history) {
  const agents = ['leaf01', 'leaf02', 'leaf03'].map((name) => agent(name))
  const address = [stored('leaf03', { address: '10.0.0.5/32', interface: 'lo', vrf: 'default' })]
  const store = new FakeReader(agents, { address })
  return show({ question: 'outages', args, ...request }, store, NOW, history, [], undefined, {
    outages: async () => recent,
  })
}
const queryJson = async (args = {}, ...rest) =>
  JSON.parse((await query({ ...args, json: true }, ...rest)).body)
const listIds = async (...args) => (await queryJson(...args)).outages.map(({ id }) => id)
const between = (from, to) => ({ 'text-time': from, 'text-endtime': to })

test('lists the outages of the history and of the store, newest first', async () => {
  addOutage('first1', START, START + 2100, {
    cause: { hostname: 'spine01', text: 'route: added', time: START },
  })
  recent.outages.set('later2', createOutage('later2', NOW - 90_000, undefined))
  expect((await query()).body).toMatchInlineSnapshot(`
    "Matching outages records:
    ID      Started                       Lasted           Affected    Summary
    ------  ----------------------------  ---------------  ----------  ------------------------------------------------------
    later2  2026-11-23T14:58:30.0Z ±1.0s  1m:30s, ongoing  leaf03      spine01 drops 10.0.0.5/32
    first1  2026-11-23T12:00:00.0Z ±1.0s  2.1s ±1.0s       leaf03      spine01 drops 10.0.0.5/32; cause: spine01 route: added
    "
  `)
})

test('a range within an outage has it with its end, and a range beside it has none', async () => {
  addOutage('long01', NOW - 10 * HOUR, NOW - 2 * HOUR)
  expect((await queryJson(between('6h', '5h'))).outages).toMatchObject([
    { state: 'ended', durationSeconds: 28_800 },
  ])
  expect(await listIds(between('12h', '11h'))).toEqual([])
  expect((await query(between('1h', 'now'))).body).toBe(
    'No matching outages records found\nThe record is complete from 2026-11-23T14:00:00Z to 2026-11-23T14:59:58Z.\n',
  )
})

test('a hostname selects by either end, and a shortened list may have any node', async () => {
  addOutage('pair01', START, START + 2000)
  addOutage('many02', START + HOUR, START + 2 * HOUR, {
    paths: [{ from: { names: ['a'], count: 90 }, to: toNodeList(['b']) }],
  })
  expect(await listIds({}, { hostname: 'leaf01' })).toEqual(['many02', 'pair01'])
  expect(await listIds({}, { hostname: 'leaf02' })).toEqual(['many02'])
  expect((await query({}, { hostname: 'laef01' })).warnings).toMatchObject([{ code: 'unknown-host' }])
})

describe('a time is unknown, and never called complete,', () => {
  async function expectUnknown(code, ...args) {
    const { body, warnings } = await query(...args)
    expect(body).toMatch(/^No matching outages records found\n\nUnknown periods:/)
    expect(warnings).toMatchObject([{ code: 'outages-unknown' }])
    expect((await queryJson(...args)).unknown).toMatchObject([{ code }])
  }

  test('before the history', () => expectUnknown('no-history', between('9d', '8d')))
  test('without a history', () => expectUnknown('no-history', {}, {}, new LocalHistory('/nowhere', 'ts01')))
  test('since the history stopped', () => {
    fixture.file.metadata.setCheckpoint({ ...fixture.file.metadata.readCheckpoint(), until: START })
    return expectUnknown('no-history')
  })
  test.each([undefined, START])('since the notifier stopped at %s', (time) => {
    recent.recordedUntil = time
    return expectUnknown('not-recorded')
  })
  test('while another node was silent', () => {
    archive(
      'outage-gap a',
      { start: START - HOUR, end: START, reason: 'no-data', nodes: toNodeList(['spine01']) },
      START,
    )
    return expectUnknown('no-data', {}, { hostname: 'leaf01' })
  })
})

describe('the time before the installation', () => {
  const FIRST_RECORD = NOW - 48 * HOUR + 20_000
  const addFirstRecord = (end) => archive('outage-gap first', { start: 0, end, reason: 'not-recorded' }, end)

  test('is unknown, but raises no warning', async () => {
    addFirstRecord(FIRST_RECORD)
    expect(await query(between('3d', 'now'))).toMatchObject({
      warnings: [],
      body: expect.stringMatching(/complete from 2026-11-21T15:00:20Z .*\n\n.* Earlier times are unknown/),
    })
    expect(await queryJson(between('3d', 'now'))).toMatchObject({
      recordedSince: FIRST_RECORD / 1000,
      unknown: [{ code: 'not-recorded' }],
    })
  })

  test('hides no later gap, and no range that lies entirely before it', async () => {
    addFirstRecord(FIRST_RECORD)
    archive('outage-gap a', { start: START - HOUR, end: START, reason: 'not-recorded' }, START)
    for (const range of [between('3d', 'now'), between('4d', '3d')])
      expect((await query(range)).warnings).toMatchObject([{ code: 'outages-unknown', facts: { count: 1 } }])
  })

  test('is not the time before an upgrade that began the record', async () => {
    addFirstRecord(START)
    expect((await query(between('3d', 'now'))).warnings).toMatchObject([{ code: 'outages-unknown' }])
  })
})

test.each([
  [START - 40_000, 40],
  [0, null],
])('an outage that is found after a gap may have begun anywhere in it', async (start, seconds) => {
  archive('outage-gap a', { start, end: START, reason: 'not-recorded' }, START)
  addOutage('after1', START, START + HOUR)
  expect((await queryJson()).outages).toMatchObject([
    { startUncertaintySeconds: seconds, endUncertaintySeconds: 1 },
  ])
})

test("an outage that was restored keeps its uncertainty, unlike one that the cluster's first record found", async () => {
  const firstRecord = START + HOUR
  addOutage('before', START, START + 8100)
  archive('outage-gap first', { start: 0, end: firstRecord, reason: 'not-recorded' }, firstRecord)
  addOutage('across', firstRecord - 500, firstRecord + 20_000)
  expect((await queryJson()).outages).toMatchObject([
    { id: 'across', startUncertaintySeconds: null, endUncertaintySeconds: 1 },
    { id: 'before', startUncertaintySeconds: 1, endUncertaintySeconds: 1 },
  ])
})

test('an outage that an older master deleted has no certain end', async () => {
  addOutage('older1', START, undefined)
  expect((await queryJson()).outages).toMatchObject([{ state: 'ended', endUncertaintySeconds: null }])
})

describe('one outage', () => {
  beforeEach(() => {
    const route = { vrf: 'default', prefix: '10.0.0.5/32', protocol: 'boot', metric: 0, nexthops: [] }
    fixture.add(NOW - 40 * HOUR, 'spine01', {
      route: { ...route, type: 'unicast', protocol: 'bgp', metric: 20 },
    })
    fixture.add(START, 'spine01', { route: { ...route, type: 'blackhole' } })
  })

  test('is an incident report in Markdown', async () => {
    addOutage('first1', START, START + 2100, { alertId: '7' })
    expect((await query({ 'outage-id': 'first1', markdown: true })).body).toMatchInlineSnapshot(`
      "# Outage first1: spine01 drops 10.0.0.5/32

      - Started: 2026-11-23T12:00:00.0Z ±1.0s
      - Ended: 2026-11-23T12:00:02.1Z ±1.0s
      - Duration: 2.1s
      - Affected: leaf03
      - Probable cause: unknown
      - Seen by: the forwarding model
      - Alert: 7

      ## Lost paths

      | From | To |
      |---|---|
      | leaf01 | leaf03 |

      ## Changes around the start, causes first

      | Time | Hostname | Table | What | Change |
      |---|---|---|---|---|
      | 2026-11-23T12:00:00.0Z | spine01 | route | 10.0.0.5/32 | added: blackhole (static) |

      ## Commands for more detail

      \`\`\`
      netq trace 10.0.0.5 from leaf01 between 2026-11-23T11:59:30Z and 2026-11-23T12:00:32Z
      netq show changes between 2026-11-23T11:59:30Z and 2026-11-23T12:00:32Z
      netq show alerts 7 between 2026-11-23T11:59:30Z and 2026-11-23T12:00:32Z
      \`\`\`
      "
    `)
  })

  test("keeps a device's text out of the markup and the commands", async () => {
    const examplePath = { from: 'leaf01', to: '10.0.0.5', vrf: '$(reboot)' }
    addOutage('first1', START, START + 2100, { title: '<img src=x> [a](b)', examplePath })
    const { body } = await query({ 'outage-id': 'first1', markdown: true })
    expect(body).toContain('\\<img src=x> \\[a\\](b)')
    expect(body).not.toContain('reboot')
  })

  test('that does not exist is reported', async () => {
    expect((await query({ 'outage-id': 'nosuch' })).warnings).toMatchObject([{ code: 'unknown-outage' }])
  })

  test('has a probable cause for the notifier', async () => {
    recent.outages.set('first1', createOutage('first1', START, START + 2100))
    const { cause } = await queryJson({ id: 'first1' }, { question: 'outage-cause' })
    expect(cause).toMatchObject({
      hostname: 'spine01',
      text: expect.stringContaining('blackhole'),
      time: START,
    })
  })

  test.each([5000, undefined])('that only probes saw has its cause within the uncertainty', async (ms) => {
    const start = { time: START - 30_000, uncertaintyMs: 45_000 }
    const end = ms && { end: { ...start, time: start.time + ms } }
    recent.outages.set('probe1', createOutage('probe1', 0, undefined, { start, ...end, isSampled: true }))
    const { cause } = await queryJson({ id: 'probe1' }, { question: 'outage-cause' })
    expect(cause).toMatchObject({ text: expect.stringContaining('blackhole'), time: START })
  })
})

test('a loss that a timer revealed begins with its cause, and is found while the timer ran', async () => {
  const cause = { hostname: 'spine01', text: 'filter: added', time: START - 170_000 }
  addOutage('cause1', START, START + 5000, { timeoutMs: 180_000, cause })
  addOutage('plain2', START, START + 5000, { timeoutMs: 180_000 })
  const range = between(...[-100_000, -90_000].map((ms) => new Date(START + ms).toISOString()))
  expect((await queryJson(range)).outages).toMatchObject([
    { id: 'plain2', start: START / 1000, startUncertaintySeconds: 181 },
    { id: 'cause1', start: cause.time / 1000, startUncertaintySeconds: 171 },
  ])
})

test('the record is not complete while a path is unverified', async () => {
  const nodes = toNodeList(['leaf01', 'leaf03'])
  recent.gaps.set('a', { start: NOW - 60_000, reason: 'unverified', nodes })
  const range = between('1h', 'now')
  expect((await queryJson(range)).unknown).toMatchObject([{ code: 'unverified', hostnames: nodes.names }])
  expect((await query(range, { hostname: 'leaf03' })).body).not.toContain('complete')
})

test('an address selects the outages of its host, its prefixes and its node', async () => {
  const to = (name) => ({ paths: [{ from: toNodeList(['leaf01']), to: toNodeList([name]) }] })
  for (const [i, name] of ['172.16.10.50', '172.16.10.0/24', 'fd00:1::/64', 'leaf03'].entries())
    addOutage(`lost0${i}`, START - i * 10_000, START + 2000, to(name))
  expect(await listIds({}, { hostname: '172.16.10.50' })).toEqual(['lost00', 'lost01'])
  const ips = ['172.16.10.51', 'fd00:1::7', '10.0.0.5', '10.0.0.50']
  expect(await Promise.all(ips.map((ip) => listIds({ ip })))).toEqual([
    ['lost01'],
    ['lost02'],
    ['lost03'],
    [],
  ])
})

test('an outage keeps its exact end when other paths were unverified meanwhile', async () => {
  addOutage('both01', START, START + 60_000)
  const gap = { start: START, end: START + 60_000, reason: 'no-data', nodes: toNodeList(['leaf02']) }
  // As release 0.5.0 has left it in the history.
  archive('outage-gap a', { ...gap, isUnverified: true }, gap.end)
  expect((await queryJson()).outages).toMatchObject([{ endUncertaintySeconds: 1 }])
})
