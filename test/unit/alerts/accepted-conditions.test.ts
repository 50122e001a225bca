import { describe, expect, test } from 'vitest'
import { buildAlertAcceptance } from '../../support/acceptances.ts'
import { FakeFabric } from '../../support/notifier/fake-fabric.ts'
import { simulateCluster } from '../../support/notifier/simulated-cluster.ts'

const SESSION = 'session leaf01 spine01'
const HOUR_MS = 3_600_000

async function start() {
  const cluster = await simulateCluster(new FakeFabric([]).toNetwork())
  const { server } = cluster
  return {
    ...cluster,
    store: server.alertStore,
    keep(...texts: string[]) {
      const faults = texts
        .map((text) => text.split(' '))
        .map(([kind, node, other]) => ({ kind, node, other }))
      return cluster.change(new FakeFabric(faults).toNetwork(), 45)
    },
    listOpen: () =>
      [...server.alertStore.saved.state.alerts.values()].filter(({ state }) => state === 'firing'),
    check: async (name: string) => (await server.ask('check', name)).verdict,
    /** Another server's netqd and notifier know only what is stored. */
    async failOver() {
      await server.engine.stop()
      await server.wait(30_000)
    },
  }
}

describe('a suppression with an end', () => {
  test('quiets the event of its fault too, and both page once it expires', async () => {
    const { suppress, keep, pages, server, check } = await start()
    for (const name of ['bgp', 'redundancy', 'reachability']) await suppress(name, { check: name }, 300_000)
    await keep(SESSION)
    const members = [...server.alertStore.saved.state.conditions.values()]
    expect(members.map(({ condition }) => condition.source)).toContain('event')
    expect([pages, await check('bgp')]).toEqual([[], 'passed'])
    await server.wait(300_000)
    expect([pages.length, await check('bgp')]).toEqual([1, 'failed'])
  })

  const ROUTER = { interface: 'lo', vrid: 7, family: 'ipv4', daemon: 'keepalived', addresses: ['10.9.9.1'] }
  const PAIR = { peer: 'leaf02', sysMac: '44:38:39:ff:00:01', backup: 'up', state: 'up', dual: ['bond1'] }
  const WIREGUARD = { interface: 'wg0', peer: 'key2', keyId: 'key1', allowedIps: ['10.0.0.0/8'] }
  test.each([
    ['bfd', 'bfd', { vrf: 'default', peer: '10.9.9.2', state: 'up' }, { state: 'down' }],
    ['clag', 'clag', PAIR, { state: 'down' }],
    ['clag', 'clag', PAIR, { dual: [], single: ['bond1'] }],
    ['evpn', 'evpn', { vni: 99, type: 'L2', duplicates: [] }, { duplicates: ['02:00:00:00:00:09'] }],
    ['tunnels', 'wireguard', { ...WIREGUARD, state: 'up' }, { state: 'down' }],
    ['vrrp', 'vrrp', { ...ROUTER, state: 'master' }, { state: 'fault' }],
  ])('of check %s quiets the event of the table %s: case %$', async (name, table, row, fault) => {
    const toNetwork = (fields) => {
      const network = new FakeFabric([]).toNetwork()
      network.link('leaf01', 'wg0', { type: 'wireguard', macAddress: null })
      return network.put(table, 'leaf01', { ...row, ...fields })
    }
    const { suppress, change, pages, store } = await start()
    await suppress('known', { check: name }, HOUR_MS)
    await change(toNetwork({}), 15)
    await change(toNetwork(fault), 45)
    const events = [...store.saved.state.conditions.values()].filter(
      (one) => one.condition.source === 'event',
    )
    expect([events.map(({ acceptedBy }) => acceptedBy), pages]).toEqual([['known'], []])
  })

  test('quiets neither another fault on its port, nor the traffic that is lost', async () => {
    const { suppress, keep, pages, listOpen } = await start()
    await suppress('sessions', { check: 'bgp' }, HOUR_MS)
    await keep('cut leaf01 spine01')
    expect(pages[0].message).toMatch(/swp51.* is down/)
    await keep()
    await suppress('ports', { check: 'interfaces' }, HOUR_MS)
    await keep('cut leaf02 spine01', 'cut leaf02 spine02')
    const conditions = listOpen().flatMap((alert) => alert.conditions)
    expect(listOpen().map(({ severity }) => severity)).toContain('CRITICAL')
    expect(conditions.filter(({ source }) => source === 'event')).toEqual([])
  })
})

describe('a suppression without an end', () => {
  const BLACKHOLE = 'blackhole leaf01 leaf02'

  test('closes the alert of a lost path, survives a failover, and covers no later loss', async () => {
    const { suppress, keep, pages, listOpen, check, failOver, store } = await start()
    await keep(BLACKHOLE)
    const { findings } = await suppress('known', { check: 'reachability' })
    expect([listOpen(), await check('reachability')]).toEqual([[], 'passed'])
    await failOver()
    expect([pages.length, store.acceptances[0].findings]).toEqual([1, findings])
    await keep(BLACKHOLE, 'blackhole leaf03 leaf04')
    expect([pages.length, await check('reachability')]).toEqual([2, 'failed'])
  })

  test('drops a failure that has cleared, so that its return pages', async () => {
    const { suppress, keep, pages, check, store } = await start()
    await keep(BLACKHOLE)
    await suppress('known', { check: 'reachability' })
    await keep()
    expect(store.acceptances[0].findings).toEqual([])
    await keep(BLACKHOLE)
    expect([pages.length, await check('reachability')]).toEqual([2, 'failed'])
  })

  test('does not cover a missing route that spreads', async () => {
    const { suppress, keep, listOpen, check } = await start()
    await keep('filter leaf01 leaf04')
    await suppress('known', { check: 'reachability' })
    expect(listOpen()).toEqual([])
    await keep('filter leaf01 leaf04', 'filter leaf02 leaf04')
    expect([listOpen().length > 0, await check('reachability')]).toEqual([true, 'failed'])
  })

  test('from an older release is bound to what fails at the upgrade', async () => {
    const { keep, listOpen, server, store } = await start()
    await keep(BLACKHOLE)
    const selector = { kind: 'pattern', check: 'reachability' }
    store.acceptances.push({ name: 'old', created: server.store.now, by: 'alice', selector })
    await server.wait(15_000)
    expect([listOpen(), store.acceptances[0].findings.length > 0]).toEqual([[], true])
    await keep(BLACKHOLE, 'blackhole leaf03 leaf04')
    expect(listOpen()).toHaveLength(1)
  })
})

describe('an accepted alert', () => {
  test.each([
    ['is undone', (store) => store.acceptances.pop()],
    ['expires', (store) => Object.assign(store.acceptances[0], { until: 1 })],
  ])('fails and pages again when that %s', async (_, end) => {
    const { keep, pages, listOpen, check, server, store } = await start()
    await keep(SESSION)
    const [alert] = listOpen()
    store.acceptances.push({ ...buildAlertAcceptance(alert.id, alert), comment: 'retired' })
    await server.wait(15_000)
    expect([listOpen(), await check('bgp')]).toEqual([[], 'passed'])
    expect(store.saved.state.alerts.get(alert.id).acceptance).toMatchObject({
      user: 'noc',
      comment: 'retired',
    })
    end(store)
    expect(await check('bgp')).toBe('failed')
    await server.wait(30_000)
    expect(pages.map(({ severity }) => severity)).toEqual([alert.severity, alert.severity])
  })

  test('from a backup does not close another alert with its ID', async () => {
    const { keep, listOpen, store } = await start()
    store.acceptances.push(buildAlertAcceptance('1', { firedAt: 5 }))
    await keep(SESSION)
    expect(listOpen()).toMatchObject([{ id: '1' }])
  })
})
