import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { expectAccurateResult, interruptChange } from '../../support/interrupted.ts'
import { cluster, getServer, loadedClusterForEach, three } from '../../support/loaded-cluster.ts'
import { sample } from '../../support/thorough.ts'
import { until } from '../../support/until.ts'

loadedClusterForEach()

describe('a replacement', () => {
  /**
   * Who logs what: m the master, f the one before it where the master itself is replaced, n the new server, r
   * the replaced one.
   */
  const replica = [
    ['m', /commit: /],
    ['n', /join: /],
    ['n', /start-redis: /],
    ['n', /start-sentinel: /],
    ['r', /retire: /],
    ['m', /stop-sentinel: the Sentinel here still knows/],
  ] as const
  const master = [
    ['m', /prioritize: this server is to be the next/],
    ['r', /switch-over: /],
    ['m', /finish-switchover: /],
    ['m', /commit: /],
    ['n', /join: /],
    ['r', /retire: /],
  ] as const

  test.each([
    ['a replica', replica],
    ['the master', master],
  ] as const)(
    'of %s ends in the new state when cts-auth of who does the next step is killed',
    async (what, steps) => {
      await cluster.newServer('ts04')
      let outside = cluster.getServer('ts04').address
      let { master: first, order } = await cluster.waitForAgreement(three)
      let kills = 0
      for (const [who, pattern] of sample(`kills in a replacement of ${what}`, steps, 3)) {
        const others = order.split(' ').filter((ip) => ip !== first)
        const [next = '', third = ''] = others
        const [stays, goes] = what === 'a replica' ? [first, third] : [next, first]
        const wanted = what === 'a replica' ? [first, next, outside] : [next, third, outside]
        const by = { m: getServer(stays), n: getServer(outside), r: getServer(goes) }
        await cluster.addServers(getServer(outside).name, wanted)
        const { out, killed } = await interruptChange(by[who], pattern, by[who], () =>
          cluster.addServers(getServer(what === 'a replica' ? next : third).name, wanted),
        )
        expect(out).not.toContain('Now run the same command')
        const now = await cluster.waitForAgreement(wanted.map((ip) => getServer(ip).name))
        expectAccurateResult(out, now)
        expect(now, `killed at ${pattern}`).toEqual({ master: stays, order: wanted.join(' ') })
        await cluster.waitUntilStandalone(getServer(goes).name)
        ;({ master: first, order } = now)
        outside = goes
        if (killed) kills += 1
      }
      expect(kills).toBeGreaterThanOrEqual(2)
      expect(await cluster.findViolations(order.split(' ').map((ip) => getServer(ip).name))).toBe('')
    },
  )

  test('goes on while cts-auth of the master is dead, and leaves it the master', async () => {
    const { address } = await cluster.newServer('ts04')
    const { master, order } = await cluster.waitForAgreement(three)
    const [, next = ''] = [master, ...order.split(' ').filter((ip) => ip !== master)]
    const wanted = [master, next, address]
    await cluster.addServers('ts04', wanted)
    const log = cluster.getServer('ts04').paths.logs['cts-auth']
    const copies = () => readFileSync(log, 'utf8').includes(`a replica of ${master}`)
    const { killed } = await interruptChange(
      getServer(next),
      /adopt: /,
      getServer(master),
      () => cluster.addServers(getServer(next).name, wanted),
      () => until('the new server has copied all', copies),
    )
    expect(killed).toBe(true)
    const names = wanted.map((ip) => getServer(ip).name)
    expect(await cluster.waitForAgreement(names)).toEqual({ master, order: wanted.join(' ') })
    expect(await cluster.findViolations(names)).toBe('')
  })

  test('of the master while the third server is down says which server has not learned of it yet', async () => {
    const [, b, c] = cluster.addresses as [string, string, string]
    const { address: d } = await cluster.newServer('ts04')
    await cluster.getServer('ts03').kill()
    await cluster.addServers('ts04', [b, c, d])
    const { out, status } = await cluster.addServers('ts02', [b, c, d])
    expect(out).toContain(
      `${b} is the master, ${d} is its replica, and both agree. ${c} cannot be reached, and learns of the change when it is back.\n`,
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
