import { readFileSync, writeFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { SENTINEL_MASTER_NAME } from '../../../src/store/client/constants.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { enableBreakpoints } from '../../support/breakpoint.ts'
import {
  DEAD_MS,
  expectAccurateResult,
  interruptChange,
  restartKilled,
  runAndKill,
} from '../../support/interrupted.ts'
import { cluster, getServer, loadedClusterForAll, three } from '../../support/loaded-cluster.ts'
import { sample } from '../../support/thorough.ts'
import { prepareKill } from '../../support/triggers.ts'
import { until } from '../../support/until.ts'

enableBreakpoints()
loadedClusterForAll()

describe('a switchover', () => {
  // test/unit/cluster/control/interruptions.test.ts interrupts every other step.
  test('is completed by the successor if cts-auth on the old master dies after the demotion', async () => {
    const { master, order } = await cluster.waitForAgreement(three)
    const [next = '', third = ''] = order.split(' ').filter((ip) => ip !== master)
    const wanted = [next, master, third]
    const { out } = await interruptChange(
      getServer(next),
      /finish-switchover: /,
      getServer(master),
      () => cluster.addServers(getServer(third).name, wanted),
      () =>
        until('the list is changed', async () =>
          (await cluster.readServerList(getServer(third).name)).startsWith(next),
        ),
    )
    const now = await cluster.waitForAgreement(three)
    expectAccurateResult(out, now)
    expect(now).toEqual({ master: next, order: wanted.join(' ') })
    expect(await cluster.findViolations(three)).toBe('')
  })

  test('applies only one of two simultaneous requests', async () => {
    let { master, order } = await cluster.waitForAgreement(three)
    // redis-pitfalls/switchover.test.ts runs another round.
    for (const _ of sample('two operators at once', Array.from({ length: 10 }), 1)) {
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
  test('completes its change when the CLI is killed midway', async () => {
    let { master, order } = await cluster.waitForAgreement(three)
    // Only two lines are certain: the plan, and the first progress line or the result.
    for (const lines of [1, 2]) {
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
