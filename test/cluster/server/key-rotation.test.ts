import { createHash } from 'node:crypto'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { SessionManager } from '../../../src/access/auth/sessions.ts'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { requireSecretsKey } from '../../../src/base/config/secrets-key.ts'
import { atBreakpoint, enableBreakpoints } from '../../support/breakpoint.ts'
import { TestCluster } from '../../support/cluster.ts'
import { listLogins, tryLogins } from '../../support/cluster-key.ts'
import { connect } from '../../support/connection.ts'
import { restartKilled } from '../../support/interrupted.ts'
import { prepareKill } from '../../support/triggers.ts'
import { until } from '../../support/until.ts'

const NAMES = ['ts01', 'ts02', 'ts03']
let cluster: TestCluster
let backup: string
let firstKeyring: string

enableBreakpoints()
beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
  await cluster.load()
  backup = /Created backup (\S+)/.exec((await run('ts01', 'backup')).out)![1]!
  firstKeyring = readFileSync(cluster.getServer('ts03').paths.keyring, 'utf8')
})
afterAll(() => cluster.end())

const run = (name: string, ...words: string[]) => cluster.netq(name, 'config', 'ts', ...words)
const secretsOf = (name: string) => readSecrets(cluster.getServer(name).paths)!
const showKey = async (name: string) => JSON.parse((await run(name, 'show', 'server', 'json')).out).clusterKey

async function waitForRotations(rotations: number): Promise<void> {
  await until(`the key was rotated ${rotations} times`, async () => {
    expect(await showKey('ts01')).toMatchObject({ state: 'current', rotations })
    return true
  })
  await cluster.waitUntilHealthy('ts01')
}

test('rotate key revokes the old passwords, their connections and console sessions, and loses no write', async () => {
  const [a, b, c] = cluster.addresses as [string, string, string]
  const { paths } = cluster.getServer('ts02')
  const old = secretsOf('ts02')
  const secretsFile = readFileSync(paths.secrets, 'utf8')
  const sessions = new SessionManager(() => secretsOf('ts02').key)
  const session = sessions.create('alice', Date.now())
  const connections = await Promise.all(listLogins(old).map((target) => connect({ host: b, ...target })))
  onTestFinished(() => {
    for (const connection of connections) connection.disconnect()
  })
  expect((await cluster.netq('ts02', 'show', 'agents')).out).toContain('load1')
  expect((await run('ts02', 'show', 'server', b)).out).toMatch(/^Cluster key +\w{12}, never rotated$/m)

  const rotated = await run('ts02', 'rotate', 'key')
  const { id } = await showKey('ts01')
  expect(rotated).toMatchObject({
    status: 0,
    out: [
      'Rotating the cluster key. All console sessions will end.',
      `  the new key is accepted on ${a}, ${b}, ${c}`,
      `  the new key is in use on ${a}, ${b}, ${c}`,
      `The cluster key is now ${id}. The old key is no longer accepted.\n`,
    ].join('\n'),
  })
  const current = secretsOf('ts02')
  expect(await tryLogins(cluster.servers, old)).toEqual(['rejected'])
  expect(await tryLogins(cluster.servers, current)).toEqual(['accepted'])
  await until('the old connections are closed', () => connections.every(({ status }) => status === 'end'))
  expect(sessions.findUser(session, Date.now())).toBeUndefined()
  const redisConfig = readFileSync(paths.redisConfig, 'utf8')
  expect(redisConfig).toContain(current.replica)
  expect(redisConfig).not.toContain(createHash('sha256').update(old.sentinel).digest('hex'))
  expect(current.prefix).toBe(old.prefix)
  for (const server of cluster.servers) expect(requireSecretsKey(server.paths)).toBe(old.secretsKey)
  expect(readFileSync(paths.secrets, 'utf8')).toBe(secretsFile)
  for (const log of [paths.logs['cts-auth'], paths.logs.redis, paths.logs.sentinel])
    for (const secret of [current.key, current.replica, current.sentinel])
      expect(readFileSync(log, 'utf8')).not.toContain(secret)
  expect((await run('ts02', 'show', 'server', b)).out).toMatch(
    new RegExp(`^Cluster key +${id}, rotated `, 'm'),
  )
  expect((await cluster.netq('ts02', 'show', 'agents')).out).toContain('load1')
  expect(await cluster.findViolations(NAMES)).toBe('')
})

test('a rotation waits for a server that is killed halfway, says so, and resumes', async () => {
  await cluster.load()
  const victim = cluster.getServer('ts03')
  const old = secretsOf('ts03')
  const killed = atBreakpoint(cluster.getServer('ts01'), /create-key/, await prepareKill(victim, 'cts-auth'))
  const [{ status, out }] = await Promise.all([run('ts02', 'rotate', 'key'), killed])
  expect(out).toContain(`The rotation of the cluster key is not finished: waiting for ${victim.address}: `)
  expect(status).toBe(2)
  expect((await run('ts02', 'show', 'server')).out).toContain(
    `Cluster key: rotation in progress; waiting for ${victim.address}: `,
  )
  await cluster.load()
  await restartKilled(victim)
  await waitForRotations(2)
  expect(await tryLogins(cluster.servers, old)).toEqual(['rejected'])
  expect(await cluster.findViolations(NAMES)).toBe('')
})

test('a member that is restored with an old keyring gets the current key', async () => {
  const server = cluster.getServer('ts03')
  const current = secretsOf('ts01')
  await server.kill()
  writeFileSync(server.paths.keyring, firstKeyring)
  const old = secretsOf('ts03')
  await server.start()
  await until('it has the key', () => secretsOf('ts03').key === current.key)
  await waitForRotations(2)
  expect(await tryLogins([server], old)).toEqual(['rejected'])
})

test('a backup made before a rotation can be restored', async () => {
  const { status, out } = await run('ts01', 'restore', backup, 'yes')
  expect(out).toContain(`on ${cluster.addresses.slice(0, 3).join(', ')}.`)
  expect(status).toBe(0)
})

test('removing the keyrings returns the running servers to the first key, as a downgrade needs', async () => {
  for (const { services, paths } of cluster.servers) {
    await services.kill('cts-auth')
    rmSync(paths.keyring)
  }
  await Promise.all(cluster.servers.map(restartKilled))
  await until('the first key is accepted', async () => {
    expect(await tryLogins(cluster.servers, secretsOf('ts01'))).toEqual(['accepted'])
    return true
  })
  await waitForRotations(0)
  await cluster.load()
})
