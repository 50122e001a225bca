import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { listDirectory, readFileIfExists } from '../../../src/base/platform/files.ts'
import { readSyncedPosition, SYNCED_POSITION_FILE } from '../../../src/store/aof/synced-position.ts'
import { TestCluster } from '../../support/cluster.ts'
import { rig, useSharedRig } from '../../support/failover-rig-hooks.ts'
import { SECRET, WebhookReceiver } from '../../support/receiver.ts'
import { until } from '../../support/until.ts'

const toDirectory = ({ paths }: LabServer) => join(paths.redisData, 'appendonlydir')
const findIncrement = (server: LabServer) =>
  join(toDirectory(server), readdirSync(toDirectory(server)).findLast((file) => file.endsWith('.incr.aof'))!)
const config = (server: LabServer, ...words: string[]) =>
  rig.cluster.netq(server.name, 'config', 'ts', ...words)

/** Inserts text before the last confirmed transaction of a stopped server's AOF. */
function insert(server: LabServer, text: string): void {
  const bytes = readFileSync(findIncrement(server))
  const at = bytes.lastIndexOf('*1\r\n$5\r\nMULTI', readSyncedPosition(toDirectory(server))!.offset - 1)
  expect(at).toBeGreaterThan(0)
  writeFileSync(
    findIncrement(server),
    Buffer.concat([bytes.subarray(0, at), Buffer.from(text), bytes.subarray(at)]),
  )
}

/** Waits until the servers have confirmed two more heartbeats as on disk. */
async function waitForSync(servers: readonly LabServer[] = rig.cluster.servers): Promise<void> {
  const readMarker = (server: LabServer) => readSyncedPosition(toDirectory(server))?.version.marker ?? 0
  const marker = Math.max(...servers.map(readMarker))
  await until('the data is on disk', () => servers.every((server) => readMarker(server) > marker + 1))
}

/** Returns the content of the increment in a server's only archive of this kind. */
function readArchived({ paths }: LabServer, kind: string): Buffer {
  const [archive, ...more] = readdirSync(paths.archive).filter((name) => name.startsWith(`${kind}_`))
  expect(more).toEqual([])
  const directory = join(paths.archive, archive!)
  return readFileSync(join(directory, readdirSync(directory).findLast((name) => name.endsWith('.incr.aof'))!))
}

const readLog = ({ paths }: LabServer) => readFileSync(paths.logs['cts-auth'], 'utf8')

/** Waits for a stable cluster, and returns its servers, the master first. */
const waitForServers = async () =>
  (await rig.waitForRoles()).map((address) => rig.getServer(address)) as [LabServer, LabServer, LabServer]

/** Runs a server's notifier, also after restarts, with a channel to a new receiver. */
async function startNotifier(server: LabServer): Promise<WebhookReceiver> {
  const receiver = new WebhookReceiver()
  await receiver.start()
  onTestFinished(() => receiver.stop())
  const channel = `hook-${new URL(receiver.url).port}`
  server.extras = ['netq-notifier']
  await server.start()
  const add = ['add', 'channel', 'webhook', channel, 'url', receiver.url, 'secret', SECRET]
  expect(await rig.cluster.netq(server.name, ...add)).toMatchObject({ status: 0 })
  await until(
    'the notifier has a copy',
    () => !!readFileIfExists(server.paths.notifierSettings)?.includes(channel),
  )
  return receiver
}

async function stopNotifier(server: LabServer): Promise<void> {
  server.extras = []
  await server.services.kill('netq-notifier')
}

test('a single server starts after a torn end, and after damage only by command', async () => {
  const cluster = new TestCluster(1)
  onTestFinished(() => cluster.end())
  const server = cluster.getServer('ts01')
  const ts = (...words: string[]) => cluster.netq(server.name, 'config', 'ts', ...words)
  const restart = async (change: () => void, status: string) => {
    await server.kill()
    change()
    await server.start()
    await until(status, async () => (await ts('show', 'server')).out.includes(` ${status} `))
  }
  await cluster.start()
  await waitForSync([server])
  await restart(() => appendFileSync(findIncrement(server), 'garbage'), 'ok')
  const base = readdirSync(toDirectory(server)).find((name) => name.includes('.base.'))!
  await restart(
    () => writeFileSync(join(toDirectory(server), base), 'REDIS0009garbage'),
    'Redis data is damaged',
  )
  const { status, out } = await ts('repair', 'data', 'yes')
  expect([status, out]).toEqual([0, expect.stringContaining('The store starts empty')])
  await waitForSync([server])
})

describe('in a cluster', () => {
  useSharedRig()
  beforeEach(() => {
    for (const { paths } of rig.cluster.servers)
      for (const name of listDirectory(paths.archive)) rmSync(join(paths.archive, name), { recursive: true })
  })

  test('servers with AOF holes and torn ends restart with all acknowledged data', async () => {
    const { servers } = rig.cluster
    const load = await rig.load({ kind: 'agent', count: 3 })
    await waitForSync()
    await Promise.all(servers.map((server) => server.kill()))
    const originals = servers.map((server) => {
      insert(server, '\0'.repeat(100))
      appendFileSync(findIncrement(server), `*3\r\n$3\r\nSET\r\n$90\r\nab${'\0'.repeat(5000)}garbage`)
      for (const path of [server.paths.redisConfig, server.paths.sentinelConfig])
        writeFileSync(path, '\0\0garbage')
      return readFileSync(findIncrement(server))
    })
    for (const server of servers) await server.start()
    await rig.waitUntilHealthy()
    for (const [i, server] of servers.entries()) {
      expect(readLog(server)).toContain('append-only file: removed 100 zero bytes')
      expect(readArchived(server, 'torn').equals(originals[i]!)).toBe(true)
    }
    await rig.expectNothingLost(load)
  })

  test('a replica with a corrupt AOF of release 0.3.0 resyncs, but waits while the master lacks a majority', async () => {
    const [first, second, broken] = await waitForServers()
    const load = await rig.load({ kind: 'agent', count: 3 })
    await waitForSync()
    const doing = async () =>
      (await rig.cluster.netq(broken.name, 'config', 'ts', 'show', 'server', 'config')).out

    // A master without a Sentinel majority may lack data that only the corrupt file has.
    await second.kill()
    await broken.kill()
    insert(broken, 'garbage')
    rmSync(join(toDirectory(broken), SYNCED_POSITION_FILE))
    await broken.start()
    await until('the corruption is reported', async () =>
      /the Redis data is damaged \(\S+\.incr\.aof\)/.test(await doing()),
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

  test('a replica with a corrupt manifest recovers, and only one archive is kept', async () => {
    const [, , broken] = await waitForServers()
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

  test('files that are deleted under running servers are written again, or the server pages', async () => {
    const { servers } = rig.cluster
    const [master, second, third] = await waitForServers()
    const receiver = await startNotifier(master)
    const load = await rig.load({ kind: 'agent', count: 3 })
    await waitForSync()
    // Redis cannot write a new manifest, so its rewrites fail.
    const obstacle = join(toDirectory(second), 'temp-appendonly.aof.manifest')
    mkdirSync(obstacle)
    rmSync(findIncrement(second))
    rmSync(toDirectory(master), { recursive: true })
    // This Redis loses its working directory, and must restart.
    renameSync(third.paths.redisData, `${third.paths.redisData}.gone`)
    rmSync(`${third.paths.redisData}.gone`, { recursive: true })
    await until('the lasting failure pages', () =>
      receiver.events.some(
        ({ severity, message }) =>
          severity === 'CRITICAL' && message.includes(second.address) && message.includes('not on disk'),
      ),
    )
    expect((await config(master, 'check')).out).toContain(`${second.address}: data is not on disk`)
    expect((await config(master, 'show', 'server', second.address)).out).toContain('.incr.aof is missing')
    await stopNotifier(master)
    rmSync(obstacle, { recursive: true })
    await waitForSync()
    await Promise.all(servers.map((server) => server.kill()))
    for (const server of servers) await server.start()
    await rig.waitUntilHealthy()
    await rig.expectNothingLost(load)
  })

  test('damaged servers copy an intact one by themselves; without one they page, and one command repairs them', async () => {
    const { servers } = rig.cluster
    const [first, second, third] = await waitForServers()
    const receiver = await startNotifier(third)
    const load = await rig.load({ kind: 'agent', count: 3 })
    await waitForSync()
    await Promise.all([first, second].map((server) => server.kill()))
    await third.kill()
    for (const server of [first, second]) insert(server, 'garbage')
    for (const server of servers) await server.start()
    expect(await rig.waitUntilHealthy()).toBe(third.address)
    await rig.expectNothingLost(load)
    expect((await config(first, 'repair', 'data', 'yes')).out).toContain('Nothing was changed')

    await waitForSync()
    await Promise.all(servers.map((server) => server.kill()))
    for (const server of servers) insert(server, 'garbage')
    const original = readFileSync(findIncrement(second))
    // As if the first outage had never been reported.
    rmSync(third.paths.notifierAlarm, { force: true })
    for (const server of servers) await server.start()
    await until('the outage is reported', () =>
      receiver.events.some(({ message }) =>
        /writes have stopped: .* the Redis data is damaged on/.test(message),
      ),
    )
    await stopNotifier(third)
    await until('the status names the cause', async () =>
      (await rig.showServers(first.name)).every((row) => row.endsWith(' Redis data is damaged')),
    )
    expect((await config(first, 'repair', 'data')).out).toMatch(/The store goes back to \d{4}-/)
    expect(readFileSync(findIncrement(second)).equals(original)).toBe(true)
    expect(await config(first, 'repair', 'data', 'yes')).toMatchObject({ status: 0 })
    await rig.waitUntilHealthy()
    expect(readArchived(second, 'salvaged').equals(original)).toBe(true)
    await rig.expectNothingLost(load)
  })

  // This test leaves a server down.
  test('servers that gave up their data for a copy that is then lost are repaired from their archives', async () => {
    const [first, second, third] = await waitForServers()
    const damaged = [first, second]
    await waitForSync()
    await Promise.all(damaged.map((server) => server.kill()))
    await third.kill()
    for (const server of damaged) insert(server, 'garbage')
    const original = readFileSync(findIncrement(second))
    for (const server of damaged) await server.start()
    await until('the damage is found', async () =>
      /(data is damaged.*){2}/s.test((await config(first, 'show', 'server')).out),
    )
    await third.start()
    await until('both have given up', () => damaged.every(({ paths }) => existsSync(paths.redisOwed)))
    await third.kill()
    await until('both run empty', async () =>
      /( fenced .*){2}/s.test((await config(first, 'show', 'server')).out),
    )
    const { status, out } = await config(first, 'repair', 'data', 'yes')
    expect([status, out]).toEqual([0, expect.stringContaining('The store goes back to')])
    await waitForSync(damaged)
    expect(readArchived(second, 'salvaged').equals(original)).toBe(true)
  })
})
