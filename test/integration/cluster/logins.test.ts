import { hash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Redis } from 'ioredis'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { AclSynchronizer } from '../../../src/access/logins/acl-synchronizer.ts'
import { deriveAgentLogin } from '../../../src/protocol/access/agent-login.ts'
import { batchLineEncoders } from '../../../src/protocol/core/batch.ts'
import { PROTOCOL_VERSION } from '../../../src/protocol/core/version.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { IngestSession, LoginPendingError } from '../../../src/store/ingest/session.ts'
import { writeLoginEdit } from '../../../src/store/settings/logins.ts'
import { startStore } from '../../support/redis.ts'
import { setScalar } from '../../support/setting-edits.ts'
import { until } from '../../support/until.ts'

let store: Awaited<ReturnType<typeof startStore>>
let admin: Redis
let keys: ReturnType<typeof buildStoreKeys>
let synchronizer: AclSynchronizer

const call = (name: string, ...args: string[]) => admin.call('FCALL', name, 0, ...args)
const toSecret = (host: string) => host.padEnd(43, 'x')

async function synchronize(): Promise<void> {
  while ((await synchronizer.poll()) < 100);
}

async function sayHello(host: string, secret = toSecret(host)) {
  const redis = await store.anonymous()
  const session = new IngestSession('', redis, host, 'a')
  await session.hello(Date.now(), { secret })
  return { redis, session }
}

/** Says an anonymous hello, has the master decide, and returns what the agent then learns. */
async function askForLogin(
  host: string,
  id: string,
  secret: string,
  formerName?: string,
  nextSecret?: string,
) {
  const { verifiers } = deriveAgentLogin(nextSecret ?? secret)
  const proof = [secret, '', '', formerName ?? '', verifiers, ...(nextSecret ? [nextSecret] : [])]
  const redis = await store.anonymous()
  const hello = () => redis.call('FCALL', 'netq_hello', 0, host, id, 'b', Date.now(), ...proof).catch(String)
  // Two hellos, because the first may only collect the result of an earlier request.
  await call('netq_grant_logins')
  await hello()
  await hello()
  await call('netq_grant_logins')
  const refusal = String(await hello()).replace('ReplyError: ', '')
  redis.disconnect()
  return refusal.startsWith('NOLOGIN') ? {} : { refusal }
}

const approve = (host: string, secret: string) => call('netq_accept', host, hash('sha1', secret))

async function enroll(host: string, secret = toSecret(host)): Promise<void> {
  await approve(host, secret)
  expect(await askForLogin(host, 'a', secret)).toEqual({})
}

/** Restores a backup that consists of these hash fields. */
async function restore(...fields: (readonly [key: string, field: string, value: string])[]): Promise<void> {
  await call('netq_restore', 'begin', 'r2')
  for (const [key, field, value] of fields) await admin.hset(keys.staged + key, field, value)
  for (const step of ['ready', 'swap']) await call('netq_restore', step, 'r2', 'backup')
}

const REVOKED = { refusal: expect.stringContaining('access was revoked') }

beforeAll(async () => {
  store = await startStore({ grantsLogins: false })
  admin = store.admin
  keys = buildStoreKeys(store.secrets.prefix)
  synchronizer = new AclSynchronizer({ openAdmin: async () => admin, secrets: () => store.secrets })
  await call('netq_cluster', '', '0', '')
  for (const host of ['leaf1', 'leaf10', 'log']) await askForLogin(host, 'a', toSecret(host))
  // A host whose agent had no secret under 0.5.0.
  await admin.sadd(keys.hosts, 'secretless')
  await admin.hset(keys.agent('secretless'), 'id', 'c')
  for (let i = 0; i < 250; i++) {
    const secret = toSecret(`many${i}`)
    await admin.hset(keys.owners, `many${i}`, hash('sha1', secret))
    await admin.hset(keys.logins, `many${i}`, `${hash('sha1', secret)} ${deriveAgentLogin(secret).verifiers}`)
  }
  // What someone with the prefix could have left behind under 0.5.0.
  await admin.hset(keys.owners, '* ~*', 'a'.repeat(40))
  await admin.hset(keys.logins, '* ~*', `${'a'.repeat(40)} ${deriveAgentLogin('x').verifiers}`)
  await admin.hset(keys.logins, 'secretless', `${'a'.repeat(40)} ${deriveAgentLogin('x').verifiers}`)
  await setScalar(admin, 'enrollment', 'approve')
})
afterAll(() => store.stop())

test('every agent gets a user, and the anonymous one loses what 0.5.0 gave it, also in a full store', async () => {
  await admin.call('ACL', 'SETUSER', 'default', '+scard', `~${keys.hosts}`)
  const idle = await store.anonymous()
  const [, maxmemory] = (await admin.config('GET', 'maxmemory')) as string[]
  await admin.config('SET', 'maxmemory', 1)
  onTestFinished(async () => void (await admin.config('SET', 'maxmemory', maxmemory!)))
  await synchronize()
  await expect(idle.ping()).rejects.toThrow()
  await expect((await store.anonymous()).scard(keys.hosts)).rejects.toThrow(/^NOPERM/)
  const users = ((await admin.call('ACL', 'USERS')) as string[]).filter((name) => name.startsWith('agent:'))
  expect(users.filter((name) => !name.startsWith('agent:many')).sort()).toEqual([
    'agent:leaf1',
    'agent:leaf10',
    'agent:log',
  ])
  expect(users).toHaveLength(253)
})

test('a logged-in agent can do everything that ingest needs', async () => {
  const { session } = await sayHello('leaf1')
  await admin.hset(keys.cluster, 'probes', 'on')
  const info = {
    version: '1',
    protocol: PROTOCOL_VERSION,
    systemStart: 0,
    agentStart: 0,
    heartbeatMs: 1000,
    spooledBatches: 0,
    spooledBytes: 0,
  }
  expect(await session.sendHeartbeat(Date.now(), info, '')).toMatchObject({ probeAssignment: 'none []' })
  const payloads = [
    [batchLineEncoders.put('link', 'a', '{}'), batchLineEncoders.put('link', 'b', '{}')].join('\n'),
    ['B\tlink', 'S\tlink\ta\t{}', 'E\tlink'].join('\n'),
    batchLineEncoders.sample('swp1', '{"rxBytes":1}'),
  ]
  const batches = payloads.map((payload, i) => ({ prev: i, seq: i + 1, time: Date.now(), payload }))
  expect(await session.push(batches, 0)).toMatchObject({ lastAppliedSeq: 3 })
  expect(await session.sendSamples([{ kind: 'hardware', time: Date.now(), text: '{}' }])).toEqual([])
  expect(await admin.hkeys(keys.state('link', 'leaf1'))).toEqual(['a'])
  expect(await admin.xlen(keys.stats)).toBe(1)
})

test.each(['leaf1', 'log'])(
  'even with the prefix, the agent of %s cannot touch another host or a login',
  async (host) => {
    const { redis } = await sayHello(host)
    const attempts = [
      ['HKEYS', keys.state('link', 'leaf10')],
      ['HSET', keys.state('link', 'leaf10'), 'a', 'b'],
      ['HGET', keys.agent('leaf10'), 'session'],
      ['HSET', keys.owners, 'leaf10', 'a'],
      ['HGET', keys.logins, 'leaf10'],
      ['HSET', keys.logins, host, 'a'],
      ['SADD', keys.hosts, 'new'],
      ['DEL', keys.log],
      ['XRANGE', keys.log, '-', '+'],
      ['HGET', keys.control('enrollment-tokens'), 'a'],
      ['FCALL', 'netq_grant_logins', '0'],
    ] as const
    for (const [name, ...args] of attempts)
      await expect(redis.call(name, ...args), name).rejects.toThrow(/^NOPERM/)
    const hello = redis.call('FCALL', 'netq_hello', 0, 'leaf10', 'a', 'b', Date.now(), toSecret('leaf10'))
    await expect(hello).rejects.toThrow(/^NOLOGIN/)
  },
)

test('a request for a login writes nothing, so its secret reaches neither the disk nor a replica', async () => {
  const readChanges = async () =>
    /rdb_changes_since_last_save:(\d+)/.exec(await admin.info('persistence'))![1]
  const before = await readChanges()
  await expect(sayHello('stranger')).rejects.toThrow(LoginPendingError)
  expect(await readChanges()).toBe(before)
  await call('netq_grant_logins')
  await expect(sayHello('stranger')).rejects.toThrow('needs approval')
  const files = readdirSync(store.paths.redisData, { recursive: true, withFileTypes: true })
  for (const file of files.filter((entry) => entry.isFile()))
    expect(readFileSync(join(file.parentPath, file.name), 'latin1')).not.toContain(toSecret('stranger'))
})

test('keeps a bounded number of requests, each of a bounded size', async () => {
  const redis = await store.anonymous()
  const toHello = (host: string, token = '') => [
    'netq_hello',
    0,
    host,
    'a',
    'b',
    1,
    toSecret(host),
    '',
    token,
  ]
  await call('netq_grant_logins')
  await redis.pipeline(Array.from({ length: 600 }, (_, i) => ['fcall', ...toHello(`flood${i}`)])).exec()
  expect(await call('netq_grant_logins')).toBe(500)
  await expect(redis.call('FCALL', ...toHello('large', 'x'.repeat(5000)))).rejects.toThrow('too large')
  expect(await call('netq_grant_logins')).toBe(0)
})

test('a request that still waits does not end the session that its agent has opened since', async () => {
  const late = new IngestSession('', await store.anonymous(), 'leaf1', 'a')
  await admin.call('ACL', 'SETUSER', 'agent:leaf1', 'off')
  await expect(late.hello(Date.now(), { secret: toSecret('leaf1') })).rejects.toThrow(LoginPendingError)
  await admin.call('ACL', 'SETUSER', 'agent:leaf1', 'on')
  await sayHello('leaf1')
  const session = await admin.hget(keys.agent('leaf1'), 'session')
  await call('netq_grant_logins')
  expect(await admin.hget(keys.agent('leaf1'), 'session')).toBe(session)
})

test('no refusal reveals the prefix', async () => {
  for (const redis of [await store.anonymous(), (await sayHello('leaf1')).redis]) {
    const beat = redis.call('FCALL', 'netq_beat', 0, 'leaf10', 'b', Date.now(), '{}')
    await expect(beat).rejects.toSatisfy((error: Error) => !error.message.includes(store.secrets.prefix))
  }
})

test('the agent ID in a copy of the store earns no login for a host without a secret', async () => {
  expect(await askForLogin('secretless', 'c', toSecret('thief'))).toEqual({
    refusal: expect.stringContaining('needs approval'),
  })
})

test('a restore keeps the current logins, and brings back neither a decommissioned agent nor a provider', async () => {
  const [owner, login] = await Promise.all([admin.hget(keys.owners, 'log'), admin.hget(keys.logins, 'log')])
  await admin.hset(keys.agent('log'), 'seen', 1)
  expect(await call('netq_decommission', 'log')).toBe('OK')
  await call('netq_restore', 'begin', 'r1')
  await admin.hset(`${keys.staged}d:owners`, 'log', owner!)
  await admin.hset(`${keys.staged}d:logins`, 'log', login!)
  await admin.hset(`${keys.staged}d:agent:leaf10`, 'id', 'a')
  await admin.hset(`${keys.staged}c:sso`, 'oidc', '{}')
  for (const step of ['ready', 'swap']) await call('netq_restore', step, 'r1', 'backup')
  expect(await admin.hmget(keys.logins, 'leaf1', 'log')).toEqual([expect.any(String), null])
  expect(await admin.exists(`${store.secrets.prefix}c:sso`)).toBe(0)
  expect(await askForLogin('log', 'a', toSecret('log'))).toEqual({
    refusal: expect.stringContaining('access was revoked'),
  })
})

test('under open enrollment, a decommissioned host that returns is watched, but no token accepts it', async () => {
  await enroll('returning')
  await admin.hset(keys.agent('returning'), 'seen', 1)
  expect(await call('netq_decommission', 'returning')).toBe('OK')
  await setScalar(admin, 'enrollment', 'open')
  onTestFinished(async () => void (await setScalar(admin, 'enrollment', 'approve')))
  await admin.hset(keys.control('enrollment-tokens'), hash('sha1', 'valid'), '{}')
  const credentials = { secret: toSecret('returning'), token: 'valid' }
  const connect = () =>
    until('the host has a session', async () => {
      await store.serveLogins()
      return !!(await new IngestSession('', await store.anonymous(), 'returning', 'a').hello(
        Date.now(),
        credentials,
      ))
    })
  await connect()
  expect(await admin.hexists(keys.unaccepted, 'returning')).toBe(1)
  await call('netq_accept', 'returning', hash('sha1', credentials.secret).slice(0, 16))
  await connect()
  expect(await admin.hexists(keys.unaccepted, 'returning')).toBe(0)
})

test('a restore does not admit a revoked agent under the name that it had in the backup', async () => {
  await enroll('stolen')
  await writeLoginEdit(call, { do: 'revoke', host: 'stolen' })
  await restore(['d:owners', 'earlier', hash('sha1', toSecret('stolen'))])
  expect(await askForLogin('earlier', 'a', toSecret('stolen'))).toEqual(REVOKED)
})

test('a restore does not revoke an agent that was accepted again', async () => {
  await enroll('cleared')
  await admin.del(`${store.secrets.prefix}c:revoked`)
  await restore(['c:revoked', 'cleared', hash('sha1', toSecret('cleared'))])
  expect(await askForLogin('cleared', 'a', toSecret('cleared'))).toEqual({})
})

test('a host is renamed although its agent rotates its secret at the same time', async () => {
  const secret = toSecret('before')
  const nextSecret = toSecret('next')
  await enroll('before')
  await setScalar(admin, 'enrollment', 'open')
  onTestFinished(async () => void (await setScalar(admin, 'enrollment', 'approve')))
  const ask = () => askForLogin('after', 'a', secret, 'before', nextSecret)
  expect(await ask()).toEqual({ refusal: expect.stringMatching(/^RENAMING/) })
  expect(await call('netq_rename', 'before', 'after', '', '', '', '')).toBe('OK')
  expect(await ask()).toEqual({})
  expect(await admin.hmget(keys.owners, 'before', 'after')).toEqual([null, hash('sha1', nextSecret)])
})

test('the agent of a former member is admitted again only if that same server rejoins', async () => {
  const secret = toSecret('ts02')
  const rejoin = (fingerprint: string) =>
    writeLoginEdit(call, {
      ...{ do: 'record-server', server: '10.0.0.2', token: '-' },
      ...{ fingerprint, secret: hash('sha1', secret) },
    })
  const leave = (fingerprint: string) => writeLoginEdit(call, { do: 'revoke-server', fingerprint })
  await enroll('ts02')
  await rejoin('first')
  expect(await leave('first')).toEqual({ revoked: ['ts02'] })
  await rejoin('other')
  expect(await askForLogin('ts02', 'a', secret)).toEqual(REVOKED)
  await rejoin('first')
  expect(await askForLogin('ts02', 'a', secret)).toEqual({})

  // An operator's decision stands.
  await leave('first')
  await writeLoginEdit(call, { do: 'revoke', host: 'ts02' })
  await rejoin('first')
  expect(await askForLogin('ts02', 'a', secret)).toEqual(REVOKED)
})

test('a revoked login ends its connection, and stays revoked after Redis restarts from its file', async () => {
  await enroll('leaf10')
  await synchronize()
  const { redis } = await sayHello('leaf10')
  expect(await writeLoginEdit(call, { do: 'revoke', host: 'leaf10' })).toEqual({ revoked: ['leaf10'] })
  await synchronize()
  await expect(redis.ping()).rejects.toThrow()
  await store.end()
  admin = await store.start()
  expect(await admin.call('ACL', 'GETUSER', 'agent:leaf10')).toBeNull()
  expect(await admin.call('ACL', 'GETUSER', 'agent:leaf1')).not.toBeNull()
})
