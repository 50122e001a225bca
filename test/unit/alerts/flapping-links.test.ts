import { expect, onTestFinished, test } from 'vitest'
import { readLimit } from '../../support/limits.ts'
import { FakeFabric } from '../../support/notifier/fake-fabric.ts'
import { Scenario } from '../../support/notifier/scenario.ts'
import { HOUR, NOW } from '../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../support/query/history-fixture.ts'
import { addProbe, LOSSY } from '../../support/query/measurements.ts'

const CUT = 'cut leaf03 spine01'
const PAGE = 'ERROR leaf03 swp51 to spine01 swp3 is flapping'

/** A fabric with a history, whose BGP sessions need time to return after a link has. */
class FlapScenario {
  scenario: Scenario

  static async start(design?): Promise<FlapScenario> {
    const scenario = await Scenario.start(design)
    const history = new HistoryFixture(NOW - HOUR)
    onTestFinished(() => history.close())
    for (const { hostname, row } of scenario.network.rows('link'))
      history.add(NOW - HOUR, hostname, { link: row })
    Object.assign(scenario, { history, isDated: true, tables: [...scenario.tables, 'carrier'] })
    return Object.assign(new FlapScenario(), { scenario: await scenario.run(1) })
  }

  /** Each loss is followed by `sessionSeconds` in which only the session is down. */
  async flap(
    count: number,
    downSeconds: number,
    periodSeconds: number,
    sessionSeconds = 0,
  ): Promise<Scenario> {
    for (let i = 0; i < count; i++) {
      await this.scenario.keep(downSeconds, CUT)
      await this.scenario.report(withoutSession()).run(sessionSeconds)
      await this.scenario.keep(periodSeconds - downSeconds - sessionSeconds)
    }
    return this.scenario
  }
}

function withoutSession(...faults) {
  const network = new FakeFabric([
    { kind: 'session', node: 'leaf03', other: 'spine01' },
    ...faults,
  ]).toNetwork()
  network.drop('bgp', ({ hostname, row }) => hostname === 'leaf03' && row.peerName === 'swp51')
  return network.put('bgp', 'leaf03', {
    vrf: 'default',
    peerName: 'swp51',
    peerHostname: null,
    state: 'failed',
  })
}

test.each([
  [2, 9, 0],
  [2, 9, 5],
  [2, 9, 7],
  [1, 2, 0],
  [2, 40, 12],
])(
  'a loss of %i s every %i s, and of the session for %i s more, pages once',
  async (down, period, session) => {
    const fabric = await FlapScenario.start()
    await fabric.flap(3, down, period, session)
    expect((await fabric.flap(Math.ceil(6 / period), down, period, session)).pages).toEqual([PAGE])
    fabric.scenario.failOver()
    const { pages, open } = await (await fabric.flap(3, down, period, session)).keep(15)
    expect([pages, open.length]).toEqual([[PAGE], 1])
    expect(open[0].conditions.map(({ name }) => name)).toContain('BgpSession')
  },
)

test('a link that flaps every four minutes pages once, and resolves after the repair', async () => {
  const fabric = await FlapScenario.start()
  const { scenario } = fabric
  for (let i = 0; i < 5; i++) {
    await fabric.flap(1, 2, 10)
    scenario.now += 220_000
    await scenario.keep(12)
  }
  expect([scenario.pages, scenario.open.length]).toEqual([[PAGE], 1])
  // The check passes again five minutes after the last loss, and the alert resolves after ten.
  scenario.now += 50_000
  await scenario.keep(45)
  scenario.now += 240_000
  expect((await scenario.keep(5)).open).toHaveLength(1)
  expect(await scenario.keep(45)).toMatchObject({ pages: [PAGE], open: [] })
})

test('losses that fall between two polls page once, and explain the session', async () => {
  const { scenario } = await FlapScenario.start()
  const count = (network, missedLosses: number) =>
    network
      .put('carrier', 'leaf03', { interface: 'swp51', missedLosses })
      .put('carrier', 'spine01', { interface: 'swp3', missedLosses })
  for (let losses = 1; losses <= 5; losses++) {
    await scenario.report(count(withoutSession(), losses)).run(5)
    await scenario.report(count(new FakeFabric([]).toNetwork(), losses)).run(4)
    if (losses === 2) expect(scenario.pages).toEqual([])
  }
  expect(scenario.pages).toEqual([PAGE])
})

test('the probes that a flapping link loses join its page', async () => {
  const fabric = await FlapScenario.start()
  await fabric.flap(1, 2, 3)
  fabric.scenario.design = (network) => addProbe(network, 'leaf01', 'leaf03', LOSSY)
  const { pages, open } = await (await fabric.flap(7, 2, 9)).keep(20)
  expect(pages).toEqual([expect.stringMatching(/^CRITICAL leaf03 swp51 to spine01 swp3 is flapping/)])
  expect(open).toHaveLength(1)
})

test('the only link of a host is CRITICAL at once, so that its lost probes do not page again', async () => {
  const addServer = (network) =>
    network
      .node('server01')
      .routed('leaf01', 'swp1', 'server01', 'eth1')
      .address('leaf01', 'swp1', '10.0.1.1/24')
      .address('server01', 'eth1', '10.0.1.2/24')
  const { scenario } = await FlapScenario.start(addServer)
  const report = (missedLosses: number, result) => {
    const network = addServer(new FakeFabric([]).toNetwork())
    network.put('carrier', 'leaf01', { interface: 'swp1', missedLosses })
    return scenario.report(addProbe(network, 'leaf01', 'server01', result)).run(9)
  }
  for (let losses = 0; losses <= 12; losses++) await report(losses, losses > 5 ? LOSSY : {})
  expect(scenario.pages).toEqual(['CRITICAL leaf01 swp1 to server01 eth1 is flapping'])
})

test('two brief losses send nothing, even if the session is slow to return', async () => {
  const scenario = await (await FlapScenario.start()).flap(2, 2, 40, 20)
  expect(scenario).toMatchObject({ pages: [], alerts: [] })
})

test.each([CUT, 'cut leaf01 server01'])(
  'a brief %s sends nothing while the checks are behind',
  async (cut) => {
    const { scenario } = await FlapScenario.start()
    await scenario.keep(2, cut)
    scenario.checksStoppedAt = scenario.now
    await scenario.keep(8)
    scenario.checksStoppedAt = undefined
    await scenario.keep(40)
    expect(scenario.pages).toEqual([])
  },
)

test('a session that does not return after a brief loss pages under its own name', async () => {
  const scenario = await (await FlapScenario.start()).flap(1, 2, 36, 34)
  expect(scenario.pages).toEqual(['ERROR leaf03 swp51: BGP session to spine01 is down'])
})

test('a brief loss that cuts a leaf off for longer pages at once, and the flapping joins it', async () => {
  const fabric = await FlapScenario.start()
  const { scenario } = fabric
  const other = 'cut leaf03 spine02'
  await scenario.keep(40, other)
  for (let i = 0; i < 4; i++) {
    await scenario.keep(2, other, CUT)
    await scenario.report(withoutSession({ kind: 'cut', node: 'leaf03', other: 'spine02' })).run(5)
    if (i === 0)
      expect(scenario.pages.slice(1)).toEqual([
        expect.stringMatching(/^CRITICAL leaf03 swp51 .* went down briefly/),
      ])
    await scenario.keep(2, other)
  }
  expect(scenario.pages).toHaveLength(2)
  expect(scenario.open.at(-1).summary).toContain('leaf03 swp51 to spine01 swp3 is flapping')
})

test('a port that bounces while its peer boots is not flapping, unless it goes on', async () => {
  const fabric = await FlapScenario.start()
  fabric.scenario.silenced.add('spine01')
  await fabric.flap(1, 20, 23)
  await fabric.flap(readLimit('MAX_STARTUP_BOUNCES'), 2, 6)
  fabric.scenario.silenced.clear()
  expect(await fabric.scenario.keep(25)).toMatchObject({ pages: [], open: [] })
  expect((await fabric.flap(4, 2, 9)).pages).toEqual([PAGE])
})

test('a flapping link that stays down is announced, and hides no other fault', async () => {
  const scenario = await (await FlapScenario.start()).flap(4, 2, 9)
  await scenario.keep(6, 'cut leaf03 spine02')
  expect(scenario.pages).toEqual([PAGE, 'ERROR leaf03 swp52 to spine02 swp3 is down'])
  await scenario.keep(15)
  await scenario.keep(5, CUT)
  scenario.now += 600_000
  await scenario.keep(2, CUT)
  expect(scenario.events.at(-1).message).toContain('has now lasted for 10m')
})
