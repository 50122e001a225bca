import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { Clos } from '../../../bench/clos.ts'
import { findPaths } from '../../../src/network/graph/path-model.ts'
import type { Alert, StoredCondition } from '../../../src/protocol/alerts/alert.ts'
import { loadReachability } from '../../../src/query/checks/baseline-handler.ts'
import { MAX_ASSESSMENT_MS } from '../../../src/query/checks/impact-assessment.ts'
import type { QueryDataSources } from '../../../src/query/core/handler.ts'
import { executeQuery } from '../../../src/query/service/registry.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'
import { agent, HOUR, NOW, show } from '../../support/query/fake-reader.ts'
import { buildInterfaceSample, createFakeSamples } from '../../support/query/fake-samples.ts'
import { SharedModel } from '../../support/query/shared-model.ts'
import { leafSpine } from './trace/helpers.ts'

const REQUEST = { question: 'impact', hostname: 'spine01', args: { json: true, detail: true } } as const

/** A port of 10 Gbit/s, with its rates in Gbit/s over the 15 s of a sample. */
const toPort = (tx: number, rx = 0) => ({
  tx_bytes: (tx * 15e9) / 8,
  rx_bytes: (rx * 15e9) / 8,
  speed_mbps: 10_000,
})
const IDLE = { swp51: toPort(0), swp52: toPort(0) }

interface Scenario extends Pick<QueryDataSources, 'alertMembers'> {
  readonly leaf01?: Parameters<typeof buildInterfaceSample>[1]
  readonly time?: number
  readonly alerts?: Alert[]
}

async function assess({ leaf01 = IDLE, time = NOW, alerts = [], alertMembers }: Scenario = {}) {
  const reader = leafSpine().reader()
  const status = { time: NOW, checks: [], problems: [] }
  reader.alertOverview = { alerts, live: { status } }
  const interfaces = { leaf01: buildInterfaceSample(time, leaf01), leaf02: buildInterfaceSample(NOW, IDLE) }
  const sources = { samples: createFakeSamples({ interfaces }), alertMembers }
  const { body, exit, warnings } = await show(REQUEST, reader, NOW, undefined, [], undefined, sources)
  return { ...JSON.parse(body), exit, codes: warnings.map(({ code }) => code) }
}

describe('the capacity of the remaining path', () => {
  it('is enough up to its speed', async () => {
    const leaf01 = { swp51: toPort(5, 5), swp52: toPort(5, 5) }
    expect(await assess({ leaf01 })).toMatchObject({ result: 'survives', exit: 0, codes: [] })
  })

  it.each([
    ['send', toPort(6)],
    ['receive', toPort(0, 6)],
  ])('is too small for what a port would %s', async (direction, port) => {
    expect(await assess({ leaf01: { swp51: port, swp52: port } })).toMatchObject({
      result: 'degraded',
      safe: false,
      exit: 1,
      impact: [
        {
          code: 'capacity',
          nodes: ['leaf01'],
          reason: `leaf01 swp52 would ${direction} 12.0 Gbit/s at a speed of 10G`,
        },
      ],
    })
  })

  it.each([
    ['an old sample', { leaf01: { swp51: toPort(6), swp52: toPort(6) }, time: NOW - HOUR }],
    ['no speed', { leaf01: { swp51: toPort(6), swp52: { tx_bytes: 1e10 } } }],
    ['no rate', { leaf01: { swp52: toPort(6) } }],
  ])('is stated as not evaluated with %s', async (_, options) => {
    expect(await assess(options)).toMatchObject({ result: 'survives', exit: 0, codes: ['capacity-unknown'] })
  })
})

describe('an open alert', () => {
  const toCondition = (fields: object) =>
    ({ scope: 'link', severity: 'ERROR', message: 'it is broken', ...fields }) as StoredCondition
  const toAlert = (conditions: object[], fields = {}) =>
    ({ id: '7', state: 'firing', conditions: conditions.map(toCondition), ...fields }) as Alert
  const ERRORS = { hostname: 'spine02', interface: 'swp1', scope: 'local', severity: 'WARNING' }
  const PROBE_LOSS = { hostname: 'leaf02', scope: 'path', diagnosis: { kind: 'probe' } }

  it.each([
    ['errors on a port', toAlert([ERRORS])],
    [
      'an acknowledged mismatch',
      toAlert([{ hostname: 'leaf02', interface: 'swp52' }], { state: 'acknowledged' }),
    ],
    ['a failed sensor', toAlert([{ hostname: 'spine02', scope: 'local' }])],
    ['probe loss', toAlert([PROBE_LOSS])],
    ['a link between two flaps', toAlert([{ ...ERRORS, clearedAt: NOW }], { recurrence: { returns: 5 } })],
    ['a fault of both spines', toAlert([{ ...ERRORS, hostname: 'spine01' }, ERRORS])],
  ])('is not safe for %s', async (_, alert) => {
    expect(await assess({ alerts: [alert] })).toMatchObject({
      result: 'degraded',
      exit: 1,
      impact: [{ code: 'open-fault', reason: 'the remaining path has alert 7: it is broken' }],
    })
  })

  it.each([
    ['the failed node', toAlert([{ hostname: 'spine01', scope: 'local' }])],
    ['a failed link', toAlert([{ hostname: 'leaf01', interface: 'swp51' }])],
    ['a session to the failed node', toAlert([{ hostname: 'leaf01', scope: 'session', peer: 'spine01' }])],
    ['probe loss that the failed node causes', toAlert([{ ...ERRORS, hostname: 'spine01' }, PROBE_LOSS])],
    ['a port off the path', toAlert([{ ...ERRORS, interface: 'swp9' }])],
    ['the cable of a server', toAlert([{ hostname: 'leaf02', interface: 'swp1' }])],
    ['the clock of a node', toAlert([{ hostname: 'spine02', scope: 'local', severity: 'WARNING' }])],
    ['a fault that has ended', toAlert([{ ...ERRORS, clearedAt: NOW }], { recurrence: { returns: 0 } })],
    ['an accepted fault', toAlert([ERRORS], { state: 'resolved', isAccepted: true })],
  ])('does not count for %s', async (_, alert) => {
    expect(await assess({ alerts: [alert] })).toMatchObject({ result: 'survives', exit: 0 })
  })

  it('counts with the conditions that its row omits', async () => {
    const alerts = [toAlert([{ ...ERRORS, interface: 'swp9' }], { omitted: 1 })]
    const alertMembers = async () => [{ alertId: '7', condition: toCondition(ERRORS) }]
    expect((await assess({ alerts, alertMembers })).result).toBe('degraded')
  })

  it('may be missing while nothing evaluates alerts', async () => {
    const { warnings } = await show(REQUEST, leafSpine().reader(), NOW)
    expect(warnings.map(({ code }) => code)).toContain('alerts-not-evaluated')
  })
})

describe('beside the polls of the monitor', () => {
  /** Runs a poll whenever the assessment gives way. `change` returns the hosts whose routes it changed. */
  async function assessBesidePolls(
    change: (network: ReturnType<typeof leafSpine>, poll: number) => string[],
  ) {
    const network = leafSpine()
    const model = new SharedModel(network)
    let polls = 0
    const { body, exit } = await model.run((sources) => {
      const lease = sources.lease!
      const giveWay = lease.giveWay.bind(lease)
      lease.giveWay = async () => {
        const polled = model.poll('route', ...change(network, polls)).then(() => polls++)
        await giveWay()
        // The poll cannot end while the query holds the model.
        await polled
      }
      return executeQuery(REQUEST, { ...sources, samples: createFakeSamples() }, NOW)
    })
    return { ...JSON.parse(body), exit, polls }
  }

  it('continues after each poll that changes no path', async () => {
    const { polls, ...result } = await assessBesidePolls(() => [])
    expect(polls).toBeGreaterThan(5)
    const { result: expected, pairs } = await assess()
    expect(result).toMatchObject({ result: expected, pairs })
  })

  it('starts over on the newer paths, and lists each pair once', async () => {
    const { polls: steps } = await assessBesidePolls(() => [])
    const { result, pairs, pairCounts } = await assessBesidePolls((network, poll) => {
      if (poll !== steps - 1) return []
      network.drop('route', ({ hostname }) => hostname === 'spine02')
      return ['spine02']
    })
    expect(result).toBe('cut')
    expect(pairs).toHaveLength(Object.values<number>(pairCounts).reduce((sum, count) => sum + count))
  })

  it.each([
    [MAX_ASSESSMENT_MS, 'survives', []],
    [MAX_ASSESSMENT_MS + 1, 'unknown', [{ code: 'too-large' }]],
  ])('after %d ms is: %s', async (elapsedMs, result, impact) => {
    const clock = vi.spyOn(performance, 'now').mockReturnValue(0)
    onTestFinished(() => clock.mockRestore())
    const report = await assessBesidePolls(() => {
      clock.mockReturnValue(elapsedMs)
      return []
    })
    expect(report).toMatchObject({ result, impact })
  })

  it('is unknown if the paths keep changing', async () => {
    const clock = vi.spyOn(performance, 'now').mockReturnValue(0)
    onTestFinished(() => clock.mockRestore())
    const report = await assessBesidePolls((network, poll) => {
      clock.mockReturnValue(poll < 5 ? 0 : MAX_ASSESSMENT_MS + 1)
      network.route('spine02', '0.0.0.0/0', [], { type: 'blackhole', metric: 100 - poll })
      return ['spine02']
    })
    expect(report).toMatchObject({ exit: 2, pairs: [], impact: [{ code: 'not-current' }] })
  })
})

it("keeps nothing for the routers that have no route to a tenant's host", async () => {
  const network = new FakeNetwork()
  for (const [hostname, tables] of new Clos({ leaves: 2, vlans: 1, learnedPerVlan: 1 }).generateTables()) {
    network.agents.set(hostname, agent(hostname))
    for (const [table, rows] of tables) for (const row of rows) network.put(table, hostname, row)
  }
  const model = new SharedModel(await network.learn())
  const request = { ...REQUEST, hostname: 'leaf1-1' }
  const samples = createFakeSamples({})
  const { body } = await model.run((sources) => executeQuery(request, { ...sources, samples }, NOW))
  expect(body).toContain('10.100.100.10')
  const { graphs } = findPaths(await model.run((sources) => loadReachability(sources, NOW)))
  const state = graphs.nodes.getState({ hostname: 'super1', vrf: 'default' }, 4)
  const graph = graphs.getGraph('10.100.100.10')
  expect(graph.findDecision(state)).toBeUndefined()
  expect(graph.decide(state).kind).toBe('stop')
})
