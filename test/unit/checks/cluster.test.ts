import { expect, it } from 'vitest'
import { ALERTS_DUTY, type DutyStatus } from '../../../src/protocol/alerts/duties.ts'
import type { ClusterView } from '../../../src/protocol/cluster/local-api.ts'
import { serverStatuses } from '../../../src/protocol/messages/server-status.ts'
import { listSides } from '../../support/limits.ts'
import { agent, FakeReader, HOUR, healthyServer, NOW, SECOND, show } from '../../support/query/fake-reader.ts'

const DAY = 24 * HOUR
type Server = ClusterView['servers'][number]

/** Runs a check with overrides for the replica 10.0.0.6. */
async function check(
  changed: Partial<Server>,
  name = 'cluster',
  args = {},
  master: Partial<Server> = {},
  leaf = agent('leaf01'),
) {
  const servers = [
    { ...healthyServer('10.0.0.5', 'master'), ...master },
    { ...healthyServer('10.0.0.6'), ...changed },
    healthyServer('10.0.0.7'),
  ]
  const view = async () => ({ self: '10.0.0.5', formed: true, servers })
  const request = { question: `check-${name}`, args }
  return show(request, new FakeReader([leaf]), NOW, undefined, [], view)
}

it('passes with three healthy servers', async () => {
  const { body, exit, warnings } = await check({})
  expect({ exit, notes: warnings }).toEqual({ exit: 0, notes: [] })
  expect(body.split('\n').slice(0, 1)).toEqual(['Total Servers: 3, Failed Servers: 0, Unknown Servers: 0'])
  expect(body).toContain('0       Writes, Copy, Quorum  passed     3         0         0\n')
})

it.each<[string, Partial<DutyStatus>, string | undefined]>([
  [
    'a channel that no server reaches',
    { failingSince: NOW - 15_000 },
    'no server can deliver to the channel hook: 503',
  ],
  [
    'a channel that failed on a server that is gone',
    { failingSince: NOW - 15_000, failures: [{ server: '10.0.0.9', problem: '400', time: NOW }] },
    "channel hook: 400; repair the receiver or the channel's settings, then run: netq test channel hook",
  ],
  ['a channel that has just begun to fail', { failingSince: NOW - 2000 }, undefined],
  ['a channel that a replica reaches', {}, undefined],
  [
    'a master without check results',
    { name: ALERTS_DUTY },
    '10.0.0.6 evaluates the alerts, because the master failed',
  ],
  ['a master that has recovered', { name: ALERTS_DUTY, failures: [] }, undefined],
])('judges %s', async (_, changed, problem) => {
  const failures = [{ server: '10.0.0.5', problem: '503', time: NOW }]
  const duties = [{ name: 'hook', server: '10.0.0.6', cause: 'failed' as const, failures, ...changed }]
  const servers = [healthyServer('10.0.0.5', 'master'), healthyServer('10.0.0.6'), healthyServer('10.0.0.7')]
  const view = async () => ({ self: '10.0.0.5', formed: true, servers, duties })
  const request = { question: 'check-cluster', args: {} }
  const { body, exit } = await show(request, new FakeReader([agent('leaf01')]), NOW, undefined, [], view)
  expect(exit).toBe(problem ? 1 : 0)
  expect(body).toContain(problem ?? 'Failed Servers: 0')
})

it('a clock fails beyond MAX_CLOCK_SKEW_MS', async () => {
  const [at, past] = listSides('MAX_CLOCK_SKEW_MS')
  expect(at).toBe(5000)
  expect(await check({ clock: NOW + at }, 'cluster', {}, { clock: NOW })).toMatchObject({ exit: 0 })
  expect(await check({ clock: NOW + past }, 'cluster', {}, { clock: NOW })).toMatchObject({ exit: 1 })
})

it('a short-lived installed certificate passes while it can still be renewed on schedule', async () => {
  const installedCertificate = { validFrom: NOW - 4 * DAY, validUntil: NOW + 2 * DAY }
  expect(await check({ installedCertificate })).toMatchObject({ exit: 0 })
})

const room = healthyServer('').room!
const backups = { every: HOUR, since: NOW - 9 * DAY }

it.each<[string, Partial<Server>, string]>([
  ['a stale replica', { status: serverStatuses.create('stale') }, 'stale'],
  ['a lost quorum', { status: serverStatuses.create('no-quorum') }, 'no quorum'],
  ['a full disk', { room: { ...room, diskFree: 4 } }, 'disk is almost full: 4% free'],
  ['low memory', { room: { ...room, memoryUsed: 97 } }, 'memory is almost full: 3% free'],
  ['an expiring certificate', { certificateEnd: NOW + DAY }, 'certificate expires on 2026-11-24T15:00:00Z'],
  ['an expired certificate', { certificateEnd: NOW - DAY }, 'certificate expired on 2026-11-22T15:00:00Z'],
  [
    'an expiring installed certificate',
    { installedCertificate: { validFrom: NOW - 89 * DAY, validUntil: NOW + DAY } },
    'installed HTTPS certificate expires on 2026-11-24T15:00:00Z',
  ],
  [
    'an old backup',
    { backups: { ...backups, last: NOW - DAY } },
    'last backup was 1d:0h:0m:0s ago (overdue)',
  ],
  [
    'an old history backup',
    { backups: { ...backups, last: NOW, history: { last: NOW - DAY } } },
    'last history backup was 1d:0h:0m:0s ago (overdue)',
  ],
  [
    'no history backup for days',
    { backups: { ...backups, last: NOW, history: {} } },
    'no history backup has ever completed',
  ],
  [
    'a backup directory that hangs',
    { backups: { ...backups, unreadable: { directory: '/var/backup', isLasting: true } } },
    'the backup directory /var/backup does not respond',
  ],
  [
    'a backup directory that fails',
    { backups: { ...backups, unreadable: { directory: '/var/backup', failure: 'ESTALE', isLasting: true } } },
    'the backup directory /var/backup cannot be read (ESTALE)',
  ],
  ['no backup for days', { backups }, 'no backup has ever completed'],
  ['a wrong clock', { clock: NOW - 90 * SECOND }, 'clock is 1m:30s behind the master'],
])('%s fails the server', async (_, changed, reason) => {
  const { body, exit } = await check(changed, 'cluster', { json: true })
  expect(exit).toBe(1)
  expect(JSON.parse(body).failedNodes).toMatchObject([{ hostname: '10.0.0.6', reason }])
  const { body: all } = await check(changed, 'all')
  expect(all).toMatch(/^cluster +failed +3 +1 +0$/m)
})

it.each<[string, Partial<Server>, string]>([
  ['is unreachable', { status: serverStatuses.create('unreachable') }, 'server is unreachable'],
  ['reports no backup status', { backups: undefined as never }, 'backup status not reported yet'],
  [
    'has just lost its backup directory',
    { backups: { ...backups, unreadable: { directory: '/var/backup', isLasting: false } } },
    'the backup directory /var/backup does not respond',
  ],
  ['has no backup yet', { backups: { every: HOUR, since: NOW - HOUR } }, 'first backup has not run yet'],
])('reports a server that %s as unknown', async (_, changed, reason) => {
  const { body, exit } = await check(changed, 'cluster', { json: true })
  expect(exit).toBe(2)
  expect(JSON.parse(body)).toMatchObject({
    verdict: 'unknown',
    failedNodes: [],
    unknownNodes: [{ hostname: '10.0.0.6', reason }],
  })
})

it('counts the backups of the previous master after a failover', async () => {
  expect((await check({}, 'cluster', {}, { backups })).exit).toBe(1)
  expect((await check({}, 'cluster', {}, { backups: { ...backups, onMaster: true } })).exit).toBe(0)
})

it('fails for an unresponsive notifier, and does not pass a replica with cold checks', async () => {
  expect(await check({ notifierSilentSeconds: 40 })).toMatchObject({
    exit: 1,
    body: expect.stringContaining('it would not page as the master'),
  })
  expect((await check({ checksColdSeconds: 40 })).body).toContain(
    'netqd has not completed the checks for 40s',
  )
  const { body, exit } = await check({}, 'cluster', {}, { notifierSilentSeconds: 40 })
  expect(exit).toBe(1)
  expect(body).toMatch(/^10\.0\.0\.5 +notifier unresponsive for 40s: no notifications are being sent /m)
})

it.each<[string, Partial<Server>, ReturnType<typeof agent>, string[]]>([
  ['a replica', {}, agent('leaf01', {}, { unreachableServers: ['10.0.0.6'] }), ['10.0.0.6']],
  [
    'the master',
    { searchingAgents: ['leaf01', 'unknown'] },
    agent('leaf01', { seen: NOW - 20 * SECOND }),
    ['10.0.0.5'],
  ],
  [
    'the master, until just now',
    { searchingAgents: ['leaf01'] },
    agent('leaf01', { seen: NOW - SECOND }),
    [],
  ],
  [
    'a replica, and is down itself',
    {},
    agent('leaf01', { seen: NOW - HOUR }, { unreachableServers: ['10.0.0.6'] }),
    [],
  ],
])('an agent that cannot reach %s', async (_, replica, leaf, failed) => {
  const { body, exit } = await check(replica, 'cluster', { json: true }, {}, leaf)
  const reason = 'cannot be reached by the agent on leaf01: check port 6379'
  expect(JSON.parse(body).failedNodes).toMatchObject(failed.map((hostname) => ({ hostname, reason })))
  expect(exit).toBe(failed.length)
})

it('does not pass if the servers cannot be queried', async () => {
  const failingLoader = () => Promise.reject(new Error('cts-auth did not answer within 5 s'))
  const reader = new FakeReader([agent('leaf01')])
  const { body, exit, warnings } = await show(
    { question: 'check-cluster', args: {} },
    reader,
    NOW,
    undefined,
    [],
    failingLoader,
  )
  expect({ exit, codes: warnings.map(({ code }) => code) }).toEqual({ exit: 2, codes: ['servers-unknown'] })
  expect(body).toContain('Nothing to check.')
})

it('netq check all omits the servers when hosts are selected', async () => {
  const { body } = await check({ status: serverStatuses.create('stale') }, 'all', { hostnames: 'leaf01' })
  expect(body).not.toContain('cluster')
})
