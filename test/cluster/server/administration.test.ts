import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { readAdminPassword, readSecrets } from '../../../src/base/config/secrets.ts'
import { readFileIfExists } from '../../../src/base/platform/files.ts'
import { listBackups } from '../../../src/cluster/backup/files.ts'
import { ADMIN_USER, NOTIFIER_USER, REDIS_PORT } from '../../../src/store/client/constants.ts'
import { runOn } from '../../support/backups.ts'
import { TestCluster } from '../../support/cluster.ts'
import { connect } from '../../support/connection.ts'
import { whenReplyMatches } from '../../support/triggers.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
  await cluster.load()
})
afterAll(() => cluster.end())

const names = ['ts01', 'ts02', 'ts03']
/** Matches a CLIENT LIST line of an administrator connected over the network. */
const OVER_NETWORK = new RegExp(`^.* addr=[0-9.]+:\\d+ .* user=${ADMIN_USER} .*$`, 'm')

/**
 * Polls the clients of Redis and Sentinel on these servers.
 * @returns the administrators seen over the network so far, and a function that stops polling
 */
async function watchAdminClients(servers: readonly LabServer[]) {
  const seen: string[] = []
  const watches = servers.flatMap((server) =>
    (['redisSocket', 'sentinelSocket'] as const).map((of) =>
      whenReplyMatches(server, 'CLIENT LIST', OVER_NETWORK, () => seen.push(`${server.name} ${of}`), { of }),
    ),
  )
  const ends = await Promise.all(watches)
  return {
    seen,
    end: () => {
      for (const end of ends) end()
    },
  }
}

/** The notifier is not running, so the master's own cts-auth should be the only client with this user. */
const TWO_NOTIFIER_CLIENTS = new RegExp(`user=${NOTIFIER_USER} [^]* user=${NOTIFIER_USER} `)

test("configures the notifier from a replica without logging in to the master's Redis", async () => {
  const { master } = await cluster.waitForAgreement(names)
  const masterServer = cluster.servers.find(({ address }) => address === master)!
  const replica = cluster.servers.find(({ address }) => address !== master)!
  let seen = 0
  const end = await whenReplyMatches(masterServer, 'CLIENT LIST', TWO_NOTIFIER_CLIENTS, () => {
    seen += 1
  })
  for (const level of ['debug', 'warning', 'info', 'error', 'debug'])
    expect(await cluster.netq(replica.name, 'add', 'notifier', 'loglevel', level)).toMatchObject({
      status: 0,
      err: '',
    })
  for (const { name } of cluster.servers) {
    await until(`${name} has it in its netq.yml`, () =>
      /log_level: debug/.test(readFileIfExists(cluster.getServer(name).paths.netqConfig) ?? ''),
    )
  }
  expect(seen).toBe(0)
  // Confirm that the watch does detect such a connection.
  const login = { username: NOTIFIER_USER, password: readSecrets(masterServer.paths)!.notifier }
  const redis = await connect({ host: master, port: REDIS_PORT, login })
  await until('the connection is detected', () => seen > 0)
  redis.disconnect()
  end()
})

test('gives each server its own administrator password', async () => {
  const passwords = cluster.servers.map(({ paths }) => readAdminPassword(paths))
  expect(new Set(passwords).size).toBe(3)
  expect(passwords).not.toContain(undefined)
  for (const server of cluster.servers) {
    const { paths } = server
    expect(statSync(paths.adminPassword).mode & 0o777).toBe(0o600)
    // Without the packages' accounts, the directory keeps the group out.
    expect(statSync(dirname(paths.redisSocket)).mode & 0o777).toBe(0o700)
    expect(statSync(paths.redisSocket).mode & 0o777).toBe(0o770)
    expect(statSync(paths.sentinelSocket).mode & 0o777).toBe(0o700)
    const [other] = passwords.filter((password) => password !== readAdminPassword(paths))
    const login = { username: ADMIN_USER, password: other! }
    await expect(connect({ path: paths.redisSocket, login })).rejects.toThrow('rejected the credentials')
  }
})

test('regenerates a lost administrator password on the master and restarts Redis without losing data', async () => {
  const { master } = await cluster.waitForAgreement(names)
  const { name, paths, services } = cluster.servers.find(({ address }) => address === master)!
  const before = readAdminPassword(paths)
  await services.stop('cts-auth')
  rmSync(paths.adminPassword)
  await services.start('cts-auth')
  await until('Redis and Sentinel accept the new password', async () => {
    const password = readAdminPassword(paths)
    if (password === undefined || password === before) return false
    for (const path of [paths.redisSocket, paths.sentinelSocket])
      (await connect({ path, login: { username: ADMIN_USER, password } })).disconnect()
    return true
  })
  expect(statSync(paths.adminPassword).mode & 0o777).toBe(0o600)
  await cluster.waitForAgreement(names)
  expect(await cluster.findViolations(names), name).toBe('')
})

test('never administers Redis over the network, even for a switchover or a restore', async () => {
  const { master: a } = await cluster.waitForAgreement(names)
  // The list must differ from the current one, or nothing would change.
  const [c, b] = cluster.addresses.filter((ip) => ip !== a) as [string, string]
  const { seen, end } = await watchAdminClients(cluster.servers)
  expect(await cluster.addServers('ts03', [b, a, c])).toMatchObject({ status: 0 })
  expect((await cluster.waitForAgreement(names)).master).toBe(b)
  const ts01 = cluster.getServer('ts01')
  expect(await runOn(ts01, 'cts-backup')).toMatchObject({ status: 0 })
  const name = listBackups(ts01.paths)[0]!.name
  expect(await cluster.netq('ts01', 'config', 'ts', 'restore', name, 'yes')).toMatchObject({ status: 0 })
  await cluster.waitForAgreement(names)
  expect(seen).toEqual([])
  // Confirm that the watch does detect such a connection.
  const former = cluster.servers.find(({ address }) => address === a)!
  const login = { username: ADMIN_USER, password: readAdminPassword(former.paths)! }
  const redis = await connect({ host: a, port: REDIS_PORT, login })
  await until('the connection is detected', () => seen.includes(`${former.name} redisSocket`))
  redis.disconnect()
  end()
})

function listFiles(directory: string): string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
}

/** Returns undefined if the file has vanished, as temporary files do. */
function readWithMode(file: string): { text: string; mode: number } | undefined {
  try {
    return { mode: statSync(file).mode, text: readFileSync(file, 'latin1') }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}

test('no secret appears in a world-readable file, a log, the process list or command output', async () => {
  const { master: a } = await cluster.waitForAgreement(names)
  const [b, c] = cluster.addresses.filter((ip) => ip !== a) as [string, string]
  // Switch over, so that Redis and Sentinel rewrite their own config files.
  await cluster.addServers('ts01', [b, a, c])
  await cluster.waitUntilHealthy('ts01')
  const { key, reader, replica, sentinel, prefix } = readSecrets(cluster.getServer('ts01').paths)!
  const secrets = [key, reader, replica, sentinel, prefix.split(':')[1]!]
  const containsSecret = (text: string) => secrets.some((secret) => text.includes(secret))

  let fileCount = 0
  for (const { paths } of cluster.servers) {
    for (const file of listFiles(paths.root)) {
      const { text, mode } = readWithMode(file) ?? {}
      if (text === undefined || mode === undefined) continue
      fileCount += 1
      const secret = containsSecret(text) || file === paths.identityKey
      if (secret) expect(mode & 0o007, `${file} may be read by everyone`).toBe(0)
      if (secret) expect(file, 'a log holds a secret').not.toContain('/var/log/')
    }
  }
  expect(fileCount).toBeGreaterThan(20)

  const lines = readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map((pid) => {
      try {
        return readFileSync(`/proc/${pid}/cmdline`, 'utf8')
      } catch {
        return ''
      }
    })
  expect(lines.filter(containsSecret)).toEqual([])
  for (const words of [
    ['show', 'server'],
    ['show', 'server', a],
    ['show', 'server', 'config'],
    ['show', 'history'],
  ]) {
    expect(
      containsSecret((await cluster.netq('ts01', 'config', 'ts', ...words, 'json')).out),
      words.join(' '),
    ).toBe(false)
  }
})
