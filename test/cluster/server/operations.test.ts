import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { VERSION } from '../../../src/version.ts'
import { waitForAofFlush } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'

// One for all: each test goes on with what the one before has left.
let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
})
afterAll(() => cluster.end())

const ts = (on: string, ...words: string[]) => cluster.netq(on, 'config', 'ts', ...words)

describe('netq config ts', () => {
  test('add server dry-run says what would be done, and does nothing', async () => {
    const [a, b, c] = cluster.addresses as [string, string, string]
    const { out, status } = await ts('ts01', 'add', 'server', b, a, c, 'dry-run')
    expect(out.split('\n')).toEqual([
      `${a} is the master now; ${b} is to be the master.`,
      `${b} is reachable and has version ${VERSION}.`,
      `${c} is reachable and has version ${VERSION}.`,
      'This was a dry run: nothing was changed.',
      '',
    ])
    expect(status).toBe(0)
    await until('nothing has changed', async () => {
      return (await cluster.showServers('ts01'))[0] === `${a} master ${a} ok`
    })
  })

  test('show server config shows what was configured against what is', async () => {
    const [a, b] = cluster.addresses as [string, string, string]
    // What a server does changes from moment to moment; what it comes to is what it is.
    await until('ts02 does nothing but follow the master', async () => {
      const { out } = await ts('ts02', 'show', 'server', 'config')
      expect(out).toMatch(/^Server +Configured +Generation +Actual +Sentinel +Doing\n/)
      expect(out).toMatch(new RegExp(`\n${b} .* 1 +replica of ${a} +watches ${a} +a replica of ${a}`))
      return true
    })
  })

  test('show history has a stop of all, after which the same server is the master', async () => {
    const [a] = cluster.addresses as [string, string, string]
    const [master, ...replicas] = cluster.servers
    await Promise.all(replicas.map((server) => server.kill()))
    // A replica that has more is rightly elected.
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

  test('reset-cluster says what it would do, asks, and makes damaged Sentinels new without touching data', async () => {
    const [a] = cluster.addresses
    await cluster.load()
    const asked = await ts('ts02', 'reset-cluster')
    expect(asked.out).toContain(`${a} is the master and stays it; no data are touched.`)
    expect(asked.err).toBe('Nothing was changed. To do it, add the word: yes\n')
    expect(asked.status).toBe(1)
    const { out, status } = await ts('ts02', 'reset-cluster', 'yes')
    expect(out).toContain('The cluster is reset.')
    expect(status).toBe(0)
    await cluster.waitUntilHealthy('ts01')
    expect(await cluster.findViolations(['ts01', 'ts02', 'ts03'])).toBe('')
  })

  test('with both replicas gone the master takes no writes and says so; with one back everything arrives', async () => {
    const [a] = cluster.addresses
    await cluster.load()
    await Promise.all([cluster.getServer('ts02').kill(), cluster.getServer('ts03').kill()])
    await until(
      'the screen says so',
      async () => (await cluster.showServers('ts01'))[0] === `${a} master ${a} no writes: no replica`,
    )
    await until('agents are called waiting, not rotten', async () => {
      const { out } = await cluster.netq('ts01', 'show', 'agents')
      return /load1 +Waiting/.test(out) && !/Rotten/.test(out)
    })
    await until('the history says that it may lack what is new', async () =>
      (await ts('ts01', 'show', 'history')).err.startsWith('NO WRITES: '),
    )
    await until('in JSON, too', async () => {
      const { notes } = JSON.parse((await ts('ts01', 'show', 'history', 'json')).out)
      expect(notes).toMatchObject([{ code: 'no-writes' }])
      return true
    })
    for (const setting of [
      ['set', 'limit', 'rows', '100000'],
      ['set', 'enrolment', 'token'],
      ['add', 'api-token', 'x'],
      ['add', 'notifier', 'loglevel', 'debug'],
    ]) {
      expect(await ts('ts01', ...setting)).toMatchObject({
        out: '',
        err: 'The master takes no writes now: no replica is connected to it. Nothing was changed; look with: netq config ts check\n',
        status: 2,
      })
    }
    await cluster.getServer('ts02').start()
    await until(
      'writes are taken again',
      async () => (await cluster.showServers('ts01'))[0] === `${a} master ${a} ok`,
    )
    await cluster.getServer('ts03').start()
    await cluster.waitUntilHealthy('ts01')
    expect(await cluster.findViolations(['ts01', 'ts02', 'ts03'])).toBe('')
  })

  test('show history names every change of master with its reason and its write gap', async () => {
    const begun = Date.now() / 1000
    const [a, b, c] = cluster.addresses as [string, string, string]
    await cluster.load()
    await cluster.addServers('ts01', [b, a, c])
    // The new master writes it down after it is one; what no replica has of that goes with its server.
    for (const name of ['ts01', 'ts03']) {
      await until(`${name} has the switchover in its history`, async () => {
        const { changes } = JSON.parse((await ts(name, 'show', 'history', 'json')).out)
        return changes[0].to === b
      })
    }
    await cluster.getServer('ts02').kill()
    await until('another is the master', async () =>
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
      // In seconds, and no longer than this test.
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

  test('del server turns HA off: the master goes on alone with everything, and can form a cluster again', async () => {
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
    await until('both are single servers', async () => {
      expect(await cluster.showServers('ts01')).toEqual([`${a} master ${a} ok`])
      expect(await cluster.showServers('ts02')).toEqual([`${b} master ${b} ok`])
      return true
    })
    expect(await cluster.findViolations(['ts01'])).toBe('')
    for (const name of ['ts01', 'ts02', 'ts03']) expect((await cluster.addServers(name)).status).toBe(0)
    await cluster.waitUntilHealthy('ts03')
    expect(await cluster.findViolations(['ts01', 'ts02', 'ts03'])).toBe('')
  })
})
