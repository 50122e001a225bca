import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { enableBreakpoints } from '../../support/breakpoint.ts'
import { expectAccurateResult, interruptChange } from '../../support/interrupted.ts'
import { cluster, getServer, loadedClusterForEach, three } from '../../support/loaded-cluster.ts'
import { until } from '../../support/until.ts'

enableBreakpoints()
loadedClusterForEach()

describe('a replacement', () => {
  // test/unit/cluster/control/interruptions.test.ts interrupts every other step.
  test('proceeds while cts-auth on the master is down, without changing the master', async () => {
    const { address } = await cluster.newServer('ts04')
    const { master, order } = await cluster.waitForAgreement(three)
    const [, next = ''] = [master, ...order.split(' ').filter((ip) => ip !== master)]
    const wanted = [master, next, address]
    await cluster.addServers('ts04', wanted)
    const log = cluster.getServer('ts04').paths.logs['cts-auth']
    const hasSynced = () => readFileSync(log, 'utf8').includes(`replicating from ${master}`)
    const { out } = await interruptChange(
      getServer(next),
      /adopt: /,
      getServer(master),
      () => cluster.addServers(getServer(next).name, wanted),
      () => until('the new server has synced', hasSynced),
    )
    expect(out).not.toContain('Now run the same command')
    const names = wanted.map((ip) => getServer(ip).name)
    const now = await cluster.waitForAgreement(names)
    expectAccurateResult(out, now)
    expect(now).toEqual({ master, order: wanted.join(' ') })
    await cluster.waitUntilStandalone(three.find((name) => !names.includes(name))!)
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
