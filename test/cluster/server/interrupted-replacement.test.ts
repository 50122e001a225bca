import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { expectAccurateResult, interruptChange } from '../../support/interrupted.ts'
import { cluster, getServer, loadedClusterForEach, three } from '../../support/loaded-cluster.ts'
import { sample } from '../../support/thorough.ts'
import { until } from '../../support/until.ts'

loadedClusterForEach()

describe('a replacement', () => {
  /**
   * The log line of each step, and its server: m is the resulting master, n the new server, r the replaced
   * one.
   */
  const replica = [
    ['m', /commit: /],
    ['n', /join: /],
    ['n', /start-redis: /],
    ['n', /start-sentinel: /],
    ['r', /retire: /],
    ['m', /stop-sentinel: restarting Sentinel: it still tracks/],
  ] as const
  const master = [
    ['m', /prioritize: this server is the switchover candidate/],
    ['r', /switch-over: /],
    ['m', /finish-switchover: /],
    ['m', /commit: /],
    ['n', /join: /],
    ['r', /retire: /],
  ] as const

  test.each([
    ['a replica', replica],
    ['the master', master],
  ] as const)('of %s completes when the cts-auth that performs a step is killed', async (target, steps) => {
    await cluster.newServer('ts04')
    let outside = cluster.getServer('ts04').address
    let { master: first, order } = await cluster.waitForAgreement(three)
    let kills = 0
    for (const [actor, pattern] of sample(`kills in a replacement of ${target}`, steps, 3)) {
      const others = order.split(' ').filter((ip) => ip !== first)
      const [next = '', third = ''] = others
      const [stays, goes] = target === 'a replica' ? [first, third] : [next, first]
      const wanted = target === 'a replica' ? [first, next, outside] : [next, third, outside]
      const servers = { m: getServer(stays), n: getServer(outside), r: getServer(goes) }
      await cluster.addServers(getServer(outside).name, wanted)
      const { out, killed } = await interruptChange(servers[actor], pattern, servers[actor], () =>
        cluster.addServers(getServer(target === 'a replica' ? next : third).name, wanted),
      )
      expect(out).not.toContain('Now run the same command')
      const state = await cluster.waitForAgreement(wanted.map((ip) => getServer(ip).name))
      expectAccurateResult(out, state)
      expect(state, `killed at ${pattern}`).toEqual({ master: stays, order: wanted.join(' ') })
      await cluster.waitUntilStandalone(getServer(goes).name)
      ;({ master: first, order } = state)
      outside = goes
      if (killed) kills += 1
    }
    expect(kills).toBeGreaterThanOrEqual(2)
    expect(await cluster.findViolations(order.split(' ').map((ip) => getServer(ip).name))).toBe('')
  })

  test('proceeds while cts-auth on the master is down, without changing the master', async () => {
    const { address } = await cluster.newServer('ts04')
    const { master, order } = await cluster.waitForAgreement(three)
    const [, next = ''] = [master, ...order.split(' ').filter((ip) => ip !== master)]
    const wanted = [master, next, address]
    await cluster.addServers('ts04', wanted)
    const log = cluster.getServer('ts04').paths.logs['cts-auth']
    const hasSynced = () => readFileSync(log, 'utf8').includes(`replicating from ${master}`)
    const { killed } = await interruptChange(
      getServer(next),
      /adopt: /,
      getServer(master),
      () => cluster.addServers(getServer(next).name, wanted),
      () => until('the new server has synced', hasSynced),
    )
    expect(killed).toBe(true)
    const names = wanted.map((ip) => getServer(ip).name)
    expect(await cluster.waitForAgreement(names)).toEqual({ master, order: wanted.join(' ') })
    expect(await cluster.findViolations(names)).toBe('')
  })

  test('of the master names the server that is down and has not applied it yet', async () => {
    const [, b, c] = cluster.addresses as [string, string, string]
    const { address: d } = await cluster.newServer('ts04')
    await cluster.getServer('ts03').kill()
    await cluster.addServers('ts04', [b, c, d])
    const { out, status } = await cluster.addServers('ts02', [b, c, d])
    expect(out).toContain(
      `${b} is the master, ${d} is its replica, and both agree. ${c} is unreachable and will apply the change when it returns.\n`,
    )
    expect(status).toBe(0)
    await cluster.getServer('ts03').start()
    expect(await cluster.waitForAgreement(['ts02', 'ts03', 'ts04'])).toEqual({
      master: b,
      order: `${b} ${c} ${d}`,
    })
    expect(await cluster.findViolations(['ts02', 'ts03', 'ts04'])).toBe('')
  })
})
