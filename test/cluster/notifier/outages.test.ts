import { setTimeout as delay } from 'node:timers/promises'
import { expect, type TestContext, test } from 'vitest'
import { readNotifierStatus } from '../../../src/notifier/status-file.ts'
import { NotifyingCluster } from '../../support/notifier/notifying-cluster.ts'
import { until } from '../../support/until.ts'

/* These tests mostly wait for the delays of the alarms, so they run side by side, the longest first. */

let lastStart: Promise<unknown> = Promise.resolve()

/** Starts one cluster at a time, because each takes a whole core while it forms. */
function startCluster({ onTestFinished }: TestContext): Promise<NotifyingCluster> {
  const cluster = new NotifyingCluster()
  onTestFinished(() => cluster.end())
  const start = lastStart.then(async () => {
    await cluster.form()
    await cluster.addWebhook('ts01')
    return cluster
  })
  lastStart = start.catch(() => {})
  return start
}

test.concurrent("reports that the master's cts-auth is down, but not its restart", async (context) => {
  const cluster = await startCluster(context)
  await cluster.waitForBaseline()
  const { services } = cluster.getServer('ts01')
  const listAlarms = () => cluster.receiver.events.filter(({ id }) => /^(heartbeat|writes)-/.test(id))
  await services.stop('cts-auth')
  await services.start('cts-auth')
  // Longer than a stale heartbeat, the alarm's delay and a poll.
  await delay(25_000)
  expect(listAlarms()).toEqual([])
  await services.stop('cts-auth')
  await cluster.waitForEvent('the outage is reported', /not evaluated: the master's cts-auth is down/)
  // After a shorter outage, the recovery waits for 5 minutes.
  await delay(65_000)
  await services.start('cts-auth')
  await cluster.waitForEvent('the recovery is reported', /^CLUSTER: the master's cts-auth works again/)
  const ids = [...new Set(listAlarms().map(({ id }) => id))]
  expect(ids).toEqual([expect.stringMatching(/^heartbeat-\d+$/), `${ids[0]}-end`])
})

test.concurrent('reports a write outage and its recovery once from the master', async (context) => {
  const cluster = await startCluster(context)
  await cluster.waitForBaseline()
  await cluster.getServer('ts02').kill()
  await cluster.getServer('ts03').kill()
  await cluster.waitForEvent('the outage is reported', /^CLUSTER: writes have stopped/)
  // After a shorter outage, the recovery waits for 5 minutes.
  await delay(60_000)
  await cluster.getServer('ts02').start()
  await cluster.waitForEvent('the recovery is reported', /^CLUSTER: writes are taken again/)
  expect(cluster.receiver.events.filter(({ message }) => /writes have stopped/.test(message))).toHaveLength(1)
  await cluster.expectOutageRecordedOnce(['ts01', 'ts02'], 'hook')
  await cluster.waitForEvent(
    'the lost server is reported',
    /^CLUSTER: replica \S+: status changed from ok to unreachable/,
  )
})

test.concurrent('a server without cts-auth and Redis reports an outage only once the others stop writing', async (context) => {
  const cluster = await startCluster(context)
  const { paths, services } = cluster.getServer('ts03')
  await until('the notifier knows the receiver', () => 'hook' in (readNotifierStatus(paths)?.lanes ?? {}))
  for (const name of ['cts-auth', 'redis'] as const) await services.stop(name)
  // Longer than the alarm's delay and a poll.
  await delay(19_000)
  expect(cluster.receiver.events.filter(({ message }) => /writes have stopped/.test(message))).toEqual([])
  await Promise.all(['ts01', 'ts02'].map((name) => cluster.getServer(name).kill()))
  await cluster.waitForEvent(
    'the outage is reported',
    /^CLUSTER: writes have stopped: no master can be found/,
  )
})
