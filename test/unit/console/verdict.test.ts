import { expect, test } from 'vitest'
import { type AlertsResponse, countAlerts } from '../../../src/protocol/alerts/api-alerts.ts'
import {
  type AgentsResponse,
  evaluateNetwork,
  type VerdictInputs,
} from '../../../src/protocol/alerts/network-verdict.ts'
import { createAlert, createCondition, createEvaluation } from '../../support/api-alerts.ts'

const pollAlerts = (overrides: Partial<AlertsResponse> = {}) => ({
  data: { alerts: [], evaluation: createEvaluation(), ...overrides },
  ageMs: 0,
})
const pollAgents = (...statuses: AgentsResponse['agents'][number]['status'][]) => ({
  data: { agents: statuses.map((status, i) => ({ hostname: `leaf0${i + 1}`, status, lastChanged: 1 })) },
  ageMs: 0,
})
const toResult = (check: string, verdict: 'passed' | 'failed' | 'unknown') => ({
  check,
  verdict,
  judged: 8,
  failed: Number(verdict === 'failed'),
  unknown: Number(verdict === 'unknown'),
})
const withEvaluation = (overrides: Parameters<typeof createEvaluation>[0]) => ({
  alerts: pollAlerts({ evaluation: createEvaluation(overrides) }),
})
const withAlert = (overrides: Parameters<typeof createAlert>[0]) => ({
  alerts: pollAlerts({ alerts: [createAlert(overrides)] }),
})
const withNote = (code: string) => ({ alerts: pollAlerts({ notes: [{ code, sentence: `Note ${code}.` }] }) })
const evaluate = (inputs: Partial<VerdictInputs>) =>
  evaluateNetwork({ alerts: pollAlerts(), agents: pollAgents('Fresh', 'Fresh'), ...inputs })
const error = { message: 'No response.' }

test.each([
  ['nothing is wrong', {}],
  ['an alert is resolved', withAlert({ state: 'resolved' })],
  ['a telemetry server is degraded', { cluster: { data: { state: 'degraded' as const }, ageMs: 0 } }],
  ['a node ignores a configuration file', withNote('config-ignored')],
])('the network is healthy if %s', (_, inputs) => {
  expect(evaluate(inputs)).toEqual({
    level: 'good',
    headline: 'The network is healthy',
    doubts: [],
    findings: ['No alerts', '1 check passed', '2 agents fresh'],
  })
})

test('a channel that gets no pages needs attention, although the servers are in order', () => {
  const data = { state: 'in order' as const, channelProblems: ['no server has been able to deliver'] }
  expect(evaluate({ cluster: { data, ageMs: 0 } })).toMatchObject({
    level: 'warning',
    headline: 'The telemetry servers need attention',
  })
})

test.each([
  [6, []],
  [7, ['1 check with unknown results: ntp']],
])('six nodes without a time daemon are one line, beside %i unknown clocks', (unknown, findings) => {
  const { data } = pollAgents(...Array(7).fill('Fresh'))
  const agents = data.agents.map((agent, i) => ({ ...agent, lacksTimeDaemon: i < 6 }))
  const checks = [{ ...toResult('ntp', 'unknown'), unknown }]
  expect(evaluate({ ...withEvaluation({ checks }), agents: { data: { agents }, ageMs: 0 } })).toMatchObject({
    level: 'unknown',
    findings,
    doubts: [expect.stringMatching(/^Not set up: .* leaf04 and 2 more\. .* install chrony$/)],
  })
})

test.each<[string, Partial<VerdictInputs>, string]>([
  ['bad', withAlert({}), '1 alert firing'],
  ['bad', withAlert({ state: 'acknowledged' }), '1 alert firing (1 acknowledged)'],
  ['warning', withEvaluation({ checks: [toResult('bgp', 'failed')] }), '1 check failed: bgp'],
  ['bad', { agents: pollAgents('Fresh', 'Rotten') }, '1 agent rotten: leaf02'],
  ['bad', { agents: pollAgents(...Array(6).fill('Rotten')) }, 'leaf04 and 2 more'],
  ['warning', withAlert({ severity: 'WARNING' }), '1 alert firing'],
  ['good', withAlert({ severity: 'INFO', state: 'acknowledged' }), '1 acknowledged'],
  ['warning', withAlert({ state: 'pending' }), '1 alert pending'],
  ['unknown', { agents: pollAgents('Fresh', 'Waiting') }, '1 agent waiting: leaf02'],
  ['unknown', { agents: pollAgents() }, 'No agent has reported'],
  ['unknown', withEvaluation({ checks: [toResult('bgp', 'unknown')] }), 'unknown results: bgp'],
  ['unknown', withEvaluation({ current: false }), 'not being evaluated'],
  ['unknown', { alerts: pollAlerts({ evaluation: null }) }, 'not being evaluated'],
  ['unknown', withEvaluation({ checks: [] }), 'No check has a result'],
  ['unknown', withEvaluation({ pendingChecks: ['reachability'] }), 'without a current result: reachability'],
  ['unknown', withEvaluation({ problems: ['cannot run the checks'] }), 'cannot run the checks'],
  ['unknown', withNote('stale'), 'Note stale.'],
  ['unknown', withNote('no-writes'), 'Note no-writes.'],
  ['unknown', withNote('no-copy'), 'Note no-copy.'],
  ['unknown', withNote('clock-behind'), 'Note clock-behind.'],
  ['unknown', { cluster: { data: { state: 'no writes' }, ageMs: 0 } }, 'accept no writes'],
  [
    'warning',
    withAlert({ conditions: [createCondition({ source: 'event', name: 'Cluster' })] }),
    'The telemetry servers need attention',
  ],
  ['unknown', withNote('of-a-later-release'), 'Note of-a-later-release.'],
  ['unknown', { alerts: { ...pollAlerts(), error, ageMs: 6000 } }, 'The data is 6s old'],
  ['unknown', { alerts: { ...pollAlerts(), ageMs: 26_000 } }, 'The data is 26s old'],
  ['unknown', { agents: { ...pollAgents('Fresh'), ageMs: 26_000 } }, 'The data is 26s old'],
  ['unknown', { agents: { error, ageMs: 0 } }, 'could not be loaded'],
  ['unknown', { agents: { ageMs: 0 } }, 'Loading'],
  ['unknown', { alerts: { ...withAlert({}).alerts, error } }, 'Last known: 1 alert firing'],
])('the verdict is %s, and says why (%#)', (level, inputs, reason) => {
  const { level: actual, headline, findings, doubts } = evaluate(inputs)
  expect([actual, [headline, ...findings, ...doubts].join('\n')]).toEqual([
    level,
    expect.stringContaining(reason),
  ])
})

test('the overview leaves to the alerts what they account for, and names the rest', () => {
  const conditions = [
    createCondition(),
    createCondition({ source: 'event', scope: 'node', hostname: 'leaf01' }),
  ]
  const evaluation = createEvaluation({ checks: [toResult('mtu', 'failed'), toResult('bgp', 'failed')] })
  const listFindings = (state: 'firing' | 'resolved') => {
    const alerts = pollAlerts({ alerts: [createAlert({ conditions, state })], evaluation })
    return evaluateNetwork({ alerts, agents: pollAgents('Rotten', 'Rotten') }, true).findings
  }
  expect(listFindings('firing')).toEqual(['1 alert firing', '1 check failed: bgp', '1 agent rotten: leaf02'])
  expect(listFindings('resolved')).toEqual(['2 checks failed: mtu, bgp', '2 agents rotten: leaf01, leaf02'])
})

test.each([
  ['ERROR', ['bad', 'bad']],
  ['WARNING', ['warning', 'warning']],
  ['INFO', ['good', 'warning']],
] as const)(
  'a failed check counts as its %s alert does, and is never good without one',
  (severity, levels) => {
    const alerts = [createAlert({ severity, conditions: [createCondition({ name: 'ntp' })] })]
    const getLevel = (...failed: string[]) => {
      const evaluation = createEvaluation({ checks: failed.map((check) => toResult(check, 'failed')) })
      return evaluate({ alerts: pollAlerts({ alerts, evaluation }) }).level
    }
    expect([getLevel('ntp'), getLevel('ntp', 'bgp')]).toEqual(levels)
  },
)

test('a gap on one host makes the results incomplete, not unknown', () => {
  expect(evaluate(withNote('unreadable'))).toMatchObject({
    level: 'unknown',
    headline: 'No faults found, but results are incomplete',
    doubts: ['Note unreadable.'],
  })
})

test('a known fault stays visible on a stale replica, with the warning once', () => {
  const toNotes = (seconds: number) => [{ code: 'stale', sentence: `STALE: ${seconds} s` }]
  const alerts = pollAlerts({ alerts: [createAlert()], notes: toNotes(40) })
  const agents = { ageMs: 0, data: { ...pollAgents('Fresh').data, notes: toNotes(42) } }
  expect(evaluate({ alerts, agents })).toMatchObject({ level: 'bad', doubts: ['STALE: 40 s'] })
})

test('an earlier time is healthy only once check all has confirmed it', () => {
  const alerts = pollAlerts({ evaluation: null, notes: [{ code: 'alerts-unverified', sentence: '' }] })
  const unused = { ...toResult('bfd', 'unknown'), applicable: false }
  const toChecks = (verdict: 'passed' | 'failed') => ({
    data: { checks: [{ ...toResult('bgp', verdict), applicable: true }, unused] },
    ageMs: 0,
  })
  const polls = [{ ageMs: 0 }, { error, ageMs: 0 }, toChecks('failed'), toChecks('passed')]
  expect(polls.map((pastChecks) => evaluate({ alerts, pastChecks }).headline)).toEqual([
    ...['Network status unknown', 'Network status unknown'],
    ...['The network had warnings', 'The network was healthy'],
  ])
})

test.each([
  ['0', pollAlerts()],
  ['0', withAlert({ state: 'pending' }).alerts],
  ['1', withAlert({ state: 'acknowledged' }).alerts],
  ['1?', pollAlerts({ alerts: [createAlert()], evaluation: null })],
  ['?', withEvaluation({ current: false }).alerts],
  ['?', withEvaluation({ pendingChecks: ['bgp'] }).alerts],
  ['?', withNote('no-agents').alerts],
  ['?', { ...pollAlerts(), error }],
  ['?', { ageMs: 0 }],
])('the alert count is %s (%#)', (text, poll) => {
  expect(countAlerts(poll).text).toBe(text)
})

test('a healthy network names the checks with unverified ports, now and at an earlier time', () => {
  const mtu = { ...toResult('mtu', 'passed'), unknown: 2, applicable: true }
  const notes = [{ code: 'unverified', sentence: 'Note.' }]
  for (const inputs of [
    withEvaluation({ checks: [mtu] }),
    { pastChecks: { data: { checks: [mtu], notes }, ageMs: 0 } },
  ])
    expect(evaluate(inputs)).toMatchObject({
      level: 'good',
      findings: expect.arrayContaining(['1 check with unverified ports: mtu']),
    })
})

test('a verdict without probes says that it rests on the model alone', () => {
  expect(evaluate({ alerts: pollAlerts({ probesOn: false }) })).toMatchObject({
    level: 'good',
    headline: 'The network is healthy, by the model alone',
    doubts: [],
  })
  expect(evaluate({ alerts: pollAlerts({ probesOn: true }) })).toMatchObject({
    headline: 'The network is healthy',
    doubts: [],
  })
})

test.each([
  [0, 0, 'The network is healthy'],
  [0, 1, 'The network is healthy, with 1 acceptance'],
  [1, 2, 'The network is healthy, with 1 active silence and 2 acceptances'],
])('a healthy verdict counts %d silences and %d acceptances', (silences, acceptances, headline) => {
  const alerts = pollAlerts({ inEffect: { acknowledgments: 0, silences, acceptances } })
  expect(evaluate({ alerts })).toMatchObject({ level: 'good', headline })
})

test('accepted failures are named, and only a rotten agent that nobody accepted is a fault', () => {
  const accepting = (check: string) =>
    withEvaluation({ checks: [{ ...toResult(check, 'passed'), accepted: 1 }] })
  expect(evaluate(accepting('bgp'))).toMatchObject({
    level: 'good',
    headline: 'The network is healthy, with accepted failures',
    findings: expect.arrayContaining(['1 check with accepted failures: bgp']),
  })
  expect(evaluate({ ...accepting('agents'), agents: pollAgents('Fresh', 'Rotten') }).level).toBe('unknown')
  expect(evaluate({ ...accepting('agents'), agents: pollAgents('Rotten', 'Rotten') }).level).toBe('bad')
})

test.each([
  ['good', 'Fresh', 'ok', '1 device polled'],
  ['bad', 'Rotten', 'unreachable', '1 device unreachable: fw1'],
  ['bad', 'Rotten', 'login-refused', '1 device refusing the login: fw1'],
  ['unknown', 'Waiting', 'poller-down', '1 device without a poller: fw1'],
] as const)('the verdict is %s with a %s device that is %s', (level, status, state, finding) => {
  const device = { hostname: 'fw1', status, lastChanged: 1, device: { state } }
  const verdict = evaluate({
    agents: { data: { agents: [...pollAgents('Fresh').data.agents, device] }, ageMs: 0 },
  })
  expect(verdict).toMatchObject({ level, doubts: [] })
  expect(verdict.findings.filter((text) => /fw1|device/.test(text))).toEqual([finding])
})
