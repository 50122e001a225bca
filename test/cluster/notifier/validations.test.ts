import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { expectSuccess } from '../../../lab/cluster/form.ts'
import { createLabAgent } from '../../../lab/cluster/synthetic-agent.ts'
import { withBuiltinValidations } from '../../../src/settings/validations/schema.ts'
import type { Row, Table } from '../../../src/tables/core/table.ts'
import { ntpTable } from '../../../src/tables/host/ntp.ts'
import { sensorsTable } from '../../../src/tables/host/sensors.ts'
import { runOn } from '../../support/backups.ts'
import { hangDirectory } from '../../support/hanging-share.ts'
import { NotifyingCluster } from '../../support/notifier/notifying-cluster.ts'
import { SECRET, WebhookReceiver } from '../../support/receiver.ts'
import { until } from '../../support/until.ts'

/** The host whose sensor fails. The validation does not cover it. */
const SENSOR_HOST = 'spine01'

let cluster: NotifyingCluster
let receiver: WebhookReceiver

async function startCluster(): Promise<void> {
  cluster = new NotifyingCluster()
  receiver = cluster.receiver
  for (const server of cluster.servers) server.startsNetqdOnDemand = false
  await cluster.form()
  await cluster.addWebhook('ts02')
}

/** Runs an agent that reports only one row, until the test ends. Returns a function that changes the row. */
function startNode(host: string, table: Table, row: Row): (changes: Row) => void {
  let readAll = () => {}
  const node = createLabAgent({
    host,
    root: join(cluster.folder, 'agents', host),
    heartbeatMs: 1000,
    observer: {},
    servers: cluster.addresses,
    createSource: ({ onRows }) => {
      readAll = () =>
        onRows(table, [Object.fromEntries(table.fields.map((field) => [field, row[field] ?? null]))])
      return { readAll, start: readAll, stop: async () => {} }
    },
  })
  node.start()
  onTestFinished(() => node.stop())
  return (changes) => {
    row = { ...row, ...changes }
    readAll()
  }
}

const run = (line: string) => expectSuccess(cluster.netq('ts02', ...line.split(' ')))

/** Waits until `netq show validation watch` on this server has the verdict, and returns the result. */
async function shows(name: string, verdict: string, after = 0): Promise<Record<string, unknown>> {
  let found: Record<string, unknown> = {}
  await until(`watch is shown as ${verdict} on ${name}`, async () => {
    const { out, err } = await cluster.netq(name, 'show', 'validation', 'watch', 'json')
    found = JSON.parse(out).validation[0]
    if (found.verdict !== verdict || !(Number(found.time) > after)) throw new Error(out + err)
    return true
  })
  return found
}

/** The validation events that the receiver got, and all alerts but that of the check of the sensors. */
const listFaults = () =>
  receiver.events.flatMap(({ type, hostname, recovers }) =>
    (type === 'Alert' && hostname !== SENSOR_HOST) || type === 'Validation'
      ? `${type} ${recovers ? 'ends' : 'begins'}`
      : [],
  )

/** Makes a validation fail. Returns the part of its test after the failover. */
async function failValidation(): Promise<() => Promise<void>> {
  const report = startNode('leaf01', ntpTable, { ntpSync: 'yes', ntpApp: 'chrony' })
  const add = 'add validation watch type ntp every 5m hostnames leaf*'.split(' ')
  expect(await cluster.netq('ts02', ...add)).toMatchObject({
    status: 0,
    out: 'Added validation watch: it shows check ntp, which runs continuously, with a row of history for every 5m. To see the results: netq show validation watch\n',
  })
  expect(await shows('ts02', 'passed')).toMatchObject({
    judged: 1,
    failed: 0,
    unknown: 0,
    failingSince: null,
  })

  report({ ntpSync: 'no' })
  const failing = await shows('ts02', 'failed')
  expect(failing).toMatchObject({ judged: 1, failed: 1, first: 'leaf01 chrony: the clock is not in sync' })
  // Wait for the record to replicate, or the next master would notify again.
  await until('the notification is recorded on the replicas', async () => {
    for (const name of ['ts02', 'ts03'])
      expect((await cluster.netq(name, 'show', 'notifications')).out).toMatch(
        / hook +default +sent .*ALERT.*leaf01/,
      )
    return true
  })
  return async () => {
    const later = await shows('ts02', 'failed', Date.now() / 1000)
    expect(later.failingSince).toBe(failing.failingSince)
    report({ ntpSync: 'yes' })
    await shows('ts03', 'passed')
    await until('the recovery is reported', () => listFaults().length > 1)
    expect(listFaults()).toEqual(['Alert begins', 'Alert ends'])
  }
}

/** Breaches a threshold that has its own channel. Returns what its test does after the failover. */
async function breachThreshold(): Promise<() => Promise<void>> {
  const chosen = new WebhookReceiver()
  await chosen.start()
  onTestFinished(() => chosen.stop())
  // A rule reaches the channel that it names, whatever that channel's severity.
  const channel = ['webhook', 'chosen', 'url', chosen.url, 'secret', SECRET, 'severity', 'CRITICAL']
  await expectSuccess(cluster.netq('ts02', 'add', 'channel', ...channel))
  const report = startNode(SENSOR_HOST, sensorsTable, { type: 'psu', name: 'psu1', state: 'bad' })
  await run('add tca event_id TCA_SENSOR_STATE severity error channel chosen')

  const listAlerts = ({ events }: WebhookReceiver) =>
    events.filter(({ message }) => message.includes('sensor state became bad'))
  await until('the alert is sent', () => listAlerts(chosen).length > 0)
  await until('the notification is recorded on the replicas', async () =>
    / chosen .*sensor state became/.test(await run('show notifications')),
  )
  return async () => {
    await until('the new master has the rule and its data', async () => {
      await run('add tca tca_id TCA_SENSOR_STATE_1 scope spine*')
      return /TCA_SENSOR_STATE_1 .* 1 sensor/.test(await run('show tca'))
    })
    expect(await run('show alerts')).toMatch(/firing .*sensor state became bad/)
    report({ state: 'ok' })
    await until('the resolution is sent', () => listAlerts(chosen).length > 1)
    expect(listAlerts(chosen).map(({ severity }) => severity)).toEqual(['ERROR', 'INFO'])
    expect(listAlerts(receiver)).toEqual([])
  }
}

describe('on one cluster', () => {
  beforeAll(startCluster)
  afterAll(() => cluster.end())

  test('built-in validations have results without notifications, and each server checks its peers', async () => {
    for (const { name } of cluster.servers)
      await until(`${name} checks all three servers`, async () => {
        const { out } = await cluster.netq(name, 'check', 'cluster', 'include', '0,2,4', 'json')
        const { verdict, summary } = JSON.parse(out)
        expect([verdict, summary.totalServerCount], out).toEqual(['passed', 3])
        return true
      })

    const addTrace = 'add trace name web 10.0.0.5 from leaf01 interval 5m'.split(' ')
    expect(await cluster.netq('ts02', ...addTrace)).toMatchObject({ status: 0 })
    await until('all validations have a result', async () => {
      const { out } = await cluster.netq('ts02', 'show', 'validation', 'json')
      const { validation } = JSON.parse(out) as { validation: { time: number | null }[] }
      expect(
        validation.filter(({ time }) => time !== null),
        out,
      ).toHaveLength(withBuiltinValidations([]).length + 1)
      expect((await cluster.netq('ts02', 'show', 'validation', 'upkeep')).out).toMatch(
        /^upkeep +cluster +unknown .* first backup has not run yet$/m,
      )
      expect((await cluster.netq('ts02', 'show', 'trace', 'summary')).out).toMatch(
        /-\nweb +trace +unknown .*leaf01.*\n$/,
      )
      return true
    })
    expect(await cluster.netq('ts02', 'del', 'trace', 'web')).toMatchObject({ status: 0 })
    expect(listFaults()).toEqual([])
  })

  // Side by side, because an alert waits 10 s before it fires, and again before it resolves.
  test('a validation and a threshold each notify once, and once when they resolve after a failover', async () => {
    const remainders = await Promise.all([failValidation(), breachThreshold()])
    await cluster.servers[0]!.kill()
    await Promise.all(remainders.map((finish) => finish()))
  })
})

test('a backup directory that hangs on every server costs the backups and one alert', async () => {
  onTestFinished(() => cluster.end())
  await startCluster()
  const { paths } = cluster.getServer('ts02')
  const uncoverAll = cluster.servers.map((server) => hangDirectory(server.paths.olderBackups))
  const hanging = `the backup directory ${paths.olderBackups} does not respond`
  const scheduled = runOn(cluster.getServer('ts02'), 'cts-backup', '--due')
  // A start reads the directory at once, which also spares the wait for the next poll.
  for (const { services } of cluster.servers) {
    await services.stop('cts-auth')
    await services.start('cts-auth')
    await cluster.waitForAgreement(cluster.servers.map(({ name }) => name))
  }
  const commands = ['show backups', 'backup', 'restore a.gz yes']
  const runTs = (command: string) => cluster.netq('ts02', 'config', 'ts', ...command.split(' '))
  for (const { out, err, status } of await Promise.all(commands.map(runTs))) {
    expect(out + err).toContain(`${hanging}. Nothing was changed.`)
    expect(status).not.toBe(0)
  }
  expect(await cluster.netq('ts02', 'add', 'api-token', 'meanwhile')).toMatchObject({ status: 0 })
  expect(await scheduled).toMatchObject({ status: 1, err: expect.stringContaining(hanging) })
  await until(
    'the alert has all servers',
    async () => {
      const { out } = await cluster.netq('ts01', 'show', 'alerts', 'json')
      return listFaults().length > 0 && cluster.addresses.every((address) => out.includes(`"${address}"`))
    },
    180_000,
  )
  const [page] = receiver.events.filter(({ type }) => type === 'Alert')
  expect(page?.message).toMatch(/the backup directory \S+\/var\/backup does not respond/)

  for (const uncover of uncoverAll) uncover()
  // Until its first backup, a server's backups are unknown, which resolves nothing.
  for (const { name } of cluster.servers)
    await until(
      'a backup succeeds',
      async () => (await cluster.netq(name, 'config', 'ts', 'backup')).status === 0,
    )
  await until('the recovery is reported', () => listFaults().length > 1, 120_000)
  expect(listFaults()).toEqual(['Alert begins', 'Alert ends'])

  // The heartbeats stop with cts-auth, but not the writes. The wait exceeds the alarm's delay and two polls.
  const daemons = await Promise.all(cluster.servers.map(({ services }) => services.running('cts-auth')))
  for (const daemon of daemons) process.kill(daemon!.pid, 'SIGSTOP')
  await delay(32_000)
  for (const daemon of daemons) process.kill(daemon!.pid, 'SIGCONT')
  expect(receiver.events.filter(({ message }) => /writes have stopped/.test(message))).toEqual([])
  expect(receiver.events.some(({ id }) => /^heartbeat-\d+$/.test(id))).toBe(true)
}, 500_000)
