import { describe, expect, it } from 'vitest'
import { parseIntentFile } from '../../../../src/admin/uploads/intent-file.ts'
import { formatIntentFile } from '../../../../src/settings/intent/format.ts'
import { toTraceRule } from '../../../../src/settings/validations/saved-trace.ts'
import { listNumbers, readLimit } from '../../../support/limits.ts'
import { createEdgeNetwork, createSites, DB } from '../../../support/query/edge-network.ts'
import { putChain } from '../../../support/query/fake-rulesets.ts'
import {
  ask,
  compareNetworks,
  DATABASE,
  listFlows,
  parseRule,
  putSocket,
  WEB,
  watchFlows,
} from '../../../support/query/flows.ts'
import { leafSpine } from '../../query/trace/helpers.ts'

const REACH = `from: server01, reach: ${DATABASE}`
const filter = (...rules) => putChain(leafSpine(), 'leaf02', 'forward', rules)
const check = (network, rules) => ask(network, 'check-reachability', rules, { tests: '3' })
const judge = async (network, rule) => (await check(network, await parseRule(rule))).verdict

describe('the file', () => {
  it('reads back what it prints, and takes a port for TCP', async () => {
    const rules = await parseRule(`${REACH}, port: [80, '8000:8080', 443-443]`)
    expect(rules[0]).toMatchObject({ protocol: 'tcp', ports: ['80', '8000-8080', '443'] })
    expect((await parseIntentFile('intent.yml', await formatIntentFile(rules))).rules).toEqual(rules)
  })

  it.each([
    [`${REACH}, port: 0`, 'is not a port'],
    [`${REACH}, port: 65536`, 'is not a port'],
    [`${REACH}, port: 90-80`, 'is not a port'],
    [`${REACH}, port: https`, 'is not a port'],
    [`${REACH}, protocol: sctp`, 'tcp, udp or icmp'],
    [`${REACH}, protocol: tcp`, 'needs `port`'],
    [`${REACH}, protocol: icmp, port: 1`, 'ICMP has no ports'],
    ['anycast: 10.0.0.1, port: 53', 'has no protocol'],
    [`${REACH}, port: [1, 2], probe: true`, 'a single port'],
    [`${REACH}, port: 1-2, probe: true`, 'a single port'],
    [`${REACH}, port: 53, protocol: udp, probe: true`, 'UDP'],
    ['from: a, never: 10.0.0.1, probe: true', 'only a `reach` rule'],
    ...['10.0.0.0/24', 'db01', '[10.0.0.1, 10.0.0.2]', '169.254.0.9', '127.0.0.1', '224.0.0.1'].map(
      (target) => [`from: a, reach: ${target}, probe: true`, 'one unicast address'],
    ),
  ])('refuses %s', (rule, message) => expect(parseRule(rule)).rejects.toThrow(message))
})

describe('reach', () => {
  it.each([
    ['tcp dport 5432 drop', 'port: 5432', 'failed'],
    ['tcp dport 5432 drop', 'port: 5433', 'passed'],
    ['tcp dport 5432 drop', 'port: 5432, protocol: udp', 'passed'],
    ['tcp dport 5432 drop', 'port: 5000-6000', 'failed'],
    ['tcp dport != 5000-5999 ct state new drop', 'port: 5000-6000', 'failed'],
    ['tcp dport != 5000-6000 ct state new drop', 'port: 5000-6000', 'passed'],
    ['tcp sport 5432 drop', 'port: 5432', 'failed'],
    ['ip protocol icmp drop', 'port: 5432', 'passed'],
    ['meta length > 1000 drop', 'port: 5432', 'failed'],
    ['ct state new meta length > 1000 drop', 'port: 5432', 'passed'],
  ])('behind %s, with %s: %s', async (rule, packet, verdict) =>
    expect(await judge(filter(rule), `${REACH}, ${packet}`)).toBe(verdict),
  )

  it('fails if only the requests are allowed', async () =>
    expect(await judge(filter('tcp dport 5432 accept', 'drop'), `${REACH}, port: 5432`)).toBe('failed'))

  it('follows the replies of an address that another node has too', async () => {
    const network = leafSpine().node('other', DATABASE)
    expect(await judge(network, `${REACH}, port: 5432`)).toBe('passed')
    expect(
      await judge(putChain(network, 'leaf02', 'forward', ['tcp sport 5432 drop']), `${REACH}, port: 5432`),
    ).toBe('failed')
  })

  it.each([
    ['8001-8080', '8080', 'new'],
    ['8000-8010', '8000-8050', 'still failing'],
  ])('of a range, with %s allowed and then %s, is %s', async (before, after, change) => {
    const rules = await parseRule(`${REACH}, port: 8000-8080`)
    const allow = (ports) => filter(`tcp dport ${ports} accept`, 'ip protocol tcp ct state new drop')
    expect(await compareNetworks(allow(before), allow(after), rules)).toEqual([change])
  })

  it('covers the hosts of a prefix', async () => {
    const network = putChain(leafSpine(), 'server02', 'input', ['tcp dport 22 drop'])
    expect(await judge(network, 'from: server01, reach: 10.1.2.0/24, port: 22')).toBe('failed')
  })

  it('is unknown if filters divide a range too finely', async () => {
    const limit = readLimit('MAX_PORT_SAMPLES')
    const network = filter(`udp dport { ${listNumbers(limit + 2).join(', ')} } drop`)
    expect(await judge(network, `${REACH}, port: 1-${limit}`)).toBe('passed')
    expect(await judge(network, `${REACH}, port: 1-${limit + 1}`)).toBe('unknown')
    const assess = async (last) => {
      const { impact } = await ask(
        network,
        'impact',
        await parseRule(`${REACH}, port: 1-${last}`),
        {},
        'spine01',
      )
      return impact.flatMap(({ code, result }) => (code === 'flow' ? result : []))
    }
    expect([await assess(limit), await assess(limit + 1)]).toEqual([[], ['unknown']])
  })

  it.each([DB.ip, '198.51.100.7'])('follows the replies of %s, which has no agent', async (ip) => {
    const network = await createEdgeNetwork({ hasNat: true }).learn()
    const rule = `from: server01, reach: ${ip}, port: 443`
    expect(await judge(network, rule)).toBe('passed')
    expect(await judge(putChain(network, 'leaf02', 'forward', ['tcp sport 443 drop']), rule)).toBe('failed')
  })

  it('finds a drop behind a router without an agent', async () => {
    const network = await createSites().learn()
    const rule = 'from: h1, reach: h2, port: 22'
    expect(await listFlows(network, await parseRule(rule))).toEqual([expect.stringMatching(/^db unverified/)])
    expect((await (await watchFlows(network, await parseRule(rule))).run(30)).pages).toEqual([])
    expect(await judge(putChain(network, 'r2', 'forward', ['tcp dport 22 drop']), rule)).toBe('failed')
  })

  it('takes a public address outside as a source, but no private one', async () => {
    const network = await createEdgeNetwork().learn()
    const rest = `reach: ${DATABASE}, port: 22`
    expect(await judge(network, `from: 10.99.0.1, ${rest}`)).toBe('unknown')
    expect(await judge(network, `from: 198.51.100.7, ${rest}`)).toBe('passed')
    putChain(network, 'leaf02', 'forward', ['tcp dport 22 drop'])
    expect(await judge(network, `from: 198.51.100.7, ${rest}`)).toBe('failed')
  })

  it('is not shown as delivered past a rule that cannot be evaluated', async () => {
    const flows = await listFlows(filter('tcp dport 5432 queue'), await parseRule(`${REACH}, port: 5432`))
    expect(flows).toEqual([expect.stringMatching(/^db unverified: leaf02 has a rule/)])
  })

  it('pages with its name and the rule, and records the flow with the outage', async () => {
    const pipeline = await watchFlows(leafSpine(), await parseRule(`${REACH}, port: 5432`))
    await pipeline.report(filter('tcp dport 5432 drop')).run(6)
    expect(pipeline.pages).toEqual([
      expect.stringMatching(/^CRITICAL db \(tcp\/5432\) is dropped on leaf02 by rule tcp dport 5432 drop/),
    ])
    expect([...pipeline.recorder.getState().outages.values()]).toMatchObject([
      { flows: [{ names: ['db'] }], examplePath: { protocol: 'tcp', port: '5432' } },
    ])
  })
})

describe('never', () => {
  it.each([
    [['tcp dport 22 drop'], 'port: 22', 'passed'],
    [['tcp dport 22 drop'], 'port: 22-23', 'failed'],
    [['tcp dport 22 drop'], 'protocol: tcp', 'failed'],
    [['tcp dport 8443 accept', 'ip protocol tcp drop'], 'protocol: tcp', 'failed'],
    [['ip protocol tcp drop'], 'protocol: tcp', 'passed'],
    [['ip protocol icmp drop'], 'protocol: icmp', 'passed'],
    [['tcp sport 53 accept', 'tcp dport 22 drop'], 'port: 22', 'unknown'],
  ])('behind %j, with %s: %s', async (rules, packet, verdict) =>
    expect(await judge(filter(...rules), `from: server01, never: ${DATABASE}, ${packet}`)).toBe(verdict),
  )

  it.each([
    [22, 'failed'],
    [2222, 'passed'],
  ])('with port 22 published as 2222, for port %d: %s', async (port, verdict) => {
    const network = filter('ct status dnat accept', 'ct state new drop')
    putChain(
      network,
      'leaf02',
      'prerouting',
      [`ip daddr 10.1.2.1 tcp dport 2222 dnat ip to ${DATABASE}:22`],
      'nat',
    )
    expect(await judge(network, `from: server01, never: ${DATABASE}, port: ${port}`)).toBe(verdict)
  })
})

describe('a scheduled trace', () => {
  const toRules = (args) => [
    toTraceRule({ name: 'db', created: 1, args: { source: 'server01', 'dst-port': '5432', ...args } }),
  ]

  it.each([
    ['tcp dport 5432 drop', { ip: DATABASE }, 'failed'],
    ['tcp dport 5432 drop', { target: 'server02' }, 'failed'],
    ['tcp sport 5432 drop', { ip: DATABASE }, 'passed'],
    ['tcp sport 5432 drop', { ip: DATABASE, bidir: true }, 'failed'],
  ])('behind %s, with %j: %s', async (rule, args, verdict) =>
    expect((await check(filter(rule), toRules(args))).verdict).toBe(verdict),
  )

  it('pages nobody while it is unknown', async () => {
    const pipeline = await watchFlows(leafSpine(), toRules({ target: 'absent' }))
    expect((await pipeline.run(30)).pages).toEqual([])
  })
})

describe('probes', () => {
  const report = (network, state, target = DATABASE) =>
    network.put('flow-probe', 'server01', { vrf: 'default', source: WEB, target, port: 5432, state })
  const parseProbed = (target = DATABASE) =>
    parseRule(`from: server01, reach: ${target}, port: 5432, probe: true`)
  const blocked = () => filter('tcp dport 5432 reject')
  const listening = () => putSocket(leafSpine(), 'server02', 'listen', '::', 5432)

  it.each([
    ['ok', /^db delivered: null/, leafSpine],
    ['refused', /^db not listening: not the network: .* server02 port 5432/, leafSpine],
    ['refused', /^db lost: probes are rejected, although the model/, listening],
    ['down', /^db lost: probes get no reply, although the model delivers/, leafSpine],
    ['refused', /^db dropped: .*leaf02/, blocked],
    ['lossy', /^db dropped: .*leaf02/, blocked],
    ['ok', /^db delivered: probes arrive, and are believed, although/, blocked],
  ])('%s: %s', async (state, line, create) => {
    const network = report(create(), state)
    const rules = await parseProbed()
    expect(await listFlows(network, rules)).toEqual([expect.stringMatching(line)])
    expect((await check(network, rules)).failedNodes).toHaveLength(state === 'ok' ? 0 : 1)
  })

  it('are ahead of the socket summary when a server stops', async () => {
    const pipeline = await watchFlows(report(listening(), 'ok'), await parseProbed())
    await pipeline.report(report(listening(), 'refused')).run(30)
    expect(pipeline.pages).toEqual([expect.stringContaining('not the network')])
  })

  it('are missed if none runs', async () =>
    expect(await listFlows(leafSpine(), await parseProbed())).toEqual(['db unverified: no source probes it']))

  it('say nothing about a drop of another address', async () => {
    const network = report(
      filter('ip saddr 10.1.1.102 drop').address('server01', 'eth1', '10.1.1.102/24'),
      'ok',
    )
    expect(
      await judge(network, `from: [${WEB}, 10.1.1.102], reach: ${DATABASE}, port: 5432, probe: true`),
    ).toBe('failed')
  })

  it('tell a loss beyond the exit', async () => {
    const network = report(await createEdgeNetwork().learn(), 'down', '198.51.100.7')
    expect(await listFlows(network, await parseProbed('198.51.100.7'))).toEqual([
      'db lost outside: probes are lost beyond the exit leaf02 swp9',
    ])
  })

  it.each([
    ['refused', /^ERROR db \(tcp\/5432\): not the network/, 0],
    ['down', /^CRITICAL db \(tcp\/5432\): probes get no reply/, 1],
  ])('page once for %s', async (state, page, outages) => {
    const pipeline = await watchFlows(report(leafSpine(), 'ok'), await parseProbed())
    await pipeline.report(report(leafSpine(), state)).run(20)
    expect(pipeline.pages).toEqual([expect.stringMatching(page)])
    expect(pipeline.recorder.getState().outages.size).toBe(outages)
  })

  it('do not page again while they catch up with a repair', async () => {
    const pipeline = await watchFlows(report(blocked(), 'down'), await parseProbed())
    await pipeline.report(report(leafSpine(), 'down')).run(5)
    await pipeline.report(report(leafSpine(), 'lossy')).run(20)
    expect(pipeline.pages).toHaveLength(1)
  })
})
