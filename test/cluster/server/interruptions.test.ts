import { readFileSync, writeFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { openAdminConnection } from '../../../lab/cluster/admin-connection.ts'
import { demoteMaster, promoteAtOffset } from '../../../src/server/redis/switchover.ts'
import { SENTINEL_MASTER_NAME } from '../../../src/store/client/constants.ts'
import { adminOf } from '../../support/admin.ts'
import {
  cutShort,
  DEAD_MS,
  expectTrue,
  interrupted,
  startDead,
  struckBefore,
} from '../../support/interrupted.ts'
import { at, cluster, loadedClusterForAll, three } from '../../support/loaded.ts'
import { killer, whenAnswers } from '../../support/moments.ts'
import { sample } from '../../support/thorough.ts'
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
    let { master, order } = await cluster.agreed(three)
    let kills = 0
    const moments = (['m', 's'] as const).flatMap((victim) => steps.map((step) => ({ victim, step })))
    for (const { victim, step } of sample('kills in a change of master', moments, 5)) {
      const [who, pattern] = step
      const [, next = '', third = ''] = [master, ...order.split(' ').filter((ip) => ip !== master)]
      const by = { m: at(master), s: at(next) }
      const wanted = [next, master, third]
      const { out, came } = await interrupted(by[who], pattern, by[victim], () =>
        cluster.addServers(at(third).name, wanted),
      )
      const now = await cluster.agreed(three)
      expectTrue(out, now)
      expect(now, `${victim} was killed at ${pattern}`).toEqual({ master: next, order: wanted.join(' ') })
      ;({ master, order } = now)
      if (came) kills += 1
    }
    expect(kills).toBeGreaterThanOrEqual(3)
    expect(await cluster.verdict(three)).toBe('')
  })

  test('loses nothing when cts-auth of the master is killed within the hand-over itself', async () => {
    let { master, order } = await cluster.agreed(three)
    // Between the promotion and the next step is less than a millisecond: of three kills at the first of
    // these moments one came there (measured), and two before the promotion.
    const begins = ['CONFIG GET repl-ping-replica-period', /3600/] as const
    const moments = [begins, begins, ['ROLE', /slave/] as const]
    for (let round = 0; moments.length > 0 && round < 8; round++) {
      const [command, pattern] = moments[0]!
      const [, next = '', third = ''] = [master, ...order.split(' ').filter((ip) => ip !== master)]
      const former = at(master)
      const kill = await killer(former, 'cts-auth')
      let struck = 0
      const strike = () => {
        kill()
        struck = Date.now()
      }
      const forget = await whenAnswers(former, command, pattern, strike, { restMs: 0 })
      const answer = cluster.addServers(at(third).name, [next, master, third])
      // A test that is held up for the 3 ms that it takes sees nothing of it: then another time.
      if (await struckBefore(answer, () => struck)) {
        moments.shift()
        await startDead(former)
      }
      const { out } = await answer
      forget()
      const now = await cluster.agreed(three)
      expectTrue(out, now)
      // Two masters for a while, or the third promoted by the Sentinels meanwhile: the change is made all the
      // same.
      expect(now).toEqual({ master: next, order: [next, master, third].join(' ') })
      ;({ master, order } = now)
    }
    expect(moments).toEqual([])
    expect(await cluster.verdict(three)).toBe('')
  })

  test('is finished by the successor where cts-auth of the master dies after the hand-over, and stays away', async () => {
    const { master, order } = await cluster.agreed(three)
    const [next = '', third = ''] = order.split(' ').filter((ip) => ip !== master)
    const log = () => readFileSync(at(next).paths.logs['cts-auth'], 'utf8')
    const before = log().length
    const change = () => cluster.addServers(at(third).name, [next, master, third])
    // No kill hits that moment for certain: it comes before, and the last step is taken in its name.
    await interrupted(at(next), /prioritize: this server is to be the next/, at(master), change, async () => {
      await until(`${master} has handed over`, async () => {
        const [from, to] = await Promise.all([openAdminConnection(at(master)), openAdminConnection(at(next))])
        try {
          if (((await from.role()) as string[])[0] === 'master') {
            const known = await adminOf(at(next), 'sentinel', 'SENTINEL', 'REPLICAS', SENTINEL_MASTER_NAME)
            expect(String(known)).toContain('slave-priority,1,')
            await demoteMaster(from, next, (offset) => promoteAtOffset(to, next, master, offset))
          }
          return true
        } finally {
          for (const redis of [from, to]) redis.disconnect()
        }
      })
      await until('the list is changed', async () =>
        (await cluster.readServerList(at(third).name)).startsWith(next),
      )
      expect(log().slice(before)).toMatch(/finish-switchover: .*commit: /s)
    })
    expect(await cluster.agreed(three)).toEqual({ master: next, order: [next, master, third].join(' ') })
    expect(await cluster.verdict(three)).toBe('')
  })

  test('is made once where two operators ask for two in the same instant, again and again', async () => {
    let { master, order } = await cluster.agreed(three)
    for (const _ of sample('two operators at once', Array.from({ length: 10 }), 3)) {
      const [, b = '', c = ''] = [master, ...order.split(' ').filter((ip) => ip !== master)]
      const lists = [
        [b, master, c],
        [c, b, master],
      ]
      const answers = await Promise.all(lists.map((list) => cluster.addServers(at(list[0]!).name, list)))
      const now = await cluster.agreed(three)
      expect(lists.map((list) => list.join(' '))).toContain(now.order)
      expect(now.order.split(' ')[0]).toBe(now.master)
      for (const [i, { out, status }] of answers.entries()) {
        if (lists[i]!.join(' ') === now.order) expect(status, out).toBe(0)
        else if (status !== 0) expect(out).toMatch(/changed meanwhile|was asked for on/)
      }
      ;({ master, order } = now)
    }
    expect(await cluster.verdict(three)).toBe('')
  })
})

describe('the command', () => {
  test('may be killed after any of its lines: what it began is done', async () => {
    let { master, order } = await cluster.agreed(three)
    for (const lines of sample('the command killed in a change', [1, 2, 3, 4], 2)) {
      const wanted = [...order.split(' ').slice(1), order.split(' ')[0]!]
      await cutShort(cluster, at(master).name, ['add', 'server', ...wanted], lines)
      await until('it is done', async () => (await cluster.readServerList('ts01')) === wanted.join(' '))
      ;({ master, order } = await cluster.agreed(three))
      expect(order).toBe(wanted.join(' '))
    }
    for (const lines of sample('the command killed in a reset', [1, 2, 3, 4, 5], 2)) {
      await cutShort(cluster, 'ts02', ['reset-cluster', 'yes'], lines)
      expect(await cluster.agreed(three)).toEqual({ master, order })
    }
    expect(await cluster.verdict(three)).toBe('')
  })

  test('reset-cluster ends well when cts-auth where it was typed is killed after any of its lines', async () => {
    const before = await cluster.agreed(three)
    for (const lines of sample('cts-auth killed in a reset', [1, 2, 3, 4], 2)) {
      const kill = await killer(cluster.getServer('ts02'), 'cts-auth')
      await cutShort(cluster, 'ts02', ['reset-cluster', 'yes'], lines)
      kill()
      const dead = Date.now()
      await until('the others have noticed', () => Date.now() - dead > DEAD_MS)
      await startDead(cluster.getServer('ts02'))
      expect(await cluster.agreed(three)).toEqual(before)
    }
    const { out, status } = await cluster.netq('ts02', 'config', 'ts', 'reset-cluster', 'yes')
    expect(out).toMatch(/The cluster is reset\.\n$/)
    expect(status).toBe(0)
    expect(await cluster.verdict(three)).toBe('')
  })

  test('a Sentinel does not go back behind the epoch of its own file, and one that was told to forget all is restarted', async () => {
    const before = await cluster.agreed(three)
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
        cluster.servers.map((one) => adminOf(one, 'sentinel', 'SENTINEL', 'MASTER', SENTINEL_MASTER_NAME)),
      )
      return (known as string[][]).every((fields) => fields[fields.indexOf('config-epoch') + 1] === epoch)
    })
    expect(await cluster.agreed(three)).toEqual(before)
    await adminOf(cluster.getServer('ts02'), 'sentinel', 'SENTINEL', 'REMOVE', SENTINEL_MASTER_NAME)
    expect(await cluster.agreed(three)).toEqual(before)
    expect(await cluster.verdict(three)).toBe('')
  })

  test('del server and add server in the same instant: one of them is so, on all servers', async () => {
    const { master, order } = await cluster.agreed(three)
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
      for (const name of three) await cluster.single(name)
      expect(await cluster.verdict([at(alone).name])).toBe('')
    } else {
      expect(off.out).toMatch(/changed meanwhile|was asked for on/)
      expect(off.status).toBe(1)
      await cluster.agreed(three)
      expect(await cluster.verdict(three)).toBe('')
    }
  })
})
