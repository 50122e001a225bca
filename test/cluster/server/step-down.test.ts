import { readFileSync, writeFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { callAsAdmin } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'

// One for all: each test goes on with what the one before has left.
let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
})
afterAll(() => cluster.end())

const ALL = ['ts01', 'ts02', 'ts03']
const stepDown = (on: string) => cluster.netq(on, 'config', 'ts', 'step-down')

/** How often the Sentinel of a server reads roles, in milliseconds, by its own word. */
async function periodOf(name: string): Promise<number> {
  const said = (await callAsAdmin(cluster.getServer(name), 'sentinel', 'SENTINEL', 'DEBUG')) as string[]
  return Number(said[said.indexOf('INFO-PERIOD') + 1])
}

describe('stepping down', () => {
  test('hands over to the next in step, and the next time not to the one that has just stepped down', async () => {
    const [a, b, c] = cluster.addresses as [string, string, string]
    await cluster.load()
    const first = await stepDown('ts01')
    expect(first.out).toBe(`${a} hands over to ${b}.\n${b} is the master; ${a} may be stopped.\n`)
    expect(first.status).toBe(0)
    const again = await stepDown('ts01')
    expect(again).toMatchObject({
      out: `${a} is not the master: there is nothing to hand over.\n`,
      status: 0,
    })
    const second = await stepDown('ts02')
    expect(second.out).toBe(`${b} hands over to ${c}.\n${c} is the master; ${b} may be stopped.\n`)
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

describe('what runs with the settings of another version', () => {
  test('a Sentinel that somebody else started reads the roles as often as the others', async () => {
    expect(await periodOf('ts02')).toBe(500)
    const { services } = cluster.getServer('ts02')
    // Else cts-auth may see it gone, and end this one to start its own.
    await services.stop('cts-auth')
    await services.restart('sentinel')
    await services.start('cts-auth')
    await until('it does', async () => (await periodOf('ts02')) === 500)
  })

  test('is restarted with those of this one, one server at a time, and nothing is lost', async () => {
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
    const ends = async () => {
      const now = new Map<string, string>()
      for (const { name, services } of cluster.servers)
        for (const service of ['redis', 'sentinel'] as const)
          now.set(`${name} ${service}`, JSON.stringify(await services.running(service)))
      return [...before].filter(([key, process]) => now.get(key) === process).map(([key]) => key)
    }
    await Promise.all(cluster.servers.map(({ services }) => services.start('cts-auth')))
    await until('all but the Redis of the master are new', async () => {
      expect(await ends()).toEqual([`${master.name} redis`])
      return true
    })
    expect((await cluster.waitForAgreement(ALL)).master).toBe(master.address)
    expect((await stepDown(master.name)).status).toBe(0)
    await until('that one, too', async () => {
      expect(await ends()).toEqual([])
      return true
    })
    await cluster.waitForAgreement(ALL)
    expect(await cluster.findViolations(ALL)).toBe('')
  })
})

test('to step down is refused at once where no server could take over, and the master stays it', async () => {
  const master = await cluster.master()
  await Promise.all(cluster.servers.map((one) => (one === master ? undefined : one.kill())))
  await until('the replicas are gone', async () => {
    const { name, address } = master
    return (await cluster.showServers(name)).includes(`${address} master ${address} no writes: no replica`)
  })
  const asked = performance.now()
  const { out, status } = await stepDown(master.name)
  expect(out).toBe('No replica is in step with this server, so none can take over. Nothing was changed.\n')
  expect(status).toBe(1)
  expect(performance.now() - asked).toBeLessThan(5000)
})
