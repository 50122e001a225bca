import { describe, expect, test } from 'vitest'
import { evaluateLiveness } from '../../../src/network/state/agent-liveness.ts'
import { listUnreadableTables } from '../../../src/network/state/unreadable-tables.ts'
import {
  type ObservedClusterState,
  StatusChangeObserver,
} from '../../../src/notifier/status-change-observer.ts'
import { WriteOutageAlarm } from '../../../src/notifier/write-outage-alarm.ts'
import {
  findWriteProblem,
  getWriteOutageReason,
  mayWriteLocally,
  trustsOtherMaster,
} from '../../../src/notifier/write-state.ts'
import { FPING_TOO_OLD } from '../../../src/protocol/agent/missing-tools.ts'
import type { ClusterView } from '../../../src/protocol/cluster/local-api.ts'
import { changeToEvent } from '../../../src/protocol/events/events.ts'
import { decodeServerStatus } from '../../../src/protocol/messages/server-status.ts'
import { agent, healthy, NOW, polledDevice, SECOND } from '../../support/query/fake-reader.ts'

const room = { memoryUsed: 10, memoryMax: 100, diskFree: 50, diskTotal: 100 }
const server = (ip: string, role: string, status = 'ok', overrides = {}) => ({
  server: ip,
  role,
  status: decodeServerStatus({ status }),
  room: { ...room, ...overrides },
})
const view = (...servers: ClusterView['servers']): ClusterView => ({
  self: '10.0.0.5',
  formed: true,
  servers,
})
const good = view(server('10.0.0.5', 'master'), server('10.0.0.6', 'replica'), server('10.0.0.7', 'replica'))
const snapshot = (changed: Partial<ObservedClusterState> = {}): ObservedClusterState => ({
  agents: [],
  asking: [],
  health: healthy,
  view: good,
  now: NOW,
  ...changed,
})

/** Returns a function that runs one poll against an in-memory store and lists the changed rows. */
function createPoller() {
  const observer = new StatusChangeObserver(evaluateLiveness, listUnreadableTables)
  const observed: Record<string, string> = {}
  return (changed: Partial<ObservedClusterState> = {}) => {
    const rows = observer.findChanges(snapshot(changed), observed)
    for (const { table, host, key, row } of rows) {
      if (row) observed[`${table}\t${host}\t${key}`] = JSON.stringify(row)
      else delete observed[`${table}\t${host}\t${key}`]
    }
    return rows.map(({ key, row }) => `${key} ${row ? JSON.stringify(row) : 'gone'}`)
  }
}

describe('StatusChangeObserver', () => {
  test('records an agent that goes Rotten and one that is removed', () => {
    const poll = createPoller()
    const of = (rows: string[]) => rows.filter((row) => row.startsWith('leaf'))
    poll({ agents: [agent('leaf01'), agent('leaf02')] })
    expect(of(poll({ agents: [agent('leaf01', { seen: NOW - 91 * SECOND })] }))).toEqual([
      'leaf02 gone',
      expect.stringContaining('leaf01 {"status":"Rotten"'),
    ])
    expect(of(poll({ agents: [agent('leaf01', { seen: NOW - 92 * SECOND })] }))).toEqual([])
  })

  test('leaves a known status alone while it waits for an agent after a restore', () => {
    const poll = createPoller()
    poll({ agents: [agent('leaf01', { seen: NOW - 91 * SECOND })] })
    const agents = ['leaf01', 'leaf02'].map((name) => agent(name, { isRestored: true }))
    expect(poll({ agents }).filter((row) => row.startsWith('leaf'))).toEqual(['leaf02 {"status":"Waiting"}'])
  })

  test('records pending agents in one row per kind', () => {
    const poll = createPoller()
    const agents = [agent('leaf01')]
    const pending = (...hosts: string[]) => hosts.map((hostname) => ({ hostname, since: NOW, asked: NOW }))
    const of = (rows: string[]) => rows.filter((row) => /^(names|enrolment)/.test(row))
    expect(of(poll({ agents }))).toEqual([
      'names {"state":"quiet","detail":""}',
      'enrolment {"state":"quiet","detail":""}',
    ])
    expect(of(poll({ agents, asking: pending('leaf01') }))).toEqual([
      'names {"state":"asked","detail":"leaf01"}',
    ])
    const many = Array.from({ length: 1000 }, (_, i) => `x${i}`)
    expect(of(poll({ agents, asking: pending('leaf01', ...many) }))).toEqual([
      'enrolment {"state":"asked","detail":"x0, x1, x2, x3, x4, 995 more"}',
    ])
    expect(of(poll({ agents, asking: pending('leaf01', 'other') }))).toEqual([])
    const later = { now: NOW + 61 * SECOND, agents: [agent('leaf01', { seen: NOW + 60 * SECOND })] }
    expect(of(poll({ ...later, asking: pending('leaf01', 'other') }))).toEqual([
      'names {"state":"quiet","detail":""}',
      'enrolment {"state":"quiet","detail":""}',
    ])
  })

  test('records a host at its limit, and clears it a minute after the last rejection', () => {
    const poll = createPoller()
    const of = (ago: number, limit = 9) => {
      const limitation = { code: 'rows', facts: { limit } } as const
      const limited = { limitation, since: NOW - 300 * SECOND, last: NOW - ago * SECOND }
      return poll({ agents: [agent('leaf01', { limited })] }).filter((row) => row.startsWith('limit'))
    }
    expect(of(61)).toEqual([])
    expect(of(5)).toEqual([
      'limit reached {"state":"limited","why":"it has reached the per-host limit of 9 rows"}',
    ])
    expect(of(3, 10)).toEqual([])
    expect(of(61)).toEqual(['limit reached {"state":"free"}'])
  })

  test('records the tables that a host has given up in one row, and not as unreadable', () => {
    const poll = createPoller()
    const since = NOW - 300 * SECOND
    const limitation = { code: 'rows', facts: { limit: 9 } } as const
    const of = (...tables: string[]) => {
      const tableGaps = tables.map((table) => ({ table, limitation, from: since, since }))
      const unreadable = Object.fromEntries(tables.map((table) => [table, { since, why: 'given up' }]))
      const rows = poll({ agents: [agent('leaf01', { tableGaps }, { unreadable })] })
      return rows.filter((row) => /^(limit|unreadable)/.test(row))
    }
    const why = '"why":"it has reached the per-host limit of 9 rows"'
    expect(of('route')).toEqual([`limit reached {"state":"limited",${why},"tables":"route"}`])
    expect(of('route')).toEqual([])
    expect(of('route', 'mac')).toEqual([`limit reached {"state":"limited",${why},"tables":"route, mac"}`])
    expect(of()).toEqual(['limit reached {"state":"free"}'])
  })

  test.each([
    ['route', 65, 0],
    ['route', 121, 1],
    ['bgp', 46, 1],
  ])(
    'records the %s table of a device that has been unreadable for %i s %i times',
    (table, seconds, count) => {
      const device = polledDevice('leaf01')
      const unreadable = { [table]: { since: NOW - seconds * SECOND, why: 'the device answered too slowly' } }
      const rows = createPoller()({ agents: [{ ...device, info: { ...device.info, unreadable } }] })
      expect(rows.filter((row) => row.startsWith('unreadable'))).toHaveLength(count)
    },
  )

  test('records an unreadable table and its recovery only after the hold time', () => {
    const poll = createPoller()
    const hung = (seconds: number, why = 'vtysh hangs', skew = 0, table = 'bgp') =>
      agent('leaf01', { skew }, { unreadable: { [table]: { since: NOW - skew - seconds * SECOND, why } } })
    const of = (...agents: ReturnType<typeof hung>[]) =>
      poll({ agents }).filter((row) => row.startsWith('unreadable'))
    const later = (seconds: number, agentRecord: ReturnType<typeof hung>) => {
      const now = NOW + seconds * SECOND
      const rows = poll({
        agents: [{ ...agentRecord, seen: agentRecord.seen + seconds * SECOND }],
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
    // A failed poll restarts the hold time.
    expect(later(44, hung(0))).toEqual([])
    expect(later(46, fine)).toEqual([])
    expect(later(90, fine)).toEqual([])
    // An unresponsive host gives no evidence either way.
    expect(later(91, { ...fine, seen: NOW - 95 * SECOND })).toEqual([])
    expect(later(92, fine)).toEqual([])
    expect(later(136, fine)).toEqual([])
    expect(later(137, fine)).toEqual(['unreadable bgp {"state":"readable"}'])
    expect(later(138, fine)).toEqual([])
    expect(of(hung(60))).toHaveLength(1)
    // An agent downgraded to a version without collection health, then a removed agent.
    expect(of(agent('leaf01'))).toEqual(['unreadable bgp gone'])
    expect(of(hung(60))).toHaveLength(1)
    expect(of()).toEqual(['unreadable bgp gone'])
    // A failure replaces a missing tool, but a missing tool does not replace a failure.
    const reasons = [FPING_TOO_OLD, FPING_TOO_OLD, 'fping was killed', FPING_TOO_OLD]
    expect(reasons.map((why) => of(hung(60, why, 0, 'probe')).length)).toEqual([1, 0, 1, 0])
    expect(of()).toEqual(['unreadable probe gone'])
    expect(of(hung(60, 'no', 0, 'made-up'))).toEqual([])
    expect(of({ ...hung(60), seen: NOW - 95 * SECOND })).toEqual([])
  })

  test('ignores a server status that lasts only one poll', () => {
    const poll = createPoller()
    poll()
    poll()
    const lost = view(
      server('10.0.0.5', 'master'),
      server('10.0.0.6', 'replica', 'link down'),
      server('10.0.0.7', 'replica'),
    )
    expect(poll({ view: lost })).toEqual([])
    expect(poll()).toEqual([])
    expect(poll({ view: lost })).toEqual([])
    expect(poll({ view: lost })).toEqual([
      'server 10.0.0.6 {"status":"link down","code":"link-down","role":"replica"}',
    ])
    expect(poll({ view: lost })).toEqual([])
  })

  test('omits the volatile parts of a status', () => {
    const poll = createPoller()
    const of = (status: string) => view(server('10.0.0.6', 'replica', status))
    poll({ view: of('not heard by 10.0.0.5 for 4s') })
    expect(poll({ view: of('not heard by 10.0.0.5 for 1m:4s') })).toContainEqual(
      expect.stringContaining('{"status":"not heard by 10.0.0.5","code":"not-heard"'),
    )
    const same = of('unreachable: no answer within 1.2 s')
    poll({ view: same })
    expect(poll({ view: same })).toContain(
      'server 10.0.0.6 {"status":"unreachable","code":"unreachable","role":"replica"}',
    )
  })

  test('applies hysteresis to low disk space', () => {
    const poll = createPoller()
    const of = (diskFree: number) => view(server('10.0.0.5', 'master', 'ok', { diskFree }))
    const disk = (diskFree: number) => poll({ view: of(diskFree) }).filter((row) => row.startsWith('disk'))
    expect(disk(50)).toEqual(['disk 10.0.0.5 {"state":"ok","detail":"50 % free"}'])
    expect(disk(49)).toEqual([])
    expect(disk(9)).toEqual(['disk 10.0.0.5 {"state":"low","detail":"9 % free"}'])
    expect(disk(12)).toEqual([])
    expect(disk(20)).toEqual(['disk 10.0.0.5 {"state":"ok","detail":"20 % free"}'])
  })

  test('records throttled addresses once, and keeps the row if the state is unknown', () => {
    const poll = createPoller()
    const held = (overrides: { held?: string[] }) =>
      poll({ view: view({ ...server('10.0.0.5', 'master'), ...overrides }) }).filter((row) =>
        row.startsWith('held'),
      )
    expect(held({ held: [] })).toEqual([])
    expect(held({ held: ['10.9.9.9'] })).toEqual(['held 10.0.0.5 {"state":"held","detail":"10.9.9.9"}'])
    expect(held({ held: ['10.9.9.8', '10.9.9.9'] })).toEqual([])
    expect(held({})).toEqual([])
    expect(held({ held: [] })).toEqual(['held 10.0.0.5 {"state":"quiet","detail":""}'])
  })

  test('records a master change once, even if its write gap changes later', () => {
    const poll = createPoller()
    const change = { time: NOW - 5000, to: '10.0.0.6', why: 'failover: the master was lost', gap: 1800 }
    const master = (gap: number) =>
      poll({ view: { ...good, lastChange: { ...change, gap } } }).filter((row) => row.startsWith('master'))
    expect(master(1800)).toHaveLength(1)
    expect(master(2500)).toEqual([])
  })
})

describe('write outage alarm', () => {
  const outageReason = getWriteOutageReason(view(server('10.0.0.5', 'master', 'no writes: no replica')))

  test('gives the outage reason, also for a single server, and none while writes succeed', () => {
    expect(outageReason).toBe('10.0.0.5: no writes: no replica')
    expect(getWriteOutageReason(view(server('10.0.0.6', 'replica')))).toBe(
      'the cluster has no master, or the master is not responding',
    )
    expect(getWriteOutageReason(good)).toBeUndefined()
    const alone = (status: string) => ({ ...view(server('10.0.0.5', 'master', status)), formed: false })
    expect(getWriteOutageReason(alone('ok'))).toBeUndefined()
    expect(getWriteOutageReason(alone('waiting'))).toBeUndefined()
    expect(getWriteOutageReason(alone('no writes: disk full or failing'))).toBe(
      '10.0.0.5: no writes: disk full or failing',
    )
    expect(getWriteOutageReason(alone('Redis does not answer'))).toContain('the master is not responding')
  })

  test('a previous master does not hide the new one, and a reinstalled server does not stand in for one', () => {
    const former = server('10.0.0.5', 'master', 'no writes: no replica')
    expect(getWriteOutageReason(view(former, server('10.0.0.6', 'master')))).toBeUndefined()
    for (const status of ['not configured', 'waiting'])
      expect(getWriteOutageReason(view(server('10.0.0.6', 'master', status)))).toContain('no master')
  })

  const full = view(server('10.0.0.5', 'master', 'no writes: memory full'))
  const unreachable = view(server('10.0.0.5', 'master', 'unreachable: no route'))
  const master = { isMaster: true, hasNewHeartbeat: false }
  const replica = { isMaster: false, hasNewHeartbeat: true }
  const cutOff = { isMaster: false, hasNewHeartbeat: false }
  test.each([
    ['the master of a full store', full, master, true],
    ['its replica, in case the master has no notifier', full, replica, false],
    ['the last server, without Redis', unreachable, undefined, true],
    ['a replica that lacks only the status of the master', unreachable, replica, undefined],
    ['a replica without cts-auth that receives heartbeats', undefined, replica, undefined],
    ['a replica without cts-auth that receives none', undefined, cutOff, false],
    ['a writable master without cts-auth', undefined, master, undefined],
    ['a master without cts-auth that refuses writes', undefined, { ...master, refusal: 'full' }, true],
    ['a server without cts-auth and Redis', undefined, undefined, false],
  ])('evaluates the writes as %s', (_, seen, local, isCertain) => {
    expect(findWriteProblem(seen, local)?.isCertain).toBe(isCertain)
  })

  test.each([
    ['no writes', true],
    ['no writes: memory full', false],
    ['not configured', false],
  ])('asks the Redis of a master with the status %s: %s', (status, isAsked) => {
    const seen = view(server('10.0.0.5', 'master', status))
    expect(mayWriteLocally({ ...seen, self: '10.0.0.5' })).toBe(isAsked)
    expect(trustsOtherMaster({ ...seen, self: '10.0.0.6' })).toBe(status === 'no writes: memory full')
  })

  test('waits longer on doubtful evidence, and no longer for a clock that is set back', () => {
    const alarm = new WriteOutageAlarm()
    alarm.evaluate(outageReason, NOW, NOW + 3_600_000, false)
    alarm.evaluate(outageReason, NOW, NOW, false)
    expect(alarm.evaluate(outageReason, NOW, NOW + 14_000, false)).toBeUndefined()
    expect(alarm.evaluate(outageReason, NOW, NOW + 15_000, false)).toMatchObject({ severity: 'CRITICAL' })
  })

  test('after a restart, repeats an alarm that a receiver never got', () => {
    const alarm = new WriteOutageAlarm({ since: NOW, reason: outageReason!, isUnsent: true })
    alarm.evaluate(outageReason, 0, NOW + 60_000)
    expect(alarm.evaluate(outageReason, 0, NOW + 70_000)).toMatchObject({ id: `writes-${NOW}` })
    expect(alarm.evaluate(outageReason, 0, NOW + 80_000)).toBeUndefined()
  })

  test('ignores a failover, and reports a lasting outage and its recovery once', () => {
    const alarm = new WriteOutageAlarm()
    expect(alarm.evaluate(outageReason, NOW, NOW)).toBeUndefined()
    expect(alarm.evaluate(undefined, NOW, NOW + 3000)).toBeUndefined()
    alarm.evaluate(outageReason, NOW, NOW + 10_000)
    const event = alarm.evaluate(outageReason, NOW, NOW + 19_000)
    expect(event).toMatchObject({ id: `writes-${NOW}`, severity: 'CRITICAL', recovers: false })
    expect(event?.message).toContain('writes have stopped: 10.0.0.5: no writes: no replica')
    expect(alarm.evaluate(outageReason, NOW, NOW + 60_000)).toBeUndefined()
    const end = alarm.evaluate(undefined, NOW + 61_000, NOW + 62_000)
    expect(end).toMatchObject({ id: `writes-${NOW}-end`, recovers: true, subject: event!.subject })
    expect(end?.message).toContain('1m:2s')
  })

  test('keeps the event ID if a new heartbeat arrives just as the alarm fires', () => {
    const alarm = new WriteOutageAlarm()
    alarm.evaluate(outageReason, NOW, NOW + 2000)
    expect(alarm.evaluate(outageReason, NOW + 10_000, NOW + 10_100)).toMatchObject({ id: `writes-${NOW}` })
  })

  test('after a restart, sends a held recovery or else reports a new outage', () => {
    const ended = { since: NOW, reason: outageReason!, until: NOW + 20_000 }
    expect(new WriteOutageAlarm(ended).evaluate(undefined, NOW, NOW + 90_000)?.message).toContain('of 20s')
    const alarm = new WriteOutageAlarm(ended)
    alarm.evaluate(outageReason, NOW + 80_000, NOW + 90_000)
    expect(alarm.evaluate(outageReason, NOW + 80_000, NOW + 99_000)).toMatchObject({ severity: 'CRITICAL' })
  })

  test('reports only the recovery after a restart', () => {
    const alarm = new WriteOutageAlarm({ since: NOW, reason: outageReason! })
    expect(alarm.evaluate(outageReason, NOW, NOW + 20_000)).toBeUndefined()
    expect(alarm.evaluate(undefined, NOW, NOW + 30_000)).toMatchObject({ recovers: true })
  })
})

/** Returns a function that polls every 2 s for some time, and lists the events. */
function createWatcher() {
  const observer = new StatusChangeObserver(evaluateLiveness, listUnreadableTables)
  const observed: Record<string, string> = {}
  let now = NOW
  return (seconds: number, changed: Partial<ObservedClusterState>) => {
    const events: string[] = []
    for (const end = now + seconds * SECOND; now < end; now += 2 * SECOND) {
      const state = snapshot({ now, health: { ...healthy, markerTime: now }, ...changed })
      for (const { table, host, key, row } of observer.findChanges(state, observed)) {
        const field = `${table}\t${host}\t${key}`
        const after = row && JSON.stringify(row)
        const event = changeToEvent({ hostname: host, table, key, before: observed[field], after }, now)
        if (event) events.push(`${event.recovers ? 'RECOVERY' : event.severity} ${event.message}`)
        if (after) observed[field] = after
        else delete observed[field]
      }
    }
    return events
  }
}

describe('audit forwarding', () => {
  const syslog = { protocol: 'tls', host: '10.0.0.9', port: 6514 } as const
  const working = { syslog, problem: undefined, failingSince: undefined }
  const failing = { syslog, problem: 'timed out', failingSince: NOW }
  const off = { ...working, syslog: undefined }
  const recovery = 'RECOVERY CLUSTER: forwarding of the audit log no longer fails'

  test('a failure is reported once after 5 minutes, and lasts until a delivery', () => {
    const watch = createWatcher()
    expect(watch(300, { audit: failing })).toEqual([])
    expect(watch(10, { audit: failing })).toEqual([
      'ERROR CLUSTER: the audit log cannot be forwarded to tls://10.0.0.9:6514: timed out; for details: netq show audit-syslog',
    ])
    expect(watch(10, { audit: { ...failing, problem: undefined } })).toEqual([])
    expect(
      watch(10, { audit: { ...failing, problem: 'refused', failingSince: NOW + 320 * SECOND } }),
    ).toEqual([])
    expect(watch(10, { audit: working })).toEqual([recovery])
  })

  test('turning it off or redirecting it is reported, and turning it on is not', () => {
    const watch = createWatcher()
    expect([...watch(2, { audit: off }), ...watch(2, { audit: working })]).toEqual([])
    expect(watch(4, { audit: { ...working, syslog: { ...syslog, protocol: 'udp' } } })).toEqual([
      'WARNING CLUSTER: the audit log is now forwarded to udp://10.0.0.9:6514 instead of tls://10.0.0.9:6514; to see who changed that: netq show audit',
    ])
    watch(300, { audit: failing })
    expect(watch(4, { audit: { ...failing, syslog: undefined } })).toEqual([
      'WARNING CLUSTER: the audit log is no longer forwarded to tls://10.0.0.9:6514; to see who changed that: netq show audit',
      recovery,
    ])
  })
})

describe('polled devices', () => {
  const pollers = (...alive: string[]) =>
    good.servers.map(({ server }) => ({ server, silentMs: 0, isAlive: alive.includes(server.slice(-1)) }))

  test('each state has its events, from the first poll on', () => {
    const watch = createWatcher()
    const report = (state, reason?) => watch(2, { agents: [polledDevice('fw1', { state, reason })] })
    expect(watch(2, { agents: [agent('fw1', { seen: 0, isAwaitingPoll: true })] })).toEqual([])
    expect(report('unreachable', 'no answer')).toEqual([
      'ERROR DEVICE: fw1: is unreachable: no answer; the data shown for this device is stale. If it is gone for good: netq del device fw1',
    ])
    expect(report('unreachable', 'no route')).toEqual([])
    expect(report('login-refused', 'unknown user')).toEqual([
      'RECOVERY DEVICE: fw1: answers again',
      expect.stringMatching(/^ERROR DEVICE: fw1: refuses the login: unknown user; .* Correct its credential/),
    ])
    expect(report('ok')).toEqual(['RECOVERY DEVICE: fw1: accepts the login again'])
    report('unreachable')
    expect(watch(2, {})).toEqual(['RECOVERY DEVICE: fw1: is not polled any more; it was unreachable'])
  })

  test('a withheld login is reported with the whole command that ends it', () => {
    const reason = `its certificate has changed. Run netq accept device fw1 ${'AB:'.repeat(31)}AB`
    const agents = [polledDevice('fw1', { state: 'login-refused', reason, isWithheld: true })]
    expect(createWatcher()(2, { agents })).toEqual([
      `ERROR DEVICE: fw1: is not read: ${reason}; the data shown for this device is stale`,
    ])
  })

  test('the loss of all pollers is one event, and none about a device', () => {
    const watch = createWatcher()
    const agents = [polledDevice('fw1'), polledDevice('fw2', { state: 'unreachable' })]
    watch(2, { agents, pollers: pollers('5', '6', '7') })
    expect(watch(28, { agents, pollers: pollers() })).toEqual([])
    expect(watch(300, { agents, pollers: pollers() })).toEqual([
      'ERROR CLUSTER: all pollers are down, so no device is monitored; check netq-poller on the servers',
    ])
    const resumed = { markerTime: NOW + 330 * SECOND, writableSince: NOW + 329 * SECOND }
    expect(watch(2, { agents, health: resumed, pollers: pollers('5', '6', '7') })).toEqual([])
    expect(watch(2, { agents, pollers: pollers('6') })).toEqual([
      'RECOVERY CLUSTER: a poller is running again',
    ])
  })

  test('one poller is reported after a minute, unless its server is down or there are no devices', () => {
    const watch = createWatcher()
    expect(watch(120, {})).toEqual([])
    const degraded = view(...good.servers.slice(0, 2), server('10.0.0.7', 'replica', 'unreachable'))
    expect(watch(120, { view: degraded, pollers: pollers('5', '6') }).join()).not.toContain('poller')
    expect(watch(58, { pollers: pollers('5', '6') }).join()).not.toContain('poller')
    expect(watch(10, { pollers: pollers('5', '6') })).toEqual([
      expect.stringMatching(/^WARNING CLUSTER: the poller of server 10.0.0.7 is down/),
    ])
    expect(watch(2, {})).toEqual(['RECOVERY CLUSTER: the poller of server 10.0.0.7 is not needed any more'])
  })
})
