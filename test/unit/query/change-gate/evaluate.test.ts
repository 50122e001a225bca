import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { reachabilityCheck } from '../../../../src/checks/reachability.ts'
import { PLACEHOLDER_AGENT_STATUS } from '../../../../src/history/ingest/agent-status-recorder.ts'
import { type PlannedChange, toChangeJson } from '../../../../src/protocol/change-gate/change.ts'
import { formatChangeReport } from '../../../../src/protocol/change-gate/format.ts'
import { findPatternProblem } from '../../../../src/protocol/change-gate/patterns.ts'
import type { GateReport } from '../../../../src/protocol/change-gate/report.ts'
import type { EvaluationRequest } from '../../../../src/protocol/change-gate/requests.ts'
import { toNodeList } from '../../../../src/protocol/outages/node-list.ts'
import type { OutageState } from '../../../../src/protocol/outages/outage.ts'
import { EVALUATE_CHANGE_QUERY } from '../../../../src/protocol/query/specs.ts'
import { changeSetting } from '../../../../src/settings/changes/schema.ts'
import { formatRowKey } from '../../../../src/tables/core/table.ts'
import { findTable } from '../../../../src/tables/index.ts'
import { FakeReader, HOUR, NOW, show } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

const BEGIN = NOW - HOUR / 2
const DURING = BEGIN + 60_000
const CHANGE: PlannedChange = {
  name: 'work',
  created: BEGIN,
  time: BEGIN,
  by: 'alice',
  nodes: 'spine01',
  hasSilence: false,
  expect: [],
  ignore: [],
}

const session = (peerName: string, state: string) => ({
  bgp: { vrf: 'default', peerName, peerHostname: 'isp', asn: 1, peerAsn: 2, state },
})
const edit = (line: string) => ({ config: { source: 'frr', section: 'router bgp 1', line, moves: 0 } })

let fixture: HistoryFixture
let record: OutageState
let changes: PlannedChange[]
beforeEach(() => {
  changes = [CHANGE]
  record = { outages: new Map(), gaps: new Map(), recordedUntil: NOW }
  fixture = new HistoryFixture(NOW - 2 * HOUR)
  for (const host of ['leaf01', 'spine01']) fixture.add(NOW - 2 * HOUR, host, session('swp10', 'established'))
})
afterEach(() => fixture.close())

async function evaluate(options: Partial<EvaluationRequest> = {}) {
  const request = JSON.stringify({
    name: 'work',
    since: NOW - 100_000,
    settleMs: 20_000,
    deliveredAt: 0,
    isFinal: false,
    ...options,
  })
  const sources = { plannedChanges: async () => changes, outages: async () => record }
  const { body } = await show(
    { question: EVALUATE_CHANGE_QUERY, args: { request } },
    new FakeReader([]),
    NOW,
    fixture.history,
    [],
    undefined,
    sources,
  )
  const { report, reason, removal } = JSON.parse(body) as {
    report?: GateReport
    reason?: string
    removal?: object
  }
  const lines = report?.findings.map((finding) => Object.values(finding).filter(Boolean).join(' '))
  return { report, reason, removal, verdict: report?.verdict, text: lines?.join('\n') }
}

it('leaves the patterns that are only for the report out of the removal', async () => {
  const key = formatRowKey(findTable('bgp')!, session('swp10', 'established').bgp)
  for (const host of ['leaf01', 'spine01']) fixture.add(BEGIN + 1000, host, { bgp: key })
  const { removal } = await evaluate({
    expect: ['bgp', 'bgp@leaf01'],
    acceptable: ['bgp@leaf01'],
    isFinal: true,
  })
  expect(removal).toMatchObject({ expect: ['bgp@leaf01'], rows: [{ hostname: 'leaf01', table: 'bgp' }] })
})

describe('failures', () => {
  it('passes one that existed before', async () => {
    fixture.add(BEGIN - 1, 'leaf01', session('swp10', 'failed'))
    const { verdict, text } = await evaluate()
    expect(verdict).toBe('passed')
    expect(text).toMatch(/^failures noted check-bgp leaf01 .* since before the change$/m)
  })

  it.each([
    [[], 'failed'],
    [['tables'], 'failed'],
    [['check-bgp'], 'failed'],
    [['bgp', 'check-bgp:swp1'], 'failed'],
    [['bgp', 'check-bgp@leaf*'], 'failed'],
    [['bgp:swp10', 'check-bgp'], 'passed'],
    [['bgp:swp10(isp)', 'check-bgp'], 'passed'],
    [['tables@spine01', 'check-bgp@leaf01,spine*:swp10'], 'passed'],
  ])('with a new one on a named node and %j: %s', async (patterns, verdict) => {
    fixture.add(DURING, 'spine01', session('swp10', 'failed'))
    expect((await evaluate({ expect: patterns })).verdict).toBe(verdict)
  })

  it('does not pass if a limit cut a check short, even one that is old and expected', async () => {
    const fakeLimit = vi.spyOn(reachabilityCheck, 'listLimits').mockReturnValue(['the baseline is full'])
    onTestFinished(() => fakeLimit.mockRestore())
    const { verdict, text } = await evaluate({ expect: ['check-reachability'] })
    expect(verdict).toBe('unknown')
    expect(text).toMatch(/^coverage unknown check-reachability .* the baseline is full$/m)
  })

  it('fails a session that no longer exists', async () => {
    fixture.add(DURING, 'leaf01', { bgp: 'default swp10' })
    expect((await evaluate()).text).toMatch(/^failures failed check-bgp leaf01 .* no longer exists$/m)
  })

  it('lists a session that went down and came back', async () => {
    for (const [i, state] of ['failed', 'established', 'failed', 'established'].entries())
      fixture.add(DURING + 2000 * i, 'leaf01', session('swp10', state))
    const { verdict, text } = await evaluate()
    expect(verdict).toBe('passed')
    expect(text).toMatch(/^interruptions noted bgp leaf01 swp10.* down 2 times, for 4.0s/m)
  })
})

describe('configuration edits', () => {
  it('pass on a named node, where declared, or if no node is named', async () => {
    fixture.add(DURING, 'spine01', edit('timers bgp 3 9'))
    expect((await evaluate()).verdict).toBe('passed')
    fixture.add(DURING, 'leaf01', edit('timers bgp 3 9'))
    expect((await evaluate()).text).toMatch(/^config failed config leaf01 .* added: timers bgp 3 9$/m)
    expect((await evaluate({ expect: ['config:timers?bgp', 'route'] })).report).toMatchObject({
      verdict: 'passed',
      unmatched: ['route'],
    })
    changes = [{ ...CHANGE, nodes: undefined }]
    expect((await evaluate()).verdict).toBe('passed')
  })

  it('belong to a concurrent change on that node, unless it was abandoned', async () => {
    fixture.add(DURING, 'leaf01', edit('timers bgp 3 9'))
    changes = [CHANGE, { ...CHANGE, name: 'other', nodes: 'leaf01' }]
    expect((await evaluate()).text).toMatch(/^config expected .* part of change other$/m)
    changes[1] = { ...changes[1]!, time: BEGIN - 25 * HOUR }
    expect((await evaluate()).verdict).toBe('failed')
  })

  it('are all counted in a long report, which lists the failure first and escapes it', async () => {
    for (let i = 0; i < 500; i++) fixture.add(DURING, 'spine01', edit(`neighbor swp${i} bfd`))
    fixture.add(DURING, 'leaf01', edit('description <b>|'))
    const json = toChangeJson(changeSetting.schema.parse({ ...CHANGE, report: (await evaluate()).report }))
    const markdown = formatChangeReport(json, { markdown: true })
    expect(json.truncatedResult).toBe(true)
    expect(markdown).toContain('| Configuration edits | failed | 1 failed, 500 expected |')
    expect(markdown).toContain(
      '---|\n| failed | config | leaf01 | frr: router bgp 1 | added: description \\<b>\\| |',
    )
    expect(markdown).toContain('Not listed: 451 more.')
  })
})

describe('outages', () => {
  it.each([
    [['spine01'], DURING, [], 'passed'],
    [['leaf02'], BEGIN - 1500, [], 'passed'],
    [['leaf02'], BEGIN - 500, [], 'unknown'],
    [['spine01', 'leaf02'], DURING, [], 'failed'],
    [['leaf02'], DURING, ['outage@spine01', 'outage:MTU', 'gap', 'tables'], 'failed'],
    [['spine01', 'leaf02'], DURING, ['outage@leaf02'], 'passed'],
    [['leaf02'], DURING, ['outage:blackhole'], 'passed'],
  ])('with a healed one to %j at %i and %j: %s', async (targets, time, patterns, verdict) => {
    const affected = toNodeList(targets)
    const outage = {
      id: 'a',
      start: { time, uncertaintyMs: 1000 },
      end: { time: time + 2000 },
      hostname: 'spine01',
      title: 'spine01 drops 10.0.0.5/32 (blackhole route)',
      affected,
      paths: [{ from: toNodeList(['leaf01']), to: affected }],
    }
    record = { ...record, outages: new Map([['a', outage]]) }
    expect(await evaluate({ expect: patterns })).toMatchObject({
      verdict,
      text: expect.stringContaining('healed after 2.0s'),
    })
  })

  it.each([
    ['spine01', DURING, 'passed'],
    ['spine01', BEGIN - 20_000, 'passed'],
    ['leaf01', BEGIN - 20_000, 'unknown'],
    ['leaf01', DURING, 'unknown'],
    ['spine01', BEGIN - HOUR, 'unknown'],
    ['leaf01', BEGIN - HOUR, 'passed'],
  ])('with a gap on %s from %i: %s', async (host, start, verdict) => {
    const gap = {
      start,
      end: DURING + 5000,
      reason: 'agent-restart',
      nodes: toNodeList([host]),
    } as const
    record = { ...record, gaps: new Map([['a', gap]]) }
    expect((await evaluate()).verdict).toBe(verdict)
  })

  it.each(['0.0.0.0/0', '10.1.1.50'])('are never expected at %s, whatever the nodes', async (end) => {
    changes = [{ ...CHANGE, nodes: 'spine01,[01]*' }]
    const paths = [{ from: toNodeList(['leaf01']), to: toNodeList([end]) }]
    const times = { start: { time: DURING }, end: { time: DURING + 2000 } }
    const outage = { id: 'a', ...times, hostname: 'spine01', title: 'lost', affected: paths[0].from, paths }
    record = { ...record, outages: new Map([['a', outage]]) }
    expect((await evaluate()).verdict).toBe('failed')
  })

  it.each([
    ['leaf01', DURING, 'unknown'],
    ['spine01', DURING, 'passed'],
    ['leaf01', BEGIN - HOUR, 'passed'],
  ])('with paths to %s that are unverified since %i: %s', async (end, start, verdict) => {
    const gap = {
      start,
      reason: 'unverified',
      focus: toNodeList([end]),
      nodes: toNodeList(['spine01', 'leaf01']),
    } as const
    record = { ...record, gaps: new Map([['a', gap]]) }
    expect((await evaluate()).verdict).toBe(verdict)
  })

  it('are unknown if the record has stopped, unless that is declared', async () => {
    record = { ...record, recordedUntil: DURING }
    expect((await evaluate({ expect: ['outage'] })).verdict).toBe('unknown')
    expect((await evaluate({ expect: ['gap:not-recorded'] })).verdict).toBe('passed')
  })
})

it.each([
  ['172.16.10.51/32', 'bgp', 'passed'],
  ['172.16.10.51/32', 'static', 'failed'],
  ['172.16.10.9/32', 'bgp', 'failed'],
  ['172.16.11.51/32', 'bgp', 'failed'],
])(
  'a new route to %s from %s is a difference unless it is a workload: %s',
  async (prefix, protocol, verdict) => {
    const address = ['172.16.10.1/24', '172.16.10.9/32'].map((address) => ({
      address,
      interface: 'lo',
      vrf: 'default',
    }))
    fixture.add(BEGIN - HOUR, 'leaf01', { address })
    const route = {
      vrf: 'default',
      prefix,
      type: 'unicast',
      metric: 20,
      protocol,
      nexthops: ['10.0.0.4: br1'],
    }
    fixture.add(DURING, 'spine01', { route })
    expect((await evaluate()).verdict).toBe(verdict)
  },
)

describe('settling', () => {
  it('waits for an expected change, but not for an ignored one', async () => {
    fixture.add(NOW - 5000, 'spine01', edit('timers bgp 3 9'))
    expect((await evaluate({ expect: ['config'] })).reason).toMatch(/^spine01 config .* within the last 20s/)
    const { report } = await evaluate({ isFinal: true })
    expect(new Set([report!, ...report!.sections].map(({ verdict }) => verdict))).toEqual(
      new Set(['unknown']),
    )
    expect((await evaluate({ ignore: ['config'] })).verdict).toBe('passed')
  })

  it('does not wait for a neighbor that is learned again', async () => {
    const neighbor = { ipAddress: 'fe80::1', interface: 'br20', macAddress: '00:02:00:00:00:11' }
    fixture.add(BEGIN - 1, 'leaf01', { neighbor: { ...neighbor, remote: false } })
    fixture.add(NOW - 5000, 'leaf01', { neighbor: { ...neighbor, remote: true } })
    expect((await evaluate()).verdict).toBe('passed')
  })

  it('gives a failure longer to recover', async () => {
    fixture.add(NOW - 30_000, 'leaf01', session('swp10', 'failed'))
    expect((await evaluate()).reason).toMatch(/^this may still recover: leaf01 check-bgp/)
    expect((await evaluate({ isFinal: true })).verdict).toBe('failed')
  })

  it.each([
    { silentAgents: 'no heartbeat yet from leaf01' },
    { deliveredAt: NOW + 1 },
    { since: NOW - 1000 },
  ])('does not take missing input for quiet: %j', async (options) => {
    expect((await evaluate(options)).verdict).toBeUndefined()
    expect((await evaluate({ ...options, isFinal: true })).verdict).toBe('unknown')
  })
})

it.each([
  ['leaf01', BEGIN - HOUR, 'passed'],
  ['spine01', BEGIN - HOUR, 'unknown'],
  ['leaf01', DURING, 'failed'],
])('with a silent agent on %s since %i: %s', async (host, seen, verdict) => {
  fixture.file.agents.add(host, seen, JSON.stringify({ ...PLACEHOLDER_AGENT_STATUS, seen }))
  expect((await evaluate()).verdict).toBe(verdict)
})

it('accepts only well-formed patterns', () => {
  const invalid = [
    '',
    'routes',
    'route,bgp',
    'route@',
    'route:',
    'check-all',
    '@leaf01',
    'route@a|b',
    'route:\n',
  ]
  const valid = ['Route', 'route:fd00::/64', 'check-mlag@role=leaf', 'outage@server0[12],leaf01']
  expect([...invalid, ...valid].filter(findPatternProblem)).toEqual(invalid)
})

describe('interfaces', () => {
  const link = (name, fields) => ({
    link: { interface: name, state: 'up', adminState: 'up', mtu: 1500, ...fields },
  })
  const route = (prefix, fields) => ({
    route: {
      vrf: 'default',
      prefix,
      type: 'unicast',
      metric: 20,
      protocol: 'bgp',
      nexthops: ['10.0.0.1: swp1'],
      ...fields,
    },
  })
  const listUnexpected = async (...patterns) =>
    (await evaluate({ expect: patterns, isFinal: true })).report.findings
      .filter(({ section, status }) => section === 'differences' && status === 'failed')
      .map(({ what }) => what)

  it('cover what follows from an expected one, and nothing else', async () => {
    const address = { address: { interface: 'br30', address: '172.16.30.1/24', vrf: 'default' } }
    for (const row of [
      link('br30', { type: 'bridge' }),
      link('vni30', { type: 'vxlan', master: 'br30' }),
      address,
    ])
      fixture.add(DURING, 'leaf01', row)
    fixture.add(DURING, 'spine01', route('172.16.30.0/24'))
    expect(await listUnexpected()).toHaveLength(4)
    expect(await listUnexpected('link:br30')).toEqual([])
    fixture.add(
      DURING,
      'spine01',
      route('172.16.30.0/25', { type: 'blackhole', protocol: 'static', nexthops: [] }),
    )
    fixture.add(DURING, 'leaf01', route('0.0.0.0/0', { nexthops: ['172.16.30.9: br30'] }))
    fixture.add(DURING, 'spine01', link('br30', { type: 'bridge' }))
    expect(await listUnexpected('link@leaf01:br30')).toHaveLength(3)
  })

  it('of a container need no declaration', async () => {
    fixture.add(DURING, 'leaf01', link('cali12ab', { type: 'veth' }))
    fixture.add(DURING, 'leaf01', route('10.244.0.7/32', { protocol: 'boot', nexthops: ['cali12ab'] }))
    fixture.add(BEGIN - 1, 'spine01', link('docker0', { type: 'bridge', state: 'down', members: [] }))
    fixture.add(DURING, 'spine01', link('docker0', { type: 'bridge', members: ['veth1'] }))
    expect(await listUnexpected()).toEqual([])
    fixture.add(DURING, 'leaf01', link('tap0', { type: 'tun', master: 'br99' }))
    fixture.add(DURING, 'leaf01', link('br99', { type: 'bridge' }))
    expect(await listUnexpected()).toEqual(['br99'])
  })

  it('leave it unknown whether a neighbor without an agent fits a lower MTU', async () => {
    fixture.add(BEGIN - 1, 'leaf01', link('swp1', { type: 'swp' }))
    fixture.add(DURING, 'leaf01', link('swp1', { type: 'swp', mtu: 1300 }))
    expect((await evaluate({ expect: ['link'] })).verdict).toBe('unknown')
    expect((await evaluate({ expect: ['link', 'check-mtu'] })).verdict).toBe('passed')
  })
})

it.each([
  [BEGIN - 1, 'passed'],
  [DURING, 'failed'],
])('an older outage that grew at %d: %s', async (grewAt, verdict) => {
  const lists = { affected: { names: [], count: 0 }, paths: [] }
  record.outages.set('1', {
    id: '1',
    start: { time: BEGIN - 600_000 },
    grewAt,
    hostname: 'leaf01',
    title: 'old',
    ...lists,
  })
  expect((await evaluate()).verdict).toBe(verdict)
})
