import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { SENTINEL_MASTER_NAME } from '../../../src/store/client/constants.ts'
import { ground, groundForAll } from '../../support/grounds.ts'
import { until } from '../../support/until.ts'

groundForAll()

/** What this server's Sentinel says of the master, with how many replicas and Sentinels it knows. */
const picture = (address: string) => ground.sentinel(address, 'INFO', 'sentinel')

test('trap 11: a Sentinel that slept through a change of master does not bring the old one back', async () => {
  const [a, b, c] = await ground.places()
  const load = await ground.load({ kind: 'agent', count: 3 })
  await ground.at(c).services.stop('cts-auth')
  await ground.at(c).services.stop('sentinel')
  const change = ground.add('ts01', [b, a, c])
  await until('the others name the new master', async () => {
    return (await ground.named(a)) === b && (await ground.named(b)) === b
  })
  // With the file of before, as a machine that was off has it.
  await ground.at(c).services.start('sentinel')
  await until('it has learned of the change', async () => (await ground.named(c)) === b)
  await ground.at(c).start()
  expect(await ground.settled()).toBe(b)
  expect((await change).status).toBe(0)
  expect(ground.sentinelLogs()).not.toMatch(/[-+]reset-master|-monitor/)
  await ground.expectWhole(load)
})

test('trap 9: Sentinels that do not exist are named and forgotten, and a failover still finds its majority', async () => {
  const [a, b, c] = await ground.places()
  const load = await ground.load({ kind: 'agent', count: 3 })
  for (const [i, ip] of [b, c].entries()) {
    const ghost = `${a.replace(/\.\d+$/, `.20${i}`)},26379,${String(i).repeat(40)},0,${SENTINEL_MASTER_NAME},${a},6379,0`
    await ground.redis(ip, 'PUBLISH', '__sentinel__:hello', ghost)
  }
  // The screen says so for a moment only (test/unit/server/control/observe/server-status.test.ts); what was done about it is written down.
  const told = (address: string) => readFileSync(ground.at(address).paths.logs['cts-auth'], 'utf8')
  await until('the strange Sentinels are named, and forgotten', async () => {
    const named = ground.addresses.some((ip) => /the Sentinel here still knows \S+/.test(told(ip)))
    const known = await Promise.all(ground.addresses.map(picture))
    return named && known.every((said) => /,sentinels=3\b/.test(said))
  })
  await ground.settled()
  await ground.at(a).kill()
  await ground.promoted(b, c)
  await ground.at(a).start()
  await ground.settled()
  await ground.expectWhole(load)
})

test('trap 10: a RESET by hand while the master is down does not end the cluster', async () => {
  const [a, b, c] = await ground.places()
  const load = await ground.load({ kind: 'agent', count: 3 })
  await ground.at(a).kill()
  await Promise.all([b, c].map((ip) => ground.sentinel(ip, 'SENTINEL', 'RESET', SENTINEL_MASTER_NAME)))
  await ground.promoted(b, c)
  await ground.at(a).start()
  await ground.settled()
  await ground.expectWhole(load)
})

test('trap 12: Sentinels that were frozen say so for half a minute, and a lost master is replaced nevertheless', async () => {
  const [a, b, c] = await ground.places()
  const load = await ground.load({ kind: 'agent', count: 3 })
  for (const ip of [b, c]) await ground.pause(ip, 'sentinel')
  const frozen = Date.now()
  await until('longer than a Sentinel takes for normal', () => Date.now() - frozen > 3000)
  for (const ip of [b, c]) await ground.resume(ip, 'sentinel')
  await until('they are shown so', async () => {
    const lines = await ground.shown('ts01')
    return [b, c].every((ip) => lines.some((line) => line.startsWith(`${ip} `) && line.endsWith(' tilt')))
  })
  await ground.at(a).kill()
  await ground.promoted(b, c)
  await ground.at(a).start()
  await ground.settled()
  await ground.expectWhole(load)
})
