import { expect, test } from 'vitest'
import { ground, groundForEach } from '../../support/grounds.ts'
import { until } from '../../support/until.ts'

groundForEach()

test('trap 6: after a full stop without the old master the newer copy is chosen', async () => {
  await ground.form()
  const [a, b, c] = ground.addresses
  const load = await ground.load({ kind: 'agent', count: 3 })
  await ground.pause(b, 'redis')
  const behind = await load.acknowledged()
  // Over 3 s of changes: behind a slow fsync Redis puts off writing its file for 2 s.
  await until('only ts03 has what is acknowledged', async () => {
    return (await load.acknowledged()) > behind + 400
  })
  await Promise.all(ground.cluster.servers.map((server) => server.kill()))
  await ground.at(b).start()
  await ground.at(c).start()
  expect(await ground.promoted(b, c)).toBe(c)
  await ground.at(a).start()
  expect(await ground.settled()).toBe(c)
  await ground.expectWhole(load)
})

test('trap 21: a list that begins with an empty server is refused while another holds the data', async () => {
  await ground.cluster.start()
  const [a, b, c] = ground.addresses
  await Promise.all(['ts01', 'ts02', 'ts03'].map((name) => ground.cluster.waitUntilResponsive(name)))
  await until('a single server takes writes', () => ground.isMaster(a))
  const load = await ground.load({ kind: 'agent', count: 2 }, [a])
  const wrong = [b, a, c]
  await ground.add('ts01', wrong)
  await ground.add('ts02', wrong)
  const { out, status } = await ground.add('ts03', wrong)
  expect(out).toContain(
    `${a} holds data and ${b} holds none: put ${a} first in the list. Nothing was changed.`,
  )
  expect(status).toBe(1)
  // What is acknowledged while the checker reads is not in what it has read: only a loss stays.
  await until('nothing is lost', async () => (await load.check(ground.at(a))).lost === 0)
  for (const { name } of ground.cluster.servers) await ground.add(name)
  expect(await ground.settled()).toBe(a)
  await ground.expectWhole(load)
})
