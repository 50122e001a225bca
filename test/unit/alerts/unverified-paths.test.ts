import { describe, expect, test } from 'vitest'
import { FakeFabric, getLoopback, NODES } from '../../support/notifier/fake-fabric.ts'
import { Scenario } from '../../support/notifier/scenario.ts'
import { NOW } from '../../support/query/fake-reader.ts'

/** leaf01 sends the packets for leaf03 into a device that the model cannot follow. */
function divert(faults = []) {
  const network = new FakeFabric(faults).toNetwork()
  network.link('leaf01', 'tun0', { type: 'other', kind: 'tun', macAddress: null })
  return network.route('leaf01', `${getLoopback('leaf03')}/32`, ['tun0'], { protocol: 'boot' })
}

/** The next change happens at second 10. */
const start = async (rules = []) => Object.assign(await Scenario.start(), { isDated: true, rules }).run(8)
const toSecond = (time) => (time === undefined ? 'now' : (time - NOW) / 1000)
const listPeriods = ({ recorder }) =>
  [...recorder.getState().gaps.values()]
    .filter(({ reason }) => reason === 'unverified')
    .map(({ start, end, nodes }) => `${toSecond(start)} to ${toSecond(end)} ${nodes.names.toSorted()}`)
const PAGE = expect.stringMatching(/^WARNING cannot verify leaf01 to leaf03: .*tun0/)

test('a path that turns unknown warns once, also through a failover, and is an unknown period', async () => {
  const scenario = await (await start()).report(divert()).run(20)
  expect(scenario.pages).toEqual([PAGE])
  await scenario.failOver().run(20)
  expect(listPeriods(scenario)).toEqual(['9 to now leaf01,leaf03'])
  expect(await scenario.keep(12)).toMatchObject({ pages: [PAGE], open: [] })
  expect(listPeriods(scenario)).toEqual(['9 to 50 leaf01,leaf03'])
  const { outages, gaps } = scenario.recorder.getState()
  expect([outages.size, [...gaps.values()].flatMap(({ focus }) => focus?.names ?? [])]).toEqual([
    0,
    ['leaf03'],
  ])
})

test('a brief one is recorded without a page, and the record is never final over it', async () => {
  const scenario = await (await start()).report(divert()).run(1)
  expect(toSecond(scenario.recorder.getState().recordedUntil)).toBeLessThanOrEqual(10)
  await (await scenario.run(3)).keep(20)
  expect([scenario.pages, listPeriods(scenario)]).toEqual([[], ['9 to 14 leaf01,leaf03']])
})

test.each(['leaf01', 'leaf03'])('a silence of %s holds the page back, but not the record', async (node) => {
  const scenario = await start()
  scenario.silenced.add(node)
  await scenario.report(divert()).run(25)
  expect([scenario.pages, listPeriods(scenario)]).toEqual([[], ['9 to now leaf01,leaf03']])
})

test('it joins the alert of the fault that it begins with', async () => {
  const cut = { kind: 'cut', node: 'leaf01', other: 'spine01' }
  const { pages } = await (await start()).report(divert([cut])).run(25)
  expect(pages).toEqual(['ERROR leaf01 swp51 to spine01 swp1 is down'])
})

describe('a spine that forwards again before its agent and LLDP report', () => {
  const withoutLldp = (network) =>
    network.drop('lldp', ({ hostname, row }) => [hostname, row.peerHostname].includes('spine01'))

  async function reboot(scenario, booted = new FakeFabric([]).toNetwork()) {
    await scenario.keep(130, 'dead spine01')
    return scenario.report(withoutLldp(booted), ['spine01']).run(30)
  }

  async function drainInSilence() {
    const scenario = await Scenario.start()
    scenario.silenced.add('spine01')
    return scenario.keep(30, 'drain spine01')
  }

  test('sends nothing if it was drained and rebooted in a silence', async () => {
    const scenario = await reboot(await drainInSilence())
    const titles = scenario.open.flatMap(({ conditions }) => conditions.map(({ message }) => message))
    expect(titles).toContainEqual(expect.stringContaining('no LLDP neighbor on leaf01 swp51'))
    await scenario.keep(60)
    scenario.silenced.clear()
    expect([(await scenario.run(30)).pages, scenario.open]).toEqual([[], []])
  })

  test('hides no other unknown path, and no outage', async () => {
    const faults = [{ kind: 'blackhole', node: 'leaf02', other: 'leaf04' }]
    const { pages } = await reboot(await drainInSilence(), divert(faults))
    expect(pages).toEqual([expect.stringMatching(/^CRITICAL leaf02 drops/), PAGE])
  })

  test('is one page without a silence', async () => {
    const { pages } = await reboot(await Scenario.start())
    expect(pages).toEqual([expect.stringMatching(/^ERROR spine01 appears to be down/)])
  })
})

test('a pair that was never verified is no alert', async () => {
  const network = await divert().learn()
  const scenario = await new Scenario(network).run(25)
  expect([scenario.pages, listPeriods(scenario)]).toEqual([[], []])
})

const toRule = (kind, target) => ({ name: 'db', kind, sources: ['leaf01'], targets: [target] })

test('a silent agent is one page, although its paths and rules are unknown', async () => {
  const scenario = await start([toRule('reach', 'leaf03')])
  await scenario.report(new FakeFabric([]).toNetwork(), ['leaf03']).run(130)
  expect(scenario.pages).toEqual(['ERROR leaf03 is not responding, but its links are up'])
  expect(listPeriods(scenario)).toEqual([])
})

test.each([
  ['reach', 'leaf03', 1],
  ['never', 'leaf03', 0],
  ['reach', 'leaf99', 0],
])('a rule that was never verified warns once: %s %s', async (kind, target, periods) => {
  const scenario = Object.assign(new Scenario(await divert().learn()), { rules: [toRule(kind, target)] })
  await scenario.run(20)
  await scenario
    .report(divert(), [NODES.at(-1)])
    .failOver()
    .run(20)
  expect(scenario.pages).toEqual([expect.stringMatching(/^WARNING cannot verify rule db: /)])
  expect([scenario.open.length, listPeriods(scenario).length]).toEqual([1, periods])
})

test('a setting whose victims the model cannot name is an unknown period for all', async () => {
  const network = new FakeFabric([]).toNetwork().settings('leaf01', 'vni9', { hairpin: true })
  network.link('leaf01', 'vni9', { type: 'vxlan' })
  const scenario = await start()
  scenario.tables = [...scenario.tables, 'forwarding']
  await scenario.report(network).run(20)
  expect(scenario.pages).toEqual([expect.stringMatching(/^ERROR leaf01 vni9 is in hairpin mode/)])
  expect(listPeriods(scenario)).toEqual([`9 to now ${NODES.toSorted()}`])
})
