import { expect, onTestFinished, test, vi } from 'vitest'
import { CheckConditions } from '../../../../src/alerts/checks/check-conditions.ts'
import { toUnknownOutcome } from '../../../../src/checks/engine/row-tests.ts'
import { BaselineWatcher } from '../../../../src/checks/monitor/baseline-watcher.ts'
import { CLASS_BY_TEST, KINDS_BY_CHECK } from '../../../../src/checks/monitor/classification.ts'
import { LiveModel } from '../../../../src/checks/monitor/live-model.ts'
import { CheckMonitor } from '../../../../src/checks/monitor/monitor.ts'
import { DEADLINE_GRACE_MS, MAX_CONDITIONS_PER_TEST } from '../../../../src/checks/monitor/test-report.ts'
import { forwardingTest } from '../../../../src/checks/reachability/forwarding-paths.ts'
import type { AlertCondition } from '../../../../src/protocol/alerts/condition.ts'
import type { ChangeLogEntry } from '../../../../src/protocol/core/batch.ts'
import { ALL_CHECKS } from '../../../../src/query/checks/index.ts'
import type { QueryDataSources } from '../../../../src/query/core/handler.ts'
import { LocalHistory } from '../../../../src/query/core/time-range.ts'
import type { Acceptance } from '../../../../src/settings/acceptances/schema.ts'
import type { ExpectedCable } from '../../../../src/settings/blueprint/schema.ts'
import type { CustomCheck } from '../../../../src/settings/custom-checks/schema.ts'
import type { Row } from '../../../../src/tables/core/table.ts'
import { listSides, readLimit } from '../../../support/limits.ts'
import { FakeNetwork, linkLocal } from '../../../support/query/fake-network.ts'
import {
  agent,
  FakeReader,
  HOUR,
  healthy,
  NOW,
  SECOND,
  show,
  stored,
} from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'
import { leafSpine } from '../../query/trace/helpers.ts'

const session = (peerName: string, peerHostname: string | null, state = 'established'): Row => ({
  vrf: 'default',
  peerName,
  peerHostname,
  state,
})

/** Two leaves under one spine, with BGP sessions and routes to each other's loopbacks. */
function createFabric(): FakeNetwork {
  const network = new FakeNetwork().node('spine01', '10.0.0.9')
  for (const n of [1, 2]) {
    const leaf = `leaf0${n}`
    const port = `swp${n}`
    network.node(leaf, `10.0.0.${n}`).routed(leaf, 'swp51', 'spine01', port)
    network.put('bgp', leaf, session('swp51', 'spine01')).put('bgp', 'spine01', session(port, leaf))
    network.route('spine01', `10.0.0.${n}/32`, [`${linkLocal(leaf, 'swp51')}: ${port}`])
    for (const other of [3 - n, 9])
      network.route(leaf, `10.0.0.${other}/32`, [`${linkLocal('spine01', port)}: swp51`])
  }
  return network
}

/** The monitor and the notifier's view of it, over a fake store, change log and clock. */
class Rig {
  readonly network: FakeNetwork
  readonly conditions: CheckConditions
  history = new LocalHistory('/nowhere', 'ts01')
  acceptances: Acceptance[] = []
  blueprint: ExpectedCable[] | undefined
  customChecks: CustomCheck[] = []
  health = healthy
  isLogContinuous = true
  sequence = 0
  /** The CPU time of the thread. */
  costMs = 0
  /** The time that passes whenever the monitor reads its clock. */
  msPerReading = 0
  /** Called after each poll. */
  onProgress = (_progress) => {}
  private readonly entries: ChangeLogEntry[] = []
  private now = 0
  private readonly monitor = new CheckMonitor(
    ALL_CHECKS,
    new LiveModel(async (onEntry) => {
      for (const entry of this.entries.splice(0)) onEntry(entry)
      const { isLogContinuous } = this
      this.isLogContinuous = true
      return isLogContinuous
    }),
    { now: () => (this.now += this.msPerReading), cost: () => this.costMs },
  )

  constructor(network = createFabric(), storedConditions: readonly AlertCondition[] = []) {
    this.network = network
    this.conditions = new CheckConditions(storedConditions)
  }

  log(host: string, table: string, key = 'key'): void {
    const text = `D\t${table}\t${key}`
    this.entries.push({ id: '1-0', host, prev: 1, seq: 2, changed: NOW, text, resent: false, before: [] })
  }

  replace(table: string, host: string, ...rows: Row[]): void {
    this.network.drop(table, ({ hostname }) => hostname === host)
    for (const row of rows) this.network.put(table, host, row)
    this.log(host, table)
  }

  /** Polls until nothing is due. By default, more time has passed than any test takes to settle. */
  async run(elapsedMs = 100 * SECOND, store = this.network.reader(this.health), at = NOW) {
    this.now += elapsedMs
    const { history } = this
    const sources = {
      store,
      history,
      acceptances: async () => this.acceptances,
      blueprint: async () => this.blueprint,
      intent: async () => [],
      customChecks: async () => this.customChecks,
    } as unknown as QueryDataSources
    const ran: string[] = []
    for (;;) {
      const progress = await this.monitor.poll(this.sequence++, sources, at)
      this.conditions.update(progress)
      this.onProgress(progress)
      ran.push(...progress.reports.map(({ id }) => id))
      if (!progress.hasMore) return { ran, results: progress.results, hosts: new Set(store.requestedHosts) }
    }
  }

  list(check: string): AlertCondition[] {
    return this.conditions.listActive().filter(({ name }) => name === check)
  }

  getState(condition: AlertCondition): string {
    if (this.conditions.listActive().some(({ key }) => key === condition.key)) return 'active'
    return this.conditions.isCleared(condition) ? 'cleared' : 'unknown'
  }
}

async function failSession(): Promise<[Rig, AlertCondition]> {
  const rig = new Rig()
  await rig.run()
  rig.replace('bgp', 'leaf01', session('swp51', 'spine01', 'not established'))
  await rig.run()
  return [rig, rig.list('bgp')[0]!]
}

test('names the checks that have yet to run', () => {
  const conditions = new CheckConditions([])
  const testIds = ['bgp\tSessions', 'bgp\tHold Time', 'mtu\tLinks']
  const tests = testIds.map((id) => ({ id, check: id.slice(0, 3), test: id.slice(4) }))
  const report = (...ids: string[]) => {
    const reports = ids.map((id) => ({
      id,
      conditions: [],
      unknownHosts: [],
      undecided: [],
      isPartial: false,
    }))
    conditions.update({ tests, reports, results: [], hasMore: false })
    return conditions.listPendingChecks()
  }
  expect(report(testIds[0]!)).toEqual(['bgp', 'mtu'])
  expect(report(...testIds)).toEqual([])
  conditions.invalidate()
  expect(report(testIds[2]!)).toEqual(['bgp'])
})

test('gives the results of check all for the checks that apply', async () => {
  const rig = new Rig(createFabric().change('leaf01', 'swp51', { mtu: 1500 }))
  const { results } = await rig.run()
  const { body } = await show({ question: 'check-all', args: { json: true } }, rig.network.reader(), NOW)
  const rows: { check: string; applicable: boolean }[] = JSON.parse(body).checks
  const expected = rows.filter(({ check, applicable }) => applicable && check !== 'cluster')
  expect(results.toSorted((a, b) => a.check.localeCompare(b.check))).toEqual(
    expected
      .map(({ applicable: _, ...row }) => ({ ...row, time: NOW }))
      .sort((a, b) => a.check.localeCompare(b.check)),
  )
})

test('reruns only the tests that read a changed table, and reads only the changed host', async () => {
  const rig = new Rig()
  await rig.run()
  expect(rig.conditions.listActive()).toEqual([])
  await rig.run()
  expect((await rig.run()).ran).toEqual([])
  rig.replace('ntp', 'leaf02', { ntpApp: 'chrony', ntpSync: 'no' })
  expect(await rig.run()).toMatchObject({ ran: ['ntp\tNTP Sync'], hosts: new Set(['leaf02']) })
  expect(rig.list('ntp')).toMatchObject([
    { scope: 'local', severity: 'WARNING', message: 'leaf02 chrony: the clock is not in sync' },
  ])
})

test('ignores the routes of workloads, and locates a missing route to a loopback', async () => {
  const rig = new Rig()
  await rig.run()
  await rig.run()
  rig.log('leaf01', 'route', 'default 192.0.2.7/32 0')
  expect((await rig.run()).ran).toEqual([])
  rig.network.drop('route', ({ hostname, row }) => hostname === 'spine01' && row.prefix === '10.0.0.2/32')
  rig.network.route('spine01', '10.0.0.2/32', [], { type: 'blackhole' })
  rig.log('spine01', 'route', 'default 10.0.0.2/32 0')
  await rig.run()
  expect(rig.list('reachability')).toMatchObject([{ hostname: 'spine01', scope: 'path', severity: 'ERROR' }])
  expect(rig.list('reachability')[0]!.examplePath).toEqual({ from: 'leaf01', to: '10.0.0.2', vrf: 'default' })
})

test('follows a route that breaks and returns, while the other nodes keep their parsed routes', async () => {
  const rig = new Rig()
  const setRoute = async (nexthops: string[], type: string) => {
    rig.network.drop('route', ({ hostname, row }) => hostname === 'spine01' && row.prefix === '10.0.0.2/32')
    rig.network.route('spine01', '10.0.0.2/32', nexthops, { type })
    rig.log('spine01', 'route', 'default 10.0.0.2/32 0')
    await rig.run()
    const fresh = new Rig(rig.network)
    await fresh.run()
    expect(rig.list('reachability')).toEqual(fresh.list('reachability'))
    return rig.list('reachability').length
  }
  await rig.run()
  expect(await setRoute([], 'blackhole')).toBe(1)
  expect(await setRoute([`${linkLocal('leaf02', 'swp51')}: swp2`], 'unicast')).toBe(0)
})

test('a run that exceeds its deadline is unknown, clears nothing, and is a problem until one finishes', async () => {
  const rig = new Rig(createFabric().settings('spine01', 'swp1', { ipv4Forwarding: false }))
  await rig.run()
  const [path] = rig.list('reachability')
  expect(rig.conditions.describePartialTests()).toBeUndefined()
  let now = 0
  const slowClock = vi.spyOn(performance, 'now').mockImplementation(() => (now += 20 * SECOND))
  onTestFinished(() => slowClock.mockRestore())
  rig.replace('forwarding', 'spine01')
  const { results } = await rig.run()
  expect(results).toContainEqual(expect.objectContaining({ check: 'reachability', verdict: 'unknown' }))
  expect(rig.getState(path!)).toBe('unknown')
  expect(rig.conditions.describePartialTests()).toMatch(/ran out of time .*: reachability: Forwarding Paths$/)
  const [lost, ...others] = rig.list('reachability')
  expect([lost, others]).toMatchObject([
    { message: expect.stringMatching(/^lost coverage/), forMs: DEADLINE_GRACE_MS },
    [],
  ])
  slowClock.mockRestore()
  await rig.run()
  expect(rig.getState(lost!)).toBe('cleared')
  expect([rig.getState(path!), rig.conditions.describePartialTests()]).toEqual(['cleared', undefined])
})

test('a first run that exceeds its deadline is repeated at once, whatever it cost', async () => {
  const rig = new Rig()
  const { createEvaluator } = forwardingTest
  const coldRun = vi.spyOn(forwardingTest, 'createEvaluator').mockImplementation((...args) => {
    rig.costMs += 15 * SECOND
    return coldRun.mock.calls.length > 2
      ? createEvaluator(...args)
      : () => toUnknownOutcome('slow', 'deadline')
  })
  onTestFinished(() => coldRun.mockRestore())
  const { results } = await rig.run(0)
  expect(results).toContainEqual(expect.objectContaining({ check: 'reachability', verdict: 'passed' }))
  expect(rig.list('reachability')).toEqual([])
})

test('a full baseline is a condition until it has room, and other conditions still clear', async () => {
  const rig = new Rig(await createFabric().learn())
  const roomy = rig.network.baseline
  rig.network.baseline = new Map([
    ...roomy,
    ['revision', JSON.stringify({ ...JSON.parse(roomy.get('revision')!), id: 'x', isFull: true })],
  ])
  rig.network.settings('spine01', 'swp1', { ipv4Forwarding: false })
  await rig.run()
  const paths = rig.list('reachability').filter(({ scope }) => scope === 'path')
  rig.replace('forwarding', 'spine01')
  const { results } = await rig.run()
  expect(new Set(paths.map((one) => rig.getState(one)))).toEqual(new Set(['cleared']))
  expect(results).toContainEqual(expect.objectContaining({ check: 'reachability', verdict: 'unknown' }))
  const [lost] = rig.list('reachability')
  expect(lost).toMatchObject({
    severity: 'WARNING',
    message: expect.stringContaining('the baseline is full'),
  })
  expect(lost).not.toHaveProperty('forMs')
  const all = await show({ question: 'check-all', args: { json: true } }, rig.network.reader(), NOW)
  expect(all.warnings).toContainEqual(expect.objectContaining({ code: 'baseline-full' }))
  expect(JSON.parse(all.body).checks).toContainEqual(
    expect.objectContaining({ check: 'reachability', verdict: 'unknown' }),
  )
  rig.network.baseline = roomy
  await rig.run(HOUR)
  expect(rig.getState(lost!)).toBe('cleared')
})

test('check all warns of an empty baseline', async () => {
  const { warnings } = await show({ question: 'check-all', args: {} }, createFabric().reader(), NOW)
  expect(warnings).toContainEqual(expect.objectContaining({ code: 'baseline-empty' }))
})

test('a poll that exceeds MAX_POLL_MS leaves its other tests to the next', async () => {
  const { ran } = await new Rig().run()
  const slow = new Rig()
  slow.msPerReading = readLimit('MAX_POLL_MS') + 1
  // On its clock, the minute passes after which MAC Consistency first runs.
  expect(new Set((await slow.run()).ran)).toEqual(new Set([...ran, 'evpn\tMAC Consistency']))
  expect(slow.sequence).toBeGreaterThanOrEqual(ran.length)
})

test('the watermark keeps up on a slow server on which some test is due at every moment', async () => {
  const rig = new Rig()
  await rig.run()
  rig.msPerReading = readLimit('MAX_POLL_MS') + 1
  const watermarks: (number | undefined)[] = []
  rig.onProgress = ({ watermark }) => watermarks.push(watermark) < 100 && rig.log('leaf01', 'link')
  rig.log('leaf01', 'link')
  await rig.run()
  expect(watermarks.slice(0, 100)).toEqual(Array(100).fill(expect.any(Number)))
  expect(watermarks[0]).toBeLessThan(NOW)
})

test.for(listSides('MAX_UNDEFERRED_AGENTS'))(
  'with %i agents, a deferred test still runs after a change',
  async (count) => {
    const network = new FakeNetwork()
    for (let n = 0; n < count; n++) network.node(`node${n}`)
    const rig = new Rig(network)
    await rig.run()
    rig.log('node0', 'link')
    const ran = [...(await rig.run(SECOND)).ran, ...(await rig.run(10 * SECOND)).ran]
    expect(ran).toContain('redundancy\tLost Redundancy')
  },
)

test('while links keep changing, the history is searched for flaps only every few seconds', async () => {
  const rig = new Rig()
  await rig.run()
  const ran: string[] = []
  for (let second = 0; second < 30; second++) {
    rig.log('leaf01', 'link')
    ran.push(...(await rig.run(SECOND)).ran)
  }
  const countRuns = (id: string) => ran.filter((one) => one === id).length
  expect([countRuns('interfaces\tAutoneg'), countRuns('interfaces\tFlaps')]).toEqual([30, 6])
})

test('in a large network, lost redundancy waits after a fault, but not after its repair', async () => {
  const network = leafSpine().put('vxlan', 'leaf01', { vni: 10, interface: 'vni10', vtepIp: '10.0.0.11' })
  const families = { sentFamilies: ['l2VpnEvpn'], receivedFamilies: ['l2VpnEvpn'] }
  for (const peer of [session('swp51', 'spine01'), session('swp52', 'spine02')])
    network.put('bgp', 'leaf01', peer).put('bgp-details', 'leaf01', { ...peer, ...families })
  await network.learn()
  for (let n = 0; n < readLimit('MAX_UNDEFERRED_AGENTS'); n++) network.node(`node${n}`)
  const rig = new Rig(network)
  const setState = (state: string) =>
    rig.replace('bgp', 'leaf01', session('swp51', 'spine01', state), session('swp52', 'spine02'))
  const isFailing = async (elapsedMs: number) => {
    await rig.run(elapsedMs)
    return rig.list('redundancy').length > 0
  }
  await rig.run()
  setState('not established')
  expect([await isFailing(SECOND), await isFailing(10 * SECOND)]).toEqual([false, true])
  setState('established')
  expect(await isFailing(SECOND)).toBe(false)
})

test('in a large network, the results of the tests go out before the baseline is learned', async () => {
  const network = new FakeNetwork()
  for (let n = 0; n < listSides('MAX_UNDEFERRED_AGENTS')[1]; n++) network.node(`node${n}`)
  const rig = new Rig(network)
  using learn = vi.spyOn(BaselineWatcher.prototype, 'learn')
  using update = vi.spyOn(rig.conditions, 'update')
  await rig.run()
  expect(update.mock.calls[0]![0].reports.map(({ id }) => id)).toContain('reachability\tForwarding Paths')
  const lastReport = update.mock.calls.findLastIndex(([{ reports }]) => reports.length > 0)
  expect(learn.mock.invocationCallOrder[0]).toBeGreaterThan(update.mock.invocationCallOrder[lastReport]!)
})

test('a port that cannot be verified is counted, and its check passes as in netq check', async () => {
  const network = createFabric().node('server')
  network.link('server', 'eth1', { type: 'eth' })
  network.link('leaf01', 'swp1')
  const { results } = await new Rig(network).run()
  expect(results).toContainEqual(expect.objectContaining({ check: 'mtu', verdict: 'passed', unknown: 1 }))
})

test('reads no row again when an agent falls silent, or when it returns', async () => {
  const rig = new Rig(await createFabric().learn())
  await rig.run()
  rig.network.silent('leaf02')
  const silent = await rig.run()
  expect(silent.results).toContainEqual(
    expect.objectContaining({ check: 'reachability', verdict: 'unknown' }),
  )
  rig.network.agents.set('leaf02', agent('leaf02'))
  const back = await rig.run()
  expect(back.results).toContainEqual(expect.objectContaining({ check: 'reachability', verdict: 'passed' }))
  expect([...silent.hosts, ...back.hosts]).toEqual([])
})

test('evaluates both ends of a link again when one end changes, and keeps the failures elsewhere', async () => {
  const rig = new Rig(createFabric().change('leaf02', 'swp51', { mtu: 1500 }))
  const setMtu = async (mtu: number) => {
    rig.network.change('leaf01', 'swp51', { mtu })
    rig.log('leaf01', 'link')
    await rig.run(SECOND)
    return rig
      .list('mtu')
      .map((one) => `${one.hostname} ${one.interface}`)
      .sort()
  }
  await rig.run()
  expect(await setMtu(1500)).toEqual(['leaf01 swp51', 'leaf02 swp51', 'spine01 swp1', 'spine01 swp2'])
  expect(await setMtu(9216)).toEqual(['leaf02 swp51', 'spine01 swp2'])
})

test('reads everything again after losing its place in the log', async () => {
  const rig = new Rig()
  await rig.run()
  rig.network.change('leaf01', 'swp51', { mtu: 1500 })
  rig.isLogContinuous = false
  await rig.run()
  expect(rig.list('mtu')).toHaveLength(2)
})

test('runs every test again if a poll is repeated, because its results were lost', async () => {
  const rig = new Rig()
  const { ran } = await rig.run()
  rig.sequence--
  expect((await rig.run(0)).ran).toEqual(ran)
})

test('a failed session keeps its key and its peer when FRR drops the name of the peer', async () => {
  const [rig, condition] = await failSession()
  expect(condition).toMatchObject({
    source: 'check',
    scope: 'session',
    severity: 'ERROR',
    interface: 'swp51',
    peer: 'spine01',
    message: 'leaf01 swp51: BGP session to spine01: not established',
  })
  rig.replace('bgp', 'leaf01', session('swp51', null, 'not established'))
  await rig.run()
  expect(rig.list('bgp')).toMatchObject([{ key: condition.key, peer: 'spine01' }])
  rig.replace('bgp', 'leaf01', session('swp51', 'spine01'))
  await rig.run()
  expect(rig.getState(condition)).toBe('cleared')
})

test('a session whose daemon does not name the peer finds it by its address', async () => {
  const rig = new Rig(createFabric().put('bgp', 'leaf01', session('10.0.0.2', null, 'not established')))
  await rig.run()
  expect(rig.list('bgp')).toMatchObject([{ hostname: 'leaf01', peer: 'leaf02' }])
})

test.for(['running', 'new'])(
  'a %s master names a dead switch as the peer of its neighbors',
  async (master) => {
    const rig = new Rig()
    if (master === 'running') await rig.run()
    else rig.network.silent('spine01')
    for (const leaf of ['leaf01', 'leaf02']) {
      rig.network.change(leaf, 'swp51', { state: 'down' })
      rig.log(leaf, 'link')
      rig.replace('lldp', leaf)
      rig.replace('bgp', leaf, session('swp51', null, 'not established'))
    }
    await rig.run()
    const onLeaves = [...rig.list('interfaces'), ...rig.list('bgp')].filter(
      (one) => one.hostname !== 'spine01',
    )
    expect(onLeaves.map(({ peer }) => peer)).toEqual(Array(4).fill('spine01'))
  },
)

test.for<[string, string, (rig: Rig) => unknown]>([
  ['its agent is silent', 'unknown', ({ network }) => network.silent('leaf01')],
  [
    'its table is unreadable',
    'unknown',
    ({ network }) => network.silent('leaf01', { bgp: { since: 1, why: 'x' } }),
  ],
  [
    'the store is stale',
    'unknown',
    (rig) => Object.assign(rig, { health: { ...healthy, markerTime: NOW - HOUR } }),
  ],
  ['its peer is silent', 'active', ({ network }) => network.silent('spine01')],
  ['its host is decommissioned', 'cleared', ({ network }) => network.agents.delete('leaf01')],
  ['it is deleted', 'cleared', (rig) => rig.replace('bgp', 'leaf01')],
])('when %s, a failed session is %s', async ([, state, change]) => {
  const [rig, condition] = await failSession()
  change(rig)
  await rig.run()
  expect(rig.getState(condition)).toBe(state)
})

test('a mismatch and a broken path do not clear when another node on them falls silent', async () => {
  const network = createFabric().change('leaf01', 'swp51', { mtu: 1500 })
  const rig = new Rig(network.settings('spine01', 'swp1', { ipv4Forwarding: false }))
  await rig.run()
  const mismatch = rig.list('mtu').find(({ hostname }) => hostname === 'spine01')!
  const [path] = rig.list('reachability')
  expect(path).toMatchObject({ hostname: 'spine01', interface: 'swp1', peer: 'leaf01' })
  network.silent('leaf01')
  await rig.run()
  await rig.run(HOUR)
  expect([mismatch, path!].map((one) => rig.getState(one))).toEqual(['unknown', 'unknown'])
  network.agents.set('leaf01', agent('leaf01'))
  rig.replace('forwarding', 'spine01')
  await rig.run()
  expect([mismatch, path!].map((one) => rig.getState(one))).toEqual(['active', 'cleared'])
})

test('a new master neither raises nor clears anything for an agent that is still reconnecting', async () => {
  const first = new Rig(createFabric().silent('leaf01'))
  await first.run()
  const [rotten] = first.conditions.listActive()
  expect(first.conditions.listActive()).toMatchObject([{ scope: 'node', hostname: 'leaf01' }])
  const second = new Rig(first.network, [rotten!])
  expect(second.getState(rotten!)).toBe('unknown')
  second.health = { ...healthy, writableSince: NOW - 5 * SECOND }
  await second.run()
  expect([second.conditions.listActive(), second.getState(rotten!)]).toEqual([[], 'unknown'])
})

test('follows the blueprint and the custom checks, and clears their failures when they are deleted', async () => {
  const rig = new Rig()
  await rig.run()
  rig.blueprint = [['leaf01', 'swp51', 'leaf02', 'swp51']]
  const rule = { table: 'route', hosts: 'leaf01', where: {}, must: { protocol: ['ospf'] }, atLeast: 0 }
  rig.customChecks = [{ ...rule, name: 'igp', message: 'not from OSPF' } as CustomCheck]
  await rig.run()
  const conditions = rig.conditions.listActive()
  expect(new Set(conditions.map(({ name }) => name))).toEqual(new Set(['topology', 'own']))
  rig.replace('route', 'leaf01')
  await rig.run()
  expect(rig.list('own')).toEqual([])
  Object.assign(rig, { blueprint: undefined, customChecks: [] })
  const { results } = await rig.run()
  expect(new Set(conditions.map((one) => rig.getState(one)))).toEqual(new Set(['cleared']))
  expect(results.filter(({ check }) => ['topology', 'own'].includes(check))).toEqual([])
})

test('keeps the newest of too many failures, and does not clear the others', async () => {
  const rig = new Rig()
  const rows = Array.from({ length: MAX_CONDITIONS_PER_TEST }, (_, i) =>
    stored('leaf01', session(`old${i}`, null, 'not established')),
  )
  await rig.run(0, new FakeReader([agent('leaf01')], { bgp: rows }))
  const old = rig.list('bgp')
  rows.push(stored('leaf01', session('new\u001b[2J', null, 'not established'), NOW))
  rig.log('leaf01', 'bgp')
  const { results } = await rig.run(SECOND, new FakeReader([agent('leaf01')], { bgp: rows }))
  expect(rig.list('bgp')).toHaveLength(MAX_CONDITIONS_PER_TEST)
  expect(rig.list('bgp')[0]!.message).toMatch(/^leaf01 new[ -~]+$/)
  expect(old.map((one) => rig.getState(one))).not.toContain('cleared')
  expect(results).toContainEqual(expect.objectContaining({ check: 'bgp', failed: rows.length }))
})

test.for([
  [10 * SECOND, 1],
  [600 * SECOND, 0],
] as const)(
  'five outages of a link, %i ms apart, leave %i conditions after its repair',
  async ([gapMs, count]) => {
    const fixture = new HistoryFixture(NOW - 3 * HOUR)
    onTestFinished(() => fixture.close())
    const port = (state: string) => ({ interface: 'swp1', type: 'swp', adminState: 'up', state })
    fixture.add(NOW - 3 * HOUR, 'leaf01', { link: port('up') })
    for (let n = 5; n > 0; n--)
      for (const [offset, state] of ['down', 'up'].entries())
        fixture.add(NOW - (n - 1) * gapMs - 2 + offset, 'leaf01', { link: port(state) })
    const rows = { link: [stored('leaf01', port('up'), NOW - 1)] }
    const rig = Object.assign(new Rig(), { history: fixture.history })
    await rig.run(0, new FakeReader([agent('leaf01')], rows))
    const conditions = rig.list('interfaces')
    expect(conditions).toHaveLength(count)
    const later = NOW + 301 * SECOND
    const store = new FakeReader([agent('leaf01', { seen: later })], rows, { ...healthy, markerTime: later })
    await rig.run(301 * SECOND, store, later)
    expect(conditions.filter((one) => rig.getState(one) !== 'cleared')).toEqual([])
  },
)

test('every test with a class of its own exists', () => {
  const kinds = Object.entries(KINDS_BY_CHECK).map(
    ([name, [, exceptions = {}]]) => [name, exceptions] as const,
  )
  for (const [name, classes] of [...Object.entries(CLASS_BY_TEST), ...kinds]) {
    const { tests } = ALL_CHECKS.find(({ line }) => line.name === `check-${name}`)!
    expect(tests.map((one) => one.name)).toEqual(expect.arrayContaining(Object.keys(classes)))
  }
})
