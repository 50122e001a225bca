import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { SENTINEL_MASTER_NAME } from '../../../src/store/client/constants.ts'
import { rig, useSharedRig } from '../../support/failover-rig-hooks.ts'
import { until } from '../../support/until.ts'

useSharedRig()

/** Returns a Sentinel's INFO section, with its master and its replica and Sentinel counts. */
const readSentinelInfo = (address: string) => rig.sentinel(address, 'INFO', 'sentinel')

test('a Sentinel that missed a master change does not bring the old master back', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  await rig.getServer(c).services.stop('cts-auth')
  await rig.getServer(c).services.stop('sentinel')
  const change = rig.add('ts01', [b, a, c])
  await until('the others name the new master', async () => {
    return (await rig.getSentinelMaster(a)) === b && (await rig.getSentinelMaster(b)) === b
  })
  // Start it with its old configuration, as after a reboot.
  await rig.getServer(c).services.start('sentinel')
  await until('it has learned of the change', async () => (await rig.getSentinelMaster(c)) === b)
  await rig.getServer(c).start()
  expect(await rig.waitUntilHealthy()).toBe(b)
  expect((await change).status).toBe(0)
  expect(rig.sentinelLogs()).not.toMatch(/[-+]reset-master|-monitor/)
  await rig.expectNothingLost(load)
})

test('phantom Sentinels are logged and forgotten, and a failover still reaches a majority', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  for (const [i, ip] of [b, c].entries()) {
    const ghost = `${a.replace(/\.\d+$/, `.20${i}`)},26379,${String(i).repeat(40)},0,${SENTINEL_MASTER_NAME},${a},6379,0`
    await rig.redis(ip, 'PUBLISH', '__sentinel__:hello', ghost)
  }
  // The status shows this only briefly, so check the log.
  const readLog = (address: string) => readFileSync(rig.getServer(address).paths.logs['cts-auth'], 'utf8')
  await until('the phantom Sentinels are logged and forgotten', async () => {
    const named = rig.addresses.some((ip) =>
      /restarting Sentinel: it still tracks removed servers? \S+/.test(readLog(ip)),
    )
    const known = await Promise.all(rig.addresses.map(readSentinelInfo))
    return named && known.every((info) => /,sentinels=3\b/.test(info))
  })
  await rig.waitUntilHealthy()
  await rig.getServer(a).kill()
  await rig.waitForPromotion(b, c)
  await rig.getServer(a).start()
  await rig.waitUntilHealthy()
  await rig.expectNothingLost(load)
})

test('a manual SENTINEL RESET while the master is down does not break the cluster', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  await rig.getServer(a).kill()
  await Promise.all([b, c].map((ip) => rig.sentinel(ip, 'SENTINEL', 'RESET', SENTINEL_MASTER_NAME)))
  await rig.waitForPromotion(b, c)
  await rig.getServer(a).start()
  await rig.waitUntilHealthy()
  await rig.expectNothingLost(load)
})

test('frozen Sentinels show TILT, and a lost master is still replaced', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  for (const ip of [b, c]) await rig.pause(ip, 'sentinel')
  const frozen = Date.now()
  await until('the pause is long enough for TILT', () => Date.now() - frozen > 3000)
  for (const ip of [b, c]) await rig.resume(ip, 'sentinel')
  await until('both show TILT', async () => {
    const lines = await rig.showServers('ts01')
    return [b, c].every((ip) => lines.some((line) => line.startsWith(`${ip} `) && line.endsWith(' tilt')))
  })
  await rig.getServer(a).kill()
  await rig.waitForPromotion(b, c)
  await rig.getServer(a).start()
  await rig.waitUntilHealthy()
  await rig.expectNothingLost(load)
})
