import { describe, expect, it } from 'vitest'
import { planUndo } from '../../../src/checks/monitor/baseline-edits.ts'
import { Baseline } from '../../../src/network/expectations/baseline.ts'
import { parseStoredKey, toPortKey } from '../../../src/network/expectations/baseline-keys.ts'
import { runCheck } from '../../support/limits.ts'
import { createPipeline } from '../../support/notifier/change-pages.ts'
import { ageOut, attachHost, createEdgeNetwork, DB } from '../../support/query/edge-network.ts'
import type { FakeNetwork } from '../../support/query/fake-network.ts'
import { NOW, show } from '../../support/query/fake-reader.ts'
import { ask, putSocket, WEB } from '../../support/query/flows.ts'

const WARNING = 'WARNING leaf02 swp7 is down'
const OUTAGE = expect.stringMatching(/^CRITICAL leaf02 swp7 is down; affects .*172\.16\.10\.50$/)
const OTHER = { ip: '172.16.10.60', mac: '02:99:00:00:00:60' }
const RULE = { name: 'db', kind: 'reach', sources: ['server01'], targets: [DB.ip] }

const cut = (network = createEdgeNetwork()) => ageOut(network).change('leaf02', 'swp7', { state: 'down' })
const connect = (network: FakeNetwork) => putSocket(network, 'server01', 'connect', WEB, 5432, DB.ip)
const listOpen = (pipeline) =>
  pipeline.alerts.flatMap(({ state, severity, summary }) =>
    state === 'resolved' ? [] : `${severity} ${summary}`,
  )

/** The learner's clock runs, and it looks at the network every 10 s. */
async function start(network = createEdgeNetwork(), rules = []) {
  const pipeline = Object.assign(createPipeline(await network.learn()), { rules })
  const wait = async (seconds: number) => {
    for (let i = 0; i < seconds; i += 10) await Object.assign(pipeline, { isChanged: true }).run(10)
  }
  const change = (next: FakeNetwork, seconds = 30) => pipeline.report(next) && wait(seconds)
  const accept = async () => {
    pipeline.accepted.add(pipeline.alerts.at(-1).id)
    network.save(Baseline.of(network.baseline).planAcceptance(await listLosses(network), 'alert-1'))
    pipeline.failOver()
    await wait(10)
  }
  await wait(10)
  return { pipeline, network, wait, change, accept }
}

/** Returns the marks that accepting every loss adds, without leaving them in the baseline. */
async function listLosses(network: FakeNetwork) {
  const { baseline } = network
  await network.editBaseline({ accept: 'all' })
  const marks = Baseline.of(network.baseline).list('transient')
  network.baseline = baseline
  return marks.map(([key, { sources }]) => [key, sources] as const)
}

describe('a physical port that loses its host', () => {
  it('is a warning until its carrier returns, also after a failover', async () => {
    const { pipeline, network, wait, change } = await start()
    await change(cut(), 300)
    pipeline.failOver()
    await wait(30)
    expect(listOpen(pipeline)).toEqual([WARNING])
    expect(pipeline.recorder.getState().outages.size).toBe(0)
    expect((await runCheck(network, 'interfaces')).reasons).toEqual(['no carrier'])
    expect((await runCheck(network, 'reachability')).verdict).toBe('passed')
    expect((await ask(network, 'endpoints')).endpoints).toContainEqual(
      expect.objectContaining({ name: DB.ip, state: 'off', attachedTo: ['leaf02 swp7'] }),
    )
    await change(createEdgeNetwork())
    expect([pipeline.pages, listOpen(pipeline)]).toEqual([[WARNING], []])
  })

  it('stays a warning if the host fails over to a standby port, until the cable is repaired', async () => {
    const { pipeline, wait, change } = await start()
    pipeline.isDated = true
    await change(attachHost(cut(), DB, 'swp8'), 200)
    expect(listOpen(pipeline)).toEqual([WARNING])
    await change(attachHost(cut(), DB, 'swp8').change('leaf02', 'swp8', { learning: true }))
    pipeline.failOver()
    await wait(30)
    expect(listOpen(pipeline)).toEqual([WARNING])
    await change(attachHost(ageOut(createEdgeNetwork()), DB, 'swp8'))
    expect([pipeline.pages, listOpen(pipeline)]).toEqual([[WARNING], []])
  })

  it('resolves when the host appears on a port that came up later, and stays quiet if it leaves', async () => {
    const withEmptyPort = () => createEdgeNetwork().change('leaf02', 'swp8', { state: 'down' })
    const { pipeline, change } = await start(withEmptyPort())
    pipeline.isDated = true
    await change(cut(withEmptyPort()))
    expect(listOpen(pipeline)).toEqual([WARNING])
    await change(attachHost(cut(), DB, 'swp8'))
    expect(listOpen(pipeline)).toEqual([])
    await change(cut().change('leaf02', 'swp8', { state: 'down' }))
    expect(listOpen(pipeline)).toEqual(['WARNING leaf02 swp8 is down'])
  })

  it('is quiet from its acceptance until that is undone', async () => {
    const { pipeline, network, wait, change, accept } = await start()
    await change(cut())
    await accept()
    await change(createEdgeNetwork(), 200)
    await change(cut().change('leaf02', 'br10', { members: ['swp7', 'swp8'] }), 200)
    expect([pipeline.pages, listOpen(pipeline)]).toEqual([[WARNING], []])
    expect(await runCheck(network, 'interfaces')).toMatchObject({
      failedNodes: [],
      notedNodes: [{ interface: 'swp7', reason: 'no carrier; its host comes and goes' }],
    })
    network.save(planUndo(network.baseline, 'alert-1').edit)
    pipeline.accepted.clear()
    pipeline.failOver()
    await wait(30)
    expect(listOpen(pipeline)).toEqual([WARNING])
  })

  it('takes its bridge along without a page once it is accepted', async () => {
    const create = () => createEdgeNetwork().change('leaf02', 'br10', { members: ['swp7'] })
    const leave = () => cut(create()).change('leaf02', 'br10', { state: 'down' })
    const { pipeline, change, accept } = await start(create())
    await change(leave())
    await accept()
    await change(create(), 200)
    await change(leave())
    expect(pipeline.pages).toEqual([WARNING])
  })

  it('alerts for another host than the accepted one', async () => {
    const { pipeline, change, accept } = await start()
    await change(cut(), 200)
    await accept()
    await change(attachHost(ageOut(createEdgeNetwork()), OTHER), 90)
    await change(ageOut(cut(), OTHER))
    expect(pipeline.pages).toEqual([WARNING, WARNING])
  })

  it.for([
    ['a learned flow', async () => start(connect(await createEdgeNetwork().learn()))],
    ['a rule', () => start(createEdgeNetwork(), [RULE])],
  ] as const)('is a lasting outage if %s depends on the host', async ([, begin]) => {
    const { pipeline, network, wait, change } = await begin()
    network.drop('socket', () => true)
    await change(cut(), 900)
    pipeline.failOver()
    await wait(30)
    expect(listOpen(pipeline)).toEqual([OUTAGE])
    expect(Baseline.of(network.baseline).edges.hosts).toEqual([])
    expect(pipeline.recorder.getState().outages.size).toBe(1)
    await change(createEdgeNetwork(), 200)
    expect([pipeline.pages, listOpen(pipeline)]).toEqual([[OUTAGE], []])
  })

  it('is an outage for a rule although the host comes and goes, unless the rule names a prefix', async () => {
    const { pipeline, wait, change, accept } = await start()
    pipeline.rules = [{ ...RULE, targets: ['172.16.10.0/24'] }]
    await change(cut())
    await accept()
    await change(createEdgeNetwork(), 200)
    pipeline.rules = [RULE]
    await wait(10)
    await change(cut())
    expect(pipeline.pages).toEqual([WARNING, OUTAGE])
  })

  it('takes the learned flows of the host with it when that is accepted', async () => {
    const network = cut(await connect(await createEdgeNetwork().learn()).learn())
    expect((await runCheck(network, 'reachability')).reasons).toEqual([
      `leaf02 swp7 is down, which cuts off ${DB.ip}, needed by ${DB.ip}:5432`,
    ])
    await network.editBaseline({ accept: 'all' })
    expect((await runCheck(network, 'reachability')).verdict).toBe('passed')
  })
})

describe.for([24, 31])('a routed port with a /%i that loses its host', (length) => {
  const host = { ip: '10.1.3.1', mac: OTHER.mac }
  const create = () => {
    const network = createEdgeNetwork()
    network.link('leaf02', 'swp3')
    network.address('leaf02', 'swp3', length === 24 ? '10.1.3.254/24' : '10.1.3.0/31')
    return network.neighbor('leaf02', 'swp3', host.ip, host.mac)
  }
  const outage = expect.stringMatching(/^CRITICAL leaf02 swp3 is down; affects .*10\.1\.3\.1$/)
  const withFlow = async () => putSocket(await create().learn(), 'server01', 'connect', WEB, 5432, host.ip)

  it.for([
    ['nothing', 'WARNING leaf02 swp3 is down', () => start(create())],
    ['a rule', outage, () => start(create(), [{ ...RULE, targets: [host.ip] }])],
    ['a learned flow', outage, async () => start(await withFlow())],
  ] as const)('alerts by its impact if %s depends on the host', async ([, page, begin]) => {
    const { pipeline, change } = await begin()
    const off = ageOut(create(), host).change('leaf02', 'swp3', { state: 'down' })
    await change(
      off.drop('route', ({ row }) => row.prefix === `10.1.3.0/${length}`),
      200,
    )
    expect([pipeline.pages, listOpen(pipeline)]).toEqual([[page], [page]])
    expect(pipeline.recorder.getState().outages.size).toBe(page === outage ? 1 : 0)
  })
})

it('the port of a container stays quiet', async () => {
  const create = () => createEdgeNetwork().change('leaf02', 'swp7', { master: null })
  const withGuest = (state: string) => {
    const network = ageOut(create())
    network.link('leaf02', 'veth7', { type: 'veth', kind: 'veth', master: 'br10', state })
    return state === 'up' ? attachHost(network, DB, 'veth7') : network
  }
  const { pipeline, network, change } = await start(withGuest('up'))
  expect(Baseline.of(network.baseline).list('port')).toEqual([])
  await change(withGuest('down'))
  expect(pipeline.pages).toEqual([])
})

it.for([
  ['is unused', (network) => network, 'passed'],
  ['has an address', (network) => network.address('leaf02', 'swp20', '10.9.9.1/31'), 'failed'],
] as const)(
  'a port that has never had a link and %s has a verdict and a page alike',
  async ([, use, verdict]) => {
    const network = createEdgeNetwork()
    network.link('leaf02', 'swp20', { state: 'down' })
    const result = await runCheck(use(network), 'interfaces', { tests: '5' })
    const { pages } = await createPipeline(network).run(30)
    expect([result.verdict, pages.length]).toEqual([verdict, Number(verdict === 'failed')])
  },
)

it('the stored key of a port may have spaces in its interface and its VRF', () => {
  const key = toPortKey({ hostname: 'sw1', interface: 'Port 1 A', vrf: 'my vrf', ...DB })
  expect(parseStoredKey(key.text)).toBe(key)
})

it.for([
  [{}, /^Notes:\n(.*\n)+leaf02 +swp20 +no carrier; the port is not known/m],
  [{ numbered: true }, /^Warning nodes : 1\n(.*\n)+Carrier Test warnings:\n(.*\n)+leaf02 +swp20/m],
  [{ junit: true }, /note: leaf02 swp20: no carrier/],
] as const)('a note is listed, and fails nothing, with %o', async ([args, listing]) => {
  const network = createEdgeNetwork()
  network.link('leaf02', 'swp20', { state: 'down' })
  const request = { question: 'check-interfaces', args: { tests: '5', ...args } } as const
  expect(await show(request, network.reader(), NOW)).toMatchObject({
    body: expect.stringMatching(listing),
    exit: 0,
  })
})
