import { expect, test } from 'vitest'
import { rig, useSharedRig } from '../../support/failover-rig-hooks.ts'
import { until } from '../../support/until.ts'

useSharedRig({ forms: false })

test('a list that starts with an empty server is rejected while another server holds the data', async () => {
  await rig.cluster.start()
  const [a, b, c] = rig.addresses
  await Promise.all(['ts01', 'ts02', 'ts03'].map((name) => rig.cluster.waitUntilResponsive(name)))
  await until('a single server accepts writes', () => rig.isMaster(a))
  const load = await rig.load({ kind: 'agent', count: 2 }, [a])
  const wrong = [b, a, c]
  await until('the agents have reported', async () => (await load.acknowledged()) > 0)
  await rig.add('ts02', wrong)
  await rig.add('ts03', wrong)
  const { out, status } = await rig.add('ts01', wrong)
  expect(out).toMatch(new RegExp(`${a} is in use.* add server ${a} ${b} ${c}\\..* Nothing was changed`))
  expect(status).toBe(1)
  // Writes acknowledged during a check look lost, so retry: only a real loss persists.
  await until('nothing is lost', async () => (await load.check(rig.getServer(a))).lost === 0)
  for (const { name } of rig.cluster.servers) await rig.add(name)
  expect(await rig.waitUntilHealthy()).toBe(a)
  await rig.expectNothingLost(load)
})

test('after a full stop without the old master, the server with newer data is elected', async () => {
  await rig.form()
  const [a, b, c] = rig.addresses
  const load = await rig.load({ kind: 'agent', count: 3 })
  await rig.pause(b, 'redis')
  const behind = await load.acknowledged()
  // More than 3 s of changes, because a slow fsync delays Redis's AOF writes by 2 s.
  await until('only ts03 has what is acknowledged', async () => {
    return (await load.acknowledged()) > behind + 400
  })
  await Promise.all(rig.cluster.servers.map((server) => server.kill()))
  await rig.getServer(b).start()
  await rig.getServer(c).start()
  expect(await rig.waitForPromotion(b, c)).toBe(c)
  await rig.getServer(a).start()
  expect(await rig.waitUntilHealthy()).toBe(c)
  await rig.expectNothingLost(load)
})
