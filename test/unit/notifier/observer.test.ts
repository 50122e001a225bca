import { describe, expect, test } from 'vitest'
import { decodeStatus } from '../../../src/model/messages/server-status.ts'
import type { ClusterView } from '../../../src/model/protocol/local-api.ts'
import { ClusterObserver, type ObserverSnapshot } from '../../../src/notifier/observer.ts'
import { getWriteOutageReason, WriteOutageAlarm } from '../../../src/notifier/write-outage.ts'
import { evaluateLiveness } from '../../../src/query/core/agent-liveness.ts'
import { listUnreadableTables } from '../../../src/query/core/collection-warnings.ts'
import { agent, healthy, NOW, SECOND } from '../../support/query/fake-reader.ts'

const room = { memoryUsed: 10, memoryMax: 100, diskFree: 50, diskTotal: 100 }
const server = (ip: string, role: string, status = 'ok', more = {}) => ({
  server: ip,
  role,
  status: decodeStatus({ status }),
  room: { ...room, ...more },
})
const view = (...servers: ClusterView['servers']): ClusterView => ({
  self: '10.0.0.5',
  formed: true,
  servers,
})
const good = view(server('10.0.0.5', 'master'), server('10.0.0.6', 'replica'), server('10.0.0.7', 'replica'))
const look = (changed: Partial<ObserverSnapshot> = {}): ObserverSnapshot => ({
  agents: [],
  asking: [],
  health: healthy,
  view: good,
  now: NOW,
  ...changed,
})

/** An observer, and the store as it keeps what is observed. */
function observing() {
  const observer = new ClusterObserver(evaluateLiveness, listUnreadableTables)
  const observed: Record<string, string> = {}
  return (changed: Partial<ObserverSnapshot> = {}) => {
    const rows = observer.findChanges(look(changed), observed)
    for (const { table, host, key, row } of rows) {
      if (row) observed[`${table}\t${host}\t${key}`] = JSON.stringify(row)
      else delete observed[`${table}\t${host}\t${key}`]
    }
    return rows.map(({ key, row }) => `${key} ${row ? JSON.stringify(row) : 'gone'}`)
  }
}

describe('what is observed', () => {
  test('an agent that falls silent, and one that is removed', () => {
    const at = observing()
    const of = (rows: string[]) => rows.filter((row) => row.startsWith('leaf'))
    at({ agents: [agent('leaf01'), agent('leaf02')] })
    expect(of(at({ agents: [agent('leaf01', { seen: NOW - 91 * SECOND })] }))).toEqual([
      'leaf02 gone',
      expect.stringContaining('leaf01 {"status":"Rotten"'),
    ])
    expect(of(at({ agents: [agent('leaf01', { seen: NOW - 92 * SECOND })] }))).toEqual([])
  })

  test('agents that ask for names, as one matter whoever asks', () => {
    const at = observing()
    const agents = [agent('leaf01')]
    const asks = (...hosts: string[]) => hosts.map((hostname) => ({ hostname, since: NOW, asked: NOW }))
    const of = (rows: string[]) => rows.filter((row) => /^(names|enrolment)/.test(row))
    expect(of(at({ agents }))).toEqual([
      'names {"state":"quiet","detail":""}',
      'enrolment {"state":"quiet","detail":""}',
    ])
    expect(of(at({ agents, asking: asks('leaf01') }))).toEqual(['names {"state":"asked","detail":"leaf01"}'])
    const many = Array.from({ length: 1000 }, (_, i) => `x${i}`)
    expect(of(at({ agents, asking: asks('leaf01', ...many) }))).toEqual([
      'enrolment {"state":"asked","detail":"x0, x1, x2, x3, x4, 995 more"}',
    ])
    expect(of(at({ agents, asking: asks('leaf01', 'other') }))).toEqual([])
    const later = { now: NOW + 61 * SECOND, agents: [agent('leaf01', { seen: NOW + 60 * SECOND })] }
    expect(of(at({ ...later, asking: asks('leaf01', 'other') }))).toEqual([
      'names {"state":"quiet","detail":""}',
      'enrolment {"state":"quiet","detail":""}',
    ])
  })

  test('a host that has reached a limit, and that it has not any more, a minute after it was last refused', () => {
    const at = observing()
    const of = (ago: number, limit = 9) => {
      const limitation = { code: 'rows', facts: { limit } } as const
      const limited = { limitation, since: NOW - 300 * SECOND, last: NOW - ago * SECOND }
      return at({ agents: [agent('leaf01', { limited })] }).filter((row) => row.startsWith('limit'))
    }
    expect(of(61)).toEqual([])
    expect(of(5)).toEqual([
      'limit reached {"state":"limited","why":"it has 9 rows, and no host may have more"}',
    ])
    expect(of(3, 10)).toEqual([])
    expect(of(61)).toEqual(['limit reached {"state":"free"}'])
  })

  test('a table that cannot be read, once it is more than a slow reading, and that it can be again', () => {
    const at = observing()
    const hung = (seconds: number, why = 'vtysh hangs', skew = 0, table = 'bgp') =>
      agent('leaf01', { skew }, { unreadable: { [table]: { since: NOW - skew - seconds * SECOND, why } } })
    const of = (...agents: ReturnType<typeof hung>[]) =>
      at({ agents }).filter((row) => row.startsWith('unreadable'))
    const later = (seconds: number, one: ReturnType<typeof hung>) => {
      const now = NOW + seconds * SECOND
      const rows = at({
        agents: [{ ...one, seen: one.seen + seconds * SECOND }],
        now,
        health: { ...healthy, markerTime: now },
      })
      return rows.filter((row) => row.startsWith('unreadable'))
    }
    const fine = agent('leaf01', {}, { unreadable: {} })
    expect(of(hung(44))).toEqual([])
    expect(of(fine)).toEqual([])
    expect(of(hung(46, 'vtysh hangs', -600 * SECOND))).toEqual([
      'unreadable bgp {"state":"unreadable","why":"vtysh hangs"}',
    ])
    expect(of(hung(60, 'vtysh was killed'))).toEqual([])
    expect(of(hung(1))).toEqual([])
    expect(of(fine)).toEqual([])
    expect(later(44, fine)).toEqual([])
    // It flaps: a reading that fails starts the time again.
    expect(later(44, hung(0))).toEqual([])
    expect(later(46, fine)).toEqual([])
    expect(later(90, fine)).toEqual([])
    // While the host is not heard, nobody knows.
    expect(later(91, { ...fine, seen: NOW - 95 * SECOND })).toEqual([])
    expect(later(92, fine)).toEqual([])
    expect(later(136, fine)).toEqual([])
    expect(later(137, fine)).toEqual(['unreadable bgp {"state":"readable"}'])
    expect(later(138, fine)).toEqual([])
    expect(of(hung(60))).toHaveLength(1)
    // An agent that was set back to a version that does not say, and one that is gone.
    expect(of(agent('leaf01'))).toEqual(['unreadable bgp gone'])
    expect(of(hung(60))).toHaveLength(1)
    expect(of()).toEqual(['unreadable bgp gone'])
    expect(of(hung(60, 'no', 0, 'made-up'))).toEqual([])
    expect(of({ ...hung(60), seen: NOW - 95 * SECOND })).toEqual([])
  })

  test('a status that does not last for two looks is nothing', () => {
    const at = observing()
    at()
    at()
    const lost = view(
      server('10.0.0.5', 'master'),
      server('10.0.0.6', 'replica', 'link down'),
      server('10.0.0.7', 'replica'),
    )
    expect(at({ view: lost })).toEqual([])
    expect(at()).toEqual([])
    expect(at({ view: lost })).toEqual([])
    expect(at({ view: lost })).toEqual([
      'server 10.0.0.6 {"status":"link down","code":"link-down","role":"replica"}',
    ])
    expect(at({ view: lost })).toEqual([])
  })

  test('what changes by itself in a status is left out', () => {
    const at = observing()
    const of = (status: string) => view(server('10.0.0.6', 'replica', status))
    at({ view: of('not heard by 10.0.0.5 for 4s') })
    expect(at({ view: of('not heard by 10.0.0.5 for 1m:4s') })).toContainEqual(
      expect.stringContaining('{"status":"not heard by 10.0.0.5","code":"not-heard"'),
    )
    const same = of('unreachable: no answer within 1.2 s')
    at({ view: same })
    expect(at({ view: same })).toContain(
      'server 10.0.0.6 {"status":"unreachable","code":"unreachable","role":"replica"}',
    )
  })

  test('room that is low is ok again only when there is clearly more', () => {
    const at = observing()
    const of = (diskFree: number) => view(server('10.0.0.5', 'master', 'ok', { diskFree }))
    const disk = (diskFree: number) => at({ view: of(diskFree) }).filter((row) => row.startsWith('disk'))
    expect(disk(50)).toEqual(['disk 10.0.0.5 {"state":"ok","detail":"50 % free"}'])
    expect(disk(49)).toEqual([])
    expect(disk(9)).toEqual(['disk 10.0.0.5 {"state":"low","detail":"9 % free"}'])
    expect(disk(12)).toEqual([])
    expect(disk(20)).toEqual(['disk 10.0.0.5 {"state":"ok","detail":"20 % free"}'])
  })

  test('addresses that are held back once, however many come, and not as free where that is unknown', () => {
    const at = observing()
    const held = (more: { held?: string[] }) =>
      at({ view: view({ ...server('10.0.0.5', 'master'), ...more }) }).filter((row) => row.startsWith('held'))
    expect(held({ held: [] })).toEqual([])
    expect(held({ held: ['10.9.9.9'] })).toEqual(['held 10.0.0.5 {"state":"held","detail":"10.9.9.9"}'])
    expect(held({ held: ['10.9.9.8', '10.9.9.9'] })).toEqual([])
    expect(held({})).toEqual([])
    expect(held({ held: [] })).toEqual(['held 10.0.0.5 {"state":"quiet","detail":""}'])
  })

  test('a change of master once, also when its gap is known less well later', () => {
    const at = observing()
    const change = { time: NOW - 5000, to: '10.0.0.6', why: 'failover: the master was lost', gap: 1800 }
    const master = (gap: number) =>
      at({ view: { ...good, lastChange: { ...change, gap } } }).filter((row) => row.startsWith('master'))
    expect(master(1800)).toHaveLength(1)
    expect(master(2500)).toEqual([])
  })
})

describe('the alarm', () => {
  const stop = getWriteOutageReason(view(server('10.0.0.5', 'master', 'no writes: no replica')))

  test('says why nothing can be written, of a single server too, and nothing while writes are taken', () => {
    expect(stop).toBe('10.0.0.5: no writes: no replica')
    expect(getWriteOutageReason(view(server('10.0.0.6', 'replica')))).toBe(
      'no server is the master, or it does not answer',
    )
    expect(getWriteOutageReason(good)).toBeUndefined()
    const alone = (status: string) => ({ ...view(server('10.0.0.5', 'master', status)), formed: false })
    expect(getWriteOutageReason(alone('ok'))).toBeUndefined()
    expect(getWriteOutageReason(alone('waiting'))).toBeUndefined()
    expect(getWriteOutageReason(alone('no writes: disk full or failing'))).toBe(
      '10.0.0.5: no writes: disk full or failing',
    )
    expect(getWriteOutageReason(alone('Redis does not answer'))).toContain('does not answer')
  })

  test('a failover is over before it is told; a stop that lasts is told once, and its end', () => {
    const alarm = new WriteOutageAlarm()
    expect(alarm.evaluate(stop, NOW, NOW)).toBeUndefined()
    expect(alarm.evaluate(undefined, NOW, NOW + 3000)).toBeUndefined()
    alarm.evaluate(stop, NOW, NOW + 10_000)
    const told = alarm.evaluate(stop, NOW, NOW + 19_000)
    expect(told).toMatchObject({ id: `writes-${NOW}`, severity: 'CRITICAL', recovers: false })
    expect(told?.message).toContain('writes have stopped: 10.0.0.5: no writes: no replica')
    expect(alarm.evaluate(stop, NOW, NOW + 60_000)).toBeUndefined()
    const end = alarm.evaluate(undefined, NOW + 61_000, NOW + 62_000)
    expect(end).toMatchObject({ id: `writes-${NOW}-end`, recovers: true, subject: told!.subject })
    expect(end?.message).toContain('1m:2s')
  })

  test('a stop that ends as it is told has the name that the other servers gave it', () => {
    const alarm = new WriteOutageAlarm()
    alarm.evaluate(stop, NOW, NOW + 2000)
    expect(alarm.evaluate(stop, NOW + 10_000, NOW + 10_100)).toMatchObject({ id: `writes-${NOW}` })
  })

  test('a process that was restarted in between tells the end only', () => {
    const alarm = new WriteOutageAlarm({ since: NOW, reason: stop! })
    expect(alarm.evaluate(stop, NOW, NOW + 20_000)).toBeUndefined()
    expect(alarm.evaluate(undefined, NOW, NOW + 30_000)).toMatchObject({ recovers: true })
  })
})
