import { readFileSync, writeFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { openAdminConnection } from '../../../lab/cluster/admin-connection.ts'
import { demoteMaster, promoteAtOffset } from '../../../src/server/redis/switchover.ts'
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

describe('a change of master', () => {
  /** Who logs what: s the successor, m the master before it, t the third. */
  const steps = [
    ['s', /prioritize: this server is to be the next/],
    ['m', /mark: \S+ prepares/],
    ['m', /switch-over: /],
    ['s', /finish-switchover: /],
    ['s', /commit: /],
    ['m', /adopt: /],
    ['s', /prioritize: all servers have equal/],
  ] as const

  test('ends in the new state when cts-auth of the master or of its successor is killed between any two steps', async () => {
    let { master, order } = await cluster.waitForAgreement(three)
    let kills = 0
    const moments = (['m', 's'] as const).flatMap((victim) => steps.map((step) => ({ victim, step })))
    for (const { victim, step } of sample('kills in a change of master', moments, 5)) {
      const [who, pattern] = step
      const [, next = '', third = ''] = [master, ...order.split(' ').filter((ip) => ip !== master)]
      const by = { m: getServer(master), s: getServer(next) }
      const wanted = [next, master, third]
      const { out, killed } = await interruptChange(by[who], pattern, by[victim], () =>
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

  test('loses nothing when cts-auth of the master is killed within the hand-over itself', async () => {
    let { master, order } = await cluster.waitForAgreement(three)
    // Between the promotion and the next step is less than a millisecond: of three kills at the first of
    // these moments one came there (measured), and two before the promotion.
    const begins = ['CONFIG GET repl-ping-replica-period', /3600/] as const
    const moments = [begins, begins, ['ROLE', /slave/] as const]
    for (let round = 0; moments.length > 0 && round < 8; round++) {
      const [command, pattern] = moments[0]!
      const [, next = '', third = ''] = [master, ...order.split(' ').filter((ip) => ip !== master)]
      const former = getServer(master)
      const kill = await prepareKill(former, 'cts-auth')
      let struck = 0
      const strike = () => {
        kill()
        struck = Date.now()
      }
      const forget = await whenReplyMatches(former, command, pattern, strike, { restMs: 0 })
      const answer = cluster.addServers(getServer(third).name, [next, master, third])
      // A test that is held up for the 3 ms that it takes sees nothing of it: then another time.
      if (await waitForKill(answer, () => struck)) {
        moments.shift()
        await restartKilled(former)
      }
      const { out } = await answer
      forget()
      const now = await cluster.waitForAgreement(three)
      expectAccurateResult(out, now)
      // Two masters for a while, or the third promoted by the Sentinels meanwhile: the change is made all the
      // same.
      expect(now).toEqual({ master: next, order: [next, master, third].join(' ') })
      ;({ master, order } = now)
    }
    expect(moments).toEqual([])
    expect(await cluster.findViolations(three)).toBe('')
  })

  test('is finished by the successor where cts-auth of the master dies after the hand-over, and stays away', async () => {
    const { master, order } = await cluster.waitForAgreement(three)
    const [next = '', third = ''] = order.split(' ').filter((ip) => ip !== master)
    const log = () => readFileSync(getServer(next).paths.logs['cts-auth'], 'utf8')
    const before = log().length
    const change = () => cluster.addServers(getServer(third).name, [next, master, third])
    // No kill hits that moment for certain: it comes before, and the last step is taken in its name.
    await interruptChange(
      getServer(next),
      /prioritize: this server is to be the next/,
      getServer(master),
      change,
      async () => {
        await until(`${master} has handed over`, async () => {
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
              await demoteMaster(from, next, (offset) => promoteAtOffset(to, next, master, offset))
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

  test('is made once where two operators ask for two in the same instant, again and again', async () => {
    let { master, order } = await cluster.waitForAgreement(three)
    for (const _ of sample('two operators at once', Array.from({ length: 10 }), 3)) {
      const [, b = '', c = ''] = [master, ...order.split(' ').filter((ip) => ip !== master)]
      const lists = [
        [b, master, c],
        [c, b, master],
      ]
      const answers = await Promise.all(
        lists.map((list) => cluster.addServers(getServer(list[0]!).name, list)),
      )
      const now = await cluster.waitForAgreement(three)
      expect(lists.map((list) => list.join(' '))).toContain(now.order)
      expect(now.order.split(' ')[0]).toBe(now.master)
      for (const [i, { out, status }] of answers.entries()) {
        if (lists[i]!.join(' ') === now.order) expect(status, out).toBe(0)
        else if (status !== 0) expect(out).toMatch(/changed meanwhile|was asked for on/)
      }
      ;({ master, order } = now)
    }
    expect(await cluster.findViolations(three)).toBe('')
  })
})

describe('the command', () => {
  test('may be killed after any of its lines: what it began is done', async () => {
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

  test('reset-cluster ends well when cts-auth where it was typed is killed after any of its lines', async () => {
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
    expect(out).toMatch(/The cluster is reset\.\n$/)
    expect(status).toBe(0)
    expect(await cluster.findViolations(three)).toBe('')
  })

  test('a Sentinel does not go back behind the epoch of its own file, and one that was told to forget all is restarted', async () => {
    const before = await cluster.waitForAgreement(three)
    const server = cluster.getServer('ts03')
    for (const name of ['cts-auth', 'sentinel'] as const) await server.services.stop(name)
    const path = server.paths.sentinelConfig
    // As if it alone had seen a failover to its end: that is in its file, and in no report.
    const [, now] = /^sentinel config-epoch \S+ (\d+)/m.exec(readFileSync(path, 'utf8'))!
    const epoch = String(Number(now) + 50)
    const changed = readFileSync(path, 'utf8').replace(/^(sentinel config-epoch \S+) \d+/m, `$1 ${epoch}`)
    writeFileSync(path, changed)
    await server.services.start('cts-auth')
    await until('all Sentinels name the master in that epoch', async () => {
      const known = await Promise.all(
        cluster.servers.map((one) =>
          callAsAdmin(one, 'sentinel', 'SENTINEL', 'MASTER', SENTINEL_MASTER_NAME),
        ),
      )
      return (known as string[][]).every((fields) => fields[fields.indexOf('config-epoch') + 1] === epoch)
    })
    expect(await cluster.waitForAgreement(three)).toEqual(before)
    await callAsAdmin(cluster.getServer('ts02'), 'sentinel', 'SENTINEL', 'REMOVE', SENTINEL_MASTER_NAME)
    expect(await cluster.waitForAgreement(three)).toEqual(before)
    expect(await cluster.findViolations(three)).toBe('')
  })

  test('del server and add server in the same instant: one of them is so, on all servers', async () => {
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
      const alone = /(\S+) goes on as a single server/.exec(off.out)![1]!
      for (const name of three) await cluster.waitUntilStandalone(name)
      expect(await cluster.findViolations([getServer(alone).name])).toBe('')
    } else {
      expect(off.out).toMatch(/changed meanwhile|was asked for on/)
      expect(off.status).toBe(1)
      await cluster.waitForAgreement(three)
      expect(await cluster.findViolations(three)).toBe('')
    }
  })
})
