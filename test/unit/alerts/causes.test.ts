import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { HistoryDb } from '../../../src/history/storage/history-db.ts'
import { parseNotifierSections } from '../../../src/notifier/config/parse.ts'
import { routeEvent } from '../../../src/notifier/dispatch/routing.ts'
import { CONTINUOUS_CHECKS_QUERY } from '../../../src/protocol/query/specs.ts'
import { simulateCluster } from '../../support/notifier/simulated-cluster.ts'
import { createEdgeNetwork } from '../../support/query/edge-network.ts'
import { linkLocal } from '../../support/query/fake-network.ts'
import { putChain } from '../../support/query/fake-rulesets.ts'
import { leafSpine } from '../query/trace/helpers.ts'

const LAN = '10.1.2.0/24'
const addLine = (network, hostname, line) =>
  network.put('config', hostname, { source: 'frr', section: '', line })
const withdraw = (network) => network.drop('route', ({ row }) => row.prefix === LAN && !row.origin)

describe.each([
  ['an address', (network) => network.address('leaf02', 'swp1', '192.168.77.1/24')],
  [
    'a static route',
    (network) => network.route('leaf02', '192.0.2.0/24', ['10.1.2.101: swp1'], { protocol: 'boot' }),
  ],
  [
    'an interface',
    (network) => network.put('link', 'leaf02', { interface: 'dummy0', type: 'dummy', state: 'up' }),
  ],
  ['a description', (network) => addLine(network, 'leaf02', 'description uplink')],
  ['the announcement of another prefix', (network) => addLine(network, 'leaf02', 'network 192.0.2.0/24')],
])('%s that was added just before', (_, edit) => {
  async function start() {
    const cluster = await simulateCluster(leafSpine())
    await cluster.change(edit(leafSpine()), 4)
    const listCauses = () =>
      [...cluster.pages, ...cluster.corrections].flatMap(({ alert }) => alert.cause ?? [])
    return { ...cluster, listCauses }
  }

  test('is not the cause of a withdrawn route', async () => {
    const { change, pages, listCauses } = await start()
    await change(withdraw(edit(leafSpine())), 30)
    expect(pages).toHaveLength(1)
    expect(listCauses().filter((cause) => !cause.includes(`route ${LAN}: removed`))).toEqual([])
  })

  test('is not the cause of a silent agent', async () => {
    const { server, pages, listCauses } = await start()
    const agents = server.store.agents.bind(server.store)
    const seen = server.store.now
    server.store.agents = async () =>
      (await agents()).map((one) => (one.hostname === 'leaf02' ? { ...one, seen } : one))
    await server.wait(140_000)
    expect([pages.map(({ alert }) => alert.summary), listCauses()]).toEqual([
      ['leaf02 is not responding, but its links are up'],
      [],
    ])
    expect((await server.ask('check', 'agents', 'explain')).probableCause).toBeNull()
  })

  test('does not displace the rule that drops the packets', async () => {
    const { change, listCauses } = await start()
    await change(putChain(edit(leafSpine()), 'leaf02', 'forward', ['ip daddr 10.1.2.101 drop']), 30)
    expect(listCauses()).toEqual([expect.stringMatching(/^leaf02 (filter|ruleset) /)])
  })
})

test('an edit that is polled after the page corrects it, only for the channels that take corrections', async () => {
  const { change, pages, corrections } = await simulateCluster(leafSpine())
  await change(withdraw(leafSpine()), 9)
  await change(addLine(withdraw(leafSpine()), 'leaf02', 'route-map OUT deny 5'), 60)
  expect(pages.map(({ alert }) => alert.cause)).toEqual([undefined])
  expect(corrections).toMatchObject([
    { message: expect.stringMatching(/^ALERT 1: correction: .*cause: leaf02 config/) },
  ])
  const { settings } = await parseNotifierSections(
    `notifier-integrations:
- {name: chat, type: slack, webhook: "https://x/"}
- {name: asks, type: slack, webhook: "https://x/", corrections: true}
- {name: uninformed, type: slack, webhook: "https://x/", corrections: true}
- {name: manager, type: alertmanager, urls: ["https://x/"]}`,
    'netq.yml',
  )
  const alert = { ...corrections[0].alert, routes: { syslog: 'f', chat: 'f', asks: 'f', manager: 'f' } }
  expect([...routeEvent({ ...corrections[0], alert }, settings).keys()]).toEqual(['asks', 'manager'])
})

test('in a large network, the search reads the other nodes only if the failing ones have no cause', async () => {
  const create = () => {
    const network = leafSpine()
    for (let n = 0; n < 50; n++) network.node(`other${n}`).link(`other${n}`, 'eth1')
    return network
  }
  const { change, pages } = await simulateCluster(create())
  const names = Object.getOwnPropertyNames(HistoryDb.prototype).filter((name) =>
    /^(read|open|has)/.test(name),
  )
  const spies = names.map((name) => vi.spyOn(HistoryDb.prototype, name))
  onTestFinished(() => void vi.restoreAllMocks())
  const hasReadOthers = () => spies.some(({ mock }) => mock.calls.some(([host]) => host === 'other7'))
  await change(create().route('leaf01', '10.1.2.101/32', [], { type: 'blackhole', protocol: 'boot' }), 6)
  expect([pages[0].alert.cause, hasReadOthers()]).toEqual([expect.stringContaining('blackhole'), false])
  await change(create(), 100)
  await change(addLine(withdraw(create()), 'spine02', 'route-map OUT deny 5'), 6)
  expect([pages[1].alert.cause, hasReadOthers()]).toEqual([expect.stringMatching(/^spine02 config/), true])
})

test('an event from a row that the servers wrote has no cause', async () => {
  const { server } = await simulateCluster(leafSpine())
  const event = { hostname: 'leaf01', table: 'agent', key: 'table bgp', since: server.store.now }
  server.store.append('leaf01', 0, [`P\tagent\t${event.key}\t{"why":"timed out"}`])
  const args = { causeOf: '', events: JSON.stringify([event]) }
  expect(await server.query({ question: CONTINUOUS_CHECKS_QUERY, args })).toEqual({})
})

test.for([
  ['0.0.0.0/0', 'replaces'],
  ['0.0.0.0/0', 'hides'],
  [LAN, 'replaces'],
  [LAN, 'hides'],
])('a blackhole for %s that %s the route of a policy table is the cause', async ([prefix, effect]) => {
  const inTable = { vrf: 'table-100', protocol: 'boot' }
  const create = () =>
    leafSpine()
      .rules('leaf01', ['from 10.1.1.0/24 to 10.1.2.0/24', 'lookup 100'])
      .route('leaf01', prefix, [`${linkLocal('spine01', 'swp1')}: swp51`], { ...inTable, metric: 20 })
  const { change, pages } = await simulateCluster(create())
  const broken = create().drop('route', ({ row }) => effect === 'replaces' && row.vrf === inTable.vrf)
  await change(broken.route('leaf01', prefix, [], { ...inTable, type: 'blackhole' }), 30)
  expect(pages.map(({ alert }) => [alert.summary, alert.cause])).toEqual([
    [expect.stringMatching(/^leaf01 drops .*blackhole/), expect.stringMatching(/^leaf01 route .*blackhole/)],
  ])
})

test('a default route is missing if it leaves only the discard route that stood behind it', async () => {
  const create = () =>
    createEdgeNetwork().route('leaf01', '0.0.0.0/0', [], { type: 'unreachable', metric: 8192 })
  const { change, pages } = await simulateCluster(create())
  const isDefault = ({ hostname, row }) =>
    hostname === 'leaf01' && row.prefix === '0.0.0.0/0' && row.type === 'unicast'
  await change(create().drop('route', isDefault), 30)
  expect(pages.map(({ alert }) => alert.summary)).toEqual([expect.stringContaining('is missing on leaf01')])
})
