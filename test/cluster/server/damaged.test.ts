import { mkdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { listDirectory } from '../../../src/platform/files.ts'
import { loadIdentity } from '../../../src/server/pki/identity.ts'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'

const names = ['ts01', 'ts02', 'ts03']
// One for all: each test mends what it damages, and the last leaves what cannot be mended.
let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
})
afterAll(() => cluster.end())

const logOf = ({ paths }: LabServer) => readFileSync(paths.logs['cts-auth'], 'utf8')

/** What somebody who restores a backup, or a script of theirs, makes of a file. */
function folderInPlaceOf(path: string): void {
  rmSync(path)
  mkdirSync(join(path, 'inside'), { recursive: true })
}

/** The names that what was in the place of this file has by now. */
const asideOf = (path: string) =>
  listDirectory(dirname(path))
    .map((name) => join(dirname(path), name))
    .filter((one) => one.startsWith(`${path}.damaged-`))

test('a member with folders in the place of all its files mends them, keeps its certificate, and says so', async () => {
  const server = cluster.getServer('ts03')
  const { paths } = server
  const known = loadIdentity(paths).fingerprint
  const files = [
    paths.clusterState,
    paths.identityKey,
    paths.identityCertificate,
    paths.secrets,
    paths.serviceSecrets,
    paths.adminPassword,
    paths.redisConfig,
    paths.sentinelConfig,
    paths.httpsCertificate,
    paths.storeKey,
    paths.storeCertificate,
    paths.peerCaBundle,
  ]
  await server.kill()
  for (const file of files) folderInPlaceOf(file)
  await server.start()
  await cluster.waitForAgreement(names)
  expect(loadIdentity(paths).fingerprint).toBe(known)
  for (const file of files) {
    const aside = asideOf(file)
    expect(aside.map(listDirectory), file).toEqual([['inside']])
    expect(logOf(server)).toContain(file)
    expect(logOf(server)).toContain(aside[0])
  }
})

test('copies that are damaged themselves are written again', async () => {
  const server = cluster.getServer('ts03')
  const { paths } = server
  const files = [paths.clusterStateCopy, paths.identityCopy, paths.secretsCopy]
  await server.kill()
  for (const file of files) folderInPlaceOf(file)
  await server.start()
  await cluster.waitForAgreement(names)
  for (const file of files) {
    expect(statSync(file).mode & 0o777).toBe(0o600)
    expect(asideOf(file).map(listDirectory), file).toEqual([['inside']])
  }
})

test('a member whose key is damaged with its copy joins its cluster again', async () => {
  const server = cluster.getServer('ts02')
  const { paths } = server
  await server.kill()
  rmSync(paths.secretsCopy)
  writeFileSync(paths.secrets, 'garbage')
  await server.start()
  await cluster.waitForAgreement(names)
  expect(logOf(server)).toContain(`${paths.secrets} was damaged, and is kept as ${asideOf(paths.secrets)[0]}`)
})

test.each([
  ['cut off', (path: string) => truncateSync(path, 20)],
  ['empty', (path: string) => truncateSync(path, 0)],
  ['something else', (path: string) => writeFileSync(path, 'garbage')],
])('files of a member that are %s are mended, too', async (_, damage) => {
  const server = cluster.getServer('ts02')
  const { paths } = server
  await server.kill()
  for (const file of [paths.clusterState, paths.identityCertificate, paths.secrets, paths.adminPassword])
    damage(file)
  await server.start()
  await cluster.waitForAgreement(names)
})

test('a master whose configurations become folders while it runs goes on, and they are written again', async () => {
  const server = cluster.getServer('ts01')
  const { paths } = server
  const files = [paths.redisConfig, paths.sentinelConfig]
  for (const file of files) folderInPlaceOf(file)
  await server.services.restart('cts-auth')
  // First the Sentinel; Redis once another is the master.
  await until('the Sentinel has its file', () => asideOf(paths.sentinelConfig).length === 1)
  const { master } = await cluster.waitForAgreement(names)
  expect(master).toBe(server.address)
  await cluster.addServers('ts01', [cluster.addresses[1]!, cluster.addresses[0]!, cluster.addresses[2]!])
  await until('Redis has its file', () => asideOf(paths.redisConfig).length === 1)
  await cluster.waitForAgreement(names)
})

test('a member that lost its certificate and the copy of it says what to type on another server', async () => {
  const server = cluster.getServer('ts03')
  const { paths } = server
  await server.kill()
  rmSync(paths.identityCertificate)
  rmSync(paths.identityCopy)
  await server.start()
  await cluster.waitUntilResponsive('ts03')
  const [, typed = ''] = /type on one of them: netq (config ts trust server .*)$/m.exec(logOf(server)) ?? []
  const { out } = await cluster.netq('ts01', ...typed.split(' '))
  for (const said of ['is believed from now on', 'believes it too']) expect(out).toContain(said)
  await cluster.waitForAgreement(names)
})

test('what cannot be mended is named in one sentence, and nothing is changed', async () => {
  const server = cluster.getServer('ts03')
  const { paths } = server
  const said = (sentence: string) =>
    until(`it says: ${sentence}`, () => logOf(server).split('\n').at(-2)!.includes(sentence))
  await server.kill()
  rmSync(paths.clusterStateCopy)
  folderInPlaceOf(paths.clusterState)
  await server.services.start('cts-auth')
  await said(`cannot start: ${paths.clusterState} is damaged. It was left as it is: restore it, or remove it`)
  expect(listDirectory(paths.clusterState)).toEqual(['inside'])
})
