import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { SENTINEL_MASTER_NAME } from '../../../src/store/client/constants.ts'
import { rig, useSharedRig } from '../../support/failover-rig-hooks.ts'
import { until } from '../../support/until.ts'

useSharedRig()

/** What this server's Sentinel says of the master, with how many replicas and Sentinels it knows. */
const picture = (address: string) => rig.sentinel(address, 'INFO', 'sentinel')

test('trap 11: a Sentinel that slept through a change of master does not bring the old one back', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  await rig.getServer(c).services.stop('cts-auth')
  await rig.getServer(c).services.stop('sentinel')
  const change = rig.add('ts01', [b, a, c])
  await until('the others name the new master', async () => {
    return (await rig.getSentinelMaster(a)) === b && (await rig.getSentinelMaster(b)) === b
  })
  // With the file of before, as a machine that was off has it.
  await rig.getServer(c).services.start('sentinel')
  await until('it has learned of the change', async () => (await rig.getSentinelMaster(c)) === b)
  await rig.getServer(c).start()
  expect(await rig.waitUntilHealthy()).toBe(b)
  expect((await change).status).toBe(0)
  expect(rig.sentinelLogs()).not.toMatch(/[-+]reset-master|-monitor/)
  await rig.expectNothingLost(load)
})

test('trap 9: Sentinels that do not exist are named and forgotten, and a failover still finds its majority', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  for (const [i, ip] of [b, c].entries()) {
    const ghost = `${a.replace(/\.\d+$/, `.20${i}`)},26379,${String(i).repeat(40)},0,${SENTINEL_MASTER_NAME},${a},6379,0`
    await rig.redis(ip, 'PUBLISH', '__sentinel__:hello', ghost)
  }
  // The screen says so for a moment only (test/unit/server/control/observe/server-status.test.ts); what was done about it is written down.
  const told = (address: string) => readFileSync(rig.getServer(address).paths.logs['cts-auth'], 'utf8')
  await until('the strange Sentinels are named, and forgotten', async () => {
    const named = rig.addresses.some((ip) => /the Sentinel here still knows \S+/.test(told(ip)))
    const known = await Promise.all(rig.addresses.map(picture))
    return named && known.every((said) => /,sentinels=3\b/.test(said))
  })
  await rig.waitUntilHealthy()
  await rig.getServer(a).kill()
  await rig.waitForPromotion(b, c)
  await rig.getServer(a).start()
  await rig.waitUntilHealthy()
  await rig.expectNothingLost(load)
})

test('trap 10: a RESET by hand while the master is down does not end the cluster', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  await rig.getServer(a).kill()
  await Promise.all([b, c].map((ip) => rig.sentinel(ip, 'SENTINEL', 'RESET', SENTINEL_MASTER_NAME)))
  await rig.waitForPromotion(b, c)
  await rig.getServer(a).start()
  await rig.waitUntilHealthy()
  await rig.expectNothingLost(load)
})

test('trap 12: Sentinels that were frozen say so for half a minute, and a lost master is replaced nevertheless', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  for (const ip of [b, c]) await rig.pause(ip, 'sentinel')
  const frozen = Date.now()
  await until('longer than a Sentinel takes for normal', () => Date.now() - frozen > 3000)
  for (const ip of [b, c]) await rig.resume(ip, 'sentinel')
  await until('they are shown so', async () => {
    const lines = await rig.showServers('ts01')
    return [b, c].every((ip) => lines.some((line) => line.startsWith(`${ip} `) && line.endsWith(' tilt')))
  })
  await rig.getServer(a).kill()
  await rig.waitForPromotion(b, c)
  await rig.getServer(a).start()
  await rig.waitUntilHealthy()
  await rig.expectNothingLost(load)
})
