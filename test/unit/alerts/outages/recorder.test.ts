import { describe, expect, test } from 'vitest'
import { Random } from '../../../../lab/faults/random.ts'
import { isConfinedTo } from '../../../../src/query/outages/read-outages.ts'
import { FakeFabric, getLoopback, LEAVES, listPeers, NODES } from '../../../support/notifier/fake-fabric.ts'
import { Scenario } from '../../../support/notifier/scenario.ts'
import { NOW } from '../../../support/query/fake-reader.ts'
import { countRuns, sample } from '../../../support/thorough.ts'

const BLACKHOLES = ['blackhole spine01 leaf03', 'blackhole spine02 leaf03']
const BLACKHOLE_TITLE = 'spine01 drops 10.0.0.5/32 (blackhole route), also on spine02'

/** The next change happens at second 10. */
const start = async () => Object.assign(await Scenario.start(), { isDated: true }).run(8)
const toSecond = (time) => (time === undefined ? 'now' : (time - NOW) / 1000)
const listOutages = ({ recorder }) => [...recorder.getState().outages.values()]
const listTimes = (scenario) =>
  listOutages(scenario).map(({ start, end }) => [toSecond(start.time), toSecond(end?.time)])
/** Without the time before the first record. */
const listGaps = ({ recorder }) =>
  [...recorder.getState().gaps.values()]
    .slice(1)
    .map(
      ({ start, end, reason, nodes }) =>
        `${toSecond(start)} to ${toSecond(end)} ${reason} ${nodes?.names ?? 'all'}`,
    )

describe.each([2, 20])('a fault of %i seconds', (seconds) => {
  test.each([
    [BLACKHOLES, BLACKHOLE_TITLE],
    [['dead leaf03'], 'leaf03 appears to be down: 2 neighbors lost it'],
    [
      ['session leaf03 spine01', 'session leaf03 spine02'],
      'leaf03 lost its BGP sessions to spine01 and spine02',
    ],
  ])('is one outage, with an alert only if it lasts: %s', async (faults, title) => {
    const scenario = await start()
    await scenario.keep(seconds, ...faults)
    await scenario.keep(10)
    expect(listTimes(scenario)).toEqual([[10, 10 + seconds]])
    const [outage] = listOutages(scenario)
    expect(outage).toMatchObject({ title, affected: { names: ['leaf03'] }, start: { uncertaintyMs: 1000 } })
    expect(outage.alertId).toBe(scenario.alerts[0]?.id)
    expect(scenario.pages).toHaveLength(seconds > 3 ? 1 : 0)
    expect(['leaf03', 'leaf01'].map((node) => isConfinedTo(outage, (name) => name === node))).toEqual([
      true,
      false,
    ])
    expect(listGaps(scenario)).toEqual([])
  })

  test.each(['cut leaf01 spine01', 'dead spine01', 'session spine02 leaf01'])(
    'is no outage if traffic has another way: %s',
    async (fault) => {
      const scenario = await start()
      await scenario.keep(seconds, fault)
      await scenario.keep(10)
      expect(listOutages(scenario)).toEqual([])
    },
  )
})

test.each([2, 10])(
  'an outage of %i s begins with the second uplink, and ends with the first',
  async (seconds) => {
    const scenario = await start()
    await scenario.keep(40, 'cut leaf01 spine01')
    await scenario.keep(seconds, 'cut leaf01 spine01', 'cut leaf01 spine02')
    await scenario.keep(10, 'cut leaf01 spine02')
    expect(listTimes(scenario)).toEqual([[50, 50 + seconds]])
  },
)

test('each return of a fault is an outage, although it is one alert', async () => {
  const scenario = await start()
  for (const seconds of [6, 2, 3]) await (await scenario.keep(seconds, ...BLACKHOLES)).keep(2)
  await scenario.run(5)
  expect(listTimes(scenario).join(' ')).toBe('10,16 18,20 22,25')
  expect(scenario.pages).toHaveLength(1)
})

test('overlapping faults are separate outages, and a silence hides neither', async () => {
  const scenario = await start()
  for (const node of NODES) scenario.silenced.add(node)
  await scenario.keep(10, ...BLACKHOLES)
  await scenario.keep(10, ...BLACKHOLES, 'filter leaf01 leaf02')
  await scenario.keep(10, 'filter leaf01 leaf02')
  expect(listTimes(scenario).join(' ')).toBe('10,30 20,now')
  expect(scenario.pages).toEqual([])
})

test('an accepted loss ends its outage, and is marked', async () => {
  const scenario = await (await start()).keep(10, ...BLACKHOLES)
  scenario.accepted.add(scenario.alerts[0].id)
  await scenario.run(10)
  expect(listOutages(scenario)).toMatchObject([{ isAccepted: true, end: { time: NOW + 20_000 } }])
})

const PAIRS = LEAVES.slice(1).flatMap((leaf) => [
  ['leaf01', leaf],
  [leaf, 'leaf01'],
])
const LARGE_PACKET_LOSS = { state: 'lossy', impairment: 'large-packets' }

/** @param count how many of the pairs have the failure */
function buildProbedFabric(count, failure) {
  const network = new FakeFabric([]).toNetwork()
  for (const [index, [from, to]] of PAIRS.entries())
    network.put('probe', from, {
      ...{ vrf: 'default', source: getLoopback(from), target: getLoopback(to), targetHostname: to },
      ...{ kind: 'host', state: 'ok', lossPercent: 0, ...(index < count && failure) },
    })
  return network
}

test.each([1000, 1500, 3000])(
  'probes that fail %i ms apart after an MTU paged are its outage',
  async (ms) => {
    const scenario = await (await start()).report(buildProbedFabric(0, {})).run(5)
    for (let count = 0; count <= PAIRS.length; count++) {
      const network = buildProbedFabric(count, LARGE_PACKET_LOSS).change('leaf01', 'swp51', { mtu: 1400 })
      scenario.now += ms % 1000
      await scenario.report(network).run(count === 0 ? 20 : Math.floor(ms / 1000))
    }
    await scenario.run(10)
    expect(scenario.alerts).toHaveLength(1)
    expect(listOutages(scenario)).toMatchObject([{ title: expect.stringContaining('MTU') }])
  },
)

describe.each([
  ['down', { state: 'down' }],
  ['losing large packets', LARGE_PACKET_LOSS],
])('probes that are %s', (_, failure) => {
  const failPairs = (scenario, count, seconds) =>
    scenario.report(buildProbedFabric(count, failure)).run(seconds)

  test.each([1, 2, 3, 6])('are one outage if another pair fails every %i s', async (seconds) => {
    const scenario = await failPairs(await start(), 0, 5)
    await failPairs(scenario, 1, 6)
    for (let count = 2; count <= PAIRS.length; count++) await failPairs(scenario, count, seconds)
    await scenario.run(5)
    await failPairs(scenario, 0, 10)
    expect(scenario.pages).toHaveLength(1)
    expect(listOutages(scenario)).toMatchObject([{ alertId: scenario.alerts[0].id, isSampled: true }])
  })

  test('are an outage although they recover before an alert', async () => {
    const scenario = await failPairs(await start(), 0, 5)
    await failPairs(scenario, 1, 2)
    await failPairs(scenario, 0, 10)
    expect([scenario.pages.length, listOutages(scenario).length]).toEqual([0, 1])
  })
})

describe('while the checks are busy', () => {
  async function flapUnseen(count) {
    const scenario = Object.assign(await start(), { isStalled: true })
    for (let i = 0; i < count; i++) await (await scenario.keep(2, ...BLACKHOLES)).keep(2)
    expect(toSecond(scenario.recorder.getState().recordedUntil)).toBe(9)
    return Object.assign(scenario, { isStalled: false }).run(10)
  }

  test('a fault that comes and goes is recorded afterward, with its own times', async () => {
    const scenario = await flapUnseen(1)
    expect(listTimes(scenario)).toEqual([[10, 12]])
    expect(listOutages(scenario)[0].title).toBe(BLACKHOLE_TITLE)
    expect([scenario.pages, listGaps(scenario)]).toEqual([[], []])
  })

  test('more faults than can be replayed make the time unknown', async () => {
    expect(listGaps(await flapUnseen(3))).toEqual(['10 to 20 too-many-changes all'])
  })
})

test('a failover continues an outage, and leaves a gap', async () => {
  const scenario = await (await start()).keep(10, ...BLACKHOLES)
  scenario.now += 5000
  await scenario.failOver().run(5)
  await scenario.keep(10)
  expect(listTimes(scenario)).toEqual([[10, 30]])
  expect(listGaps(scenario)).toEqual(['19 to 25 not-recorded all'])
})

test('silent nodes are unknown from their last report until each returns, across a failover', async () => {
  const scenario = await start()
  const silence = (seconds, ...nodes) => scenario.report(new FakeFabric([]).toNetwork(), nodes).run(seconds)
  await silence(100, 'leaf01', 'leaf02')
  await silence(10, 'leaf02')
  await scenario.failOver().run(5)
  expect(listGaps(scenario)).toEqual([
    '9 to now no-data leaf02',
    '9 to 110 no-data leaf01',
    '119 to 120 not-recorded all',
  ])
  expect(listOutages(scenario)).toEqual([])
})

test('an ended outage leaves the store, and one that goes on is not rewritten', async () => {
  const scenario = await (await start()).keep(10, ...BLACKHOLES, 'filter leaf01 leaf02')
  await scenario.keep(10, ...BLACKHOLES)
  const ongoing = listOutages(scenario).find(({ end }) => !end)
  scenario.now += 3_600_000
  await scenario.run(2)
  expect(listOutages(scenario)).toHaveLength(1)
  expect(listOutages(scenario)[0]).toBe(ongoing)
})

const SEEDS = Array.from({ length: 400 }, (_, i) => i + 1)
/** A loss passes from one pending alert to another, and then to a firing one. */
const HANDOVER_SEED = 228
test.each([...new Set([HANDOVER_SEED, ...sample('sequences of outages', SEEDS, countRuns(30))])])(
  'each lost pair is in an outage, and a healthy second in none: seed %i',
  async (seed) => {
    const random = new Random(seed)
    const scenario = await start()
    const states = []
    let faults = []
    for (let step = 0; step < 8; step++) {
      const kind = random.pick(['cut', 'session', 'blackhole', 'filter', 'withdraw'])
      const node = random.pick(NODES)
      const other = random.pick(
        ['cut', 'session'].includes(kind) ? listPeers(node) : LEAVES.filter((leaf) => leaf !== node),
      )
      faults =
        step === 7
          ? []
          : random.pick([[...faults, { kind, node, other }], [{ kind, node, other }], faults.slice(1)])
      const fabric = new FakeFabric(faults)
      await scenario
        .report(fabric.toNetwork())
        .run(step === 7 ? 10 : random.pick([2, 5, 12]), () =>
          states.push({ time: scenario.now + 500, fabric, faults }),
        )
    }
    for (const { time, fabric, faults } of states) {
      const paths = listOutages(scenario).flatMap(({ start, end, paths }) =>
        start.time < time && time < end.time ? paths : [],
      )
      const context = `${toSecond(time)} ${JSON.stringify(faults)} ${listTimes(scenario).join(' ')}`
      if (faults.length === 0) expect(paths, context).toEqual([])
      for (const source of LEAVES)
        for (const target of LEAVES.filter((leaf) => leaf !== source && !fabric.reaches(source, leaf)))
          expect(
            paths.some(({ from, to }) => from.names.includes(source) && to.names.includes(target)),
            `${source} to ${target} at ${context}`,
          ).toBe(true)
    }
  },
)

test.each([
  ['Hold Timer Expired', 240_000],
  ['Peer closed the session', undefined],
])('an outage may have begun earlier only if its sessions timed out: %s', async (reason, timeoutMs) => {
  const faults = listPeers('leaf03').map((other) => ({ kind: 'session', node: 'leaf03', other }))
  const network = new FakeFabric(faults).toNetwork()
  for (const { row } of network.rows('bgp'))
    if (row.state !== 'established') Object.assign(row, { state: 'failed', reason })
  const scenario = await (await start()).report(network).run(10)
  expect(listOutages(scenario).map((outage) => outage.timeoutMs)).toEqual([timeoutMs])
})
