import { createHash, randomBytes, randomUUID } from 'node:crypto'
import type { Redis } from 'ioredis'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { batchLineEncoders } from '../../../../src/protocol/core/batch.ts'
import type { PendingAgent } from '../../../../src/protocol/read-model.ts'
import { buildAddEdit, buildDeleteEdit } from '../../../../src/settings/registry.ts'
import { NOTIFIER_USER } from '../../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { migrateStore } from '../../../../src/store/migrate-store.ts'
import { generateEnrollmentToken, hashEnrollmentToken } from '../../../../src/store/settings/tokens.ts'
import { applySettingEdit } from '../../../../src/store/settings/write.ts'
import { startStore } from '../../../support/redis.ts'
import { configure, setScalar } from '../../../support/setting-edits.ts'

let store: Awaited<ReturnType<typeof startStore>>
let keys: ReturnType<typeof buildStoreKeys>
let network: Redis
beforeAll(async () => {
  store = await startStore()
  keys = buildStoreKeys(store.secrets.prefix)
  network = await store.as()
})
afterAll(() => store.stop())
beforeEach(async () => {
  for (const key of await store.admin.keys(`${store.secrets.prefix}*`)) await store.admin.del(key)
})

interface Agent {
  readonly id: string
  readonly secret: string
  readonly token?: string
}
const newSecret = () => randomBytes(32).toString('base64url')
const newId = () => randomUUID()
const newAgent = (): Agent => ({ id: newId(), secret: newSecret() })
const hashSecret = ({ secret }: Agent) => createHash('sha1').update(secret).digest('hex')

/** Returns `OK <last applied sequence number>`, or the error code. */
async function hello(host: string, { id, secret, token }: Agent, session: string = newId()): Promise<string> {
  const credentials = [secret, '10.0.0.9', token ?? '']
  try {
    const reply = await network.call('FCALL', 'netq_hello', 0, host, id, session, Date.now(), ...credentials)
    return (reply as unknown[]).slice(0, 2).join(' ')
  } catch (error) {
    return (error as Error).message.replace(/ .*/, '')
  }
}

async function makeSilent(host: string): Promise<void> {
  await store.admin.hset(keys.agent(host), 'seen', Date.now() - 100_000)
}

async function push(host: string, session: string, prev: number, ifname: string): Promise<string> {
  const row = batchLineEncoders.put('link', ifname, '{}')
  try {
    const reply = await network.call(
      'FCALL',
      'netq_push',
      0,
      host,
      session,
      prev,
      prev + 1,
      Date.now(),
      '',
      row,
    )
    return (reply as unknown[]).slice(0, 2).join(' ')
  } catch (error) {
    return (error as Error).message.replace(/ .*/, '')
  }
}

const listPending = async (): Promise<readonly PendingAgent[]> => (await store.reader()).asking()
const accept = (host: string, digest: string) =>
  applySettingEdit(store.admin, 1, 'approval', { agents: [{ host, digest }] })
const setMode = (value: 'open' | 'token' | 'approve') => setScalar(store.admin, 'enrollment', value)

test("the reply to a hello lists the store's ten most recent previous cluster IDs", async () => {
  const ids = Array.from({ length: 13 }, (_, i) => `c${i}`)
  for (const id of ids)
    await store.admin.call('FCALL', 'netq_cluster', 0, id, 1, '10.0.0.5 10.0.0.6 10.0.0.7')
  // A new server list does not change the cluster ID.
  await store.admin.call('FCALL', 'netq_cluster', 0, 'c12', 2, '10.0.0.5 10.0.0.6 10.0.0.8')
  const reply = await network.call(
    'FCALL',
    'netq_hello',
    0,
    'leaf01',
    newId(),
    newId(),
    Date.now(),
    newSecret(),
  )
  const [, , servers, id, , , previous] = reply as string[]
  expect([servers, id]).toEqual(['10.0.0.5 10.0.0.6 10.0.0.8', 'c12'])
  expect(previous).toBe(ids.slice(2, 12).join(' '))
})

describe('hostname ownership', () => {
  test('a hello without a secret claims nothing', async () => {
    const reply = store.admin.call('FCALL', 'netq_hello', 0, 'switch', newId(), newId(), Date.now())
    await expect(reply).rejects.toThrow(/^NOLOGIN /)
    expect(await store.admin.smembers(keys.hosts)).toEqual([])
  })

  test('the first secret owns the name however long its agent is silent, and is not stored in clear', async () => {
    const owner = newAgent()
    const other = newAgent()
    expect(await hello('leaf01', owner)).toBe('OK 0')
    await makeSilent('leaf01')
    expect(await hello('leaf01', other)).toBe('NOTADMITTED')
    expect(await hello('leaf01', { ...other, id: owner.id })).toBe('NOTADMITTED')
    expect(await hello('leaf01', owner)).toBe('OK 0')
    // A node that lost all its files except the secret is still the same agent.
    expect(await hello('leaf01', { ...owner, id: newId() })).toBe('OK 0')
    const all = await Promise.all(
      (await store.admin.keys('*')).map(async (key) => [key, (await store.admin.dump(key)) ?? '']),
    )
    expect(JSON.stringify(all)).not.toContain(owner.secret)
  })

  test('the first rejected agent stays listed as pending for as long as it retries', async () => {
    const owner = newAgent()
    const other = newAgent()
    const third = newAgent()
    await hello('leaf01', owner)
    await hello('leaf01', other)
    await hello('leaf01', third)
    expect(await listPending()).toEqual([
      {
        hostname: 'leaf01',
        since: expect.any(Number),
        asked: expect.any(Number),
        digest: hashSecret(other),
        address: '10.0.0.9',
      },
    ])
    const text = await store.admin.hget(keys.asking, 'leaf01')
    await store.admin.hset(keys.asking, 'leaf01', text!.replace(/^\d+ \d+/, '1 2'))
    await hello('leaf01', third)
    expect(await listPending()).toMatchObject([{ digest: hashSecret(third) }])
  })

  test('an approved agent continues the sequence, and the previous owner can no longer write', async () => {
    const owner = newAgent()
    const other = newAgent()
    const session = newId()
    const next = newId()
    await hello('leaf01', owner, session)
    expect(await push('leaf01', session, 0, 'swp1')).toBe('OK 1')
    expect(await hello('leaf01', other, next)).toBe('NOTADMITTED')
    expect(await accept('leaf01', hashSecret(newAgent()))).toMatchObject({ changed: [] })
    // The approved digest is not the pending agent's, so no agent can write until that one connects.
    expect(await push('leaf01', session, 1, 'swp1')).toBe('FOREIGN')
    expect(await hello('leaf01', other, next)).toBe('NOTADMITTED')
    expect(await accept('leaf01', hashSecret(other))).toEqual({ changed: [] })
    expect(await listPending()).toEqual([])
    expect(await hello('leaf01', owner)).toBe('NOTADMITTED')
    expect(await hello('leaf01', other, next)).toBe('OK 1')
    expect(await push('leaf01', session, 1, 'swp1')).toBe('FOREIGN')
    expect(await push('leaf01', next, 1, 'swp2')).toBe('OK 2')
  })

  test('an agent approved by fingerprint is admitted even if another one asked first', async () => {
    const owner = newAgent()
    const rogue = newAgent()
    const intended = newAgent()
    await hello('leaf01', owner)
    await hello('leaf01', rogue)
    await hello('leaf01', intended)
    expect(await accept('leaf01', hashSecret(intended).slice(0, 16))).toEqual({ changed: [] })
    expect(await hello('leaf01', rogue)).toBe('NOTADMITTED')
    expect(await hello('leaf01', intended)).toBe('OK 0')
    expect(await store.admin.hget(keys.owners, 'leaf01')).toBe(hashSecret(intended))
  })

  test('a new host can be pre-approved, and decommissioning revokes that', async () => {
    const fresh = newAgent()
    const other = newAgent()
    await setMode('approve')
    await accept('leaf09', hashSecret(fresh).slice(0, 16))
    expect(await store.admin.smembers(keys.hosts)).toEqual([])
    expect(await hello('leaf09', other)).toBe('NOTADMITTED')
    expect(await hello('leaf09', fresh)).toBe('OK 0')
    await accept('leaf08', hashSecret(fresh))
    expect(await store.admin.call('FCALL', 'netq_decommission', 0, 'leaf08')).toBe('OK')
    expect(await hello('leaf08', fresh)).toBe('NOTADMITTED')
  })

  test('decommissioning frees the name', async () => {
    const owner = newAgent()
    const other = newAgent()
    await hello('leaf01', owner)
    await hello('leaf01', other)
    await makeSilent('leaf01')
    expect(await store.admin.call('FCALL', 'netq_decommission', 0, 'leaf01')).toBe('OK')
    expect(await listPending()).toEqual([])
    expect(await hello('leaf01', other)).toBe('OK 0')
    expect(await hello('leaf01', owner)).toBe('NOTADMITTED')
  })

  test('a restore does not return a name to its previous owner', async () => {
    const previous = newAgent()
    const owner = newAgent()
    const removed = newAgent()
    await hello('leaf01', owner)
    await accept('leaf01', hashSecret(owner))
    const call = (...args: string[]) => store.admin.call('FCALL', 'netq_restore', 0, ...args)
    await call('begin', 'id1')
    await store.admin.hset(
      `${keys.staged}d:owners`,
      'leaf01',
      hashSecret(previous),
      'leaf02',
      hashSecret(removed),
    )
    await store.admin.sadd(`${keys.staged}d:hosts`, 'leaf01', 'leaf02')
    await store.admin.hset(`${keys.staged}d:agent:leaf01`, 'id', previous.id, 'mark', '7')
    await store.admin.hset(`${keys.staged}d:agent:leaf02`, 'id', removed.id)
    await store.admin.hset(`${keys.staged}c:cluster`, 'enrollment', 'approve')
    await call('ready', 'id1')
    await call('swap', 'id1', 'a backup')
    expect(await hello('leaf01', previous)).toBe('NOTADMITTED')
    expect(await hello('leaf01', owner)).toBe('OK 7')
    expect(await hello('leaf02', owner)).toBe('NOTADMITTED')
    expect(await hello('leaf02', removed)).toBe('OK 0')
    expect(await hello('leaf03', removed)).toBe('OK 0')
  })

  test('neither a network client nor a service can change ownership', async () => {
    const owner = newAgent()
    const other = newAgent()
    await hello('leaf01', owner)
    await hello('leaf01', other)
    const notifier = await store.as({ username: NOTIFIER_USER, password: store.secrets.notifier })
    for (const redis of [network, notifier]) {
      await expect(redis.call('FCALL', 'netq_accept', 0, 'leaf01', hashSecret(other))).rejects.toThrow()
      await expect(setScalar(redis, 'enrollment', 'approve')).rejects.toThrow()
      await expect(redis.hset(keys.cluster, 'enrollment', 'approve')).rejects.toThrow()
    }
    expect(await hello('leaf01', other)).toBe('NOTADMITTED')
    expect(await hello('leaf01', owner)).toBe('OK 0')
    expect(await hello('leaf02', other)).toBe('OK 0')
  })
})

describe('enrollment', () => {
  test('in approve mode, new hosts are listed as pending and existing hosts are unaffected', async () => {
    const known = newAgent()
    const fresh = newAgent()
    await hello('leaf01', known)
    await setMode('approve')
    expect(await hello('leaf01', known)).toBe('OK 0')
    expect(await hello('leaf03', fresh)).toBe('NOTADMITTED')
    expect(await hello('leaf04', newAgent())).toBe('NOTADMITTED')
    expect((await listPending()).map(({ hostname }) => hostname)).toEqual(['leaf03', 'leaf04'])
    expect(await store.admin.smembers(keys.hosts)).not.toContain('leaf03')
    expect(await accept('leaf03', hashSecret(fresh))).toEqual({ changed: [] })
    expect(await hello('leaf03', newAgent())).toBe('NOTADMITTED')
    expect(await hello('leaf03', fresh)).toBe('OK 0')
    await setMode('open')
    expect(await hello('leaf05', newAgent())).toBe('OK 0')
  })

  test('in token mode, a token admits hosts until it is deleted, and admitted hosts stay', async () => {
    await setMode('token')
    const token = generateEnrollmentToken()
    const digest = hashEnrollmentToken(token)
    const storage = { key: 'enrollment-tokens', maxRecords: 100 }
    const fixture = { name: 'rack7', created: 7, by: 'alice on 10.0.0.5' }
    expect(await configure(store.admin, buildAddEdit(storage, fixture, digest))).toMatchObject({
      outcome: 'OK',
    })
    const fresh = newAgent()
    expect(await hello('leaf01', fresh)).toBe('NOTADMITTED')
    expect(await hello('leaf01', { ...fresh, token: digest })).toBe('NOTADMITTED')
    expect(await hello('leaf01', { ...fresh, token })).toBe('OK 0')
    expect(await listPending()).toEqual([])
    expect(await hello('leaf01', fresh)).toBe('OK 0')
    await configure(store.admin, buildDeleteEdit(storage, 'rack7'))
    expect(await hello('leaf02', { ...newAgent(), token })).toBe('NOTADMITTED')
    expect(await hello('leaf01', fresh)).toBe('OK 0')
    const expired = { ...fixture, until: Date.now() - 1 }
    await configure(store.admin, buildAddEdit(storage, expired, digest))
    expect(await hello('leaf02', { ...newAgent(), token })).toBe('NOTADMITTED')
  })

  test('a flood of 5,000 fake hosts fills only 1,000 slots, evicts no active entry, and expires', async () => {
    await setMode('approve')
    const honest = newAgent()
    await hello('honest', honest)
    const fixture = Array.from({ length: 5000 }, (_, i) => i)
    const pipeline = network.pipeline()
    for (const i of fixture)
      pipeline.call('FCALL', 'netq_hello', 0, `x${i}`, 'aa', 'bb', Date.now(), newSecret())
    await pipeline.exec()
    expect(await store.admin.hlen(keys.asking)).toBe(1000)
    expect(await store.admin.hexists(keys.asking, 'honest')).toBe(1)
    expect(await store.admin.scard(keys.hosts)).toBe(0)
    // Backdate every entry, and the last sweep, by more than a minute.
    const old = Date.now() - 70_000
    for (const host of await store.admin.hkeys(keys.asking))
      await store.admin.hset(keys.asking, host, `${old} ${old} aa ${hashSecret(newAgent())} -`)
    await store.admin.hset(`${keys.asking}-n`, 'swept', old)
    expect(await hello('late', newAgent())).toBe('NOTADMITTED')
    expect(await store.admin.hkeys(keys.asking)).toEqual(['late'])
  })
})

describe('canonical hostnames', () => {
  test('ignore case and a trailing dot', async () => {
    const owner = newAgent()
    const session = newId()
    expect(await hello('VM.', owner, session)).toBe('OK 0')
    expect(await push('Vm', session, 0, 'swp1')).toBe('OK 1')
    expect(await hello('vm', newAgent())).toBe('NOTADMITTED')
    expect(await hello('vm.', owner)).toBe('OK 1')
    expect(await store.admin.smembers(keys.hosts)).toEqual(['vm'])
    for (const invalid of ['.', '', '__proto__', '-', 'a b', 'x'.repeat(254)])
      expect(await hello(invalid, newAgent())).toBe('REFUSED')
  })

  test('are applied to hosts stored by build f0105f5, keeping their rows and sequence numbers', async () => {
    const { admin } = store
    const storeHost = async (host: string, lastSeq: number, seen: number, ifname: string) => {
      await admin.sadd(keys.hosts, host)
      await admin.hset(keys.agent(host), { id: 'aa', session: 'cc', mark: lastSeq, seen })
      await admin.hset(keys.state('link', host), ifname, '1 1 {}')
      await admin.hset(keys.observed, `agent\t${host}\t${host}`, '{"status":"Fresh"}')
    }
    await storeHost('Leaf01', 7, 100, 'swp1')
    await storeHost('spine01', 3, 100, 'swp2')
    await storeHost('VM', 5, 100, 'old')
    await storeHost('Vm', 5, 300, 'swp3')
    await storeHost('vm', 6, 200, 'older')
    expect(await admin.call('FCALL', 'netq_names', 0)).toBe(3)
    expect((await admin.smembers(keys.hosts)).sort()).toEqual(['leaf01', 'spine01', 'vm'])
    expect(await push('Leaf01', 'cc', 7, 'swp9')).toBe('OK 8')
    expect((await admin.hkeys(keys.state('link', 'leaf01'))).sort()).toEqual(['swp1', 'swp9'])
    expect(await admin.hkeys(keys.state('link', 'vm'))).toEqual(['swp3'])
    expect(await admin.hget(keys.agent('vm'), 'seen')).toBe('300')
    expect((await admin.hkeys(keys.observed)).sort()).toEqual([
      // The notifier's next observation removes this entry.
      'agent\tVM\tVM',
      'agent\tleaf01\tleaf01',
      'agent\tspine01\tspine01',
      'agent\tvm\tvm',
    ])
    const uppercaseKeys = (await admin.keys(`${store.secrets.prefix}d:*`)).filter((key) => /[A-Z]/.test(key))
    expect(uppercaseKeys).toEqual([])
    // The log tells the notifier about the removed duplicates.
    const lines = (await admin.xrange(keys.log, '-', '+')).map(([, fields]) => fields)
    expect(lines.filter((fields) => fields.includes('X\tdecommissioned'))).toHaveLength(2)
    expect(await admin.call('FCALL', 'netq_names', 0)).toBe(0)
  })

  test('are applied by the migration of the store', async () => {
    const { admin, secrets } = store
    await admin.hset(keys.cluster, 'format', 1)
    await admin.sadd(keys.hosts, 'Leaf05')
    await admin.hset(keys.agent('Leaf05'), { id: 'aa', session: 'cc', mark: 7 })
    await admin.hset(keys.state('link', 'Leaf05'), 'swp1', '1 1 {}')
    await migrateStore(admin, secrets.prefix, secrets.secretsKey)
    expect(await push('Leaf05', 'cc', 7, 'swp9')).toBe('OK 8')
    expect(await admin.smembers(keys.hosts)).toEqual(['leaf05'])
    expect((await admin.hkeys(keys.state('link', 'leaf05'))).sort()).toEqual(['swp1', 'swp9'])
  })
})
