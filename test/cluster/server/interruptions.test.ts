import { readFileSync, writeFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { openAdminConnection } from '../../../lab/cluster/admin-connection.ts'
import { demoteMaster, promoteWhenCaughtUp } from '../../../src/server/redis/switchover.ts'
import { SENTINEL_MASTER_NAME } from '../../../src/store/client/constants.ts'
import { callAsAdmin } from '../../support/admin.ts'
import {
  DEAD_MS,
  expectAccurateResult,
  interruptChange,
  restartKilled,
  runAndKill,
  waitForKill,
} from '../../support/interrupted.ts'
import { cluster, getServer, loadedClusterForAll, three } from '../../support/loaded-cluster.ts'
import { sample } from '../../support/thorough.ts'
import { prepareKill, whenReplyMatches } from '../../support/triggers.ts'
import { until } from '../../support/until.ts'

loadedClusterForAll()

describe('a switchover', () => {
  /** The log line of each step, and its server: s is the successor, m the old master. */
  const steps = [
    ['s', /prioritize: this server is the switchover candidate/],
    ['m', /heartbeat: \S+ is preparing/],
    ['m', /switch-over: /],
    ['s', /finish-switchover: /],
    ['s', /commit: /],
    ['m', /adopt: /],
    ['s', /prioritize: restoring the default/],
  ] as const

  test('completes when cts-auth on the master or its successor is killed between any two steps', async () => {
    let { master, order } = await cluster.waitForAgreement(three)
    let kills = 0
    const triggers = (['m', 's'] as const).flatMap((victim) => steps.map((step) => ({ victim, step })))
    for (const { victim, step } of sample('kills in a change of master', triggers, 5)) {
      const [actor, pattern] = step
      const [, next = '', third = ''] = [master, ...order.split(' ').filter((ip) => ip !== master)]
      const servers = { m: getServer(master), s: getServer(next) }
      const wanted = [next, master, third]
      const { out, killed } = await interruptChange(servers[actor], pattern, servers[victim], () =>
        cluster.addServers(getServer(third).name, wanted),
      )
      const now = await cluster.waitForAgreement(three)
      expectAccurateResult(out, now)
      expect(now, `${victim} was killed at ${pattern}`).toEqual({ master: next, order: wanted.join(' ') })
      ;({ master, order } = now)
      if (killed) kills += 1
    }
    expect(kills).toBeGreaterThanOrEqual(3)
    expect(await cluster.findViolations(three)).toBe('')
  })

  test('loses nothing when cts-auth on the master is killed during the demotion', async () => {
    let { master, order } = await cluster.waitForAgreement(three)
    // The window after the promotion is under a millisecond. Of three kills on this trigger, one hit it
    // (measured) and two came before the promotion.
    const begins = ['CONFIG GET repl-ping-replica-period', /3600/] as const
    const triggers = [begins, begins, ['ROLE', /slave/] as const]
    for (let round = 0; triggers.length > 0 && round < 8; round++) {
      const [command, pattern] = triggers[0]!
      const [, next = '', third = ''] = [master, ...order.split(' ').filter((ip) => ip !== master)]
      const former = getServer(master)
      const kill = await prepareKill(former, 'cts-auth')
      let killedAt = 0
      const killNow = () => {
        kill()
        killedAt = Date.now()
      }
      const unwatch = await whenReplyMatches(former, command, pattern, killNow, { restMs: 0 })
      const result = cluster.addServers(getServer(third).name, [next, master, third])
      // If the test stalls for the 3 ms that a switchover takes, it misses the trigger and retries.
      if (await waitForKill(result, () => killedAt)) {
        triggers.shift()
        await restartKilled(former)
      }
      const { out } = await result
      unwatch()
      const now = await cluster.waitForAgreement(three)
      expectAccurateResult(out, now)
      // The change must complete even if there were briefly two masters, or the Sentinels promoted the third
      // server.
      expect(now).toEqual({ master: next, order: [next, master, third].join(' ') })
      ;({ master, order } = now)
    }
    expect(triggers).toEqual([])
    expect(await cluster.findViolations(three)).toBe('')
  })

  test('is completed by the successor if cts-auth on the old master dies after the demotion', async () => {
    const { master, order } = await cluster.waitForAgreement(three)
    const [next = '', third = ''] = order.split(' ').filter((ip) => ip !== master)
    const log = () => readFileSync(getServer(next).paths.logs['cts-auth'], 'utf8')
    const before = log().length
    const change = () => cluster.addServers(getServer(third).name, [next, master, third])
    // A kill cannot hit that window reliably, so kill earlier and perform the demotion from the test.
    await interruptChange(
      getServer(next),
      /prioritize: this server is the switchover candidate/,
      getServer(master),
      change,
      async () => {
        await until(`${master} is demoted`, async () => {
          const [from, to] = await Promise.all([
            openAdminConnection(getServer(master)),
            openAdminConnection(getServer(next)),
          ])
          try {
            if (((await from.role()) as string[])[0] === 'master') {
              const known = await callAsAdmin(
                getServer(next),
                'sentinel',
                'SENTINEL',
                'REPLICAS',
                SENTINEL_MASTER_NAME,
              )
              expect(String(known)).toContain('slave-priority,1,')
              await demoteMaster(from, next, (offset) => promoteWhenCaughtUp(to, next, master, offset))
            }
            return true
          } finally {
            for (const redis of [from, to]) redis.disconnect()
          }
        })
        await until('the list is changed', async () =>
          (await cluster.readServerList(getServer(third).name)).startsWith(next),
        )
        expect(log().slice(before)).toMatch(/finish-switchover: .*commit: /s)
      },
    )
    expect(await cluster.waitForAgreement(three)).toEqual({
      master: next,
      order: [next, master, third].join(' '),
    })
    expect(await cluster.findViolations(three)).toBe('')
  })

  test('applies only one of two simultaneous requests', async () => {
    let { master, order } = await cluster.waitForAgreement(three)
    for (const _ of sample('two operators at once', Array.from({ length: 10 }), 3)) {
      const [, b = '', c = ''] = [master, ...order.split(' ').filter((ip) => ip !== master)]
      const lists = [
        [b, master, c],
        [c, b, master],
      ]
      const results = await Promise.all(
        lists.map((list) => cluster.addServers(getServer(list[0]!).name, list)),
      )
      const now = await cluster.waitForAgreement(three)
      expect(lists.map((list) => list.join(' '))).toContain(now.order)
      expect(now.order.split(' ')[0]).toBe(now.master)
      for (const [i, { out, status }] of results.entries()) {
        if (lists[i]!.join(' ') === now.order) expect(status, out).toBe(0)
        else if (status !== 0) expect(out).toMatch(/was changed .*in the meantime|Another change is pending/)
      }
      ;({ master, order } = now)
    }
    expect(await cluster.findViolations(three)).toBe('')
  })
})

describe('an interrupted command', () => {
  test('completes its change when the CLI is killed after any line of output', async () => {
    let { master, order } = await cluster.waitForAgreement(three)
    for (const lines of sample('the command killed in a change', [1, 2, 3, 4], 2)) {
      const wanted = [...order.split(' ').slice(1), order.split(' ')[0]!]
      await runAndKill(cluster, getServer(master).name, ['add', 'server', ...wanted], lines)
      await until('it is done', async () => (await cluster.readServerList('ts01')) === wanted.join(' '))
      ;({ master, order } = await cluster.waitForAgreement(three))
      expect(order).toBe(wanted.join(' '))
    }
    for (const lines of sample('the command killed in a reset', [1, 2, 3, 4, 5], 2)) {
      await runAndKill(cluster, 'ts02', ['reset-cluster', 'yes'], lines)
      expect(await cluster.waitForAgreement(three)).toEqual({ master, order })
    }
    expect(await cluster.findViolations(three)).toBe('')
  })

  test('reset-cluster recovers when the local cts-auth is killed after any line of output', async () => {
    const before = await cluster.waitForAgreement(three)
    for (const lines of sample('cts-auth killed in a reset', [1, 2, 3, 4], 2)) {
      const kill = await prepareKill(cluster.getServer('ts02'), 'cts-auth')
      await runAndKill(cluster, 'ts02', ['reset-cluster', 'yes'], lines)
      kill()
      const dead = Date.now()
      await until('the others have noticed', () => Date.now() - dead > DEAD_MS)
      await restartKilled(cluster.getServer('ts02'))
      expect(await cluster.waitForAgreement(three)).toEqual(before)
    }
    const { out, status } = await cluster.netq('ts02', 'config', 'ts', 'reset-cluster', 'yes')
    expect(out).toMatch(/The cluster has been reset\.\n$/)
    expect(status).toBe(0)
    expect(await cluster.findViolations(three)).toBe('')
  })

  test('a Sentinel keeps the epoch in its own file, and is restarted if its master is removed', async () => {
    const before = await cluster.waitForAgreement(three)
    const server = cluster.getServer('ts03')
    for (const name of ['cts-auth', 'sentinel'] as const) await server.services.stop(name)
    const path = server.paths.sentinelConfig
    // Simulate a failover that only this Sentinel saw complete: the epoch is in its file but in no report.
    const [, now] = /^sentinel config-epoch \S+ (\d+)/m.exec(readFileSync(path, 'utf8'))!
    const epoch = String(Number(now) + 50)
    const changed = readFileSync(path, 'utf8').replace(/^(sentinel config-epoch \S+) \d+/m, `$1 ${epoch}`)
    writeFileSync(path, changed)
    await server.services.start('cts-auth')
    await until('all Sentinels name the master in that epoch', async () => {
      const known = await Promise.all(
        cluster.servers.map((member) =>
          callAsAdmin(member, 'sentinel', 'SENTINEL', 'MASTER', SENTINEL_MASTER_NAME),
        ),
      )
      return (known as string[][]).every((fields) => fields[fields.indexOf('config-epoch') + 1] === epoch)
    })
    expect(await cluster.waitForAgreement(three)).toEqual(before)
    await callAsAdmin(cluster.getServer('ts02'), 'sentinel', 'SENTINEL', 'REMOVE', SENTINEL_MASTER_NAME)
    expect(await cluster.waitForAgreement(three)).toEqual(before)
    expect(await cluster.findViolations(three)).toBe('')
  })

  test('applies either del server or a simultaneous add server, consistently on all servers', async () => {
    const { master, order } = await cluster.waitForAgreement(three)
    const [, b = '', c = ''] = order.split(' ')
    const wanted = [b, master, c]
    const [off, changed] = await Promise.all([
      cluster.netq('ts03', 'config', 'ts', 'del', 'server', 'yes'),
      cluster.addServers('ts02', wanted),
    ])
    await until('HA is off or on', async () => {
      const lists = await Promise.all(three.map((name) => cluster.readServerList(name)))
      return lists.every((list) => list === '') || lists.every((list) => list === wanted.join(' '))
    })
    if ((await cluster.readServerList('ts01')) === '') {
      expect(off).toMatchObject({ status: 0, out: expect.stringMatching(/HA mode is off\.\n$/) })
      expect(changed.out).not.toMatch(/all three agree/)
      const alone = /(\S+) continues as a standalone server/.exec(off.out)![1]!
      for (const name of three) await cluster.waitUntilStandalone(name)
      expect(await cluster.findViolations([getServer(alone).name])).toBe('')
    } else {
      expect(off.out).toMatch(/was changed .*in the meantime|Another change is pending/)
      expect(off.status).toBe(1)
      await cluster.waitForAgreement(three)
      expect(await cluster.findViolations(three)).toBe('')
    }
  })
})
