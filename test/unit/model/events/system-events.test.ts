import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { toAgentEvent, toClusterEvent } from '../../../../src/model/events/system-events.ts'
import type { EventDraft, Row } from '../../../../src/tables/core/table.ts'

const line = (happening: EventDraft | undefined) =>
  happening && `${happening.severity} ${happening.message}${happening.recovers ? ' (over)' : ''}`
const changeOf = (key: string, before: Row | undefined, after: Row | undefined) => ({
  hostname: 'ts01',
  key,
  ...(before && { before }),
  ...(after && { after }),
})
type Case = [what: string, before: Row | undefined, after: Row | undefined, told: string | undefined]

describe('agents', () => {
  const fresh = { status: 'Fresh', reason: 'heard 2s ago' }
  const rotten = { status: 'Rotten', reason: 'not heard for 1m:30s' }
  const waiting = {
    status: 'Waiting',
    reason: 'not heard for 1m:30s, but the servers could take data only for 3s',
  }

  it.each<Case>([
    [
      'silent',
      fresh,
      rotten,
      'ERROR AGENT: leaf01: status changed from Fresh to Rotten: not heard for 1m:30s; what is shown of this host is ' +
        'from before',
    ],
    [
      'heard again',
      rotten,
      fresh,
      'INFO AGENT: leaf01: status changed from Rotten to Fresh: heard 2s ago (over)',
    ],
    [
      'not to be heard',
      fresh,
      waiting,
      'INFO AGENT: leaf01: status changed from Fresh to Waiting: not heard for 1m:30s, but the servers could take data ' +
        'only for 3s; nothing is wrong with the agent as far as is known',
    ],
    [
      'decommissioned',
      rotten,
      undefined,
      'INFO AGENT: leaf01: is not watched any more; it was Rotten (over)',
    ],
    ['new', undefined, rotten, undefined],
    ['as silent as before', rotten, { ...rotten, reason: 'not heard for 2m:0s' }, undefined],
    ['in a row without a status', {}, fresh, undefined],
  ])('%s', (_, before, after, told) => {
    expect(line(toAgentEvent(changeOf('leaf01', before, after)))).toBe(told)
  })
})

describe('limits', () => {
  const limited = { state: 'limited', why: 'it has 9 rows, and no host may have more' }
  const free = { state: 'free' }
  it.each<Case>([
    [
      'reached',
      undefined,
      limited,
      'ERROR AGENT: ts01: nothing more is taken of it: it has 9 rows, and no host may have more; its agent keeps what changes',
    ],
    ['for another reason', limited, { ...limited, why: 'x' }, undefined],
    [
      'not any more',
      limited,
      free,
      'INFO AGENT: ts01: is below its limits again; what it kept is sent (over)',
    ],
    ['never', undefined, free, undefined],
  ])('%s', (_, before, after, told) => {
    expect(line(toAgentEvent(changeOf('limit reached', before, after)))).toBe(told)
  })
})

describe('tables that cannot be read', () => {
  const unreadable = { state: 'unreadable', why: 'vtysh did not end within 10 s and was killed' }
  const error =
    'ERROR AGENT: ts01: bgp cannot be read: vtysh did not end within 10 s and was killed; what is shown of it is from before'
  it.each<Case>([
    ['of which it is news', undefined, unreadable, error],
    ['once more', { state: 'readable' }, unreadable, error],
    ['for another reason', unreadable, { ...unreadable, why: 'killed' }, undefined],
    ['and can again', unreadable, { state: 'readable' }, 'INFO AGENT: ts01: bgp can be read again (over)'],
    [
      'of an agent that does not say any more',
      unreadable,
      undefined,
      'INFO AGENT: ts01: whether bgp can be read is not watched any more (over)',
    ],
    ['of a host that is gone, and could be', { state: 'readable' }, undefined, undefined],
  ])('%s', (_, before, after, text) => {
    const happening = toAgentEvent(changeOf('unreadable bgp', before, after))
    expect(line(happening)).toBe(text)
    if (happening) expect(happening).toMatchObject({ type: 'Agent', about: 'bgp' })
  })
})

describe('the master', () => {
  const first = { master: '10.0.0.5', why: 'failover: the master was lost', gapMs: null }
  const failover = { master: '10.0.0.6', why: 'failover: the master was lost', gapMs: 2113, exact: true }

  it.each<Case>([
    [
      'lost',
      first,
      failover,
      'WARNING CLUSTER: the master changed from 10.0.0.5 to 10.0.0.6 (failover: the master was lost); no write was ' +
        'taken for 2113 ms; agents send again what was not acknowledged; see why 10.0.0.5 was lost',
    ],
    [
      'handed over',
      first,
      { master: '10.0.0.6', why: 'switchover', gapMs: 81, exact: true, stopped: false },
      'INFO CLUSTER: switchover: the master changed from 10.0.0.5 to 10.0.0.6; no write was taken for 81 ms',
    ],
    [
      'handed over, and nobody wrote in between',
      first,
      { master: '10.0.0.6', why: 'switchover', gapMs: 1816, exact: false, stopped: false },
      'INFO CLUSTER: switchover: the master changed from 10.0.0.5 to 10.0.0.6; no write was taken for at most 1816 ms',
    ],
    [
      'handed over when writes had stopped long before',
      first,
      { master: '10.0.0.6', why: 'switchover', gapMs: 65_000, exact: false, stopped: true },
      'INFO CLUSTER: switchover: the master changed from 10.0.0.5 to 10.0.0.6; writes had stopped before, for at most 1m:5s',
    ],
    [
      'after a full stop',
      first,
      { master: '10.0.0.5', why: 'election after a full stop', gapMs: null },
      'WARNING CLUSTER: 10.0.0.5 is the master again (election after a full stop); agents send again what was not ' +
        'acknowledged',
    ],
    ['of a new cluster', undefined, { master: '10.0.0.5' }, 'INFO CLUSTER: 10.0.0.5 is the master'],
    ['with a gap that is known by now', failover, { ...failover, gapMs: 2200 }, undefined],
    ['nobody knows', first, {}, undefined],
  ])('%s', (_, before, after, told) => {
    expect(line(toClusterEvent(changeOf('master', before, after)))).toBe(told)
  })
})

describe('a server', () => {
  const ok = { status: 'ok', role: 'replica' }
  const lost = { status: 'unreachable: connection refused', role: 'replica' }

  it.each<Case>([
    [
      'lost, a replica',
      ok,
      lost,
      'ERROR CLUSTER: replica 10.0.0.7: status changed from ok to unreachable: connection refused; one copy less is ' +
        'kept current, and writes go on only while a replica is left',
    ],
    [
      'lost, the master',
      { ...ok, role: 'master' },
      { ...lost, role: 'master' },
      'ERROR CLUSTER: master 10.0.0.7: status changed from ok to unreachable: connection refused; a replica takes over ' +
        'if two servers are left, and agents keep their data until then',
    ],
    [
      'lost, the master, whose place another has taken',
      { ...ok, role: 'master' },
      lost,
      'ERROR CLUSTER: master 10.0.0.7: status changed from ok to unreachable: connection refused; another server is the ' +
        'master now',
    ],
    [
      'back',
      { ...lost, role: 'master' },
      ok,
      'INFO CLUSTER: replica 10.0.0.7: status changed from unreachable: connection refused to ok (over)',
    ],
    [
      'back again',
      lost,
      ok,
      'INFO CLUSTER: replica 10.0.0.7: status changed from unreachable: connection refused to ok (over)',
    ],
    [
      'copying',
      ok,
      { ...ok, status: 'syncing 12%' },
      'WARNING CLUSTER: replica 10.0.0.7: status changed from ok to syncing 12%',
    ],
    ['copying on', { ...ok, status: 'syncing 12%' }, { ...ok, status: 'syncing 80%' }, undefined],
    ['coming back', lost, { ...ok, status: 'syncing 12%' }, undefined],
    [
      'copied and lost again',
      { ...ok, status: 'syncing 12%' },
      { ...ok, status: 'link down' },
      'ERROR CLUSTER: replica 10.0.0.7: status changed from syncing 12% to link down; one copy less is kept current, ' +
        'and writes go on only while a replica is left',
    ],
    [
      'without a quorum',
      ok,
      { ...ok, status: 'no quorum' },
      'CRITICAL CLUSTER: replica 10.0.0.7: status changed from ok to no quorum: its Sentinel reaches no majority, so a ' +
        'lost master may not be replaced until it does',
    ],
    [
      'replaced',
      lost,
      undefined,
      'INFO CLUSTER: replica 10.0.0.7 left the cluster; it was unreachable: connection refused (over)',
    ],
    ['new', undefined, lost, undefined],
    ['not judged for a moment', ok, { status: 'unknown', role: 'unknown' }, undefined],
    ['in another role', ok, { ...ok, role: 'master' }, undefined],
  ])('%s', (_, before, after, told) => {
    expect(line(toClusterEvent(changeOf('server 10.0.0.7', before, after)))).toBe(told)
  })
})

describe('writes', () => {
  const taken = { taken: true, reason: '', since: 1_000_000 }
  const stopped = { taken: false, reason: 'no replica is connected', since: 1_100_000 }

  it.each<Case>([
    [
      'stopped',
      taken,
      stopped,
      'CRITICAL CLUSTER: writes have stopped: no replica is connected; agents keep their data and send it when writes ' +
        'are taken again',
    ],
    [
      'taken again',
      stopped,
      { ...taken, since: 1_165_000 },
      'INFO CLUSTER: writes are taken again after 1m:5s without; agents send what they kept (over)',
    ],
    [
      'taken again, nobody knows since when',
      { taken: false },
      { taken: true },
      'INFO CLUSTER: writes are taken again; agents send what they kept (over)',
    ],
    ['stopped for another reason', stopped, { ...stopped, reason: 'disk full' }, undefined],
    ['of the first reading', undefined, stopped, undefined],
    ['in a row of wrong types', { taken: 'yes' }, { taken: 'no' }, undefined],
  ])('%s', (_, before, after, told) => {
    expect(line(toClusterEvent(changeOf('writes', before, after)))).toBe(told)
  })
})

describe('names that are asked for', () => {
  const quiet = { state: 'quiet', detail: '' }
  const asked = { state: 'asked', detail: 'leaf01, leaf02' }

  it.each<[string, object | undefined, object | undefined, string | undefined]>([
    [
      'names',
      quiet,
      asked,
      'WARNING CLUSTER: other agents ask for the names of hosts that are known: leaf01, leaf02; nothing of them ' +
        'is taken; see: netq config ts show enrolment',
    ],
    ['names', asked, quiet, 'INFO CLUSTER: no agent asks for the name of another any more (over)'],
    [
      'enrolment',
      quiet,
      asked,
      'INFO CLUSTER: new hosts wait to be let in: leaf01, leaf02; see: netq config ts show enrolment',
    ],
    ['enrolment', asked, quiet, 'INFO CLUSTER: no new host waits any more (over)'],
    ['enrolment', undefined, quiet, undefined],
  ])('%s', (key, before, after, told) => {
    expect(line(toClusterEvent(changeOf(key, before as Row, after as Row)))).toBe(told)
  })
})

describe('room', () => {
  const ok = { state: 'ok', detail: '40 % used' }
  const low = { state: 'low', detail: '91 % used' }

  it.each([
    [
      'memory',
      ok,
      low,
      'WARNING CLUSTER: server 10.0.0.5: memory changed from ok to low (91 % used); when it is full, no write is taken; until then only the history is shortened',
    ],
    [
      'disk',
      ok,
      low,
      'ERROR CLUSTER: server 10.0.0.5: disk changed from ok to low (91 % used); when it is full, no write is taken: free some, or add to it',
    ],
    ['disk', low, ok, 'INFO CLUSTER: server 10.0.0.5: disk changed from low to ok (40 % used) (over)'],
    ['disk', low, { ...low, detail: '93 % used' }, undefined],
  ])('%s %j %j', (kind, before, after, told) => {
    expect(line(toClusterEvent(changeOf(`${kind} 10.0.0.5`, before, after)))).toBe(told)
  })
})

it('whatever a row has in it, a change is one line or nothing', () => {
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
      for (const happening of [toAgentEvent, toClusterEvent]) {
        const happened = happening(changeOf(name, before, after))
        if (!happened) continue
        expect(happened.message).not.toMatch(/[\x00-\x1f\x7f-\x9f]/)
        expect(happened.message.length).toBeLessThan(1000)
      }
    }),
    { numRuns: 1000 },
  )
})

it('a status is judged by its value where the row has one, and by its words in a row of a former version', () => {
  const row = (status: string, code?: string) => ({
    status,
    role: 'replica',
    ...(code === undefined ? {} : { code }),
  })
  const told = (before: Row, after: Row) => line(toClusterEvent(changeOf('server 10.0.0.7', before, after)))
  expect(told(row('ok'), row('ok', 'ok'))).toBe(undefined)
  expect(told(row('ok', 'ok'), row('loads its data', 'loading'))).toBe(
    'WARNING CLUSTER: replica 10.0.0.7: status changed from ok to loads its data',
  )
  expect(told(row('loading'), row('on fire', 'on-fire'))).toMatch(/^ERROR .* from loading to on fire;/)
})
