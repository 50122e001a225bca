import { describe, expect, test } from 'vitest'
import { FakeFabric } from '../../support/notifier/fake-fabric.ts'
import { Scenario } from '../../support/notifier/scenario.ts'
import { addProbe, addRetransmissions, LOSSY } from '../../support/query/measurements.ts'

const LINK = 'leaf03 swp51 to spine01 swp3'
const LINK_PAGE = new RegExp(`^CRITICAL ${LINK} loses about 5% of the packets toward leaf03`)

const counters = (network) => network.cableBalance('spine01:swp3', 'leaf03:swp51', 'lossy', 5)
const balanced = (network) => network.cableBalance('spine01:swp3', 'leaf03:swp51', 'normal')
const tcp = (from) => (network) => addRetransmissions(network, from, 'leaf03')
const probes =
  (from, to = 'leaf03', result = LOSSY) =>
  (network) =>
    addProbe(network, from, to, result)

async function start() {
  const scenario = await Scenario.start()
  scenario.tables = [...scenario.tables, 'cable-balance', 'retransmission']
  /** Keeps exactly these measurements and faults for some seconds. */
  const measure = (seconds, signs, faults = []) => {
    const network = new FakeFabric(faults).toNetwork()
    for (const addSign of signs) addSign(network)
    return scenario.report(network).run(seconds)
  }
  return { scenario, measure }
}

describe('a lossy cable', () => {
  test('pages once two passive signs agree, and resolves only when its counters do', async () => {
    const { scenario, measure } = await start()
    expect((await measure(100, [counters])).pages).toEqual([])
    expect((await measure(100, [tcp('leaf01'), tcp('leaf02')])).pages).toEqual([])
    expect((await measure(5, [counters, tcp('leaf01')])).pages).toEqual([expect.stringMatching(LINK_PAGE)])
    await measure(100, [counters])
    expect((await scenario.failOver().run(100)).open).toHaveLength(1)
    await measure(100, [counters, tcp('leaf01'), tcp('leaf02'), tcp('leaf04'), probes('spine01')])
    await measure(15, [])
    expect(scenario).toMatchObject({ pages: [expect.stringMatching(LINK_PAGE)], open: [] })
  })

  test('is named if its counters follow the first probes', async () => {
    const { measure } = await start()
    await measure(20, [probes('leaf01'), balanced])
    const { pages } = await measure(100, [probes('leaf01'), counters])
    expect(pages).toEqual([expect.stringMatching(LINK_PAGE)])
  })

  test('pages with its candidates if the counters stay normal', async () => {
    const { measure } = await start()
    const { pages } = await measure(35, [probes('spine01'), balanced])
    expect(pages).toEqual([
      expect.stringContaining(`lose packets on the link ${LINK}, or in leaf03 or spine01`),
    ])
  })

  test('pages once without counters, however late its pairs fail', async () => {
    const { scenario, measure } = await start()
    const signs = [probes('leaf01'), probes('leaf03', 'leaf02'), probes('leaf04')]
    await measure(100, signs)
    for (const sign of [probes('leaf02'), probes('spine01'), counters]) {
      signs.push(sign)
      await measure(150, signs)
    }
    expect(scenario.pages).toEqual([expect.stringMatching(/^CRITICAL probes of leaf03 lose packets/)])
    expect(scenario.open).toHaveLength(1)
  })

  test('explains the session over it', async () => {
    const { measure } = await start()
    await measure(60, [counters, tcp('leaf01')])
    const { pages } = await measure(60, [counters], [{ kind: 'session', node: 'spine01', other: 'leaf03' }])
    expect(pages).toEqual([expect.stringMatching(LINK_PAGE)])
  })

  test.each([
    [100, 0],
    [5, 1],
  ])('that is the last of a node and loses %i percent: its routes add %i pages', async (percent, count) => {
    const { measure } = await start()
    const signs = [
      (network) => network.cableBalance('spine01:swp3', 'leaf03:swp51', 'lossy', percent),
      tcp('leaf01'),
    ]
    const cut = { kind: 'cut', node: 'leaf03', other: 'spine02' }
    await measure(100, [], [cut])
    expect((await measure(300, signs, [cut])).pages).toHaveLength(2)
    const { pages } = await measure(100, signs, [cut, { kind: 'withdraw', node: 'leaf03' }])
    expect(pages.slice(2)).toHaveLength(count)
  })

  test('pages again when it begins to lose all packets', async () => {
    const { measure } = await start()
    await measure(200, [counters, tcp('leaf01')])
    const severed = (network) => network.cableBalance('spine01:swp3', 'leaf03:swp51', 'lossy', 100)
    const { pages } = await measure(200, [severed, tcp('leaf01')])
    expect(pages).toEqual([expect.stringMatching(LINK_PAGE), expect.stringContaining('loses all packets')])
  })

  test.each([
    ['another link that goes down', [], [{ kind: 'cut', node: 'leaf03', other: 'spine02' }]],
    ['probes across it that get no reply', [probes('leaf01', 'leaf03', { state: 'down' })], []],
    [
      'another lossy cable on the same path',
      [(network) => network.cableBalance('leaf01:swp52', 'spine02:swp1', 'lossy', 1)],
      [],
    ],
  ])('does not hide %s', async (_, signs, faults) => {
    const { measure } = await start()
    await measure(200, [counters, tcp('leaf01')])
    expect((await measure(30, [counters, tcp('leaf01'), ...signs], faults)).pages).toHaveLength(2)
  })
})

describe('a cable that passes nothing in one direction', () => {
  const signs = {
    probes: probes('spine01', 'leaf03', { state: 'down' }),
    laterProbes: probes('leaf03', 'spine01', { state: 'down' }),
    counters: (network) => tcp('leaf01')(network.cableBalance('spine01:swp3', 'leaf03:swp51', 'lossy', 100)),
    LLDP: (network) =>
      network.drop('lldp', ({ hostname, row }) => hostname === 'leaf03' && row.interface === 'swp51'),
  }
  test('pages again for one-way LLDP that begins after any neighbor would have expired', async () => {
    const { measure } = await start()
    await measure(200, [signs.counters])
    const { pages } = await measure(60, [signs.counters, signs.LLDP])
    expect(pages).toEqual([
      expect.stringContaining('loses all packets'),
      expect.stringContaining('one-way LLDP'),
    ])
  })

  // The second at which each sign appears.
  test.each([
    { probes: 0, counters: 1, LLDP: 2 },
    { probes: 0, counters: 10, LLDP: 11 },
    { probes: 0, counters: 10, LLDP: 12 },
    { probes: 0, counters: 10, LLDP: 13 },
    { probes: 0, counters: 10, LLDP: 120 },
    { probes: 0, laterProbes: 10, counters: 11 },
    { probes: 0, laterProbes: 10, counters: 12 },
    { probes: 0, LLDP: 7, counters: 8 },
    { probes: 0, LLDP: 60, counters: 110 },
    { probes: 0, LLDP: 120 },
    { probes: 0, counters: 110 },
    { counters: 0, probes: 10, LLDP: 110 },
    { counters: 0, LLDP: 110 },
    { LLDP: 0, probes: 1, counters: 10 },
  ])('pages once for %j', async (onsets) => {
    const { scenario, measure } = await start()
    const times = [...Object.values(onsets), 200]
    const shown = Object.keys(onsets).map((name) => signs[name])
    for (let i = 1; i < times.length; i++) await measure(times[i] - times[i - 1], shown.slice(0, i))
    expect(scenario.pages).toEqual([expect.stringMatching(/^CRITICAL .*leaf03 swp51/)])
  })
})
