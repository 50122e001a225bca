import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { createLabAgent } from '../../../lab/cluster/synthetic-agent.ts'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import type { ValidationResult } from '../../../src/protocol/alerts/validation-result.ts'
import { type ScheduledValidation, withBuiltinValidations } from '../../../src/settings/validations/schema.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import type { Row } from '../../../src/tables/core/table.ts'
import { ntpTable } from '../../../src/tables/host/ntp.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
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

/** Shorter than the CLI allows, so the test writes the validation to Redis directly. */
const EVERY = 3000
const watch: ScheduledValidation = {
  name: 'watch',
  check: 'ntp',
  args: {},
  by: 'alice on 10.0.0.5',
  created: 1,
  every: EVERY,
}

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

const validationMessages = () =>
  receiver.events
    .filter(({ type }) => type === 'Validation')
    .map(({ message }) => message.split(':').slice(1, 3))

test('a scheduled check survives a failover and notifies once on failure and once on recovery', async () => {
  await cluster.form()
  await addWebhook()
  startNode()
  const add = ['add', 'validation', 'peering', 'type', 'bgp', 'every', '5m']
  expect(await cluster.netq('ts02', ...add)).toMatchObject({
    status: 0,
    out: 'Added validation peering: the master runs check bgp every 5m and sends an event when it fails or recovers. To see the results: netq show validation peering\n',
  })
  await expect
    .poll(async () => (await cluster.netq('ts03', 'config', 'ts', 'show', 'validation')).out)
    .toMatch(/^peering +bgp +5m /m)

  const [master] = cluster.servers
  const { prefix } = readSecrets(master!.paths)!
  const { control, log } = buildStoreKeys(prefix)
  const validations = control('validations')
  await callAsAdmin(master!, 'redis', 'HSET', validations, 'watch', JSON.stringify(watch))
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
      expect((await cluster.netq(name, 'show', 'notifications')).out).toMatch(
        / hook +default +sent .*VALIDATION: watch/,
      )
    return true
  })
  await master!.kill()
  const later = await shows('ts02', 'failed', Number(failing.time))
  expect(later.failingSince).toBe(failing.failingSince)
  expect(await shows('ts03', 'failed', Number(failing.time))).toMatchObject({ failed: 1 })
  inSync(true)
  await shows('ts03', 'passed')
  await until('the recovery is reported', () => validationMessages().length > 1)
  expect(validationMessages()).toEqual([
    [' watch', ' failed for 1 of 1, first leaf01 chrony'],
    [' watch', ' passed again'],
  ])

  // No schedule slot ran twice.
  const entries = (await callAsAdmin(cluster.getServer('ts02'), 'redis', 'XRANGE', log, '-', '+')) as [
    string,
    string[],
  ][]
  const slots = entries.flatMap(([, fields]) => {
    const [, row] = /^P\tcluster\tvalidation watch\t(.*)$/.exec(fields[fields.indexOf('d') + 1]!) ?? []
    return row ? [Math.floor(((JSON.parse(row) as ValidationResult).at - watch.created) / EVERY)] : []
  })
  expect(slots.length).toBeGreaterThan(3)
  expect(new Set(slots).size).toBe(slots.length)
})

test('built-in validations run without notifications, and each server checks its peers', async () => {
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

  // Backdate the promotion, so that the hourly validations are due.
  const [master] = cluster.servers
  const { cluster: state } = buildStoreKeys(readSecrets(master!.paths)!.prefix)
  await callAsAdmin(master!, 'redis', 'HSET', state, 'writable-since', '1')
  await until('all validations have run', async () => {
    const { out } = await cluster.netq('ts02', 'show', 'validation', 'json')
    const { validation } = JSON.parse(out) as { validation: { time: number | null; first: string | null }[] }
    const open = validation.filter(({ time }) => time === null)
    if (open.length > 0 || validation.length < withBuiltinValidations([]).length) throw new Error(out)
    // No check failed because of an invalid request.
    return validation.every(({ first }) => !/argument|question/.test(first ?? ''))
  })
  const { out } = await cluster.netq('ts02', 'show', 'validation', 'upkeep')
  expect(out).toMatch(/^upkeep +cluster +unknown .* first backup has not run yet$/m)
  expect((await cluster.netq('ts02', 'show', 'trace', 'summary')).out).toMatch(
    /-\nweb +trace +unknown .*leaf01.*\n$/,
  )
  expect(await cluster.netq('ts02', 'del', 'trace', 'web')).toMatchObject({ status: 0 })
  expect(validationMessages()).toEqual([])
})
