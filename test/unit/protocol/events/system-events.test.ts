import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { FPING_TOO_OLD } from '../../../../src/protocol/agent/missing-tools.ts'
import { clusterChangeToEvent, toAgentEvent } from '../../../../src/protocol/events/system-events.ts'
import type { EventDraft, Row } from '../../../../src/tables/core/table.ts'
import { countRuns } from '../../../support/thorough.ts'

const formatEvent = (draft: EventDraft | undefined) =>
  draft && `${draft.severity} ${draft.message}${draft.recovers ? ' (over)' : ''}`
const createChange = (key: string, before: Row | undefined, after: Row | undefined) => ({
  hostname: 'ts01',
  key,
  ...(before && { before }),
  ...(after && { after }),
})
type Case = [title: string, before: Row | undefined, after: Row | undefined, expected: string | undefined]

describe('agent status events', () => {
  const fresh = { status: 'Fresh', reason: 'last heartbeat 2s ago' }
  const rotten = { status: 'Rotten', reason: 'no heartbeat for 1m:30s' }
  const waiting = {
    status: 'Waiting',
    reason: 'no heartbeat for 1m:30s, but writes resumed only 3s ago',
  }

  it.each<Case>([
    [
      'an agent goes silent',
      fresh,
      rotten,
      'ERROR AGENT: leaf01: status changed from Fresh to Rotten: no heartbeat for 1m:30s; the data shown for this host is stale',
    ],
    [
      'an agent recovers',
      rotten,
      fresh,
      'INFO AGENT: leaf01: status changed from Rotten to Fresh: last heartbeat 2s ago (over)',
    ],
    [
      'an agent is silent just after a write outage',
      fresh,
      waiting,
      'INFO AGENT: leaf01: status changed from Fresh to Waiting: no heartbeat for 1m:30s, but writes resumed ' +
        'only 3s ago; no agent fault has been detected',
    ],
    [
      'an agent is decommissioned',
      rotten,
      undefined,
      'INFO AGENT: leaf01: is not watched any more; it was Rotten (over)',
    ],
    ['the row is new', undefined, rotten, undefined],
    ['only the reason changes', rotten, { ...rotten, reason: 'no heartbeat for 2m:0s' }, undefined],
    ['the previous row has no status', {}, fresh, undefined],
  ])('%s', (_, before, after, expected) => {
    expect(formatEvent(toAgentEvent(createChange('leaf01', before, after)))).toBe(expected)
  })
})

describe('limit events', () => {
  const limited = { state: 'limited', why: 'it has reached the per-host limit of 9 rows' }
  const free = { state: 'free' }
  it.each<Case>([
    [
      'a limit is reached',
      undefined,
      limited,
      'ERROR AGENT: ts01: nothing more is taken of it: it has reached the per-host limit of 9 rows; updates are rejected and spooled on the agent',
    ],
    ['only the cause changes', limited, { ...limited, why: 'x' }, undefined],
    [
      'a limit clears',
      limited,
      free,
      'INFO AGENT: ts01: is below its limits again; the agent is sending its spooled changes (over)',
    ],
    [
      'a second table is given up',
      { ...limited, tables: 'route' },
      { ...limited, tables: 'route, mac' },
      'ERROR AGENT: ts01: gave up tables route, mac: it has reached the per-host limit of 9 rows; its other tables stay current',
    ],
    [
      'a table is back',
      { ...limited, tables: 'route' },
      free,
      'INFO AGENT: ts01: is below its limits again; it reports route again (over)',
    ],
    ['no limit was reached', undefined, free, undefined],
  ])('%s', (_, before, after, expected) => {
    expect(formatEvent(toAgentEvent(createChange('limit reached', before, after)))).toBe(expected)
  })
})

describe('collection failure events', () => {
  const unreadable = { state: 'unreadable', why: 'vtysh timed out after 10 s' }
  const lacksTool = { state: 'unreadable', why: FPING_TOO_OLD }
  const error =
    'ERROR AGENT: ts01: bgp cannot be read: vtysh timed out after 10 s; the data shown for this table is stale'
  it.each<Case>([
    ['a table fails for the first time', undefined, unreadable, error],
    ['a table fails again', { state: 'readable' }, unreadable, error],
    ['only the cause changes', unreadable, { ...unreadable, why: 'killed' }, undefined],
    ['a tool is missing', undefined, lacksTool, `INFO AGENT: ts01: bgp cannot be read: ${FPING_TOO_OLD}`],
    ['a table fails once it has its tool', lacksTool, unreadable, error],
    ['a table recovers', unreadable, { state: 'readable' }, 'INFO AGENT: ts01: bgp can be read again (over)'],
    [
      'the agent stops reporting collection health',
      unreadable,
      undefined,
      'INFO AGENT: ts01: whether bgp can be read is not watched any more (over)',
    ],
    ['a healthy host is removed', { state: 'readable' }, undefined, undefined],
  ])('%s', (_, before, after, text) => {
    const draft = toAgentEvent(createChange('unreadable bgp', before, after))
    expect(formatEvent(draft)).toBe(text)
    if (draft) expect(draft).toMatchObject({ type: 'Agent', about: 'bgp' })
  })
})

describe('master change events', () => {
  const first = { master: '10.0.0.5', why: 'failover: the master was lost', gapMs: null }
  const failover = { master: '10.0.0.6', why: 'failover: the master was lost', gapMs: 2113, exact: true }

  it.each<Case>([
    [
      'a failover',
      first,
      failover,
      'WARNING CLUSTER: the master changed from 10.0.0.5 to 10.0.0.6 (failover: the master was lost); writes were ' +
        'unavailable for 2113 ms; agents resend unacknowledged changes; investigate why 10.0.0.5 failed',
    ],
    [
      'a switchover',
      first,
      { master: '10.0.0.6', why: 'switchover', gapMs: 81, exact: true, stopped: false },
      'INFO CLUSTER: switchover: the master changed from 10.0.0.5 to 10.0.0.6; writes were unavailable for 81 ms',
    ],
    [
      'a switchover with an inexact write gap',
      first,
      { master: '10.0.0.6', why: 'switchover', gapMs: 1816, exact: false, stopped: false },
      'INFO CLUSTER: switchover: the master changed from 10.0.0.5 to 10.0.0.6; writes were unavailable for at most 1816 ms',
    ],
    [
      'a switchover during a write outage',
      first,
      { master: '10.0.0.6', why: 'switchover', gapMs: 65_000, exact: false, stopped: true },
      'INFO CLUSTER: switchover: the master changed from 10.0.0.5 to 10.0.0.6; writes were already unavailable; total outage: at most 1m:5s',
    ],
    [
      'an election after a full stop',
      first,
      { master: '10.0.0.5', why: 'election after a full stop', gapMs: null },
      'WARNING CLUSTER: 10.0.0.5 is the master again (election after a full stop); agents resend unacknowledged changes',
    ],
    ['the first master', undefined, { master: '10.0.0.5' }, 'INFO CLUSTER: 10.0.0.5 is the master'],
    ['only the write gap changes', failover, { ...failover, gapMs: 2200 }, undefined],
    ['the master is unknown', first, {}, undefined],
  ])('%s', (_, before, after, expected) => {
    expect(formatEvent(clusterChangeToEvent(createChange('master', before, after)))).toBe(expected)
  })
})

describe('server status events', () => {
  const ok = { status: 'ok', role: 'replica' }
  const lost = { status: 'unreachable: connection refused', role: 'replica' }

  it.each<Case>([
    [
      'a replica fails',
      ok,
      lost,
      'ERROR CLUSTER: replica 10.0.0.7: status changed from ok to unreachable: connection refused; redundancy is ' +
        'degraded, and writes continue only while at least one replica is connected',
    ],
    [
      'the master fails',
      { ...ok, role: 'master' },
      { ...lost, role: 'master' },
      'ERROR CLUSTER: master 10.0.0.7: status changed from ok to unreachable: connection refused; a replica will be promoted ' +
        'if two servers are still up; agents spool their changes until then',
    ],
    [
      'the master fails and has been replaced',
      { ...ok, role: 'master' },
      lost,
      'ERROR CLUSTER: master 10.0.0.7: status changed from ok to unreachable: connection refused; another server is the ' +
        'master now',
    ],
    [
      'the former master recovers',
      { ...lost, role: 'master' },
      ok,
      'INFO CLUSTER: replica 10.0.0.7: status changed from unreachable: connection refused to ok (over)',
    ],
    [
      'a replica recovers',
      lost,
      ok,
      'INFO CLUSTER: replica 10.0.0.7: status changed from unreachable: connection refused to ok (over)',
    ],
    [
      'a sync starts',
      ok,
      { ...ok, status: 'syncing 12%' },
      'WARNING CLUSTER: replica 10.0.0.7: status changed from ok to syncing 12%',
    ],
    ['a sync progresses', { ...ok, status: 'syncing 12%' }, { ...ok, status: 'syncing 80%' }, undefined],
    ['a failed server starts syncing', lost, { ...ok, status: 'syncing 12%' }, undefined],
    [
      'the link fails during a sync',
      { ...ok, status: 'syncing 12%' },
      { ...ok, status: 'link down' },
      'ERROR CLUSTER: replica 10.0.0.7: status changed from syncing 12% to link down; redundancy is degraded, ' +
        'and writes continue only while at least one replica is connected',
    ],
    [
      'the quorum is lost',
      ok,
      { ...ok, status: 'no quorum' },
      'CRITICAL CLUSTER: replica 10.0.0.7: status changed from ok to no quorum: its Sentinel cannot reach a majority, so ' +
        'automatic failover may not work',
    ],
    [
      'a server is replaced',
      lost,
      undefined,
      'INFO CLUSTER: replica 10.0.0.7 left the cluster; it was unreachable: connection refused (over)',
    ],
    ['the row is new', undefined, lost, undefined],
    ['the status is unknown', ok, { status: 'unknown', role: 'unknown' }, undefined],
    ['only the role changes', ok, { ...ok, role: 'master' }, undefined],
  ])('%s', (_, before, after, expected) => {
    expect(formatEvent(clusterChangeToEvent(createChange('server 10.0.0.7', before, after)))).toBe(expected)
  })
})

describe('write availability events', () => {
  const taken = { taken: true, reason: '', since: 1_000_000 }
  const stopped = { taken: false, reason: 'no replica is connected', since: 1_100_000 }

  it.each<Case>([
    [
      'writes stop',
      taken,
      stopped,
      'CRITICAL CLUSTER: writes have stopped: no replica is connected; agents spool their changes until writes resume',
    ],
    [
      'writes resume',
      stopped,
      { ...taken, since: 1_165_000 },
      'INFO CLUSTER: writes are taken again after an outage of 1m:5s; agents are sending their spooled changes (over)',
    ],
    [
      'writes resume after an outage of unknown length',
      { taken: false },
      { taken: true },
      'INFO CLUSTER: writes are taken again; agents are sending their spooled changes (over)',
    ],
    ['only the reason changes', stopped, { ...stopped, reason: 'disk full' }, undefined],
    ['the row is new', undefined, stopped, undefined],
    ['the row has mistyped fields', { taken: 'yes' }, { taken: 'no' }, undefined],
  ])('%s', (_, before, after, expected) => {
    expect(formatEvent(clusterChangeToEvent(createChange('writes', before, after)))).toBe(expected)
  })
})

describe('pending agent events', () => {
  const quiet = { state: 'quiet', detail: '' }
  const asked = { state: 'asked', detail: 'leaf01, leaf02' }

  it.each<[string, object | undefined, object | undefined, string | undefined]>([
    [
      'names',
      quiet,
      asked,
      'WARNING CLUSTER: other agents ask for the names of hosts that are known: leaf01, leaf02; their data ' +
        'is rejected; for details: netq show enrollment',
    ],
    ['names', asked, quiet, 'INFO CLUSTER: no agent asks for the name of another any more (over)'],
    [
      'enrolment',
      quiet,
      asked,
      'INFO CLUSTER: new hosts wait to be let in: leaf01, leaf02; for details: netq show enrollment',
    ],
    ['enrolment', asked, quiet, 'INFO CLUSTER: no new host waits any more (over)'],
    ['enrolment', undefined, quiet, undefined],
  ])('%s', (key, before, after, expected) => {
    expect(formatEvent(clusterChangeToEvent(createChange(key, before as Row, after as Row)))).toBe(expected)
  })
})

describe('free space events', () => {
  const ok = { state: 'ok', detail: '40 % used' }
  const low = { state: 'low', detail: '91 % used' }

  it.each([
    ['disk', 'ERROR'],
    ['memory', 'WARNING'],
  ])('reports a server whose %s is low when it is first seen, and only once', (kind, severity) => {
    const report = (before: Row | undefined, after: Row) =>
      formatEvent(clusterChangeToEvent(createChange(`${kind} 10.0.0.5`, before, after)))
    expect(report(undefined, low)).toContain(
      `${severity} CLUSTER: server 10.0.0.5: ${kind} is low (91 % used); `,
    )
    expect([report(undefined, ok), report(low, low)]).toEqual([undefined, undefined])
  })

  it.each([
    [
      'memory',
      ok,
      low,
      'WARNING CLUSTER: server 10.0.0.5: memory changed from ok to low (91 % used); the change log will be trimmed first, and writes will stop if memory runs out',
    ],
    [
      'disk',
      ok,
      low,
      'ERROR CLUSTER: server 10.0.0.5: disk changed from ok to low (91 % used); writes will stop if the disk fills up; free up or add disk space',
    ],
    ['disk', low, ok, 'INFO CLUSTER: server 10.0.0.5: disk changed from low to ok (40 % used) (over)'],
    ['disk', low, { ...low, detail: '93 % used' }, undefined],
  ])('%s %j %j', (kind, before, after, expected) => {
    expect(formatEvent(clusterChangeToEvent(createChange(`${kind} 10.0.0.5`, before, after)))).toBe(expected)
  })
})

it('produces a single printable line or no event for any row contents', () => {
  const text = fc.string({ unit: 'binary' })
  const key = fc.oneof(
    text,
    fc.constantFrom('master', 'server 10.0.0.5', 'writes', 'memory 10.0.0.5', 'server\n'),
  )
  const field = fc.constantFrom(
    'status',
    'role',
    'reason',
    'master',
    'why',
    'gapMs',
    'taken',
    'since',
    'state',
    'detail',
  )
  const value = fc.oneof(text, fc.jsonValue(), fc.constantFrom('ok', 'low', 'Fresh', 'Rotten', true, false))
  const row = fc.option(fc.dictionary(field, value) as fc.Arbitrary<Row>, { nil: undefined })
  fc.assert(
    fc.property(key, row, row, (name, before, after) => {
      for (const draft of [toAgentEvent, clusterChangeToEvent]) {
        const event = draft(createChange(name, before, after))
        if (!event) continue
        expect(event.message).not.toMatch(/[\x00-\x1f\x7f-\x9f]/)
        expect(event.message.length).toBeLessThan(1000)
      }
    }),
    { numRuns: countRuns(1000) },
  )
})

it('classifies a status by its code, or by its text in a row from an older version', () => {
  const row = (status: string, code?: string) => ({
    status,
    role: 'replica',
    ...(code === undefined ? {} : { code }),
  })
  const describeChange = (before: Row, after: Row) =>
    formatEvent(clusterChangeToEvent(createChange('server 10.0.0.7', before, after)))
  expect(describeChange(row('ok'), row('ok', 'ok'))).toBe(undefined)
  expect(describeChange(row('ok', 'ok'), row('loads its data', 'loading'))).toBe(
    'WARNING CLUSTER: replica 10.0.0.7: status changed from ok to loads its data',
  )
  expect(describeChange(row('loading'), row('on fire', 'on-fire'))).toMatch(
    /^ERROR .* from loading to on fire;/,
  )
})
