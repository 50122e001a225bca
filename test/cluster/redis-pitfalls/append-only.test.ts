import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { rig, useRigPerTest } from '../../support/failover-rig-hooks.ts'
import { until } from '../../support/until.ts'

useRigPerTest()

/** Inserts text between two commands in the middle of a stopped server's AOF. */
function insert({ paths }: LabServer, text: string): void {
  const directory = join(paths.redisData, 'appendonlydir')
  const name = readdirSync(directory).find((file) => file.endsWith('.incr.aof'))!
  const bytes = readFileSync(join(directory, name))
  const at = bytes.indexOf('*1\r\n$5\r\nMULTI', bytes.length / 2)
  expect(at).toBeGreaterThan(0)
  writeFileSync(
    join(directory, name),
    Buffer.concat([bytes.subarray(0, at), Buffer.from(text), bytes.subarray(at)]),
  )
}

const readLog = ({ paths }: LabServer) => readFileSync(paths.logs['cts-auth'], 'utf8')

test('servers with AOF holes from a full disk restart with all acknowledged data', async () => {
  await rig.form()
  const load = await rig.load({ kind: 'agent', count: 3 })
  await until('there is something to lose', async () => (await load.acknowledged()) > 300)
  await Promise.all(rig.cluster.servers.map((server) => server.kill()))
  for (const server of rig.cluster.servers) insert(server, '\0'.repeat(100))
  for (const server of rig.cluster.servers) await server.start()
  await rig.waitUntilHealthy()
  for (const server of rig.cluster.servers)
    expect(readLog(server)).toContain('append-only file: removed 100 zero bytes')
  await rig.expectNothingLost(load)
})

test('a replica with a corrupt AOF archives it and resyncs, but waits while the master lacks a majority', async () => {
  await rig.form()
  const load = await rig.load({ kind: 'agent', count: 3 })
  await until('there is something to lose', async () => (await load.acknowledged()) > 300)
  const [first, second, broken] = rig.cluster.servers as [LabServer, LabServer, LabServer]
  const doing = async () =>
    (await rig.cluster.netq(broken.name, 'config', 'ts', 'show', 'server', 'config')).out

  // A master without a Sentinel majority may lack data that only the corrupt file has.
  await second.kill()
  await broken.kill()
  insert(broken, 'garbage')
  await broken.start()
  await until('the corruption is reported', async () =>
    /Redis exited \d+ times while loading its data, which is corrupt: see \S+cts-redis\.log/.test(
      await doing(),
    ),
  )
  expect(readdirSync(broken.paths.redisData)).toContain('appendonlydir')

  await second.start()
  await rig.waitUntilHealthy()
  await rig.expectNothingLost(load)
  const [archive, ...more] = readdirSync(broken.paths.archive).filter((name) => name.startsWith('damaged_'))
  expect(more).toEqual([])
  expect(readLog(broken)).toContain(
    `the Redis data on disk is corrupt and was moved to ${join(broken.paths.archive, archive!)}`,
  )
  expect(readLog(first)).not.toContain('is corrupt and was moved')
})

test('a replica with a corrupt manifest does the same, and only one archive is kept', async () => {
  await rig.form()
  const [, , broken] = rig.cluster.servers as [LabServer, LabServer, LabServer]
  const archives: string[] = []
  for (const _ of [1, 2]) {
    await broken.kill()
    writeFileSync(join(broken.paths.redisData, 'appendonlydir/appendonly.aof.manifest'), 'garbage\n')
    await broken.start()
    await until('the corrupt data is archived', () => {
      const now = readdirSync(broken.paths.archive).filter((name) => name.startsWith('damaged_'))
      if (now[0] === undefined || archives.includes(now[0])) return false
      expect(now).toEqual([now[0]])
      archives.push(now[0])
      return true
    })
    await rig.waitUntilHealthy()
  }
})
