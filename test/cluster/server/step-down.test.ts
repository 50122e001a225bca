import { readFileSync, writeFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { callAsAdmin } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'

// The tests share one cluster and run in order.
let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
})
afterAll(() => cluster.end())

const ALL = ['ts01', 'ts02', 'ts03']
const stepDown = (on: string) => cluster.netq(on, 'config', 'ts', 'step-down')

/** Returns the interval at which a server's Sentinel polls roles, in milliseconds. */
async function readInfoPeriod(name: string): Promise<number> {
  const reply = (await callAsAdmin(cluster.getServer(name), 'sentinel', 'SENTINEL', 'DEBUG')) as string[]
  return Number(reply[reply.indexOf('INFO-PERIOD') + 1])
}

describe('stepping down', () => {
  test('switches over to the next in-sync replica, skipping one that has just stepped down', async () => {
    const [a, b, c] = cluster.addresses as [string, string, string]
    await cluster.load()
    const first = await stepDown('ts01')
    expect(first.out).toBe(
      `Switching over from ${a} to ${b}.\n${b} is the master; ${a} can now be stopped.\n`,
    )
    expect(first.status).toBe(0)
    const again = await stepDown('ts01')
    expect(again).toMatchObject({
      out: `${a} is not the master, so no switchover is needed.\n`,
      status: 0,
    })
    const second = await stepDown('ts02')
    expect(second.out).toBe(
      `Switching over from ${b} to ${c}.\n${c} is the master; ${b} can now be stopped.\n`,
    )
    const { master, order } = await cluster.waitForAgreement(ALL)
    expect([master, order]).toEqual([c, [a, b, c].join(' ')])
    await until('both are in the history of a replica', async () => {
      const { out } = await cluster.netq('ts01', 'config', 'ts', 'show', 'history', 'json')
      const { changes } = JSON.parse(out) as { changes: { why: string }[] }
      expect(changes.slice(0, 2).map(({ why }) => why)).toEqual(['switchover', 'switchover'])
      return true
    })
    expect(await cluster.findViolations(ALL)).toBe('')
  })
})

describe('a process with an outdated configuration', () => {
  test('a Sentinel that cts-auth did not start gets the fast polling interval', async () => {
    expect(await readInfoPeriod('ts02')).toBe(1000)
    const { services } = cluster.getServer('ts02')
    // Otherwise cts-auth could notice the restart and replace this Sentinel with its own.
    await services.stop('cts-auth')
    await services.restart('sentinel')
    await services.start('cts-auth')
    await until('the interval is restored', async () => (await readInfoPeriod('ts02')) === 1000)
  })

  test('is restarted one server at a time, without losing data', async () => {
    const master = await cluster.master()
    await cluster.load()
    const before = new Map<string, string>()
    for (const { name, paths, services } of cluster.servers) {
      for (const service of ['redis', 'sentinel'] as const)
        before.set(`${name} ${service}`, JSON.stringify(await services.running(service)))
      await services.stop('cts-auth')
      for (const path of [paths.redisConfig, paths.sentinelConfig])
        writeFileSync(path, readFileSync(path, 'utf8').replace(/^# settings .*$/m, '# settings 0'))
    }
    const listNotRestarted = async () => {
      const current = new Map<string, string>()
      for (const { name, services } of cluster.servers)
        for (const service of ['redis', 'sentinel'] as const)
          current.set(`${name} ${service}`, JSON.stringify(await services.running(service)))
      return [...before].filter(([key, process]) => current.get(key) === process).map(([key]) => key)
    }
    await Promise.all(cluster.servers.map(({ services }) => services.start('cts-auth')))
    await until("everything but the master's Redis has restarted", async () => {
      expect(await listNotRestarted()).toEqual([`${master.name} redis`])
      return true
    })
    expect((await cluster.waitForAgreement(ALL)).master).toBe(master.address)
    expect((await stepDown(master.name)).status).toBe(0)
    await until("the former master's Redis has restarted", async () => {
      expect(await listNotRestarted()).toEqual([])
      return true
    })
    await cluster.waitForAgreement(ALL)
    expect(await cluster.findViolations(ALL)).toBe('')
  })
})

test('step-down fails immediately if no replica can take over', async () => {
  const master = await cluster.master()
  await Promise.all(cluster.servers.map((server) => (server === master ? undefined : server.kill())))
  await until('the replicas are gone', async () => {
    const { name, address } = master
    return (await cluster.showServers(name)).includes(`${address} master ${address} no writes: no replica`)
  })
  const startedAt = performance.now()
  const { out, status } = await stepDown(master.name)
  expect(out).toBe('Cannot step down: no replica is in sync with this server. Nothing was changed.\n')
  expect(status).toBe(1)
  expect(performance.now() - startedAt).toBeLessThan(5000)
})
