import { describe, expect, test } from 'vitest'
import { listLostTraffic } from '../../../src/alerts/lost-traffic.ts'
import { toAlertJson } from '../../../src/query/alerts/json.ts'
import { findExplainingAlerts, findNodeRole, isCutOff } from '../../../web/lib/alert-subjects.ts'
import { toRowSubject } from '../../../web/pages/tables/row-subjects.ts'
import { listTraceSubjects } from '../../../web/pages/trace/trace-subjects.ts'
import { createAlert, createCondition } from '../../support/api-alerts.ts'
import { createPipeline } from '../../support/notifier/change-pages.ts'
import { NOW, show } from '../../support/query/fake-reader.ts'
import { putChain } from '../../support/query/fake-rulesets.ts'
import { DATABASE, parseRule } from '../../support/query/flows.ts'
import { leafSpine, overlay } from '../query/trace/helpers.ts'

/** Returns the alerts that the real engine raises for a change, and ways to ask what they explain. */
async function raise(before, after, rule?: string) {
  const pipeline = createPipeline(await before.learn())
  if (rule) pipeline.rules = await parseRule(rule)
  await pipeline.run(5)
  await pipeline.report(after).run(40)
  const alerts = pipeline.alerts.map(toAlertJson)
  const explain = (...subjects) => findExplainingAlerts(alerts, ...subjects).map(({ summary }) => summary)
  const query = async (question: string, args = {}) => {
    const sources = { intent: async () => pipeline.rules, outages: async () => pipeline.recorder.getState() }
    const request = { question, args: { json: true, ...args } }
    return JSON.parse(
      (await show(request, pipeline.network.reader(), NOW, undefined, [], undefined, sources)).body,
    )
  }
  const explainTrace = async (source: string, ip: string, port?: string) => {
    const result = await query('trace', { source, ip, bidir: true, ...(port && { 'dst-port': port }) })
    return [result.verdict, ...explain(...listTraceSubjects(result, port ? { port } : {}))]
  }
  const explainFlows = async () =>
    (await query('flows')).flows.map((row) => explain(...[toRowSubject('flows', row) ?? []].flat()))
  const explainRows = async (question: string, list = question) => {
    const { [list]: rows } = await query(question)
    return rows.flatMap((row) => {
      const subject = toRowSubject(question, row)
      return subject ? [[row.hostname ?? row.name, ...explain(subject)]] : []
    })
  }
  return { alerts, explain, explainTrace, explainFlows, explainRows }
}

const withoutRoute = (network, prefix: string) =>
  network.drop('route', ({ hostname, row }) => row.prefix === prefix && hostname !== 'leaf02')

describe('with the alerts of the engine', () => {
  test('a withdrawn subnet explains the paths to it and from it, and no other drop at that switch', async () => {
    const { alerts, explain, explainTrace, explainFlows } = await raise(
      leafSpine(),
      withoutRoute(leafSpine(), '10.1.2.0/24'),
      `from: server01, reach: ${DATABASE}, port: 5432`,
    )
    const [{ summary }] = alerts
    expect(await explainTrace('server01', '10.1.2.101')).toEqual(['dropped', summary])
    expect(await explainTrace('10.1.2.101', '10.1.1.101')).toEqual(['dropped', summary])
    expect(await explainTrace('server01', '10.77.0.1')).toEqual(['dropped'])
    expect(await explainTrace('server01', '10.1.1.1')).toEqual(['delivered'])
    expect(await explainFlows()).toEqual([[summary]])
    // No cause is known, and the nodes that lack the route are healthy.
    expect(['leaf01', 'spine01'].map((name) => findNodeRole(alerts[0], name))).not.toContain('culprit')
    const toAddress = (address: string, ...hostnames: string[]) => ({ kind: 'address', address, hostnames })
    expect(isCutOff(alerts, [toAddress('10.1.2.101', 'server02')])).toBe(true)
    expect(explain(toAddress('10.1.2.77'))).toEqual([summary])
    expect(explain(toAddress('10.1.1.101', 'server01'))).toEqual([])
  })

  test('a cut cable explains its ports and the endpoint behind it, and no port that was down before', async () => {
    const create = () => {
      const network = leafSpine()
      network.link('leaf01', 'swp9', { state: 'down' })
      return network
    }
    const down = { state: 'down' }
    const cut = create().change('leaf02', 'swp1', down).change('server02', 'eth1', down)
    const { alerts, explainRows } = await raise(create(), cut)
    const [{ summary }] = alerts
    expect(await explainRows('interfaces', 'link')).toEqual([
      ['leaf01'],
      ['leaf02', summary],
      ['server02', summary],
    ])
    expect((await explainRows('endpoints')).filter(([, alert]) => alert)).toEqual([['server02', summary]])
  })

  test('a failed BGP session is found by the address of its peer, and in its own VRF', async () => {
    const create = (state: string) =>
      leafSpine().put('bgp', 'leaf01', { vrf: 'default', peerName: '10.1.1.101', peerHostname: null, state })
    const { alerts, explain, explainRows } = await raise(create('established'), create('failed'))
    expect(await explainRows('bgp')).toEqual([['leaf01', alerts[0].summary]])
    const session = { kind: 'bgp', hostname: 'leaf01', peerName: '10.1.1.101', vrf: 'default' }
    expect(explain({ ...session, vrf: 'red' }, { ...session, peerName: '10.1.1.10' })).toEqual([])
    const conditions = alerts[0].conditions.map((one) => ({ ...one, message: 'other words' }))
    expect(findExplainingAlerts([{ ...alerts[0], conditions }], session)).toHaveLength(1)
  })

  test('a lost VTEP explains the paths of its tunnel', async () => {
    const { alerts, explainTrace } = await raise(overlay(), withoutRoute(overlay(), '10.0.0.12/32'))
    expect(await explainTrace('server01', '172.16.10.102')).toEqual(['dropped', alerts[0].summary])
  })

  test('a filter explains its flow and its port, and not a ping', async () => {
    const { alerts, explainTrace, explainFlows } = await raise(
      leafSpine(),
      putChain(leafSpine(), 'leaf02', 'forward', ['tcp dport 5432 drop']),
      `from: server01, reach: ${DATABASE}, port: 5432`,
    )
    const [{ summary }] = alerts
    expect(await explainFlows()).toEqual([[summary]])
    expect(await explainTrace('server01', '10.1.2.101', '5432')).toEqual(['dropped', summary])
    expect(await explainTrace('server01', '10.1.2.101', '22')).toEqual(['delivered'])
    expect(await explainTrace('server01', '10.1.2.101')).toEqual(['delivered'])
    expect(isCutOff(alerts, [{ kind: 'node', hostname: 'server02' }])).toBe(false)
  })
})

const listNames = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix}${i}`)

function createLossAlert(losses: readonly object[], fields = {}) {
  const members = losses.map((loss) => ({ condition: { diagnosis: { kind: 'drop', loss } } }))
  const stored = { state: 'firing', hostname: 'leaf', since: 0, conditions: [], ...fields }
  return toAlertJson({ ...stored, ...listLostTraffic(members) })
}

const toEnd = (name: string) => (/^\d/.test(name) ? { hostnames: [], address: name } : { hostnames: [name] })
const explains = (alert, subject) => findExplainingAlerts([alert], subject).length > 0
const explainsDrop = (alert, from: string, to: string, fields = {}) =>
  explains(alert, { kind: 'path', from: toEnd(from), to: toEnd(to), verdict: 'dropped', ...fields })

describe('in a large network', () => {
  test('the last of 300 victims is found, and the other nodes are not stored', () => {
    const victims = listNames('lost', 300)
    const alert = createLossAlert([{ from: listNames('other', 700), to: victims }], {
      affected: victims.slice(0, 100),
      omittedNodes: 200,
    })
    expect(alert.losses).toMatchObject([{ from: null }])
    expect([explainsDrop(alert, 'other699', 'lost299'), explainsDrop(alert, 'other1', 'other2')]).toEqual([
      true,
      false,
    ])
    expect([findNodeRole(alert, 'lost299'), findNodeRole(alert, 'other1')]).toEqual(['victim', undefined])
  })

  test('many losses between large groups do not store each group again', () => {
    const losses = Array.from({ length: 40 }, (_, i) => ({
      from: listNames('a', 500).toSpliced(i, 1),
      to: listNames('b', 500).toSpliced(i, 1),
    }))
    const alert = createLossAlert(losses)
    expect(JSON.stringify(alert.losses).length).toBeLessThan(10_000)
    expect([explainsDrop(alert, 'a0', 'b499'), explainsDrop(alert, 'a0', 'a1')]).toEqual([true, false])
  })

  test('the last of 500 prefixes is found', () => {
    const prefixes = Array.from({ length: 500 }, (_, i) => `10.${i >> 8}.${i & 255}.0/24`)
    const alert = createLossAlert(prefixes.map((prefix) => ({ from: ['leaf'], to: [], prefix })))
    expect(alert.losses).toHaveLength(1)
    expect([explainsDrop(alert, 'leaf', '10.1.243.9'), explainsDrop(alert, 'spine', '10.1.243.9')]).toEqual([
      true,
      false,
    ])
  })
})

test('nodes that still reach each other are not blamed on a loss in both directions', () => {
  const all = ['a', 'b', 'c']
  const alert = createLossAlert([{ from: all, to: all, victims: ['c'] }])
  expect([explainsDrop(alert, 'c', 'a'), explainsDrop(alert, 'a', 'b')]).toEqual([true, false])
})

test('a lost default route explains no path to a node, or to a subnet of the network', () => {
  const alert = createLossAlert([{ from: ['a'], to: [], prefix: '0.0.0.0/0' }])
  const ends = [
    { hostnames: [], address: '192.0.2.1' },
    { hostnames: ['b'], address: '10.0.0.2' },
    { hostnames: [], address: '10.0.0.3', isInside: true },
  ]
  const path = { kind: 'path', from: toEnd('a'), verdict: 'dropped' }
  expect(ends.map((to) => explains(alert, { ...path, to }))).toEqual([true, false, false])
})

test('a lost address explains the path to the node that has it', () => {
  const alert = createLossAlert([{ from: ['a'], to: [], prefix: '10.0.0.2' }])
  expect(explainsDrop(alert, 'a', 'b', { to: { hostnames: ['b'], address: '10.0.0.2' } })).toBe(true)
})

test('the loss of some probes explains a delivered path, and not a dropped one', () => {
  const loss = { from: ['a'], to: ['b'], prefix: null, protocol: null, measured: true, partial: true }
  const alert = createAlert({ losses: [loss] })
  expect([explainsDrop(alert, 'a', 'b'), explainsDrop(alert, 'a', 'b', { verdict: 'delivered' })]).toEqual([
    false,
    true,
  ])
})

test('a row of an earlier release explains the paths of its victims', () => {
  const alert = createLossAlert([], { affected: ['c'] })
  expect([explainsDrop(alert, 'a', 'c'), explainsDrop(alert, 'a', 'b')]).toEqual([true, false])
})

test('a port is explained by its own open conditions and by a dead node, but not by a silent agent', () => {
  const port = { kind: 'port', hostname: 'leaf01', interface: 'swp51' }
  const node = { scope: 'node', interface: null } as const
  const conditions = [
    {},
    { ...node, name: 'interfaces' },
    { ...node, name: 'agents' },
    { interface: 'swp52' },
    { clearedAt: 1 },
  ]
  const found = conditions.map((one) => explains(createAlert({ conditions: [createCondition(one)] }), port))
  expect(found).toEqual([true, true, false, false, false])
  expect(explains(createAlert({ state: 'resolved' }), port)).toBe(false)
})
