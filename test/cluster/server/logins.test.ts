import { hash } from 'node:crypto'
import { cpSync, existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { writeNewAgentSecret } from '../../../src/base/config/agent-secret-file.ts'
import { derivePollerPassword, readSecrets } from '../../../src/base/config/secrets.ts'
import { replaceFile } from '../../../src/base/platform/files.ts'
import { type InstallPaths, resolvePaths } from '../../../src/base/platform/paths.ts'
import { listBackups } from '../../../src/cluster/backup/files.ts'
import { deriveAgentLogin } from '../../../src/protocol/access/agent-login.ts'
import { readNodeCredentials } from '../../../src/query/relay/node-credentials.ts'
import { connectRedis } from '../../../src/store/client/connection.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { HostnameConflictError, IngestSession } from '../../../src/store/ingest/session.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
import { startOneLinkNode } from '../../support/one-link-node.ts'
import { fetchRest } from '../../support/rest.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
let members: LabServer[]
let token: string
beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
  members = [...cluster.servers]
  await Promise.all(members.map((server) => server.ensureNetqd()))
})
afterAll(() => cluster.end())

const netq = (line: string, on = 'ts02') => cluster.netq(on, ...line.split(' '))
/** A command that polls the cluster fails while any server's report is late. */
async function succeed(line: string): Promise<string> {
  let out = ''
  await until(`${line} succeeds`, async () => {
    const result = await netq(line)
    out = result.out
    if (result.status !== 0) throw new Error(result.out + result.err)
    return true
  })
  return out
}

const getRoot = (host: string) => join(cluster.folder, 'nodes', host)
const startNode = (host: string, root = getRoot(host)) => startOneLinkNode(cluster, host, root, 'swp1')
const readSecret = (paths: InstallPaths) => readFileSync(paths.agentSecret, 'utf8').trim()
const getKeys = () => buildStoreKeys(readSecrets(members[0]!.paths)!.prefix)
const dial = ({ address: host }: LabServer) =>
  connectRedis({ host, port: REDIS_PORT, verifyCertificate: () => {}, connectMs: 10_000, commandMs: 10_000 })

/** Returns the logins that any member accepts. */
async function findLogins(users: readonly string[], passwords: Iterable<string>): Promise<string[]> {
  const pairs = [...passwords].flatMap((password) => users.map((user) => [user, password] as const))
  const accepted: string[] = []
  for (const server of members) {
    const redis = await dial(server)
    const replies = await redis.pipeline(pairs.map((pair) => ['auth', ...pair])).exec()
    redis.disconnect()
    for (const [i, [error]] of replies!.entries()) {
      if (!error) accepted.push(`${pairs[i]![0]} on ${server.name}`)
      else if (!error.message.startsWith('WRONGPASS')) throw error
    }
  }
  return accepted
}
const findAgentLogins = (host: string, secret: string) =>
  findLogins([`agent:${host}`], [deriveAgentLogin(secret).password])

async function query(headers: Record<string, string>, server = members[1]!): Promise<number | undefined> {
  const body = JSON.stringify({ question: 'agents', args: {} })
  return (await fetchRest(server.address, '/v1/show', { method: 'POST', body, headers })).status
}

/** Says hello until the master has decided. */
async function askForLogin(host: string, id: string, secret: string, withToken = ''): Promise<string> {
  let result = ''
  await until('the master decides', async () => {
    const redis = await dial(await cluster.master())
    try {
      await new IngestSession('', redis, host, id).hello(Date.now(), { secret, token: withToken })
      result = 'granted'
    } catch (error) {
      if (!(error instanceof HostnameConflictError)) throw error
      result = error.message
    } finally {
      redis.disconnect()
    }
    return true
  })
  return result
}

test('on a new cluster, agents write with their logins, and the key prefix alone gives no access', async () => {
  await cluster.load()
  for (const server of members) {
    const redis = await dial(server)
    await expect(redis.smembers(getKeys().hosts)).rejects.toThrow(/^NOPERM/)
    await expect(redis.xadd(getKeys().log, '*', 'h', 'load1')).rejects.toThrow(/^NOPERM/)
    redis.disconnect()
  }
  expect(await callAsAdmin(await cluster.master(), 'redis', 'CLIENT', 'LIST')).toContain(' user=agent:load')
  expect(await cluster.findViolations(['ts01', 'ts02', 'ts03'])).toBe('')
})

test('a new node gets its login by token or approval, and queries with its read key', async () => {
  await succeed('set enrollment token')
  token = /^enrol_\S+$/m.exec(await succeed('add enrollment-token rack7'))![0]
  replaceFile(resolvePaths(getRoot('leaf01')).agentToken, token)
  const withToken = startNode('leaf01')
  const unnamed = startNode('cumulus')
  await Promise.all([withToken.is('connected'), unnamed.is('refused')])
  expect(unnamed.status()).toMatchObject({
    asks: true,
    sentence: expect.stringContaining('enrollment token'),
  })
  await succeed('accept agent cumulus yes')
  await unnamed.stop()
  const approved = startNode('cumulus')
  await until('the rows are stored', () => withToken.acknowledged() > 0 && approved.acknowledged() > 0)
  for (const { paths } of [withToken, approved])
    await expect.poll(() => query(readNodeCredentials(paths).headers)).toBe(200)
})

test('a rotation replaces the login and the read key', async () => {
  const paths = resolvePaths(getRoot('leaf01'))
  const oldSecret = readSecret(paths)
  const oldHeaders = readNodeCredentials(paths).headers
  expect(await findAgentLogins('leaf01', oldSecret)).toHaveLength(3)
  const nextSecret = writeNewAgentSecret(paths.agentNextSecret)
  startNode('leaf01')
  await until('the rotation ends', () => !existsSync(paths.agentNextSecret))
  expect(readSecret(paths)).toBe(nextSecret)
  await expect.poll(() => findAgentLogins('leaf01', oldSecret)).toEqual([])
  await expect.poll(() => query(readNodeCredentials(paths).headers)).toBe(200)
  expect(await query(oldHeaders)).toBe(401)
  expect(await askForLogin('leaf01', 'a', oldSecret, token)).toContain('belongs to another agent')
})

test('a renamed node takes its rows along, and its old login ends', async () => {
  const node = startNode('leaf02', getRoot('leaf01'))
  await node.is('connected')
  await expect.poll(() => findAgentLogins('leaf01', readSecret(node.paths))).toEqual([])
  expect(
    await callAsAdmin(await cluster.master(), 'redis', 'HGET', getKeys().agent('leaf02'), 'former'),
  ).toBe('leaf01')
})

test('revoking cuts off a reporting agent, and its token does not bring it back after decommissioning', async () => {
  const node = startNode('leaf02', getRoot('leaf01'))
  await node.is('connected')
  const secret = readSecret(node.paths)
  expect((await netq('revoke agent nosuch')).err).toContain(
    'No agent has the hostname nosuch. Nothing was changed.',
  )
  expect(await succeed('revoke agent Leaf02')).toContain('Revoked the agent of leaf02.')
  await until('the agent says why', () => node.status()?.sentence.includes('access was revoked') === true)
  await expect.poll(() => findAgentLogins('leaf02', secret)).toEqual([])
  expect(await query(readNodeCredentials(node.paths).headers)).toBe(401)
  await node.stop()
  await succeed('accept agent leaf02 yes')
  expect(await askForLogin('leaf02', 'a', secret)).toBe('granted')
  await expect.poll(() => findAgentLogins('leaf02', secret)).toHaveLength(3)

  await callAsAdmin(await cluster.master(), 'redis', 'HSET', getKeys().agent('leaf02'), 'seen', '1')
  await expect.poll(() => cluster.netq('ts02', 'decommission', 'leaf02', 'yes')).toMatchObject({ status: 0 })
  await expect.poll(() => findAgentLogins('leaf02', secret)).toEqual([])
  expect(await askForLogin('leaf02', 'a', secret, token)).toContain('access was revoked')
})

test('agents log in again after a failover and a restore', async () => {
  await cluster.load()
  const master = await cluster.master()
  await master.kill()
  await cluster.load()
  await master.start()
  await master.ensureNetqd()
  await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])
  expect(await cluster.findViolations(['ts01', 'ts02', 'ts03'])).toBe('')
  const idle = startNode('cumulus')
  await idle.is('connected')
  const readSession = async () =>
    callAsAdmin(await cluster.master(), 'redis', 'HGET', getKeys().agent('cumulus'), 'session')
  const session = await readSession()
  await succeed('config ts backup')
  await succeed(`config ts restore ${listBackups(members[1]!.paths)[0]!.name} yes`)
  await expect.poll(readSession).not.toBe(session)
})

/** Returns every word in a directory's files that could be a password, a secret, a token or a digest. */
function harvestSecrets(root: string): Set<string> {
  const files = readdirSync(root, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
  const pattern = /(?<![\w-])(?:[\da-f]{40}|[\da-f]{64}|[\w-]{43}|enrol_[\w-]+)(?![\w-])/g
  return new Set(
    files.flatMap((file) => readFileSync(join(file.parentPath, file.name), 'latin1').match(pattern) ?? []),
  )
}

test('a replaced server can neither read nor write, with its whole disk and an old backup', async () => {
  const former = cluster.getServer('ts03')
  replaceFile(former.paths.agentToken, token)
  const ownAgent = startNode('ts03', former.paths.root)
  await ownAgent.is('connected')
  const keys = getKeys()
  const secrets = readSecrets(former.paths)!
  const ownSecret = readSecret(former.paths)
  await expect.poll(() => callAsAdmin(former, 'redis', 'HVALS', keys.serverAgents)).toHaveLength(1)
  await expect.poll(() => netq('config ts backup', 'ts03')).toMatchObject({ status: 0 })
  // What the backup holds, in case it is compressed.
  const owners = (await callAsAdmin(former, 'redis', 'HVALS', keys.owners)) as string[]
  const logins = (await callAsAdmin(former, 'redis', 'HVALS', keys.logins)) as string[]
  const [victimId, victimDigest] = await Promise.all([
    callAsAdmin(former, 'redis', 'HGET', keys.agent('load1'), 'id') as Promise<string>,
    callAsAdmin(former, 'redis', 'HGET', keys.owners, 'load1') as Promise<string>,
  ])
  await ownAgent.stop()
  await former.kill()
  const disk = join(cluster.folder, 'stolen')
  cpSync(former.paths.root, disk, { recursive: true, filter: (path) => !path.endsWith('.sock') })
  const words = harvestSecrets(disk)
  expect([...words]).toEqual(expect.arrayContaining([ownSecret, token, secrets.reader]))
  const passwords = new Set([
    ...words,
    ...owners,
    ...logins.join(' ').split(' '),
    derivePollerPassword(secrets),
  ])
  for (const word of words) passwords.add(deriveAgentLogin(word).password)
  const users = [
    'agent:ts03',
    'agent:load1',
    'netq-poller',
    'netq-reader',
    'netq-notifier',
    'netq-replica',
    'netq-local',
  ]
  members = members.filter((server) => server !== former)
  expect(await findLogins(users, passwords)).toEqual(
    expect.arrayContaining(['agent:ts03 on ts01', 'netq-poller on ts01', 'netq-reader on ts01']),
  )

  const fresh = await cluster.newServer('ts04')
  members.push(fresh)
  const order = members.map(({ address }) => address)
  for (const { name } of members)
    await expect.poll(() => cluster.addServers(name, order)).toMatchObject({ status: 0 })
  await cluster.waitForAgreement(members.map(({ name }) => name))
  await expect.poll(() => findLogins(users, passwords)).toEqual([])

  const attempts = [
    ['SMEMBERS', keys.hosts],
    ['HKEYS', keys.state('link', 'cumulus')],
    ['HGET', keys.owners, 'load1'],
    ['HGET', keys.cluster, 'servers'],
    ['HSET', keys.owners, 'load1', hash('sha1', ownSecret)],
    ['XADD', keys.log, '*', 'h', 'load1'],
    ['DEL', keys.log],
  ] as const
  for (const server of members) {
    const redis = await dial(server)
    for (const [name, ...args] of attempts)
      await expect(redis.call(name, ...args), name).rejects.toThrow(/^NOPERM/)
    redis.disconnect()
  }
  expect(await askForLogin('ts03', 'a', ownSecret, token)).toContain('access was revoked')
  expect(await askForLogin('other', 'a', ownSecret, token)).toContain('needs a valid enrollment token')
  expect(await askForLogin('load1', victimId, victimDigest, token)).toContain('belongs to another agent')
  await fresh.ensureNetqd()
  for (const server of members) {
    await expect.poll(() => query(readNodeCredentials(resolvePaths(disk)).headers, server)).toBe(401)
    expect(await query({ 'netq-node': 'load1', 'netq-node-key': victimDigest }, server)).toBe(401)
  }
  await cluster.load()
  expect((await cluster.netq('ts02', 'show', 'audit')).out).toContain('agent revocation')
})

test("a server's agent is locked out while HA is off, and returns with its server", async () => {
  const master = await cluster.master()
  const other = members.find((server) => server !== master)!
  const secret = writeNewAgentSecret(other.paths.agentSecret)
  await callAsAdmin(master, 'redis', 'FCALL', 'netq_accept', '0', 'own', hash('sha1', secret))
  const readRecords = () => callAsAdmin(master, 'redis', 'HVALS', getKeys().serverAgents)
  await expect.poll(readRecords).toHaveLength(1)
  const { owners } = buildStoreKeys(readSecrets(master.paths)!.prefix)
  const readOwner = () => callAsAdmin(master, 'redis', 'HGET', owners, 'own')
  await expect.poll(() => netq('config ts del server yes', master.name)).toMatchObject({ status: 0 })
  await expect.poll(readOwner).toBe('revoked')
  const order = [master, ...members.filter((server) => server !== master)]
  const addresses = order.map(({ address }) => address)
  for (const { name } of order)
    await expect.poll(() => cluster.addServers(name, addresses)).toMatchObject({ status: 0 })
  await cluster.waitForAgreement(order.map(({ name }) => name))
  await expect.poll(readOwner).toBe(hash('sha1', secret))
  await expect
    .poll(async () => (await cluster.netq('ts02', 'show', 'audit')).out)
    .toContain('agent readmission')
})
