import { describe, expect, it } from 'vitest'
import { parseIntentFile } from '../../../../src/admin/uploads/intent-file.ts'
import { formatIntentFile } from '../../../../src/settings/intent/format.ts'
import { toTraceRule } from '../../../../src/settings/validations/saved-trace.ts'
import { listNumbers, readLimit } from '../../../support/limits.ts'
import { putChain } from '../../../support/query/fake-rulesets.ts'
import { ask, compareNetworks, listFlows, parseRule, watchFlows } from '../../../support/query/flows.ts'
import { createKubeNetwork, NODES, routePods, VIP } from '../../../support/query/kube-network.ts'
import { getMac, overlay, traceJson, wideLeafSpine } from '../../query/trace/helpers.ts'

const MAC = getMac(overlay(), 'server02', 'eth1')
const BRIDGED = `from: server01, reach: '${MAC}', vlan: 10`
const SERVICE = 'from: server01, reach: default/web:http'
const check = async (network, rule) =>
  ask(network, 'check-reachability', await parseRule(rule), { tests: '3' })
const judge = async (network, rule) => (await check(network, rule)).verdict
const withoutVlan = () => overlay().change('leaf02', 'swp1', { vlans: ['20'], pvid: 20 })

describe('the file', () => {
  it.each([
    '00:02:00:00:00:1a',
    '00:02:00:00:00:1A',
    '0:2:0:0:0:1a',
    '00-02-00-00-00-1A',
    '0002.0000.001a',
    '00020000001A',
    '00 02 00 00 00 1a',
    '[0002.0000.001a, 00020000001a]',
  ])('reads the MAC address %s', async (mac) =>
    expect(await parseRule(`from: a, reach: ${mac}, vlan: 13`)).toMatchObject([
      { targets: ['00:02:00:00:00:1a'], vlan: 13 },
    ]),
  )

  it.each(['00:02:00:00:00:11', '0002.0000.0011', '000200000011'])(
    'does not read %s as a number',
    async (mac) =>
      expect(await parseRule(`from: a, reach: ${mac}, vlan: 13`)).toMatchObject([
        { targets: ['00:02:00:00:00:11'] },
      ]),
  )

  it('takes 12 hex digits without a VLAN for the name of a container', async () =>
    expect(await parseRule('from: a, reach: 3f2a9c01be77')).toMatchObject([{ targets: ['3f2a9c01be77'] }]))

  it.each([BRIDGED, SERVICE])('reads back what it prints: %s', async (rule) => {
    const rules = await parseRule(rule)
    expect((await parseIntentFile('intent.yml', await formatIntentFile(rules))).rules).toEqual(rules)
  })

  it.each([
    ['from: a, reach: 0002.0000.001a', 'needs its VLAN'],
    ['from: a, reach: 0002.0000.001a, vlan: 0', 'from 1 to 4096'],
    ['from: a, reach: 0002.0000.001a, vlan: [10, 20]', 'one number'],
    ['from: a, reach: [0002.0000.001a, b], vlan: 10', '`b` is not a MAC address'],
    ['from: a, reach: 00:02:00:00:1a, vlan: 10', 'is not'],
    ['from: a, never: b, vlan: 10', 'only a `reach` rule has a `vlan`'],
    ['from: a, never: 0002.0000.001a, vlan: 10', 'only `reach` takes'],
    ['from: 0002.0000.001a, reach: b', 'only `reach` takes'],
    [`${BRIDGED}, port: 80`, 'no protocol or port'],
    [`${BRIDGED}, probe: true`, 'one unicast address'],
    ['from: a, never: default/web:http', 'only `reach` takes'],
    ['from: a, reach: [default/web:http, b]', 'a rule for it alone'],
    [`${SERVICE}, port: 80`, 'selects its protocol and port'],
  ])('refuses %s', (rule, message) => expect(parseRule(rule)).rejects.toThrow(message))
})

describe('a rule for a MAC address', () => {
  it.each([
    ['a healthy network', 'passed', overlay],
    ['a port without the VLAN', 'failed', withoutVlan],
    [
      'one broken path of the underlay',
      'failed',
      () => overlay().drop('route', (one) => one.hostname === 'spine01'),
    ],
    [
      'a wrong FDB entry',
      'failed',
      () =>
        overlay()
          .drop('mac', () => true)
          .learned('leaf01', MAC, 'swp1'),
    ],
    ['a silent switch', 'unknown', () => overlay().silent('leaf02')],
    ['a silent source', 'unknown', () => overlay().silent('server01')],
  ])('agrees with the trace in %s: %s', async (_, verdict, create) => {
    expect(await judge(create(), BRIDGED)).toBe(verdict)
    const traced = { passed: 'delivered', failed: 'dropped', unknown: 'unknown' }[verdict]
    expect((await traceJson(create(), MAC, 'server01')).verdict).toBe(traced)
  })

  it('is unknown from a node outside the VLAN', async () =>
    expect(await judge(overlay(), BRIDGED.replace('server01', 'spine01'))).toBe('unknown'))

  it('is a flow', async () => {
    const { flows } = await ask(withoutVlan(), 'flows', await parseRule(BRIDGED))
    const examplePath = { from: 'server01', to: MAC, vlan: '10' }
    expect(flows).toMatchObject([
      { name: 'db', to: [MAC], service: 'vlan/10', state: 'dropped', examplePath },
    ])
    expect(flows[0].path).toEqual(expect.arrayContaining(['server01', 'leaf01']))
  })

  it('fails a comparison with the network before the fault', async () =>
    expect(await compareNetworks(overlay(), withoutVlan(), await parseRule(BRIDGED))).toContain('new'))

  it('pages once, records an outage, and resolves', async () => {
    const create = () => overlay().drop('address', ({ hostname }) => hostname.startsWith('server'))
    const broken = create().change('leaf02', 'swp1', { vlans: ['20'], pvid: 20 })
    const pipeline = await watchFlows(create(), await parseRule(BRIDGED))
    await pipeline.report(broken).run(60)
    expect(pipeline.pages).toEqual([expect.stringMatching(/^CRITICAL /)])
    expect([...pipeline.recorder.getState().outages.values()]).toMatchObject([
      { flows: [{ names: ['db'] }], examplePath: { to: MAC, vlan: '10' } },
    ])
    await pipeline.report(create()).run(120)
    expect(pipeline.alerts).toMatchObject([{ state: 'resolved' }])
  })

  it('is unknown beyond the limit of pairs', async () => {
    const limit = readLimit('MAX_TRACES_PER_RULE')
    const listMacs = (count) => listNumbers(count).map((i) => `02ff.0000.${i.toString(16).padStart(4, '0')}`)
    const countUnknown = async (count) =>
      (await check(overlay(), `from: server01, reach: [${listMacs(count)}], vlan: 10`)).unknownNodes.length
    expect([await countUnknown(limit), await countUnknown(limit + 1)]).toEqual([0, 1])
  })
})

describe('a rule for a Kubernetes service', () => {
  const dropping = () => putChain(createKubeNetwork(), 'node1', 'forward', ['tcp dport 8080 drop'])

  it.each([
    ['pods behind a bridge', 'passed', () => createKubeNetwork()],
    ['routed pods', 'passed', () => routePods(createKubeNetwork())],
    ['a filter on one node', 'failed', dropping],
    ['a withdrawn address', 'failed', () => createKubeNetwork({ services: [{ announcers: [] }] })],
    ['no pod', 'failed', () => createKubeNetwork({ services: [{ pods: [] }] })],
    ['a silent node', 'unknown', () => createKubeNetwork().silent('node1')],
    ['no such service', 'unknown', () => createKubeNetwork({ services: [] })],
  ])('with %s: %s', async (_, verdict, create) => expect(await judge(create(), SERVICE)).toBe(verdict))

  it('does not pass if its packets end at a node that has its address, but no rule for it', async () => {
    const network = createKubeNetwork().drop('ruleset', () => true)
    for (const node of NODES) network.address(`node${node}`, 'eth1', `${VIP}/32`)
    expect(await judge(network, SERVICE)).toBe('unknown')
  })

  it('is a flow with the port of the service', async () => {
    const { flows } = await ask(createKubeNetwork(), 'flows', await parseRule(SERVICE), { name: 'db' })
    const examplePath = { from: 'server01', to: VIP, protocol: 'tcp', port: '80' }
    expect(flows).toMatchObject([{ origin: 'intent', service: 'tcp/80', state: 'delivered', examplePath }])
    expect(await listFlows(dropping(), await parseRule(SERVICE))).toContainEqual(
      expect.stringMatching(/^db dropped: .*node1/),
    )
  })

  it('fails a comparison with the network before the fault', async () =>
    expect(await compareNetworks(createKubeNetwork(), dropping(), await parseRule(SERVICE))).toContain('new'))

  it('shares one page with the learned flow of the service', async () => {
    const pipeline = await watchFlows(await createKubeNetwork().learn(), await parseRule(SERVICE))
    pipeline.tables.push('kube-service')
    await pipeline.report(dropping()).run(120)
    expect(pipeline.pages).toEqual([expect.stringMatching(/^CRITICAL .*node1/)])
  })
})

describe('a scheduled trace', () => {
  const toRules = (args) => [toTraceRule({ name: 'db', created: 1, args: { source: 'server01', ...args } })]
  const TO_MAC = { mac: MAC, '1-4096': '10' }
  const SENDER = getMac(overlay(), 'server01', 'eth1')
  const misleadReplies = () =>
    overlay()
      .drop('mac', ({ hostname, row }) => hostname === 'leaf02' && row.macAddress === SENDER)
      .learned('leaf02', SENDER, 'swp1')

  it.each([
    [TO_MAC, 'delivered', misleadReplies],
    [{ ...TO_MAC, bidir: true }, 'dropped', misleadReplies],
    [{ ...TO_MAC, bidir: true }, 'delivered', overlay],
    [{ ...TO_MAC, source: SENDER }, 'dropped', withoutVlan],
    [{ ...TO_MAC, source: '172.16.10.101' }, 'delivered', overlay],
    [{ ip: '172.16.10.102', source: SENDER }, 'delivered', overlay],
    [{ ip: '172.16.10.102', source: '02:00:00:00:99:99' }, 'unknown', overlay],
    [{ target: 'default/web:http' }, 'delivered', () => createKubeNetwork()],
    [{ target: 'default/web:http', bidir: true }, 'delivered', () => createKubeNetwork()],
    [{ target: 'default/web:http', 'dst-port': '81' }, 'dropped', () => createKubeNetwork()],
  ])('with %j is %s', async (args, state, create) =>
    expect(await listFlows(create(), toRules(args))).toContainEqual(
      expect.stringMatching(`^trace/db ${state}: `),
    ),
  )

  it('to a MAC address shares one page with the lost pings', async () => {
    const pipeline = await watchFlows(await overlay().learn(), toRules(TO_MAC))
    await pipeline.report(withoutVlan()).run(120)
    expect(pipeline.pages).toEqual([expect.stringMatching(/^CRITICAL /)])
    expect([...pipeline.recorder.getState().outages.values()]).toMatchObject([
      { flows: [{ names: ['trace/db'] }] },
    ])
  })
})

it('a trace beyond the limit of paths is unknown', async () => {
  const limit = readLimit('MAX_PATHS')
  const result = await traceJson(wideLeafSpine(limit + 1), '10.1.2.101', 'leaf01')
  expect(result).toMatchObject({ verdict: 'unknown', pathCount: limit, truncatedResult: true })
})
