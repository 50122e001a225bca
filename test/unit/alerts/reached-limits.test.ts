import { expect, test } from 'vitest'
import { readLimit, runCheck } from '../../support/limits.ts'
import { createPipeline } from '../../support/notifier/change-pages.ts'
import { putChain } from '../../support/query/fake-rulesets.ts'
import { DATABASE, parseRule } from '../../support/query/flows.ts'
import { addProbe, LARGE, LOSSY } from '../../support/query/measurements.ts'
import { leafSpine } from '../query/trace/helpers.ts'

const LIMIT = 'tcp dport 5432 ct count over 5 counter drop'

async function start(rule?: string) {
  const pipeline = createPipeline(await leafSpine().learn())
  pipeline.tables = [...pipeline.tables, 'kernel-limit', 'connection-limit']
  pipeline.rules = rule ? await parseRule(rule) : []
  return pipeline.run(5)
}

const fill = (name: string, state: string, hostnames = ['leaf01']) =>
  hostnames.reduce(
    (network, host) => network.put('kernel-limit', host, { name, state, size: 1024 }),
    leafSpine(),
  )

const limit = (state: string, isPerClient = false) =>
  putChain(leafSpine(), 'server02', 'input', [LIMIT]).put('connection-limit', 'server02', {
    ...{ kind: 'nftables', chain: 'inet filter input', position: 1 },
    ...{ rule: LIMIT, isPerClient, state },
  })

test.each([
  ['conntrack', 'the conntrack table of leaf01 is full (net.netfilter.nf_conntrack_max)'],
  ['arp', 'the IPv4 neighbor table of leaf01 is full (net.ipv4.neigh.default.gc_thresh3)'],
  ['ndisc', 'the IPv6 neighbor table of leaf01 is full (net.ipv6.neigh.default.gc_thresh3)'],
])('a full %s table pages once, until it has room again', async (name, title) => {
  const pipeline = await (await start()).report(fill(name, 'full')).run(5)
  expect(pipeline.pages).toEqual([`ERROR ${title}`])
  await pipeline.failOver().report(fill(name, 'nearly-full')).run(40)
  expect(pipeline.alerts).toMatchObject([{ state: 'firing' }])
  await pipeline.report(leafSpine()).run(15)
  expect([pipeline.pages.length, pipeline.alerts[0].state]).toEqual([1, 'resolved'])
})

test('a table that is nearly full warns, and the same alert pages when it drops', async () => {
  const pipeline = await (await start()).report(fill('conntrack', 'nearly-full')).run(20)
  await pipeline.report(fill('conntrack', 'full')).run(5)
  expect(pipeline.alerts).toHaveLength(1)
  expect(pipeline.pages).toEqual([
    'WARNING the conntrack table of leaf01 is nearly full (net.netfilter.nf_conntrack_max)',
    'ERROR the conntrack table of leaf01 is full (net.netfilter.nf_conntrack_max)',
  ])
})

test('tables that fill together share a page', async () => {
  const { pages } = await (await start()).report(fill('arp', 'full', ['leaf01', 'leaf02'])).run(30)
  expect(pages).toEqual([expect.stringMatching(/of leaf01 is full .*also on leaf02/)])
})

test('the alert of a full table stays while the agent cannot read it', async () => {
  const pipeline = await (await start()).report(fill('arp', 'full')).run(5)
  await pipeline
    .setAgentInfo('leaf01', { unreadable: { 'kernel-limit': { since: 0, why: 'failed' } } })
    .run(30)
  expect(pipeline.alerts).toMatchObject([{ state: 'firing' }])
})

test.each([
  [false, 'ERROR server02 has reached its connection limit (rule 1 of inet filter input)'],
  [true, 'WARNING a client has reached its connection limit on server02 (rule 1 of inet filter input)'],
])('a connection limit that drops pages once; per client: %s', async (isPerClient, page) => {
  const { pages } = await (await start()).report(limit('dropping', isPerClient)).run(40)
  expect(pages).toEqual([page])
})

test.each([LIMIT, 'ct count over 500 counter drop'])(
  '%s sends nothing while it is not reached',
  async (rule) => {
    const pipeline = await start(`from: server01, reach: ${DATABASE}, port: 5432`)
    const { pages } = await pipeline.report(putChain(leafSpine(), 'server02', 'input', [rule])).run(40)
    expect(pages).toEqual([])
  },
)

test.each([LOSSY, LARGE, { state: 'down', lossPercent: 100 }])(
  'probes with %j join the limit',
  async (result) => {
    const pipeline = await (await start()).report(addProbe(leafSpine(), 'server01', 'server02')).run(5)
    const { pages } = await pipeline
      .report(addProbe(limit('dropping'), 'server01', 'server02', result))
      .run(90)
    expect(pages).toEqual([expect.stringMatching(/^CRITICAL server02 has reached its connection limit/)])
  },
)

test('a limit without a counter is listed as not checked, and sends nothing', async () => {
  expect((await (await start()).report(limit('unknown')).run(40)).pages).toEqual([])
  expect(JSON.stringify(await runCheck(limit('unknown'), 'reachability'))).toContain('no counter shows')
})

test.each([0, 1])('a rule is shown whole only up to its limit: %i beyond', async (excess) => {
  const rule = 'x'.repeat(readLimit('MAX_SHOWN_RULE_CHARS') + excess)
  const row = { kind: 'nftables', chain: 'ip f input', position: 1, rule, state: 'dropping' }
  const { reasons } = await runCheck(leafSpine().put('connection-limit', 'server02', row), 'reachability')
  expect(reasons.map((reason) => reason.endsWith(rule))).toEqual([excess === 0])
})

test('a queue that TCP keeps full warns, and the same alert is an outage when it is overloaded', async () => {
  const QUEUE = {
    kind: 'qdisc',
    name: 'tbf',
    interface: 'swp1',
    hook: 'egress',
    family: 'any',
    drops: 'some',
  }
  const dropping = (lossPercent) => leafSpine().put('filter', 'leaf01', { ...QUEUE, lossPercent })
  const pipeline = await start()
  pipeline.tables = [...pipeline.tables, 'filter']
  await pipeline.report(dropping(25)).run(30)
  expect(pipeline.pages).toEqual(['WARNING the queue (tbf) of leaf01 swp1 is congested'])
  expect(pipeline.recorder.getState().outages.size).toBe(0)
  await pipeline.report(dropping(50)).run(10)
  expect(pipeline.pages.slice(1)).toEqual([
    expect.stringMatching(/^CRITICAL the queue \(tbf\) of leaf01 swp1/),
  ])
  expect([pipeline.alerts.length, pipeline.recorder.getState().outages.size]).toEqual([1, 1])
})
