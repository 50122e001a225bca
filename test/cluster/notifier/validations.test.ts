import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { createLabAgent } from '../../../lab/cluster/synthetic-agent.ts'
import { withBuiltinValidations } from '../../../src/settings/validations/schema.ts'
import type { Row } from '../../../src/tables/core/table.ts'
import { ntpTable } from '../../../src/tables/host/ntp.ts'
import { runOn } from '../../support/backups.ts'
import { TestCluster } from '../../support/cluster.ts'
import { hangDirectory } from '../../support/hanging-share.ts'
import { SECRET, WebhookReceiver } from '../../support/receiver.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
let receiver: WebhookReceiver
let node: ReturnType<typeof createLabAgent> | undefined
/** Sets the NTP sync state that leaf01's agent reports. */
let inSync: (is: boolean) => void

beforeEach(async () => {
  cluster = new TestCluster()
  for (const server of cluster.servers) {
    server.extras = ['netq-notifier']
    server.startsNetqdOnDemand = false
  }
  receiver = new WebhookReceiver()
  await receiver.start()
})
afterEach(async () => {
  await node?.stop()
  await cluster.end()
  await receiver.stop()
})

/** Starts an agent that reports only the NTP table. */
function startNode(): void {
  node = createLabAgent({
    host: 'leaf01',
    root: join(cluster.folder, 'agents', 'leaf01'),
    heartbeatMs: 1000,
    observer: {},
    servers: cluster.addresses.slice(0, 3),
    createSource: ({ onRows }) => {
      let ntpSync = 'yes'
      const readAll = () => {
        const known: Row = { ntpSync, ntpApp: 'chrony' }
        onRows(ntpTable, [Object.fromEntries(ntpTable.fields.map((field) => [field, known[field] ?? null]))])
      }
      inSync = (is) => {
        ntpSync = is ? 'yes' : 'no'
        readAll()
      }
      return { readAll, start: readAll, stop: async () => {} }
    },
  })
  node.start()
}

async function addWebhook(): Promise<void> {
  const hook = ['add', 'channel', 'webhook', 'hook', 'url', receiver.url, 'secret', SECRET]
  expect(await cluster.netq('ts02', ...hook)).toMatchObject({ status: 0 })
}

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

/** The alerts and the validation events that the receiver got. */
const listFaults = () =>
  receiver.events.flatMap(({ type, recovers }) =>
    type === 'Alert' || type === 'Validation' ? `${type} ${recovers ? 'ends' : 'begins'}` : [],
  )

test('a validation keeps its failure across a failover, and only the alert is sent', async () => {
  await cluster.form()
  await addWebhook()
  startNode()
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

  inSync(false)
  const failing = await shows('ts02', 'failed')
  expect(failing).toMatchObject({ judged: 1, failed: 1, first: 'leaf01 chrony: the clock is not in sync' })
  // Wait for the record to replicate, or the next master would notify again.
  await until('the notification is recorded on the replicas', async () => {
    for (const name of ['ts02', 'ts03'])
      expect((await cluster.netq(name, 'show', 'notifications')).out).toMatch(/ hook +default +sent .*ALERT/)
    return true
  })
  await cluster.servers[0]!.kill()
  const later = await shows('ts02', 'failed', Date.now() / 1000)
  expect(later.failingSince).toBe(failing.failingSince)
  inSync(true)
  await shows('ts03', 'passed')
  await until('the recovery is reported', () => listFaults().length > 1)
  expect(listFaults()).toEqual(['Alert begins', 'Alert ends'])
})

test('built-in validations have results without notifications, and each server checks its peers', async () => {
  await cluster.form()
  await addWebhook()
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

test('a backup directory that hangs on every server costs the backups and one alert', async () => {
  await cluster.form()
  await addWebhook()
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
  const run = (command: string) => cluster.netq('ts02', 'config', 'ts', ...command.split(' '))
  for (const { out, err, status } of await Promise.all(commands.map(run))) {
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
