import { readFileSync, writeFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { VERSION } from '../../../src/base/version.ts'
import { callAsAdmin, waitForAofFlush } from '../../support/admin.ts'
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
const ts = (on: string, ...args: string[]) => cluster.netq(on, 'config', 'ts', ...args)

describe('netq config ts', () => {
  test('add server dry-run prints the plan and changes nothing', async () => {
    const [a, b, c] = cluster.addresses as [string, string, string]
    const { out, status } = await ts('ts01', 'add', 'server', b, a, c, 'dry-run')
    expect(out.split('\n')).toEqual([
      `The current master is ${a}; the new master will be ${b}.`,
      `${b} is reachable and runs version ${VERSION}.`,
      `${c} is reachable and runs version ${VERSION}.`,
      'This was a dry run: nothing was changed.',
      '',
    ])
    expect(status).toBe(0)
    await until('nothing has changed', async () => {
      return (await cluster.showServers('ts01'))[0] === `${a} master ${a} ok`
    })
  })

  test('show server config compares the configured and actual state', async () => {
    const [a, b] = cluster.addresses as [string, string, string]
    // The activity changes from poll to poll, so wait for the steady state.
    await until('ts02 is an idle replica', async () => {
      const { out } = await ts('ts02', 'show', 'server', 'config')
      expect(out).toMatch(/^Server +Configured +Generation +Actual +Sentinel +Doing\n/)
      expect(out).toMatch(new RegExp(`\n${b} .* 1 +replica of ${a} +watches ${a} +replicating from ${a}`))
      return true
    })
  })

  test('show history records a full stop even if the master stays the same', async () => {
    const [a] = cluster.addresses as [string, string, string]
    const [master, ...replicas] = cluster.servers
    await Promise.all(replicas.map((server) => server.kill()))
    // Flush first, or a replica with newer data would rightly win the election.
    await waitForAofFlush(master!)
    await master!.kill()
    await Promise.all(cluster.servers.map((server) => server.start()))
    await until('the stop is in the history, once', async () => {
      const { changes } = JSON.parse((await ts('ts02', 'show', 'history', 'json')).out) as {
        changes: { from: string; to: string; why: string; stopSeconds: number | null }[]
      }
      expect(changes.map(({ from, to, why }) => [from, to, why])).toEqual([
        [a, a, 'election after a full stop'],
        ['', a, 'started as a single server'],
      ])
      return changes[0]!.stopSeconds! > 0
    })
    await cluster.waitUntilHealthy('ts01')
  })

  test('reset-cluster prints its plan, requires confirmation, and rebuilds the Sentinels without touching data', async () => {
    const [a] = cluster.addresses
    await cluster.load()
    const plan = await ts('ts02', 'reset-cluster')
    expect(plan.out).toContain(`${a} remains the master; no data is modified.`)
    expect(plan.err).toBe('Nothing was changed. To confirm, run the command again with `yes` at the end.\n')
    expect(plan.status).toBe(1)
    const { out, status } = await ts('ts02', 'reset-cluster', 'yes')
    expect(out).toContain('The cluster has been reset.')
    expect(status).toBe(0)
    await cluster.waitUntilHealthy('ts01')
    expect(await cluster.findViolations(ALL)).toBe('')
  })

  test('the master reports a write outage without replicas, and loses nothing once one returns', async () => {
    const [a] = cluster.addresses
    await cluster.load()
    await Promise.all([cluster.getServer('ts02').kill(), cluster.getServer('ts03').kill()])
    await until(
      'show server reports the outage',
      async () => (await cluster.showServers('ts01'))[0] === `${a} master ${a} no writes: no replica`,
    )
    await until('agents are Waiting, not Rotten', async () => {
      const { out } = await cluster.netq('ts01', 'show', 'agents')
      return /load1 +Waiting/.test(out) && !/Rotten/.test(out)
    })
    await until('show history warns about the outage', async () =>
      (await ts('ts01', 'show', 'history')).err.startsWith('NO WRITES: '),
    )
    await until('the JSON output has the warning', async () => {
      const { notes } = JSON.parse((await ts('ts01', 'show', 'history', 'json')).out)
      expect(notes).toMatchObject([{ code: 'no-writes' }])
      return true
    })
    for (const setting of [
      ['set', 'limit', 'rows', '100000'],
      ['set', 'enrollment', 'token'],
      ['add', 'api-token', 'x'],
      ['add', 'notifier', 'loglevel', 'debug'],
    ]) {
      expect(await cluster.netq('ts01', ...setting)).toMatchObject({
        out: '',
        err: 'The master is not accepting writes: no replica is connected. Nothing was changed. For details: netq config ts check\n',
        status: 2,
      })
    }
    await cluster.getServer('ts02').start()
    await until('writes resume', async () => (await cluster.showServers('ts01'))[0] === `${a} master ${a} ok`)
    await cluster.getServer('ts03').start()
    await cluster.waitUntilHealthy('ts01')
    expect(await cluster.findViolations(ALL)).toBe('')
  })

  test('show history lists every change of master with its cause and write gap', async () => {
    const begun = Date.now() / 1000
    const [a, b, c] = cluster.addresses as [string, string, string]
    await cluster.load()
    await cluster.addServers('ts01', [b, a, c])
    // The new master records the change after its promotion. Wait for it to replicate before the kill.
    for (const name of ['ts01', 'ts03']) {
      await until(`${name} has the switchover in its history`, async () => {
        const { changes } = JSON.parse((await ts(name, 'show', 'history', 'json')).out)
        return changes[0].to === b
      })
    }
    await cluster.getServer('ts02').kill()
    await until('another server is the master', async () =>
      (await cluster.showServers('ts01')).some((l) => / master .* ok$/.test(l)),
    )
    await until('the changes are in the history', async () => {
      const { changes } = JSON.parse((await ts('ts03', 'show', 'history', 'json')).out) as {
        changes: {
          from: string
          to: string
          why: string
          time: number
          gapSeconds: number | null
          stopSeconds: number | null
        }[]
      }
      const [crash, switchover] = changes
      expect(changes.at(-1)).toMatchObject({ from: '', to: a, why: 'started as a single server' })
      expect(switchover).toMatchObject({ from: a, to: b, why: 'switchover' })
      expect(crash).toMatchObject({ from: b, why: 'failover: the master was lost' })
      // The values are in seconds and within the duration of this test.
      for (const { gapSeconds, stopSeconds, time } of [switchover!, crash!]) {
        expect(gapSeconds ?? stopSeconds).toBeGreaterThan(0)
        expect(gapSeconds ?? stopSeconds).toBeLessThan(Date.now() / 1000 - begun + 2)
        expect(time).toBeGreaterThan(begun - 2)
        expect(time).toBeLessThan(Date.now() / 1000 + 2)
      }
      return true
    })
    await cluster.getServer('ts02').start()
    await until('a server that was down has it, too', async () => {
      const { out } = await ts('ts02', 'show', 'history')
      return /^When \(UTC\) +From +To +Why +Epoch +Write Gap +Batches Sent Again\n/.test(out)
    })
  })

  test('del server leaves the master standalone with all data, and the cluster can be formed again', async () => {
    const [a, b] = cluster.addresses as [string, string, string]
    await cluster.waitUntilHealthy('ts01')
    expect((await cluster.addServers('ts01')).status).toBe(0)
    await cluster.load()
    expect((await ts('ts02', 'del', 'server')).status).toBe(1)
    await until('nothing has changed', async () => {
      return (await cluster.showServers('ts02'))[0] === `${a} master ${a} ok`
    })
    const { out, status } = await ts('ts02', 'del', 'server', 'yes')
    expect(out).toContain('HA mode is off.')
    expect(status).toBe(0)
    await until('both servers are standalone', async () => {
      expect(await cluster.showServers('ts01')).toEqual([`${a} master ${a} ok`])
      expect(await cluster.showServers('ts02')).toEqual([`${b} master ${b} ok`])
      return true
    })
    expect(await cluster.findViolations(['ts01'])).toBe('')
    for (const name of ALL) expect((await cluster.addServers(name)).status).toBe(0)
    await cluster.waitUntilHealthy('ts03')
    expect(await cluster.findViolations(ALL)).toBe('')
  })
})

const stepDown = (on: string) => ts(on, 'step-down')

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
      const { out } = await ts('ts01', 'show', 'history', 'json')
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
