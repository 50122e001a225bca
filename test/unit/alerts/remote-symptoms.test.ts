import { describe, expect, test } from 'vitest'
import { Scenario } from '../../support/notifier/scenario.ts'
import { simulateCluster } from '../../support/notifier/simulated-cluster.ts'
import { leafSpine } from '../query/trace/helpers.ts'

const listSummaries = (pages) => pages.map(({ alert }) => `${alert.severity} ${alert.summary}`)

describe.each([
  [
    'a removed gateway',
    () =>
      leafSpine()
        .drop('address', ({ row }) => row.address === '10.1.2.1/24')
        .address('leaf02', 'swp1', '10.1.2.2/24')
        .drop('neighbor', ({ hostname }) => hostname === 'server02'),
  ],
  [
    'a subnet that is no longer announced',
    () =>
      leafSpine()
        .drop('route', ({ row }) => row.prefix === '10.1.2.0/24' && !row.origin)
        .put('config', 'leaf02', {
          source: 'frr',
          section: 'route-map OUT deny 10',
          line: 'match ip address prefix-len 24',
        }),
  ],
])('%s on leaf02', (_, work) => {
  test('is quiet in its silence, also under a new master, and pages at the end', async () => {
    const { server, pages, change, silence } = await simulateCluster(leafSpine())
    silence('leaf02')
    await change(work(), 60)
    await server.engine.stop()
    await server.wait(60_000)
    expect(listSummaries(pages)).toEqual([])
    expect(server.store.alertOverview.alerts.map(({ plannedOn }) => plannedOn)).toContain('leaf02')
    silence()
    await server.wait(10_000)
    expect(listSummaries(pages)).toContainEqual(expect.stringContaining('server02'))
  })

  test('pages in the silence of another node', async () => {
    const { pages, change, silence } = await simulateCluster(leafSpine())
    silence('spine01')
    await change(work(), 60)
    expect(listSummaries(pages)).toContainEqual(expect.stringContaining('server02'))
  })

  test('does not hide an unrelated outage', async () => {
    const { pages, change, silence } = await simulateCluster(leafSpine())
    silence('leaf02')
    await change(work(), 8)
    await change(work().route('spine01', '10.1.1.101/32', [], { type: 'blackhole', protocol: 'boot' }), 60)
    expect(listSummaries(pages)).toEqual([expect.stringMatching(/^CRITICAL spine01 drops 10\.1\.1\.101/)])
  })
})

describe('a change on a silenced spine that the search suspects', () => {
  async function start(isProven?: true) {
    const scenario = await Scenario.start()
    scenario.silenced.add('spine02')
    return Object.assign(scenario, { suspect: { hostname: 'spine02', isProven } })
  }

  test('covers no drop elsewhere without proof', async () => {
    const { pages } = await (await start()).keep(10, 'blackhole leaf01 leaf03')
    expect(pages).toEqual([expect.stringMatching(/^CRITICAL leaf01 drops/)])
  })

  test.each(['ignore leaf01 spine01', 'cut leaf01 spine01'])(
    'covers no lost route after `%s`',
    async (old) => {
      const scenario = await (await Scenario.start()).keep(100, old)
      scenario.silenced.add('spine02')
      scenario.suspect = { hostname: 'spine02', isProven: true }
      const { pages } = await scenario.keep(30, old, 'drain spine02')
      expect(pages.slice(1)).toContainEqual(expect.stringMatching(/^CRITICAL/))
    },
  )

  test.each([null, { hostname: 'leaf01' }])('stops covering when a later search finds %j', async (later) => {
    const scenario = await (await start(true)).keep(10, 'blackhole leaf01 leaf03')
    expect(scenario.pages).toEqual([])
    scenario.suspect = later
    expect((await scenario.run(2)).pages).toEqual([expect.stringMatching(/^CRITICAL leaf01 drops/)])
  })
})
