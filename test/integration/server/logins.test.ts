import { hash } from 'node:crypto'
import type { Redis } from 'ioredis'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { deriveAgentLogin } from '../../../src/model/protocol/agent-login.ts'
import { batchLineEncoders } from '../../../src/model/protocol/batch.ts'
import { AclSynchronizer } from '../../../src/server/logins/acl-synchronizer.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { IngestSession, LoginRequiredError } from '../../../src/store/ingest/session.ts'
import { writeLoginEdit } from '../../../src/store/settings/logins.ts'
import { startStore } from '../../support/redis.ts'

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
  const redis = await store.as()
  const session = new IngestSession('', redis, host, 'a', true)
  await session.hello(Date.now(), { secret })
  return { redis, session }
}

function askForLogin(host: string, id: string, secret: string) {
  const hello = [host, id, 'b', String(Date.now()), secret, '', '', '', deriveAgentLogin(secret).verifiers]
  return writeLoginEdit(call, { do: 'grant', hello })
}

beforeAll(async () => {
  store = await startStore()
  admin = store.admin
  keys = buildStoreKeys(store.secrets.prefix)
  synchronizer = new AclSynchronizer({ openAdmin: async () => admin, secrets: () => store.secrets })
  await call('netq_cluster', '', '0', '')
  for (const host of ['leaf1', 'leaf10', 'log']) await sayHello(host)
  await new IngestSession('', await store.as(), 'secretless', 'c').hello(Date.now())
  for (let i = 0; i < 250; i++) {
    const secret = toSecret(`many${i}`)
    await admin.hset(keys.owners, `many${i}`, hash('sha1', secret))
    await admin.hset(keys.logins, `many${i}`, `${hash('sha1', secret)} ${deriveAgentLogin(secret).verifiers}`)
  }
  // What someone with the prefix could have left behind while access was open.
  await admin.hset(keys.owners, '* ~*', 'a'.repeat(40))
  await admin.hset(keys.logins, '* ~*', `${'a'.repeat(40)} ${deriveAgentLogin('x').verifiers}`)
  await admin.hset(keys.logins, 'secretless', `${'a'.repeat(40)} ${deriveAgentLogin('x').verifiers}`)
  await call('netq_enrolment', 'approve')
  await call('netq_store_access', 'enrolled')
})
afterAll(() => store.stop())

test('the anonymous user keeps its rights until every agent has a user', async () => {
  await synchronizer.poll()
  expect(await (await store.as()).scard(keys.hosts)).toBe(4)
  await synchronize()
  await expect((await store.as()).scard(keys.hosts)).rejects.toThrow(/^NOPERM/)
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
      ['HGET', keys.enrolmentTokens, 'a'],
      ['FCALL', 'netq_login', '0'],
    ] as const
    for (const [name, ...args] of attempts)
      await expect(redis.call(name, ...args), name).rejects.toThrow(/^NOPERM/)
    const other = new IngestSession('', redis, 'leaf10', 'a')
    await expect(other.hello(Date.now(), { secret: toSecret('leaf10') })).rejects.toThrow(LoginRequiredError)
  },
)

test('no refusal reveals the prefix', async () => {
  for (const redis of [await store.as(), (await sayHello('leaf1')).redis]) {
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

test('a revoked login ends its connection, and stays revoked after Redis restarts from its file', async () => {
  const { redis } = await sayHello('leaf10')
  expect(await writeLoginEdit(call, { do: 'revoke', host: 'leaf10' })).toEqual({ revoked: ['leaf10'] })
  await synchronize()
  await expect(redis.ping()).rejects.toThrow()
  await store.end()
  admin = await store.start()
  expect(await admin.call('ACL', 'GETUSER', 'agent:leaf10')).toBeNull()
  expect(await admin.call('ACL', 'GETUSER', 'agent:leaf1')).not.toBeNull()
})
