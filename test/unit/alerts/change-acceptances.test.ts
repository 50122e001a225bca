import { describe, expect, test } from 'vitest'
import { buildAlertAcceptance } from '../../support/acceptances.ts'
import { simulateChanges } from '../../support/notifier/simulated-change.ts'
import { simulateCluster } from '../../support/notifier/simulated-cluster.ts'
import { ageOut, createEdgeNetwork } from '../../support/query/edge-network.ts'
import { DATABASE, putSocket, WEB } from '../../support/query/flows.ts'
import { leafSpine } from '../query/trace/helpers.ts'

const NODES = ['leaf02', 'server02']
const OLD_SUBNET = '10.1.2.0/24'
const RENUMBERING = ['address@leaf02,server02', 'route:10.1.2.*', 'route:10.1.3.*', 'route@server02']

const withDatabase = () =>
  putSocket(
    putSocket(leafSpine(), 'server02', 'listen', null, 5432),
    'server01',
    'connect',
    WEB,
    5432,
    DATABASE,
  )

/** Moves server02 and its gateway from 10.1.2.0/24 to 10.1.3.0/24. */
function renumber(network = leafSpine()) {
  for (const table of ['address', 'route', 'neighbor']) {
    const rows = network.rows(table)
    network.drop(table, () => true)
    for (const { hostname, row } of rows)
      network.put(table, hostname, JSON.parse(JSON.stringify(row).replaceAll('10.1.2.', '10.1.3.')))
  }
  return network
}

const withdraw = (prefix: string, network = leafSpine()) =>
  network.drop('route', ({ row }) => row.prefix === prefix && !row.origin)
const withSession = (state: string) =>
  leafSpine().put('bgp', 'leaf01', { vrf: 'default', peerName: 'swp9', peerHostname: 'isp', state })
const listProblems = ({ findings }) => findings.filter(({ status }) => ['failed', 'unknown'].includes(status))

async function start(network = leafSpine()) {
  const cluster = await simulateCluster(network)
  const listPages = () => cluster.pages.map(({ message }) => message)
  const listLosses = async () =>
    (await cluster.server.ask('check', 'reachability')).failedNodes.map(({ reason }) => reason)
  return { ...cluster, ...simulateChanges(cluster), listPages, listLosses }
}

describe('a declared renumbering', () => {
  test.each([
    ['at the start, without a silence', RENUMBERING, []],
    ['by its addresses alone', ['address@leaf02,server02', 'route@server02'], []],
    ['at the end, under a silence', [], RENUMBERING],
  ])('passes and sends no page: %s', async (_, atBegin, atEnd) => {
    const lab = await start(withDatabase())
    await lab.begin(NODES.join(), atBegin)
    if (atEnd.length > 0) lab.silence(...NODES)
    await lab.change(renumber(withDatabase()), 40)
    const report = await lab.end(atEnd)
    lab.silence()
    await lab.server.wait(300_000)
    expect(listProblems(report)).toEqual([])
    expect(report.findings).toContainEqual(
      expect.objectContaining({ kind: 'check-reachability', status: 'expected' }),
    )
    expect([report.verdict, lab.listPages(), await lab.listLosses()]).toEqual(['passed', [], []])

    await lab.unaccept('removal')
    await lab.server.wait(30_000)
    expect(lab.listPages()).toEqual([expect.stringContaining(OLD_SUBNET)])
  })

  test.each([
    ['a prefix that its origin still has', () => withdraw(OLD_SUBNET), OLD_SUBNET],
    ['another prefix', () => withdraw('10.1.1.0/24', renumber()), '10.1.1.0/24'],
    [
      'the gateway of the host',
      () =>
        renumber().drop(
          'route',
          ({ hostname, row }) => hostname === 'server02' && row.prefix === '0.0.0.0/0',
        ),
      'server02',
    ],
  ])('fails and pages if it loses %s', async (_, build, lost) => {
    const lab = await start()
    await lab.begin(NODES.join(), RENUMBERING)
    lab.silence(...NODES)
    await lab.change(build(), 40)
    expect((await lab.end()).verdict).toBe('failed')
    lab.silence()
    await lab.server.wait(30_000)
    expect(lab.listPages()).toContainEqual(expect.stringContaining(lost))
    expect(await lab.listLosses()).toContainEqual(expect.stringContaining(lost))
  })

  test.each([[['tables']], [['route', 'address:10.1.3.*']]])('is no removal by %j', async (patterns) => {
    const lab = await start()
    await lab.begin(NODES.join(), patterns)
    await lab.change(renumber(), 40)
    expect((await lab.end()).verdict).toBe('failed')
    expect(lab.listPages()).toEqual([expect.stringContaining(OLD_SUBNET)])
  })
})

test('a removed interface takes its subnet, its hosts without an agent and its event along', async () => {
  const lab = await start(createEdgeNetwork())
  await lab.begin('leaf02', ['link@leaf02:br10'])
  const network = ageOut(createEdgeNetwork())
    .drop('link', ({ row }) => row.interface === 'br10')
    .drop('address', ({ row }) => row.interface === 'br10')
    .drop('route', ({ row }) => String(row.prefix).startsWith('172.16.10.'))
  for (const port of ['swp7', 'swp8']) network.change('leaf02', port, { master: null })
  await lab.change(network, 40)
  const report = await lab.end(['link@leaf02:swp?'])
  await lab.server.wait(300_000)
  expect(report.findings.filter(({ status }) => status === 'failed')).toEqual([])
  expect([lab.listPages(), await lab.listLosses()]).toEqual([[], []])
})

test('an accepted loss of the Internet is expected again, also after the learner has run', async () => {
  const lab = await start(createEdgeNetwork())
  const isDefault = ({ hostname, row }) => row.prefix === '0.0.0.0/0' && !hostname.startsWith('server')
  await lab.change(createEdgeNetwork().drop('route', isDefault), 40)
  const losses = await lab.listLosses()
  expect(losses).not.toEqual([])
  await lab.editBaseline({ accept: 'all', name: 'loss-all' })
  await lab.server.wait(300_000)
  expect(await lab.listLosses()).toEqual([])
  await lab.unaccept('loss-all')
  await lab.server.wait(300_000)
  expect(await lab.listLosses()).toEqual(losses)
})

test('an expected failure pages only once its change has ended', async () => {
  const lab = await start(withSession('established'))
  await lab.begin('leaf01', ['bgp', 'check-bgp@leaf01'])
  await lab.change(withSession('failed'), 60)
  expect((await lab.server.ask('check', 'bgp')).failedNodes).toEqual([])
  const report = await lab.end()
  expect([report.verdict, report.unmatched, lab.listPages()]).toEqual(['passed', [], []])
  await lab.server.wait(30_000)
  expect(lab.listPages()).toEqual([expect.stringContaining('swp9')])
})

test('the event of a removed session raises no alert, until that is undone or happens again', async () => {
  const lab = await start(withSession('established'))
  const removeSession = async () => {
    await lab.begin('leaf01', ['bgp@leaf01:swp9'])
    await lab.change(leafSpine(), 40)
    await lab.end()
    await lab.server.wait(60_000)
  }
  await removeSession()
  expect(lab.listPages()).toEqual([])
  await lab.change(withSession('established'), 60)
  await lab.change(leafSpine(), 30)
  expect(lab.listPages()).toHaveLength(1)
  await lab.change(withSession('established'), 60)
  await removeSession()
  expect(lab.listPages()).toHaveLength(1)
  await lab.unaccept('removal')
  await lab.server.wait(30_000)
  expect(lab.listPages()).toHaveLength(2)
})

describe('an accepted alert', () => {
  async function acceptLoss(extra = {}) {
    const lab = await start()
    await lab.begin('spine01', ['route'])
    await lab.change(withdraw(OLD_SUBNET), 40)
    const { alertStore, store } = lab.server
    const { id } = lab.pages[0].alert
    const acceptance = buildAlertAcceptance(id, alertStore.saved.state.alerts.get(id))
    alertStore.acceptances.push({ ...acceptance, ...(extra.forMs && { until: store.now + extra.forMs }) })
    await lab.server.wait(2000)
    if (!extra.forMs) await lab.editBaseline({ alert: id, name: acceptance.name })
    await lab.server.wait(600_000)
    expect([lab.pages.length, await lab.listLosses()]).toEqual([1, []])
    return { ...lab, name: acceptance.name }
  }

  test('does not fail the gate with its outage, and pages again when it is undone', async () => {
    const lab = await acceptLoss()
    const report = await lab.end()
    expect(listProblems(report)).toEqual([])
    expect(report.findings).toContainEqual(expect.objectContaining({ kind: 'outage', note: 'accepted' }))
    await lab.unaccept(lab.name)
    await lab.server.wait(30_000)
    expect(lab.listPages().slice(1)).toEqual([expect.stringContaining(OLD_SUBNET)])
    expect(await lab.listLosses()).not.toEqual([])
  })

  test('pages again when it expires, because the baseline has kept the loss', async () => {
    const lab = await acceptLoss({ forMs: 900_000 })
    await lab.server.wait(330_000)
    expect(lab.pages).toHaveLength(2)
    expect(await lab.listLosses()).not.toEqual([])
  })
})
