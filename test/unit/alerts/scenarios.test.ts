import { describe, expect, test } from 'vitest'
import { FakeFabric, LEAVES } from '../../support/notifier/fake-fabric.ts'
import { Scenario } from '../../support/notifier/scenario.ts'

/** Adds a server with a cable in use and a spare one, an empty socket, and a bridge with a container. */
function addServer(network, down = []) {
  const state = (port) => (down.includes(port) ? 'down' : 'up')
  network.node('server01').address('server01', 'eth1', '172.16.0.2/24')
  for (const n of [1, 2]) {
    network.link('server01', `eth${n}`, { type: 'eth', state: state(`eth${n}`) })
    network.link(`leaf0${n}`, 'swp1', { master: 'bridge', state: state(`eth${n}`) })
    if (state(`eth${n}`) === 'up') network.cable('server01', `eth${n}`, `leaf0${n}`, 'swp1')
  }
  network.link('server01', 'eth3', { type: 'eth', state: 'down' })
  network.link('server01', 'apps', { type: 'bridge', state: state('web'), members: ['web'] })
  network.link('server01', 'web', { type: 'veth', kind: 'veth', master: 'apps', state: state('web') })
  return network
}

const UPLINK = 'cut leaf01 spine01'
const UPLINK_PAGE = 'ERROR leaf01 swp51 to spine01 swp1 is down'
const BLACKHOLES = ['blackhole spine01 leaf03', 'blackhole spine02 leaf03']
const BLACKHOLE_PAGE = 'CRITICAL spine01 drops 10.0.0.5/32 (blackhole route), also on spine02; affects leaf03'

describe('one fault', () => {
  test.each([
    [[UPLINK], UPLINK_PAGE],
    [['shut spine01 leaf01'], 'ERROR spine01 swp1 to leaf01 swp51 is shut down'],
    [['session spine02 leaf01'], 'ERROR spine02 swp1: BGP session to leaf01 is shut down'],
    [
      ['session leaf03 spine01', 'session leaf03 spine02'],
      'CRITICAL leaf03 lost its BGP sessions to spine01 and spine02',
    ],
    [['dead spine01'], 'ERROR spine01 appears to be down: 4 neighbors lost it'],
    [['dead leaf03'], 'CRITICAL leaf03 appears to be down: 2 neighbors lost it'],
    [BLACKHOLES, BLACKHOLE_PAGE],
    [['filter leaf01 leaf03'], 'CRITICAL the route to 10.0.0.5 (leaf03) is missing on leaf01'],
    [
      ['withdraw leaf03'],
      'CRITICAL the route to 10.0.0.5 (leaf03) is missing on leaf01, leaf02 and 3 other nodes',
    ],
  ])('%j pages once, also through a failover, and resolves', async (faults, page) => {
    const scenario = await Scenario.start()
    expect((await scenario.keep(4, ...faults)).pages).toEqual([page])
    await scenario.run(200)
    expect((await scenario.failOver().run(200)).open).toHaveLength(1)
    expect(await scenario.keep(12)).toMatchObject({ pages: [page], open: [] })
  })

  test('a spine whose routing daemon stops is still a spine, so no traffic is lost', async () => {
    const faults = LEAVES.map((other) => ({ kind: 'session', node: 'spine01', other }))
    const network = new FakeFabric(faults).toNetwork().drop('bgp', ({ hostname }) => hostname === 'spine01')
    const { pages } = await (await Scenario.start()).report(network).run(60)
    expect(pages).toEqual(['ERROR spine01 lost its BGP sessions to leaf01, leaf02 and 2 other nodes'])
  })

  test('a dead link is one row, and its other conditions are details', async () => {
    const { events, alerts } = await (await Scenario.start()).keep(5, UPLINK)
    expect(events[0].alert.folded).toMatchObject({
      conditions: ['leaf01 swp51 to spine01 swp1 is down'],
      conditionCount: 1,
    })
    expect(new Set(alerts[0].conditions.map(({ name }) => name))).toEqual(
      new Set(['Link', 'interfaces', 'BgpSession', 'bgp', 'reachability', 'redundancy']),
    )
  })
})

describe('lost redundancy', () => {
  const FILTER = 'ignore leaf01 spine01'
  const PAGE = 'WARNING leaf01 has lost redundancy: it depends on one link, swp52 to spine02 swp1'

  test('pages once if nothing else fails, also through a failover, and resolves', async () => {
    const scenario = await Scenario.start()
    expect((await scenario.keep(30, FILTER)).pages).toEqual([PAGE])
    expect((await scenario.failOver().run(400)).open).toHaveLength(1)
    expect(await scenario.keep(12)).toMatchObject({ pages: [PAGE], open: [] })
  })

  test('does not page while routes converge', async () => {
    const scenario = await (await Scenario.start()).keep(10, FILTER)
    expect((await scenario.keep(60)).pages).toEqual([])
  })

  test('does not page in a network that never had it', async () => {
    const network = new FakeFabric([{ kind: 'drain', node: 'spine01' }]).toNetwork()
    expect((await new Scenario(await network.learn()).run(300)).alerts).toEqual([])
  })

  test('is covered by the window of a drained spine, and pages once if it outlasts that', async () => {
    const scenario = await Scenario.start()
    scenario.silenced.add('spine01')
    expect((await scenario.keep(300, 'drain spine01')).pages).toEqual([])
    scenario.silenced.clear()
    expect((await scenario.run(60)).pages).toEqual([expect.stringContaining(PAGE)])
  })

  test('is not covered by the window of the spine that remains, or by an old fault elsewhere', async () => {
    const scenario = await (await Scenario.start()).keep(100, 'cut leaf04 spine01')
    scenario.silenced.add('spine02')
    expect((await scenario.keep(30, 'cut leaf04 spine01', FILTER)).pages.slice(1)).toEqual([PAGE])
  })

  test('does not keep the alert of a later fault open', async () => {
    const scenario = await (await Scenario.start()).keep(6, FILTER)
    await scenario.keep(6, FILTER, 'blackhole leaf03 leaf01')
    const { open } = await scenario.keep(30, FILTER)
    expect(open.map(({ severity, summary }) => `${severity} ${summary}`)).toEqual([PAGE])
  })

  test('does not hide the failure of the last path', async () => {
    const scenario = await (await Scenario.start()).keep(30, FILTER)
    const { pages } = await scenario.keep(30, FILTER, 'session leaf01 spine02')
    expect(pages).toContainEqual(expect.stringContaining('BGP session to spine02 is shut down'))
  })
})

describe('overlapping faults', () => {
  test.each([0, 9, 15])('a blackhole %i s after a silenced link pages', async (seconds) => {
    const scenario = await Scenario.start()
    scenario.silenced.add('leaf01')
    await scenario.keep(seconds, 'shut leaf01 spine01')
    expect((await scenario.keep(5, 'shut leaf01 spine01', ...BLACKHOLES)).pages).toEqual([BLACKHOLE_PAGE])
  })

  test.each([
    ['blackhole spine01 leaf03', 'blackhole spine01 leaf04'],
    ['filter leaf01 leaf03', 'filter leaf01 leaf04'],
    [UPLINK, 'withdraw leaf01'],
    [UPLINK, 'cut leaf01 spine02'],
  ])('%s does not hide %s, and each alert ends with its own fault', async (first, second) => {
    const scenario = await (await Scenario.start()).keep(6, first)
    const [earlier, later] = (await scenario.keep(6, first, second)).open
    expect(scenario.pages).toEqual([expect.stringContaining(earlier.summary), `CRITICAL ${later.summary}`])
    expect((await scenario.keep(60, first)).open).toMatchObject([{ id: earlier.id }])
    expect(scenario.pages).toHaveLength(2)
  })

  test('a second fault on a lost path is critical only once the first is repaired', async () => {
    const first = 'withdraw leaf03'
    const second = 'blackhole leaf01 leaf03'
    const scenario = await (await (await Scenario.start()).keep(30, first)).keep(30, first, second)
    expect(scenario.pages).toEqual([
      expect.stringMatching(/^CRITICAL/),
      expect.stringMatching(/^ERROR leaf01 drops/),
    ])
    expect((await scenario.keep(30, second)).pages.slice(2)).toEqual([
      expect.stringMatching(/^CRITICAL leaf01 drops/),
    ])
  })

  test('it escalates also while the older alert goes on for another fault', async () => {
    const first = 'withdraw leaf03'
    const other = 'withdraw leaf04'
    const second = 'blackhole leaf01 leaf03'
    const scenario = await (await (await Scenario.start()).keep(30, first, other)).keep(
      30,
      first,
      other,
      second,
    )
    expect(scenario.pages.at(-1)).toMatch(/^ERROR leaf01 drops/)
    expect((await scenario.keep(30, other, second)).pages.at(-1)).toMatch(/^CRITICAL leaf01 drops/)
  })

  test('two faults on one path that are repaired together do not escalate', async () => {
    const first = 'withdraw leaf03'
    const second = 'blackhole leaf01 leaf03'
    const scenario = await (await (await Scenario.start()).keep(30, first)).keep(30, first, second)
    await (await scenario.keep(1, second)).keep(60)
    expect([scenario.pages.length, scenario.open]).toEqual([2, []])
  })

  test('a link that fails later does not page again for a route that was missing before', async () => {
    const scenario = await (await Scenario.start()).keep(30, 'filter spine01 leaf01', 'filter leaf03 leaf01')
    const before = scenario.pages.length
    await scenario.keep(30, 'filter spine01 leaf01', 'filter leaf03 leaf01', UPLINK)
    expect(scenario.pages.slice(before)).toEqual([UPLINK_PAGE])
    expect((await scenario.run(30)).open).toHaveLength(before + 1)
  })

  test('a silence for one of the nodes that lack a route does not cover the others', async () => {
    const scenario = await Scenario.start()
    scenario.silenced.add('leaf02')
    await scenario.keep(5, 'filter leaf02 leaf01', 'filter leaf02 leaf04', 'filter spine01 leaf04')
    expect(scenario.pages).toEqual([expect.stringContaining('(leaf04) is missing on leaf02 and spine01')])
  })

  test('maintenance that meets an old fault, and so cuts a leaf off, pages', async () => {
    const scenario = await (await Scenario.start()).keep(600, UPLINK)
    scenario.silenced.add('spine02')
    await scenario.keep(5, UPLINK, 'dead spine02')
    expect(scenario.pages).toEqual([UPLINK_PAGE, UPLINK_PAGE.replace('ERROR', 'CRITICAL')])
    expect(scenario.events.map(({ message }) => message).join()).toContain('now affects leaf01')
  })

  test('a loss by two links pages when the silence of either ends', async () => {
    const scenario = await Scenario.start()
    scenario.silenced.add('spine01').add('spine02')
    await (await scenario.keep(60, UPLINK)).keep(60, UPLINK, 'cut leaf01 spine02')
    scenario.silenced.delete('spine01')
    expect((await scenario.run(5)).pages.at(-1)).toMatch(/^CRITICAL leaf01 swp51/)
  })

  test('a fault that another one masks stays open, and does not page again', async () => {
    const scenario = await (await Scenario.start()).keep(60, 'withdraw leaf03')
    expect((await scenario.keep(60, 'withdraw leaf03', 'dead leaf03')).open).toHaveLength(2)
    expect((await scenario.keep(60, 'withdraw leaf03')).open).toMatchObject([{ id: '1' }])
    expect(scenario.pages).toHaveLength(2)
  })
})

describe('a loss although the cables leave a detour', () => {
  test.each([
    ['an older cut', 'cut leaf02 spine01', 'cut leaf01 spine02', 'leaf01 swp52 to spine02 swp1 is down'],
    ['routing policy', 'ignore leaf01 spine01', 'cut leaf01 spine02', 'leaf01 swp52 to spine02 swp1 is down'],
    [
      'routing policy',
      'drain spine01',
      'session leaf01 spine02',
      'leaf01 swp52: BGP session to spine02 is shut down',
    ],
  ])('after %s (%s) belongs to `%s`, also through a failover', async (_, first, second, summary) => {
    const scenario = await (await Scenario.start()).keep(100, first)
    expect((await scenario.keep(10, first, second)).pages.slice(1)).toEqual([`CRITICAL ${summary}`])
    expect((await scenario.failOver().run(200)).pages).toHaveLength(2)
  })

  test('pages if the link is silenced', async () => {
    const scenario = await (await Scenario.start()).keep(100, 'ignore leaf01 spine01')
    scenario.silenced.add('spine02')
    await scenario.keep(10, 'ignore leaf01 spine01', 'cut leaf01 spine02')
    expect(scenario.pages.slice(1)).toEqual([
      expect.stringMatching(/^CRITICAL the route .* missing on leaf01/),
    ])
  })
})

describe('a fault that gets worse', () => {
  const PARTLY = ['filter leaf01 leaf03', 'filter leaf02 leaf03']
  const PORTS = ['shut spine01 leaf01', 'shut spine01 leaf02']

  test.each([false, true])('a missing route that spreads pages again; accepted: %s', async (isAccepted) => {
    const scenario = await (await Scenario.start()).keep(15, ...PARTLY)
    if (isAccepted) scenario.accepted.add('1')
    await scenario.run(2)
    expect((await scenario.keep(5, ...PARTLY, 'withdraw leaf03')).pages).toHaveLength(2)
  })

  test('one of the two links of an alert pages if it is repaired and fails again', async () => {
    const scenario = await (await Scenario.start()).keep(10, ...PORTS)
    await scenario.keep(130, PORTS[1])
    await scenario.keep(5, PORTS[1], UPLINK)
    expect(scenario.pages).toEqual(['ERROR spine01 lost 2 links to leaf01 and leaf02', UPLINK_PAGE])
  })

  test('a flapping link that stays down is announced', async () => {
    const scenario = await Scenario.start()
    for (let i = 0; i < 3; i++) await (await scenario.keep(10, UPLINK)).keep(20)
    expect((await scenario.keep(700, UPLINK)).pages).toHaveLength(4)
    expect(scenario.events.at(-1).message).toContain('has now lasted for 10m')
  })

  test('a node that was accepted as dead pages if it returns broken', async () => {
    const scenario = await (await Scenario.start()).keep(5, 'dead spine01')
    scenario.accepted.add('1')
    await scenario.run(100)
    expect((await scenario.keep(130, UPLINK)).pages.slice(1)).toEqual([UPLINK_PAGE])
  })
})

describe('other designs', () => {
  const withoutLldp = (network) => network.drop('lldp', () => true)

  test.each([
    [UPLINK, UPLINK_PAGE],
    ['dead spine01', 'ERROR spine01 appears to be down: 4 neighbors lost it'],
  ])('without LLDP, %s pages once', async (fault, page) => {
    const scenario = await (await Scenario.start(withoutLldp)).keep(120, fault)
    expect((await scenario.failOver().run(200)).pages).toEqual([page])
  })

  test('a routed host is no spine, so its loss is critical', async () => {
    const scenario = await Scenario.start((network) =>
      network.drop('link', ({ row }) => row.type === 'bridge'),
    )
    expect((await scenario.keep(5, 'dead leaf03')).pages).toEqual([expect.stringMatching(/^CRITICAL leaf03/)])
  })
})

describe('planned work', () => {
  test('a reboot is quiet, and what it leaves broken pages under its own name when the window ends', async () => {
    const scenario = await Scenario.start()
    scenario.silenced.add('leaf01')
    await scenario.keep(300, 'dead leaf01')
    expect((await scenario.keep(20, UPLINK)).pages).toEqual([])
    scenario.silenced.clear()
    expect((await scenario.run(200)).pages).toEqual([UPLINK_PAGE])
  })

  test('an accepted fault stays closed through a failover, and pages if it is repaired and fails again', async () => {
    const scenario = await (await Scenario.start()).keep(5, UPLINK)
    scenario.accepted.add('1')
    expect((await scenario.run(1)).events.at(-1).message).toMatch(/resolved after .*, as accepted/)
    expect((await scenario.failOver().run(1000)).alerts).toEqual([])
    await scenario.keep(20)
    expect((await scenario.keep(5, UPLINK)).pages).toEqual([UPLINK_PAGE, UPLINK_PAGE])
  })

  test('an accepted fault hides no later one', async () => {
    const scenario = await (await Scenario.start()).keep(5, UPLINK)
    scenario.accepted.add('1')
    await scenario.run(5)
    await scenario.keep(5, UPLINK, 'cut leaf01 spine02')
    expect(scenario.pages).toEqual([UPLINK_PAGE, 'CRITICAL leaf01 swp52 to spine02 swp1 is down'])
  })

  test('the agent of a node that was accepted as dead may fall silent', async () => {
    const scenario = await (await Scenario.start()).keep(5, 'dead leaf03')
    scenario.accepted.add('1')
    expect(await scenario.run(300)).toMatchObject({ pages: { length: 1 }, open: [] })
  })

  test.each([
    ['a port that never had a link', [], []],
    ['a bridge whose last container stopped', ['web'], []],
    ['a spare cable', ['eth2'], ['INFO leaf02 swp1 to server01 eth2 is down (spare port)']],
    ['a cable in use', ['web', 'eth1'], ['ERROR leaf01 swp1 to server01 eth1 is down']],
  ])('%s', async (_, down, pages) => {
    const scenario = await Scenario.start(addServer)
    await scenario.report(addServer(new FakeFabric([]).toNetwork(), down)).run(60)
    expect(scenario.pages).toEqual(pages)
  })
})

/** A new master takes over in each pause. */
async function failRepeatedly(pauseSeconds: number): Promise<Scenario> {
  const scenario = await Scenario.start()
  for (let i = 0; i < 6; i++) {
    await scenario.keep(15, UPLINK)
    await scenario.keep(19)
    scenario.now += (pauseSeconds - 20) * 1000
    await scenario.failOver().run(1)
  }
  return scenario
}

test.each([20, 500])(
  'a link that fails after every %i s pages three times, and ends once it stays up',
  async (seconds) => {
    const scenario = await failRepeatedly(seconds)
    expect(scenario.pages).toEqual([UPLINK_PAGE, UPLINK_PAGE, `${UPLINK_PAGE} (flapping)`])
    expect(scenario.open).toMatchObject([{ recurrence: { returns: 5 } }])
    scenario.now += (600 - seconds) * 1000
    expect((await scenario.run(5)).open).toEqual([])
  },
)

test.each([610, 40_000])('a link that fails after every %i s pages each time', async (seconds) => {
  expect(await failRepeatedly(seconds)).toMatchObject({ pages: Array(6).fill(UPLINK_PAGE), open: [] })
})
