import { afterAll, describe, expect, it } from 'vitest'
import { wrapText } from '../../../../src/base/text/format/wrap.ts'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { findCommand } from '../../../../src/cli/parse/match.ts'
import { type Alert, type AlertingStatus, withAcknowledgment } from '../../../../src/protocol/alerts/alert.ts'
import type { QueryRequest } from '../../../../src/protocol/cluster/local-api.ts'
import { formatWarnings, isNotFoundWarning } from '../../../../src/protocol/messages/query-warnings.ts'
import type { StoreReader } from '../../../../src/protocol/read-model.ts'
import { listRequiredScopes } from '../../../../src/settings/api-tokens/scopes.ts'
import { tables } from '../../../../src/tables/index.ts'
import { buildAlertAcceptance } from '../../../support/acceptances.ts'
import { agent, FakeReader, HOUR, NOW, show } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'
import { createAlert, createAlertingStatus, createCondition } from '../../../support/query/sample-alerts.ts'

const MINUTE = 60_000
const commands = buildCommands(tables)
const acknowledgment = { user: 'alice', time: NOW - MINUTE, comment: 'replacing the optic' }
const onLeaf02 = { hostname: 'leaf02', peer: 'spine02' }
const ALERTS: readonly Alert[] = [
  createAlert('1', NOW - HOUR, { state: 'resolved', severity: 'CRITICAL', resolvedAt: NOW - HOUR / 2 }),
  createAlert('2', NOW - 9 * MINUTE, { severity: 'WARNING', summary: 'leaf01: the disk is 91% full' }),
  createAlert('3', NOW - 8 * MINUTE),
  withAcknowledgment(
    createAlert('4', NOW - 7 * MINUTE, {
      summary: 'leaf02 is down: 2 links, 2 sessions',
      hostname: 'leaf02',
      omitted: 3,
      cause: { hostname: 'leaf02', text: 'link swp51 state up -> down', time: NOW - 7 * MINUTE - 1000 },
      conditions: [
        createCondition(NOW - 7 * MINUTE, {
          ...onLeaf02,
          source: 'event',
          name: 'Agent',
          scope: 'node',
          message: 'leaf02: the agent is rotten',
        }),
        createCondition(NOW - 6 * MINUTE, {
          ...onLeaf02,
          clearedAt: NOW - MINUTE,
          message: 'leaf02 swp51: BGP session is not established',
        }),
      ],
    }),
    acknowledgment,
  ),
  createAlert('5', NOW - 2000, { state: 'pending', severity: 'CRITICAL' }),
]

function createStore(
  alerts = ALERTS,
  status: AlertingStatus | null = createAlertingStatus(NOW - 2000),
): FakeReader {
  const alertOverview = { alerts, live: { status: status ?? undefined } }
  return Object.assign(new FakeReader([agent('leaf01'), agent('leaf09')]), { alertOverview })
}

function parse(line: string): QueryRequest {
  const found = findCommand(commands, line.split(' '))
  if ('problem' in found) throw new Error(`${line}: ${found.problem}`)
  const { hostname, ...args } = found.args
  return { question: 'alerts', args, ...(typeof hostname === 'string' && { hostname }) }
}

const run = (line: string, store: StoreReader = createStore()) => show(parse(line), store, NOW)
const toIds = ({ body }: { body: string }) => (JSON.parse(body).alerts as Alert[]).map(({ id }) => id).join()

it('lists the open alerts, worst first', async () => {
  expect(await run('show alerts')).toMatchObject({ warnings: [] })
  expect((await run('show alerts')).body).toMatchInlineSnapshot(`
    "Matching alerts records:
    ID    Severity    State         Started    Summary
    ----  ----------  ------------  ---------  -----------------------------------
    3     ERROR       firing        8m:0s ago  leaf01 swp51 is down: 1 session
    4     ERROR       acknowledged  7m:0s ago  leaf02 is down: 2 links, 2 sessions
    2     WARNING     firing        9m:0s ago  leaf01: the disk is 91% full
    5     CRITICAL    pending       2s ago     leaf01 swp51 is down: 1 session
    "
  `)
  expect((await run('show alerts resolved')).body).toMatchInlineSnapshot(`
    "Matching alerts records:
    ID    Severity    State     Started       Lasted    Summary
    ----  ----------  --------  ------------  --------  -------------------------------
    1     CRITICAL    resolved  1h:0m:0s ago  30m:0s    leaf01 swp51 is down: 1 session
    "
  `)
})

it.each([
  ['show alerts all', '3,4,2,5,1'],
  ['show alerts firing', '3,2'],
  ['show alerts acknowledged', '4'],
  ['show alerts pending', '5'],
  ['show alerts severity error', '3,4,5'],
  ['show alerts 1', '1'],
  ['leaf02 show alerts', '4'],
  ['spine02 show alerts', '4'],
  ['spine* show alerts firing', '3,2'],
  ['leaf09 show alerts', ''],
])('%s selects %s', async (line, ids) => {
  const result = await run(`${line} json`)
  expect([toIds(result), result.warnings]).toEqual([ids, []])
})

it('shows one alert with its cause, conditions and acknowledgment', async () => {
  expect((await run('show alerts 4')).body).toMatchInlineSnapshot(`
    "Alert 4: leaf02 is down: 2 links, 2 sessions
    State:          acknowledged
    Severity:       ERROR
    Hostname:       leaf02
    Started:        2026-11-23T14:53:00Z (7m:0s ago)
    Fired:          2026-11-23T14:53:05Z (6m:55s ago)
    Probable cause: leaf02: link swp51 state up -> down (7m:1s ago)
    Acknowledged:   2026-11-23T14:59:00Z (1m:0s ago) by alice
    Comment:        replacing the optic

    Status    Severity    Source       Started    Condition
    --------  ----------  -----------  ---------  --------------------------------------------
    active    ERROR       event Agent  7m:0s ago  leaf02: the agent is rotten
    cleared   ERROR       check bgp    6m:0s ago  leaf02 swp51: BGP session is not established
    and 3 more conditions

    Next steps:
      netq show agents
      netq check bgp
      netq check all explain
      netq show changes between 2026-11-23T14:51:59Z and 2026-11-23T14:53:10Z
      netq unack alert 4
      netq silence leaf02 for 2h
      netq accept alert 4 comment <text>
    "
  `)
})

it.each(['1', '3', '4', '5'])('suggests only valid commands for alert %s', async (id) => {
  const lines = [...(await run(`show alerts ${id}`)).body.matchAll(/^ {2}netq (.*)/gm)]
  expect(lines.length).toBeGreaterThan(2)
  for (const [, line] of lines) parse(line!)
})

it('shows one row per failed object, within a terminal, and every condition in JSON', async () => {
  const title = 'leaf01 swp51 to spine01 swp1 is down'
  const conditions = [createCondition(NOW, { title }), createCondition(NOW, { isDetail: true })]
  const alert = createAlert('1', NOW, { conditions, omitted: 9, state: 'resolved', isAccepted: true })
  const store = createStore([withAcknowledgment(alert, { ...acknowledgment, isAcceptance: true })])
  const body = wrapText((await run('show alerts 1', store)).body, 100)
  expect(body).toMatch(/^State: +resolved \(accepted\)$.*^Accepted: .* by alice$/ms)
  expect(body).toMatch(RegExp(`--\naccepted .* ${title}\nFor 1 related condition,`))
  expect(JSON.parse((await run('show alerts 1 json', store)).body).alerts).toMatchObject([
    {
      accepted: true,
      conditions: [{ title, message: conditions[0].message, detail: false }, { detail: true }],
    },
  ])
})

it.each([
  [NOW - MINUTE, ', absent now', 'absent for 1m:0s; unless it returns, the alert resolves in 9m:0s'],
  [undefined, '', 'absent for 1m:0s, but some of its effects remain'],
])('says why a flapping alert is still open (%#)', async (clearedAt, mark, text) => {
  const store = createStore([
    createAlert('1', NOW - HOUR, {
      clearedAt: NOW - MINUTE,
      recurrence: { objects: [], returns: 3 },
      notification: { silenced: true, update: 'now affects server01' },
      conditions: [createCondition(NOW - HOUR, { clearedAt })],
    }),
  ])
  expect((await run('show alerts', store)).body).toMatch(
    RegExp(`firing \\(silenced, flapping${mark}\\) .*; now affects server01`),
  )
  expect((await run('show alerts 1', store)).body).toContain(text)
})

it('tells the fault from its victims in JSON, also for the row of an earlier release', async () => {
  const loss = { victims: ['server01'], victimCount: 1, service: 'connectivity' }
  const headline = { fault: 'leaf01 swp1 is down', loss }
  const store = createStore([
    createAlert('1', NOW, { headline, affected: ['server01'] }),
    createAlert('2', NOW),
  ])
  const read = async (id: string) => JSON.parse((await run(`show alerts ${id} json`, store)).body).alerts[0]
  expect(await read('1')).toMatchObject({ ...headline, loss: { ...loss, peers: [] }, affected: ['server01'] })
  expect(await read('2')).toMatchObject({
    fault: 'leaf01 swp51 is down: 1 session',
    loss: null,
    affected: [],
  })
})

it('prints no control characters from an alert', async () => {
  const text = 'a\x1b[2J\nb'
  const alert = createAlert('1', NOW, {
    summary: text,
    conditions: [createCondition(NOW, { message: text })],
  })
  const store = createStore([withAcknowledgment(alert, { user: text, time: NOW, comment: text })])
  for (const line of ['show alerts', 'show alerts 1'])
    expect((await run(line, store)).body).not.toMatch(/[^ -~\n]|^b/m)
})

it.each(['show alerts 77', 'nobody show alerts'])('%s reports an unknown name', async (line) => {
  expect((await run(line)).warnings.filter(isNotFoundWarning)).toHaveLength(1)
})

describe('an empty list', () => {
  it('says when alerts were evaluated, and which checks could not decide', async () => {
    const check = { check: 'ntp', verdict: 'unknown', judged: 0, failed: 0, unknown: 2, time: NOW } as const
    const store = createStore([], createAlertingStatus(NOW - 2000, { checks: [check] }))
    expect((await run('show alerts', store)).body).toBe(
      'No matching alerts records found\nAlerts were last evaluated 2s ago. Checks with unknown results: ntp\n',
    )
  })

  it.each([
    [null, 'NOT EVALUATED: alerts have never been evaluated'],
    [createAlertingStatus(NOW - 31_000), 'NOT EVALUATED: alerts were last evaluated 31s ago'],
    [createAlertingStatus(NOW, { problems: ['netqd is down'] }), 'missing or outdated: netqd is down'],
  ])('does not pass for a healthy network (%#)', async (status, warning) => {
    const store = createStore([], status)
    expect((await run('show alerts', store)).body).toContain('the state of the network is unknown')
    for (const line of ['show alerts', 'show alerts count', 'show alerts json'])
      expect(formatWarnings((await run(line, store)).warnings)).toContain(warning)
    const sql = await show({ question: 'query', args: { sql: 'select id from alerts' } }, store, NOW)
    expect(formatWarnings(sql.warnings)).toContain(warning)
  })
})

it('has the evaluation and its check results in JSON', async () => {
  const store = createStore(ALERTS, createAlertingStatus(NOW - 31_000))
  expect(JSON.parse((await run('show alerts 4 json', store)).body)).toMatchObject({
    alerts: [{ state: 'acknowledged', acknowledgment: { user: 'alice', time: (NOW - MINUTE) / 1000 } }],
    evaluation: { current: false, checks: [{ check: 'bgp', verdict: 'passed', judged: 8 }] },
  })
})

it('counts in JSON all that is in effect, without the silences of another time', async () => {
  const windows = [{ until: NOW + MINUTE }, { until: NOW }, { from: NOW + MINUTE, until: NOW + 2 * MINUTE }]
  const silences = async () => windows.map((window, i) => ({ name: `silence-${i}`, rule: {}, ...window }))
  const store = Object.assign(createStore(), { silences })
  const acceptances = [buildAlertAcceptance('8'), buildAlertAcceptance('9')]
  const { body } = await show(parse('show alerts pending json'), store, NOW, undefined, acceptances)
  expect(JSON.parse(body).inEffect).toEqual({ acknowledgments: 1, silences: 1, acceptances: 2 })
})

it('says in JSON whether probes and flow learning are on', async () => {
  const store = createStore(ALERTS, createAlertingStatus(NOW))
  const health = await store.health()
  store.health = async () => ({ ...health, areProbesOff: true, isFlowLearningOff: false })
  expect(JSON.parse((await run('show alerts json', store)).body)).toMatchObject({
    probesOn: false,
    flowLearningOn: true,
  })
})

it('is a table in SQL', async () => {
  const sql = 'select id, conditions, acknowledgedBy from alerts where resolvedAt is null and id < 5'
  const { body } = await show({ question: 'query', args: { sql, csv: true } }, createStore(), NOW)
  expect(body.trim().split(/\r?\n/).slice(1)).toEqual(['2,1,', '3,1,', '4,5,alice'])
})

describe('the history', () => {
  const fixture = new HistoryFixture(NOW - 9 * HOUR)
  afterAll(() => fixture.close())
  const write = (hoursAgo: number, key: string, row?: object) =>
    fixture.observe(NOW - hoursAgo * HOUR, 'cluster', 'cluster', key, row as never)
  const first = createAlert('1', NOW - 8 * HOUR)
  write(8, 'alert 1', first)
  write(7, 'alert-ack 1', acknowledgment)
  write(6, 'alert 1', { ...first, state: 'resolved', resolvedAt: NOW - 6 * HOUR })
  write(4, 'alert 1')
  write(4, 'alert-ack 1')
  write(3, 'alert 2', createAlert('2', NOW - 3 * HOUR, { state: 'pending' }))
  write(2.9, 'alert 2')
  write(2, 'alert 3', createAlert('3', NOW - 2 * HOUR))

  it('has the alerts of an earlier time', async () => {
    const runAt = (hoursAgo: number) => {
      const at = NOW - hoursAgo * HOUR
      return fixture.query(parse('show alerts around 1h'), fixture.history.openAt(at, NOW), at)
    }
    expect((await runAt(7.5)).body).toMatch(/^1 +ERROR +firing +30m:0s ago/m)
    expect((await runAt(6.5)).body).toMatch(/^1 +ERROR +acknowledged /m)
    expect(formatWarnings((await runAt(5)).warnings)).toContain('does not record whether alerts were')
  })

  it('knows the agents of that time, although the first by name came later', async () => {
    fixture.add(NOW - 8 * HOUR, 'leaf12', { ntp: [] })
    fixture.add(NOW - HOUR, 'leaf11', { ntp: [] })
    const at = NOW - 3.5 * HOUR
    const request = { ...parse('show alerts around 1h'), hostname: 'leaf1*' }
    const { warnings } = await fixture.query(request, fixture.history.openAt(at, NOW), at)
    expect(warnings.filter(isNotFoundWarning)).toEqual([])
  })

  it.each([
    ['now and 9h', '3,1'],
    ['now and 1h', '3'],
    ['now and 5h', '3'],
    ['390m and 7h', '1'],
    ['150m and 5h', ''],
  ])('lists the alerts that were open between %s', async (range, ids) => {
    const request = parse(`show alerts between ${range} json`)
    expect(toIds(await fixture.query(request))).toBe(ids)
    expect(listRequiredScopes(request)).toEqual(['show', 'history'])
  })

  it('keeps the acknowledgment of a deleted alert', async () => {
    expect((await fixture.query(parse('show alerts 1 between now and 7d'))).body).toContain(' by alice\n')
  })
})
