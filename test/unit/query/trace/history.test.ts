import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import type { IntervalRecord } from '../../../../src/protocol/query/trace-history.ts'
import { REPLAY_LIMITS, replayPath } from '../../../../src/query/trace/history/replay.ts'
import { createTracer } from '../../../../src/query/trace/request.ts'
import { listRequiredScopes } from '../../../../src/settings/api-tokens/scopes.ts'
import type { Row } from '../../../../src/tables/core/table.ts'
import { BEGIN, RecordedNetwork } from '../../../support/history/recorded-network.ts'
import { NOW } from '../../../support/query/fake-reader.ts'
import { leafSpine } from './helpers.ts'

const PAIR = { target: 'server02', source: 'server01' }
const at = (seconds: number) => BEGIN + Math.round(seconds * 1000)
const blackhole = (ip = '10.1.2.101'): Row => ({
  vrf: 'default',
  prefix: `${ip}/32`,
  type: 'blackhole',
  metric: 0,
  protocol: 'static',
  nexthops: [],
})

let recorded: RecordedNetwork
beforeEach(() => {
  // The time limits must not depend on the load of the machine.
  vi.useFakeTimers({ toFake: ['performance'] })
  recorded = new RecordedNetwork(
    leafSpine().node('leaf03', '10.0.0.13').routed('leaf03', 'swp51', 'spine01', 'swp3'),
  )
})
afterEach(() => {
  recorded.close()
  vi.useRealTimers()
})

const findRow = (host: string, table: string, value: string) =>
  recorded.network
    .rows(table)
    .find(({ hostname, row }) => hostname === host && Object.values(row).includes(value))!.row
const run = (args = {}) =>
  recorded.query({
    question: 'trace-history',
    args: { ...PAIR, 'text-time': '1h', 'text-endtime': 'now', ...args },
  })

/** `outline` has the start of each interval in seconds, its state, and the exit status. */
async function list(args = {}) {
  const { body, exit, warnings } = await run({ ...args, json: true })
  const json: { intervals: IntervalRecord[]; truncatedResult: boolean } = JSON.parse(body)
  const starts = json.intervals.map(
    ({ start, state }) => `${(Math.round(start * 1000) - BEGIN) / 1000} ${state}`,
  )
  const reasons = json.intervals.flatMap((interval) => interval.reasons.map(({ sentence }) => sentence))
  return {
    ...json,
    outline: `${starts.join(', ')}; exit ${exit}`,
    reasons,
    codes: warnings.map(({ code }) => code),
  }
}

function addFault(host: string, from: number, until: number, row = blackhole(), table = 'route'): void {
  recorded.put(at(from), host, table, row)
  recorded.remove(at(until), host, table, row)
}

async function replay(limits = {}) {
  const range = { from: BEGIN, to: NOW }
  const tracer = vi.fn(createTracer({ args: PAIR }, () => true))
  const result = await replayPath(range, recorded.history.openRange(range, NOW), tracer, {
    ...REPLAY_LIMITS,
    ...limits,
  })
  return { ...result, traces: tracer.mock.calls.length }
}

test('a healthy hour is one interval, although an ARP entry expires', async () => {
  const entry = findRow('leaf02', 'neighbor', '10.1.2.101')
  recorded.remove(at(100), 'leaf02', 'neighbor', entry)
  recorded.put(at(200), 'leaf02', 'neighbor', entry)
  expect((await list()).outline).toBe('0 delivered; exit 0')
})

test('lists a blackhole with the edits that began and ended it, which are polled later', async () => {
  const line = { source: 'frr', section: '', line: 'ip route 10.1.2.101/32 blackhole' }
  recorded.put(at(600), 'leaf01', 'route', blackhole())
  recorded.put(at(607), 'leaf01', 'config', line)
  recorded.remove(at(640), 'leaf01', 'route', blackhole())
  recorded.remove(at(647), 'leaf01', 'config', line)
  expect((await run()).body).toMatchInlineSnapshot(`
    "From server01 to server02 and back, until 2026-11-23T15:00:00.000Z:
    dropped for 40s, worked for 59m:20s

    Start                     Within    Duration    State
    ------------------------  --------  ----------  -------
    2026-11-23T14:00:00.000Z  -         10m:0s      worked
      2 paths, 2 back
    2026-11-23T14:10:00.000Z  1s        40s         dropped
      leaf01 matched the blackhole route for 10.1.2.101/32
      change: leaf01 route 10.1.2.101/32: added: blackhole (static)
      edit: leaf01 config frr: added: ip route 10.1.2.101/32 blackhole
    2026-11-23T14:10:40.000Z  1s        49m:20s     worked
      2 paths, 2 back
      change: leaf01 route 10.1.2.101/32: removed: blackhole (static)
      edit: leaf01 config frr: removed: ip route 10.1.2.101/32 blackhole
    "
  `)
})

test.each([
  ['of 2 s', 'leaf01', '10.1.2.101', 102, 'dropped'],
  ['of 30 ms', 'leaf01', '10.1.2.101', 100.03, 'dropped'],
  ['for the reply', 'leaf02', '10.1.1.101', 102, 'dropped'],
  ['on one of two spines', 'spine02', '10.1.2.101', 102, 'partial'],
])('lists a blackhole %s', async (_, hostname, ip, until, state) => {
  addFault(hostname, 100, until, blackhole(ip))
  const { outline, intervals } = await list()
  expect(outline).toBe(`0 delivered, 100 ${state}, ${until} delivered; exit 1`)
  expect(intervals[1]).toMatchObject({
    startUncertaintySeconds: 1,
    endUncertaintySeconds: 1,
    reasons: [{ isReply: ip === '10.1.1.101' }],
    change: { hostname, table: 'route' },
  })
})

test('a link that is routed around at once is a change of paths, caused by the end that was shut', async () => {
  recorded.put(at(100), 'leaf01', 'link', { ...findRow('leaf01', 'link', 'swp51'), state: 'down' })
  recorded.put(at(100.02), 'spine01', 'link', {
    ...findRow('spine01', 'link', 'swp1'),
    state: 'down',
    adminState: 'down',
  })
  for (const [host, prefix] of [
    ['leaf01', '10.1.2.0/24'],
    ['leaf02', '10.1.1.0/24'],
  ] as const) {
    const route = findRow(host, 'route', prefix)
    recorded.put(at(100.1), host, 'route', { ...route, nexthops: (route.nexthops as string[]).slice(1) })
  }
  const { outline, intervals } = await list()
  expect(outline).toBe('0 delivered, 100 changed; exit 0')
  expect(intervals[1]).toMatchObject({
    removedPorts: ['leaf01:swp51', 'leaf02:swp51', 'spine01:swp1', 'spine01:swp2'],
    change: { hostname: 'leaf01', table: 'link' },
    edit: { hostname: 'spine01', subject: 'swp1' },
  })
})

test('follows a route to a gateway and a node that no earlier trace read', async () => {
  const gateway = findRow('spine01', 'neighbor', 'swp3').ipAddress
  recorded.put(at(50), 'leaf03', 'route', blackhole())
  recorded.put(at(100), 'spine01', 'route', {
    ...blackhole(),
    type: 'unicast',
    nexthops: [`${gateway}: swp3`],
  })
  recorded.remove(at(200), 'leaf03', 'route', blackhole())
  expect((await list()).reasons).toEqual([
    expect.stringMatching(/^leaf03 .*blackhole/),
    expect.stringMatching(/^leaf03 .*no route/),
  ])
})

test('a filter drops only its port, and the time of a polled one is less certain', async () => {
  const chain = {
    kind: 'iptables',
    family: 'ip',
    tableName: 'filter',
    type: 'filter',
    name: 'FORWARD',
    hook: 'forward',
    priority: 0,
    policy: 'accept',
  }
  addFault('leaf01', 100, 200, { ...chain, entries: ['-p tcp -m tcp --dport 443 -j DROP'] }, 'ruleset')
  expect((await list()).outline).toBe('0 delivered; exit 0')
  expect((await list({ 'dst-port': '443' })).intervals[1]).toMatchObject({
    state: 'dropped',
    startUncertaintySeconds: 9,
  })
})

describe('a gap in the data is unknown', () => {
  const restart = (start: number) =>
    recorded.setStatus(at(start + 9), 'spine01', { initialized: at(start + 1) }, { agentStart: at(start) })

  test('before the history, in its gaps, and after its end', async () => {
    recorded.db.metadata.addGap({ from: at(100), until: at(200), why: 'netq was upgraded' })
    recorded.recordUntil(at(3000))
    expect((await list({ 'text-time': '2h' })).outline).toBe(
      '-3600 unknown, 0 delivered, 100 unknown, 200 delivered, 3000 unknown; exit 2',
    )
  })

  test('but not the second by which the history lags', async () => {
    recorded.recordUntil(NOW - 1000)
    expect((await list()).intervals).toMatchObject([{ state: 'delivered', seconds: 3599 }])
  })

  test.each(['spine01', 'server01', 'server02'])('from the last heartbeat of %s', async (host) => {
    recorded.setStatus(at(150), host, { seen: at(100) })
    recorded.setStatus(at(300), host)
    expect(await list()).toMatchObject({
      outline: '0 delivered, 100 unknown, 300 delivered; exit 2',
      reasons: [`no current data from ${host}: its agent was silent`],
    })
    expect((await list({ 'text-endtime': '58m' })).outline).toBe('0 delivered, 100 unknown; exit 2')
    expect((await list({ 'text-time': '58m' })).outline).toBe('120 unknown, 300 delivered; exit 2')
  })

  test('for as long as a restarted agent may have been stopped', async () => {
    restart(500)
    expect((await list()).outline).toBe('0 delivered, 440 unknown, 502 delivered; exit 2')
    addFault('spine01', 470, 472)
    expect((await list()).outline).toBe(
      '0 delivered, 470 partial, 472 delivered, 473 unknown, 502 delivered; exit 1',
    )
  })

  test('for longer if the servers were down too', async () => {
    recorded.setStatus(at(400), 'leaf03', { skew: 1000 })
    recorded.db.agents.add('', at(2009), JSON.stringify({ writableSince: at(1990) }))
    restart(2000)
    expect((await list()).outline).toBe('0 delivered, 340 unknown, 2002 delivered; exit 2')
  })

  test('while a change was spooled, even if it arrives after the range', async () => {
    recorded.put(at(130), 'leaf01', 'route', blackhole(), at(100))
    expect((await list()).outline).toBe('0 delivered, 100 unknown, 130 dropped; exit 1')
    expect((await list({ 'text-endtime': '58m' })).outline).toBe('0 delivered, 100 unknown; exit 2')
    expect((await list({ 'text-time': '58m' })).outline).toBe('120 unknown, 130 dropped; exit 1')
  })

  test('but not because of a slow clock', async () => {
    recorded.setStatus(at(10), 'leaf01', { skew: 4000 })
    recorded.put(at(104), 'leaf01', 'route', blackhole(), at(100))
    expect((await list()).outline).toBe('0 delivered, 104 dropped; exit 1')
  })

  test.each([
    ['route', '0 delivered, 100 unknown, 200 delivered; exit 2'],
    ['ruleset', '0 delivered, 100 unknown, 200 delivered; exit 2'],
    ['sensors', '0 delivered; exit 0'],
  ])('while a table is unreadable, if the path needs it: %s', async (table, outline) => {
    recorded.setStatus(at(110), 'leaf02', {}, { unreadable: { [table]: { since: at(100), why: 'timeout' } } })
    recorded.setStatus(at(200), 'leaf02')
    expect((await list()).outline).toBe(outline)
  })

  test('where a table is pruned or corrupt', async () => {
    recorded.put(at(50), 'spine01', 'route', blackhole())
    recorded.db.metadata.setTableCutoff('route', at(100))
    recorded.db.metadata.setCorruptRanges([{ host: 'leaf01', table: 'link', from: at(200), until: at(300) }])
    expect((await list()).outline).toBe('0 unknown, 100 partial, 200 unknown, 300 partial; exit 1')
  })
})

describe('work', () => {
  test('changes to what the trace did not read cause no trace', async () => {
    const { traces } = await replay()
    addFault('spine01', 100, 110, blackhole('10.9.9.9'))
    addFault('leaf03', 120, 130)
    addFault('leaf03', 140, 150, { address: '10.9.9.9/32', interface: 'lo', vrf: 'default' }, 'address')
    recorded.put(at(160), 'spine01', 'link', { ...findRow('spine01', 'link', 'swp3'), state: 'down' })
    recorded.remove(at(170), 'spine01', 'lldp', findRow('spine01', 'lldp', 'swp3'))
    recorded.setStatus(at(300), 'leaf03', { seen: at(250) })
    expect(await replay()).toMatchObject({ traces, intervals: [{ state: 'delivered' }] })
  })

  test('of a node off the path, only the addresses are read', async () => {
    const opened = vi.spyOn(recorded.history.openRange({ from: BEGIN, to: NOW }, NOW).file, 'openChunkAt')
    expect((await list({ source: '10.1.1.101' })).outline).toBe('0 delivered; exit 0')
    const tables = opened.mock.calls.flatMap(([host, table]) => (host === 'leaf03' ? table : []))
    expect(new Set(tables)).toEqual(new Set(['address']))
  })

  test('a flapping path is cut off, and the rest is unknown', async () => {
    for (let i = 1; i <= 150; i++) addFault('leaf01', 10 * i, 10 * i + 2)
    const { outline, ...result } = await list()
    expect(outline).toMatch(/ 1000 dropped, 1002 unknown; exit 1$/)
    expect(result).toMatchObject({ truncatedResult: true, codes: ['replay-stopped', 'edits-unsearched'] })
    expect((await replay({ queuedChanges: 10 })).stoppedAt).toBe(at(60))
    expect(await replay({ wallMs: -1 })).toMatchObject({
      stoppedAt: BEGIN,
      intervals: [{ state: 'unknown' }],
    })
  })
})

test('an unknown host is unknown throughout, and a bad packet is refused', async () => {
  expect(await list({ source: 'nowhere' })).toMatchObject({
    outline: '0 unknown; exit 2',
    reasons: ['nowhere has no agent'],
  })
  await expect(run({ 'dst-port': '0' })).rejects.toThrow('from 1 to 65535')
})

test('a token needs the scopes trace and history', () => {
  expect(listRequiredScopes({ question: 'trace-history', args: {} })).toEqual(['trace', 'history'])
})
