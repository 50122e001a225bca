import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { rig, useRigPerTest } from '../../support/failover-rig-hooks.ts'
import { until } from '../../support/until.ts'

useRigPerTest()

/** Puts a text between two commands in the middle of what a stopped server has written. */
function insert({ paths }: LabServer, text: string): void {
  const folder = join(paths.redisData, 'appendonlydir')
  const name = readdirSync(folder).find((one) => one.endsWith('.incr.aof'))!
  const bytes = readFileSync(join(folder, name))
  const at = bytes.indexOf('*1\r\n$5\r\nMULTI', bytes.length / 2)
  expect(at).toBeGreaterThan(0)
  writeFileSync(
    join(folder, name),
    Buffer.concat([bytes.subarray(0, at), Buffer.from(text), bytes.subarray(at)]),
  )
}

const logOf = ({ paths }: LabServer) => readFileSync(paths.logs['cts-auth'], 'utf8')

test('trap 26: servers whose files a full disk has left holes in start again with all that was acknowledged', async () => {
  await rig.form()
  const load = await rig.load({ kind: 'agent', count: 3 })
  await until('there is something to lose', async () => (await load.acknowledged()) > 300)
  await Promise.all(rig.cluster.servers.map((server) => server.kill()))
  for (const server of rig.cluster.servers) insert(server, '\0'.repeat(100))
  for (const server of rig.cluster.servers) await server.start()
  await rig.waitUntilHealthy()
  for (const server of rig.cluster.servers)
    expect(logOf(server)).toContain("Redis' append only file had 100 zeros in it")
  await rig.expectNothingLost(load)
})

test('a replica whose file cannot be loaded puts it aside and copies the master; alone, it says so and waits', async () => {
  await rig.form()
  const load = await rig.load({ kind: 'agent', count: 3 })
  await until('there is something to lose', async () => (await load.acknowledged()) > 300)
  const [first, second, broken] = rig.cluster.servers as [LabServer, LabServer, LabServer]
  const doing = async () =>
    (await rig.cluster.netq(broken.name, 'config', 'ts', 'show', 'server', 'config')).out

  // Beside a lone master, whom no majority names, what is damaged may be all there is of something.
  await second.kill()
  await broken.kill()
  insert(broken, 'garbage')
  await broken.start()
  await until('that is said', async () =>
    /Redis has ended \d+ times while it loaded its data, which are damaged: see \S+cts-redis\.log/.test(
      await doing(),
    ),
  )
  expect(readdirSync(broken.paths.redisData)).toContain('appendonlydir')

  await second.start()
  await rig.waitUntilHealthy()
  await rig.expectNothingLost(load)
  const [place, ...more] = readdirSync(broken.paths.archive).filter((name) => name.startsWith('damaged_'))
  expect(more).toEqual([])
  expect(logOf(broken)).toContain(
    `what Redis had on its disk is damaged and kept in ${join(broken.paths.archive, place!)}`,
  )
  expect(logOf(first)).not.toContain('is damaged and kept')
})

test('a replica whose manifest is damaged does the same, and one of them is kept', async () => {
  await rig.form()
  const [, , broken] = rig.cluster.servers as [LabServer, LabServer, LabServer]
  const kept: string[] = []
  for (const _ of [1, 2]) {
    await broken.kill()
    writeFileSync(join(broken.paths.redisData, 'appendonlydir/appendonly.aof.manifest'), 'garbage\n')
    await broken.start()
    await until('it has put that aside', () => {
      const now = readdirSync(broken.paths.archive).filter((name) => name.startsWith('damaged_'))
      if (now[0] === undefined || kept.includes(now[0])) return false
      expect(now).toEqual([now[0]])
      kept.push(now[0])
      return true
    })
    await rig.waitUntilHealthy()
  }
})
