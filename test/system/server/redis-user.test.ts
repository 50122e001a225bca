import { appendFileSync, chmodSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { AOF_DIRECTORY, AOF_MANIFEST } from '../../../src/store/aof/format.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'
import { needsUsers, runAs } from '../../support/user.ts'

/**
 * The first master's root directory gets the packages' accounts, at first without the user of Redis, as
 * before an upgrade. test/machines covers the units, the maintainer scripts and the real previous release.
 */
const NETQD = 61_248
const NETQ_REDIS = 61_249

let cluster: TestCluster
let master: LabServer

beforeAll(async () => {
  needsUsers({ uid: NETQD }, process.execPath)
  cluster = new TestCluster()
  for (const path of [tmpdir(), cluster.folder]) chmodSync(path, 0o711)
  master = cluster.getServer('ts01')
  mkdirSync(dirname(master.paths.users), { recursive: true })
  writeFileSync(master.paths.users, `netqd:x:${NETQD}:${NETQD}::/:/bin/false\n`)
  await cluster.form()
  expect(await cluster.master()).toBe(master)
  await cluster.load()
})
afterAll(() => cluster?.end())

async function readUid(service: 'redis' | 'sentinel'): Promise<number> {
  const { pid } = (await master.services.running(service))!
  return Number(/^Uid:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1])
}

/** Stops a service, and waits until cts-auth has started it under its own user. */
async function restart(service: 'redis' | 'sentinel'): Promise<void> {
  await master.services.stop(service)
  await until(`${service} runs as its own user`, async () => (await readUid(service)) === NETQ_REDIS)
  await cluster.waitUntilHealthy(master.name)
}

async function expectFilesRewritten(): Promise<void> {
  const readManifest = () => readFileSync(join(master.paths.redisData, AOF_DIRECTORY, AOF_MANIFEST), 'utf8')
  const readInfo = async () => String(await callAsAdmin(master, 'redis', 'INFO', 'persistence'))
  const isIdle = async () => /^aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0/m.test(await readInfo())
  await until('no rewrite is running', isIdle)
  const before = readManifest()
  await callAsAdmin(master, 'redis', 'BGREWRITEAOF')
  await until('the rewrite has ended', isIdle)
  expect(await readInfo()).toContain('aof_last_bgrewrite_status:ok')
  expect(readManifest()).not.toBe(before)
  expect(await callAsAdmin(master, 'redis', 'CONFIG', 'REWRITE')).toBe('OK')
  // Reloads the key.
  expect(await callAsAdmin(master, 'redis', 'CONFIG', 'SET', 'tls-key-file', master.paths.storeKey)).toBe(
    'OK',
  )
  expect(await callAsAdmin(master, 'sentinel', 'SENTINEL', 'FLUSHCONFIG')).toBe('OK')
}

/** Runs a script as the service user, and returns its output. */
async function evaluateAsNetqd(script: string, ...args: string[]): Promise<string> {
  const { out, err } = await runAs({ uid: NETQD }, [process.execPath, '--eval', script, ...args], {})
  return (out + err).trim()
}

test('a Redis that still runs as netqd keeps working while Sentinel has moved to its own user', async () => {
  appendFileSync(master.paths.users, `netq-redis:x:${NETQ_REDIS}:65534::/:/bin/false\n`)
  await master.services.restart('cts-auth')
  await cluster.waitUntilHealthy(master.name)
  await expectFilesRewritten()
  await restart('sentinel')
  expect(await readUid('redis')).toBe(NETQD)
  expect(statSync(master.paths.redisData).uid).toBe(NETQD)
  await expectFilesRewritten()
  await cluster.load()
})

test('Redis gets its files when it restarts, and no write is lost', async () => {
  expect(await cluster.netq(master.name, 'config', 'ts', 'step-down')).toMatchObject({ status: 0 })
  await restart('redis')
  await expectFilesRewritten()
  expect(await cluster.findViolations(cluster.servers.map(({ name }) => name))).toBe('')
})

test('netqd can read the store, but cannot signal Redis or Sentinel, read their secrets or write their data', async () => {
  const { paths, services } = master
  const script = `
    const fs = require('node:fs')
    const [pids, files, sockets] = JSON.parse(process.argv[1])
    const attempt = (action) => { try { action(); return 'ok' } catch ({ code }) { return code } }
    const connect = (path) => new Promise((resolve) => {
      const socket = require('node:net').connect(path, () => resolve('ok') ?? socket.destroy())
      socket.on('error', ({ code }) => resolve(code))
    })
    Promise.all(sockets.map(connect)).then((connected) => console.log(JSON.stringify({
      signals: pids.map((pid) => attempt(() => process.kill(pid, 0))),
      memory: pids.map((pid) => attempt(() => fs.openSync('/proc/' + pid + '/mem', 'r'))),
      files: files.map(([path, flags]) => attempt(() => fs.openSync(path, flags))),
      connected,
    })))`
  const manifest = join(paths.redisData, AOF_DIRECTORY, AOF_MANIFEST)
  const denied = [
    ...[paths.redisConfig, paths.sentinelConfig, paths.storeKey].map((path) => [path, 'r']),
    ...[paths.redisData, dirname(manifest), dirname(paths.redisConfig), dirname(paths.redisSocket)].map(
      (directory) => [join(directory, 'new'), 'w'],
    ),
    [manifest, 'r+'],
  ]
  const pids = [(await services.running('redis'))!.pid, (await services.running('sentinel'))!.pid]
  const input = [pids, [[manifest, 'r'], ...denied], [paths.redisSocket, paths.sentinelSocket]]
  expect(JSON.parse(await evaluateAsNetqd(script, JSON.stringify(input)))).toEqual({
    signals: ['EPERM', 'EPERM'],
    memory: ['EACCES', 'EACCES'],
    files: ['ok', ...denied.map(() => 'EACCES')],
    connected: ['ok', 'EACCES'],
  })
})

test('netqd cannot answer on a port of Redis or Sentinel', async () => {
  // An address of the test on which those ports are free, as they are during a restart.
  const host = master.address.replace(/\d+$/, '99')
  // With this backlog, the later handshakes use SYN cookies, whose packets have no owner.
  const script = `
    const net = require('node:net')
    const host = process.argv[1]
    const attempt = (port) => new Promise((resolve) => {
      net.createServer((socket) => socket.write('+OK')).listen({ host, port, backlog: 1 }, () => {
        for (let i = 0; i < 4; i++)
          net.connect({ host, port, timeout: 400 })
            .on('data', () => resolve(port + ' answered'))
            .on('timeout', () => resolve(port + ' blocked'))
      })
    })
    Promise.all([6379, 26379, 6381].map(attempt)).then((all) => console.log(all.join()) ?? process.exit())`
  await expect.poll(() => evaluateAsNetqd(script, host)).toBe('6379 blocked,26379 blocked,6381 answered')
})
