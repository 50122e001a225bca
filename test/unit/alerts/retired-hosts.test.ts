import { describe, expect, test } from 'vitest'
import { Scenario } from '../../support/notifier/scenario.ts'
import { leafSpine } from '../query/trace/helpers.ts'

/** Three servers, of which server03 is cabled to both leaves. The ports toward the dead nodes are down. */
function createNetwork(...dead: string[]) {
  const network = leafSpine().node('server03')
  const port = network.link('leaf01', 'swp3')
  const nic = network.link('server03', 'eth1', { type: 'eth' })
  network.address('leaf01', 'swp3', '10.1.3.1/24').address('server03', 'eth1', '10.1.3.101/24')
  network.neighbor('leaf01', 'swp3', '10.1.3.101', nic).neighbor('server03', 'eth1', '10.1.3.1', port)
  network.cable('leaf01', 'swp3', 'server03', 'eth1').route('server03', '0.0.0.0/0', ['10.1.3.1: eth1'])
  network.link('leaf02', 'swp3')
  network.link('server03', 'eth2', { type: 'eth' })
  network.address('leaf02', 'swp3', '10.1.4.1/24').address('server03', 'eth2', '10.1.4.101/24')
  network.cable('leaf02', 'swp3', 'server03', 'eth2')
  for (const { hostname, row } of network.rows('route'))
    if (row.prefix === '10.1.1.0/24' && !row.origin)
      network.put('route', hostname, { ...row, prefix: '10.1.3.0/24' })
  const isToDead = ({ row }) => dead.includes(row.peerHostname)
  for (const { hostname, row } of network.rows('lldp').filter(isToDead))
    network.change(hostname, row.interface, { state: 'down' })
  return network.drop('lldp', isToDead)
}

const start = async () => new Scenario(await createNetwork().learn()).run(5)
/** A host can be decommissioned once it is Rotten. */
const powerOff = (scenario, ...dead: string[]) => scenario.report(createNetwork(...dead), dead).run(100)

describe.each(['server02', 'server03'])('retiring %s', (host) => {
  test('in a silence sends nothing, also if the silence ends at once and the master changes', async () => {
    const scenario = await start()
    scenario.silenced.add(host)
    await powerOff(scenario, host)
    scenario.decommission(host).silenced.clear()
    await (await scenario.run(1)).failOver().run(300)
    expect([scenario.pages, scenario.open]).toEqual([[], []])
  })

  test('in a silence sends nothing if its agent is stopped first', async () => {
    const scenario = await start()
    scenario.silenced.add(host)
    await scenario.report(createNetwork(), [host]).run(100)
    await scenario.report(createNetwork(host), [host]).run(1)
    scenario.decommission(host).silenced.clear()
    expect([(await scenario.run(300)).pages, scenario.open]).toEqual([[], []])
  })

  test('unannounced pages once, and its decommission resolves the alert', async () => {
    const scenario = await powerOff(await start(), host)
    expect(scenario.pages).toEqual([expect.stringMatching(new RegExp(`^CRITICAL .*${host}`))])
    expect((await scenario.decommission(host).run(25)).open).toEqual([])
    expect(scenario.events.at(-1).message).toMatch(/^ALERT 1: resolved after .*, as accepted/)
    expect((await scenario.run(300)).pages).toHaveLength(1)
  })

  test('does not hide the loss of another host, whose alert stays', async () => {
    const scenario = await start()
    scenario.silenced.add(host)
    await powerOff(scenario, host)
    await powerOff(scenario, host, 'server01')
    scenario.decommission(host).silenced.clear()
    await scenario.run(300)
    expect(scenario.pages).toEqual([expect.stringMatching(/^CRITICAL leaf01 swp1 to server01/)])
    expect(scenario.open).toMatchObject([{ summary: expect.stringContaining('server01') }])
  })
})

test('a host that is not decommissioned pages when its silence ends', async () => {
  const scenario = await start()
  scenario.silenced.add('server02')
  await powerOff(scenario, 'server02')
  scenario.silenced.clear()
  expect((await scenario.run(5)).pages).toEqual([expect.stringMatching(/^CRITICAL .*server02/)])
})

test('a decommissioned leaf pages after its silence for the server that it has cut off', async () => {
  const scenario = await start()
  scenario.silenced.add('leaf02')
  await powerOff(scenario, 'leaf02')
  scenario.decommission('leaf02').silenced.clear()
  await scenario.run(300)
  expect(scenario.pages).toContainEqual(expect.stringMatching(/^CRITICAL .*server02/))
  expect(scenario.open).not.toEqual([])
})

test('the port of a decommissioned host pages again once it has been in use', async () => {
  const scenario = await powerOff(await start(), 'server02')
  await scenario.decommission('server02').run(30)
  await scenario.report(createNetwork()).run(30)
  expect((await powerOff(scenario, 'server02')).pages).toHaveLength(2)
})

test('a rename does not resolve the alert of a cable to that host', async () => {
  const scenario = await start()
  const network = createNetwork().change('leaf02', 'swp3', { state: 'down' })
  await scenario.report(network.change('server03', 'eth2', { state: 'down' })).run(30)
  expect((await scenario.decommission('server03', 'web03').run(60)).open).toMatchObject([{ id: '1' }])
})
