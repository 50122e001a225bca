import { describe, expect, test } from 'vitest'
import { foldConditions } from '../../../src/protocol/alerts/alert.ts'
import { Scenario } from '../../support/notifier/scenario.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'

/** Starts a fabric in which these nodes are polled, each so many seconds after a fault. */
async function start(delays: Record<string, number>) {
  const scenario = await Scenario.start()
  for (const [host, seconds] of Object.entries(delays)) scenario.pollDelaysMs.set(host, 1000 * seconds)
  return scenario.run(2)
}

const SPINES = { spine01: 6, spine02: 14 }
const LEAVES = { leaf01: 2, leaf02: 8, leaf03: 14, leaf04: 15 }
const MIXED = { leaf01: 14, leaf03: 12, spine01: 7, spine02: 14 }
const listPagedIds = ({ events }) => [...new Set(events.map(({ alert }) => alert.id))]

describe('a fault that polls reveal late', () => {
  test.each([
    [SPINES, 'cut leaf03 spine01', 'ERROR leaf03 swp51 to spine01 swp3 is down'],
    [SPINES, 'session spine01 leaf03', 'ERROR leaf03 swp51: BGP session to spine01 is down'],
    [SPINES, 'dead spine01', 'ERROR spine01 appears to be down: 4 neighbors lost it'],
    [LEAVES, 'cut leaf03 spine01', 'ERROR spine01 swp3 to leaf03 swp51 is down'],
    [MIXED, 'cut leaf03 spine01', 'ERROR spine01 swp3 to leaf03 swp51 is down'],
    [{ spine01: 14 }, 'dead leaf03', 'CRITICAL spine02 swp3 to leaf03 swp52 is down'],
  ])('with %j polled, %s pages once, and its repair does not', async (delays, fault, page) => {
    const scenario = await start(delays)
    expect((await scenario.keep(20, fault)).pages).toEqual([page])
    await scenario.run(200)
    expect(await scenario.keep(150)).toMatchObject({ pages: [page], open: [] })
  })

  test('a dead spine that its neighbors report one by one is one alert, which comes to name it', async () => {
    const { pages, open } = await (await start(LEAVES)).keep(200, 'dead spine01')
    expect(pages).toEqual(['ERROR leaf01 swp51 to spine01 swp1 is down'])
    expect(open).toMatchObject([{ summary: 'spine01 appears to be down: 4 neighbors lost it' }])
  })

  test('a device that has only lost its links is not called dead', async () => {
    const { pages } = await (await start({ leaf03: 14 })).keep(20, 'cut leaf03 spine01', 'cut leaf03 spine02')
    expect(pages).toEqual([
      'CRITICAL leaf03 swp51 to spine01 swp3 is down',
      'ERROR leaf03 swp52 to spine02 swp3 is down',
    ])
  })

  test('a loss that only polled tables show raises the severity once they confirm it', async () => {
    const scenario = await (await start(LEAVES)).keep(100, 'dead leaf03')
    expect(listPagedIds(scenario)).toHaveLength(1)
    expect(scenario.pages.map((page) => page.split(' ')[0])).toEqual(['ERROR', 'CRITICAL'])
  })

  test('both ends of a cable are found, although the name of a port has spaces', async () => {
    const port = 'Slot: 0 Port: 1'
    const build = (state: string) => {
      const network = new FakeNetwork().node('sw1').node('leaf01')
      network.link('sw1', port, { state })
      network.link('leaf01', 'swp1', { state })
      return state === 'up' ? network.cable('sw1', port, 'leaf01', 'swp1') : network
    }
    const scenario = new Scenario(build('up'))
    scenario.pollDelaysMs.set('sw1', 14_000)
    await (await scenario.run(2)).report(build('down')).run(20)
    const ends = [...scenario.tracker.getState().conditions.values()].flatMap(({ condition }) =>
      condition.source === 'event' ? `${condition.peer} ${condition.diagnosis.peerInterface}` : [],
    )
    expect(ends).toEqual([`sw1 ${port}`, 'leaf01 swp1'])
    expect(scenario.pages).toHaveLength(1)
  })

  test('a lost route pages by itself if no link explains it', async () => {
    const { pages } = await (await start(SPINES)).keep(20, 'withdraw leaf03')
    expect(pages).toEqual(['CRITICAL the route to 10.0.0.5 (leaf03) is missing on leaf01, leaf02 and leaf04'])
  })
})

describe('the state of a device', () => {
  const UNREACHABLE = 'ERROR spine01 is unreachable, but its links are up'
  const REFUSED = "ERROR spine01 refuses the poller's login"

  test.each([
    ['unreachable', 4, UNREACHABLE],
    ['login-refused', 11, REFUSED],
  ] as const)(
    '%s pages once within %i s, also through a failover, and resolves',
    async (state, seconds, page) => {
      const scenario = await start(SPINES)
      scenario.deviceStates.set('spine01', state)
      expect((await scenario.run(seconds)).pages).toEqual([page])
      expect((await scenario.failOver().run(200)).open).toHaveLength(1)
      scenario.deviceStates.clear()
      expect(await scenario.run(15)).toMatchObject({ pages: [page], open: [] })
    },
  )

  test('says nothing of its links if only polls could tell', async () => {
    const scenario = await start({ ...SPINES, ...LEAVES })
    scenario.deviceStates.set('spine01', 'unreachable')
    expect((await scenario.run(90)).pages).toEqual(['ERROR spine01 is unreachable'])
  })

  test('the alert of a withheld login shows the command that ends it', async () => {
    const scenario = await start(SPINES)
    scenario.withheldReason = `run netq accept device spine01 ${'AB:'.repeat(31)}AB`
    scenario.deviceStates.set('spine01', 'login-refused')
    const { open } = await scenario.run(90)
    expect(open.flatMap((alert) => foldConditions(alert).rows.map(({ message }) => message))).toEqual([
      expect.stringContaining(scenario.withheldReason),
    ])
  })

  test('a device that comes back and refuses the login has a new alert', async () => {
    const scenario = await start(SPINES)
    scenario.deviceStates.set('spine01', 'unreachable')
    await scenario.run(30)
    scenario.deviceStates.set('spine01', 'login-refused')
    await scenario.run(20)
    expect(scenario.pages).toEqual([UNREACHABLE, REFUSED])
    expect(scenario.open).toMatchObject([{ summary: "spine01 refuses the poller's login" }])
  })

  test('a dead device is unreachable within the alert of its links', async () => {
    const { open } = await (await start(SPINES)).keep(40, 'dead spine01')
    expect(open).toHaveLength(1)
    expect(open[0].conditions.map(({ message }) => message).join()).toContain('netq del device spine01')
  })

  test('a refused login hides no failure of its links', async () => {
    const scenario = await start(SPINES)
    scenario.deviceStates.set('spine01', 'login-refused')
    await scenario.keep(30, 'cut leaf03 spine01')
    expect(scenario.pages).toEqual(['ERROR leaf03 swp51 to spine01 swp3 is down', REFUSED])
  })

  test.each(['unreachable', 'login-refused'] as const)(
    '%s is silenced, accepted, and ends with the device',
    async (state) => {
      const scenario = await start(SPINES)
      scenario.silenced.add('spine01')
      scenario.deviceStates.set('spine01', state)
      scenario.deviceStates.set('spine02', state)
      await scenario.run(15)
      expect(scenario.pages).toEqual([expect.stringContaining('spine02')])
      scenario.accepted.add(scenario.open.find(({ hostname }) => hostname === 'spine02').id)
      scenario.network.agents.delete('spine01')
      await scenario.run(30)
      expect(scenario.open.filter(({ summary }) => /unreachable|login/.test(summary))).toEqual([])
    },
  )
})
