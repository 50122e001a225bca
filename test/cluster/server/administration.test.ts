import { rmSync, statSync } from 'node:fs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { readAdminPassword, readSecrets } from '../../../src/config/secrets.ts'
import { readFileIfExists } from '../../../src/platform/files.ts'
import { listBackups } from '../../../src/server/backup/files.ts'
import {
  ADMIN_USER,
  LEGACY_ADMIN_USER,
  NOTIFIER_USER,
  REDIS_PORT,
} from '../../../src/store/client/constants.ts'
import { callAsAdmin } from '../../support/admin.ts'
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

const three = ['ts01', 'ts02', 'ts03']
/** A line of CLIENT LIST of an administrator that has come over the network. */
const OVER_NETWORK = new RegExp(`^.* addr=[0-9.]+:\\d+ .* user=(${ADMIN_USER}|${LEGACY_ADMIN_USER}) .*$`, 'm')

/**
 * Watches, again and again, who is connected to Redis and Sentinel of these servers.
 * @returns who came over the network so far, and the end of it
 */
async function watched(servers: readonly LabServer[]) {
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

/** On the master only its own cts-auth has one connection as this user; the notifier does not run here. */
const TWO_AS_NOTIFIER = new RegExp(`user=${NOTIFIER_USER} [^]* user=${NOTIFIER_USER} `)

test('the notifier is configured on a replica, and nobody logs in to the master for it', async () => {
  const { master } = await cluster.waitForAgreement(three)
  const ofMaster = cluster.servers.find(({ address }) => address === master)!
  const replica = cluster.servers.find(({ address }) => address !== master)!
  let seen = 0
  const end = await whenReplyMatches(ofMaster, 'CLIENT LIST', TWO_AS_NOTIFIER, () => {
    seen += 1
  })
  for (const level of ['debug', 'warning', 'info', 'error', 'debug'])
    expect(
      await cluster.netq(replica.name, 'config', 'ts', 'add', 'notifier', 'loglevel', level),
    ).toMatchObject({
      status: 0,
      err: '',
    })
  for (const { name } of cluster.servers) {
    await until(`${name} has it in its netq.yml`, () =>
      /log_level: debug/.test(readFileIfExists(cluster.getServer(name).paths.netqConfig) ?? ''),
    )
  }
  expect(seen).toBe(0)
  // It is seen where it is so.
  const login = { username: NOTIFIER_USER, password: readSecrets(ofMaster.paths)!.notifier }
  const redis = await connect({ host: master, port: REDIS_PORT, login })
  await until('that one is seen', () => seen > 0)
  redis.disconnect()
  end()
})

test('each server has an administrator of its own, with a password that no other server has', async () => {
  const passwords = cluster.servers.map(({ paths }) => readAdminPassword(paths))
  expect(new Set(passwords).size).toBe(3)
  expect(passwords).not.toContain(undefined)
  for (const server of cluster.servers) {
    const { paths } = server
    expect(statSync(paths.adminPassword).mode & 0o777).toBe(0o600)
    for (const socket of [paths.redisSocket, paths.sentinelSocket])
      expect(statSync(socket).mode & 0o077).toBe(0)
    for (const service of ['redis', 'sentinel'] as const)
      expect(await callAsAdmin(server, service, 'ACL', 'USERS')).not.toContain(LEGACY_ADMIN_USER)
    const [other] = passwords.filter((one) => one !== readAdminPassword(paths))
    const login = { username: ADMIN_USER, password: other! }
    await expect(connect({ path: paths.redisSocket, login })).rejects.toThrow('refused the log-in')
    const former = { username: LEGACY_ADMIN_USER, password: readSecrets(paths)!.legacyAdmin }
    await expect(connect({ host: server.address, port: REDIS_PORT, login: former })).rejects.toThrow(
      'refused the log-in',
    )
  }
})

test('a master that has lost its log-in for administration makes another, is itself restarted with it, and nothing is lost', async () => {
  const { master } = await cluster.waitForAgreement(three)
  const { name, paths, services } = cluster.servers.find(({ address }) => address === master)!
  const before = readAdminPassword(paths)
  await services.stop('cts-auth')
  rmSync(paths.adminPassword)
  await services.start('cts-auth')
  await until('its Redis and its Sentinel take the new log-in', async () => {
    const password = readAdminPassword(paths)
    if (password === undefined || password === before) return false
    for (const path of [paths.redisSocket, paths.sentinelSocket])
      (await connect({ path, login: { username: ADMIN_USER, password } })).disconnect()
    return true
  })
  expect(statSync(paths.adminPassword).mode & 0o777).toBe(0o600)
  await cluster.waitForAgreement(three)
  expect(await cluster.findViolations(three), name).toBe('')
})

test('nobody administers over the network: not to hand over, and not to restore', async () => {
  const { master: a } = await cluster.waitForAgreement(three)
  // Not the list that there is, which is no change.
  const [c, b] = cluster.addresses.filter((ip) => ip !== a) as [string, string]
  const { seen, end } = await watched(cluster.servers)
  expect(await cluster.addServers('ts03', [b, a, c])).toMatchObject({ status: 0 })
  expect((await cluster.waitForAgreement(three)).master).toBe(b)
  const ts01 = cluster.getServer('ts01')
  expect(await runOn(ts01, 'cts-backup')).toMatchObject({ status: 0 })
  const name = listBackups(ts01.paths)[0]!.name
  expect(await cluster.netq('ts01', 'config', 'ts', 'restore', name, 'yes')).toMatchObject({ status: 0 })
  await cluster.waitForAgreement(three)
  expect(seen).toEqual([])
  // It is seen where it is so.
  const former = cluster.servers.find(({ address }) => address === a)!
  const login = { username: ADMIN_USER, password: readAdminPassword(former.paths)! }
  const redis = await connect({ host: a, port: REDIS_PORT, login })
  await until('that one is seen', () => seen.includes(`${former.name} redisSocket`))
  redis.disconnect()
  end()
})
