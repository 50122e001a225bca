import { createHash, randomBytes, randomUUID } from 'node:crypto'
import type { Redis } from 'ioredis'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { batchLines } from '../../../../src/model/protocol/batch.ts'
import type { PendingAgent } from '../../../../src/model/settings/enrollment.ts'
import { NOTIFIER_USER } from '../../../../src/store/client/constants.ts'
import { buildLuaLibrary, loadLuaLibrary } from '../../../../src/store/client/functions.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import {
  applyEnrollmentEdit,
  generateEnrollmentToken,
  hashEnrollmentToken,
} from '../../../../src/store/settings/enrollment.ts'
import { startStore } from '../../../support/redis.ts'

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

/** An agent as the store sees it: one of build f0105f5 has no secret. */
interface Agent {
  readonly id: string
  readonly secret?: string
  readonly token?: string
}
const newSecret = () => randomBytes(32).toString('base64url')
const newId = () => randomUUID()
const newAgent = (): Agent => ({ id: newId(), secret: newSecret() })
const oldAgent = (): Agent => ({ id: newId() })
const digestOf = ({ secret }: Agent) => (secret ? createHash('sha1').update(secret).digest('hex') : '-')

/** `OK <mark>`, or the first word of the refusal. */
async function hello(host: string, { id, secret, token }: Agent, session: string = newId()): Promise<string> {
  const more = secret === undefined ? [] : [secret, '10.0.0.9', token ?? '']
  try {
    const reply = await network.call('FCALL', 'netq_hello', 0, host, id, session, Date.now(), ...more)
    return (reply as unknown[]).slice(0, 2).join(' ')
  } catch (error) {
    return (error as Error).message.replace(/ .*/, '')
  }
}

async function silent(host: string): Promise<void> {
  await store.admin.hset(keys.agent(host), 'seen', Date.now() - 100_000)
}

async function push(host: string, session: string, prev: number, ifname: string): Promise<string> {
  const row = batchLines.put('link', ifname, '{}')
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

const asking = async (): Promise<readonly PendingAgent[]> => (await store.reader()).asking()
const accept = (host: string, digest: string) =>
  applyEnrollmentEdit(store.admin, 1, { do: 'accept', agents: [{ host, digest }] })
const choose = (choice: 'open' | 'token' | 'approve') =>
  applyEnrollmentEdit(store.admin, 1, { do: 'choose', choice })

test('the clusters that a store was of before are told with a hello, the newest ten', async () => {
  const ids = Array.from({ length: 13 }, (_, i) => `c${i}`)
  for (const id of ids)
    await store.admin.call('FCALL', 'netq_cluster', 0, id, 1, '10.0.0.5 10.0.0.6 10.0.0.7')
  // A new list of the same cluster is no other cluster.
  await store.admin.call('FCALL', 'netq_cluster', 0, 'c12', 2, '10.0.0.5 10.0.0.6 10.0.0.8')
  const reply = await network.call('FCALL', 'netq_hello', 0, 'leaf01', newId(), newId(), Date.now())
  const [, , servers, id, , , former] = reply as string[]
  expect([servers, id]).toEqual(['10.0.0.5 10.0.0.6 10.0.0.8', 'c12'])
  expect(former).toBe(ids.slice(2, 12).join(' '))
})

describe('a host name belongs to who presented the first secret', () => {
  test('no other takes it, however long its agent is silent, and nothing of the secret is stored', async () => {
    const [owner, other] = [newAgent(), newAgent()]
    expect(await hello('leaf01', owner)).toBe('OK 0')
    await silent('leaf01')
    expect(await hello('leaf01', other)).toBe('NOTADMITTED')
    expect(await hello('leaf01', { ...other, id: owner.id })).toBe('NOTADMITTED')
    // One of build f0105f5, which knows this answer; with the same id it may be one that was downgraded.
    expect(await hello('leaf01', oldAgent())).toBe('NAMEINUSE')
    expect(await hello('leaf01', { id: owner.id })).toBe('NAMEINUSE')
    expect(await hello('leaf01', owner)).toBe('OK 0')
    // The files of the node are lost but for the secret: it is the same agent.
    expect(await hello('leaf01', { ...owner, id: newId() })).toBe('OK 0')
    const all = await Promise.all(
      (await store.admin.keys('*')).map(async (key) => [key, (await store.admin.dump(key)) ?? '']),
    )
    expect(JSON.stringify(all)).not.toContain(owner.secret)
  })

  test('who is refused is listed as asking: the first of a name, for as long as it asks', async () => {
    const [owner, other, third] = [newAgent(), newAgent(), newAgent()]
    await hello('leaf01', owner)
    await hello('leaf01', other)
    await hello('leaf01', third)
    expect(await asking()).toEqual([
      {
        hostname: 'leaf01',
        since: expect.any(Number),
        asked: expect.any(Number),
        digest: digestOf(other),
        address: '10.0.0.9',
      },
    ])
    const text = await store.admin.hget(keys.asking, 'leaf01')
    await store.admin.hset(keys.asking, 'leaf01', text!.replace(/^\d+ \d+/, '1 2'))
    await hello('leaf01', third)
    expect(await asking()).toMatchObject([{ digest: digestOf(third) }])
  })

  test('accepted, the one that asks is the owner: its numbers go on, and the other writes no more', async () => {
    const [owner, other] = [newAgent(), newAgent()]
    const [session, next] = [newId(), newId()]
    await hello('leaf01', owner, session)
    expect(await push('leaf01', session, 0, 'swp1')).toBe('OK 1')
    expect(await hello('leaf01', other, next)).toBe('NOTADMITTED')
    expect(await accept('leaf01', digestOf(newAgent()))).toMatchObject({ changed: [] })
    // Named beforehand, it is not the one that asks: nobody is in until it comes.
    expect(await push('leaf01', session, 1, 'swp1')).toBe('FOREIGN')
    expect(await hello('leaf01', other, next)).toBe('NOTADMITTED')
    expect(await accept('leaf01', digestOf(other))).toEqual({ outcome: 'OK', changed: [] })
    expect(await asking()).toEqual([])
    expect(await hello('leaf01', owner)).toBe('NOTADMITTED')
    expect(await hello('leaf01', other, next)).toBe('OK 1')
    expect(await push('leaf01', session, 1, 'swp1')).toBe('FOREIGN')
    expect(await push('leaf01', next, 1, 'swp2')).toBe('OK 2')
  })

  test('accepted by its fingerprint, it comes in though another asked first', async () => {
    const [owner, rogue, right] = [newAgent(), newAgent(), newAgent()]
    await hello('leaf01', owner)
    await hello('leaf01', rogue)
    await hello('leaf01', right)
    expect(await accept('leaf01', digestOf(right).slice(0, 16))).toEqual({ outcome: 'OK', changed: [] })
    expect(await hello('leaf01', rogue)).toBe('NOTADMITTED')
    expect(await hello('leaf01', right)).toBe('OK 0')
    expect(await store.admin.hget(keys.owners, 'leaf01')).toBe(digestOf(right))
  })

  test('accepted before it comes, a new host is let in when it does, and can be taken back', async () => {
    const [fresh, other] = [newAgent(), newAgent()]
    await choose('approve')
    await accept('leaf09', digestOf(fresh).slice(0, 16))
    expect(await store.admin.smembers(keys.hosts)).toEqual([])
    expect(await hello('leaf09', other)).toBe('NOTADMITTED')
    expect(await hello('leaf09', fresh)).toBe('OK 0')
    await accept('leaf08', digestOf(fresh))
    expect(await store.admin.call('FCALL', 'netq_decommission', 0, 'leaf08')).toBe('OK')
    expect(await hello('leaf08', fresh)).toBe('NOTADMITTED')
  })

  test('who has no secret, and does not ask, is not accepted', async () => {
    expect(await accept('leaf09', '-')).toEqual({ outcome: 'OK', changed: ['leaf09'] })
    await hello('leaf01', newAgent())
    expect(await accept('leaf01', '-')).toEqual({ outcome: 'OK', changed: ['leaf01'] })
    expect(await store.admin.hkeys(keys.owners)).toEqual(['leaf01'])
  })

  test('decommissioned, the name is anybody’s', async () => {
    const [owner, other] = [newAgent(), newAgent()]
    await hello('leaf01', owner)
    await hello('leaf01', other)
    await silent('leaf01')
    expect(await store.admin.call('FCALL', 'netq_decommission', 0, 'leaf01')).toBe('OK')
    expect(await asking()).toEqual([])
    expect(await hello('leaf01', other)).toBe('OK 0')
    expect(await hello('leaf01', owner)).toBe('NOTADMITTED')
  })

  test('a restore gives no name back to who had it before', async () => {
    const [former, owner, gone] = [newAgent(), newAgent(), newAgent()]
    await hello('leaf01', owner)
    const call = (...args: string[]) => store.admin.call('FCALL', 'netq_restore', 0, ...args)
    await call('begin', 'id1')
    await store.admin.hset(`${keys.staged}d:owners`, 'leaf01', digestOf(former), 'leaf02', digestOf(gone))
    await store.admin.sadd(`${keys.staged}d:hosts`, 'leaf01', 'leaf02')
    await store.admin.hset(`${keys.staged}d:agent:leaf01`, 'id', former.id, 'mark', '7')
    await store.admin.hset(`${keys.staged}d:agent:leaf02`, 'id', gone.id)
    await store.admin.hset(`${keys.staged}c:enrolment`, 'choice', 'approve')
    await call('ready', 'id1')
    await call('swap', 'id1', 'a backup')
    expect(await hello('leaf01', former)).toBe('NOTADMITTED')
    expect(await hello('leaf01', owner)).toBe('OK 7')
    expect(await hello('leaf02', owner)).toBe('NOTADMITTED')
    expect(await hello('leaf02', gone)).toBe('OK 0')
    expect(await hello('leaf03', gone)).toBe('OK 0')
  })

  test('neither the network nor a service can say whose a name is', async () => {
    const [owner, other] = [newAgent(), newAgent()]
    await hello('leaf01', owner)
    await hello('leaf01', other)
    const notifier = await store.as({ username: NOTIFIER_USER, password: store.secrets.notifier })
    for (const redis of [network, notifier]) {
      await expect(redis.call('FCALL', 'netq_accept', 0, 'leaf01', digestOf(other))).rejects.toThrow()
      await expect(redis.call('FCALL', 'netq_enrolment', 0, 'approve')).rejects.toThrow()
      await expect(redis.hset(keys.enrolment, 'choice', 'approve')).rejects.toThrow()
    }
    expect(await hello('leaf01', other)).toBe('NOTADMITTED')
    expect(await hello('leaf01', owner)).toBe('OK 0')
    expect(await hello('leaf02', other)).toBe('OK 0')
  })
})

describe('agents of build f0105f5', () => {
  test('go on without a secret, until theirs presents one', async () => {
    const old = oldAgent()
    expect(await hello('leaf01', old)).toBe('OK 0')
    expect(await hello('leaf01', old)).toBe('OK 0')
    const upgraded = { ...old, secret: newSecret() }
    expect(await hello('leaf01', upgraded)).toBe('OK 0')
    expect(await hello('leaf01', old)).toBe('NAMEINUSE')
    expect(await hello('leaf01', upgraded)).toBe('OK 0')
  })

  test('among them the name of one that is silent is taken; by one with a secret it is not', async () => {
    const [first, second] = [oldAgent(), oldAgent()]
    await hello('leaf01', first)
    expect(await hello('leaf01', second)).toBe('NAMEINUSE')
    await silent('leaf01')
    expect(await hello('leaf01', newAgent())).toBe('NOTADMITTED')
    expect(await hello('leaf01', second)).toBe('OK 0')
  })

  test('one can be accepted in the place of one with a secret, and then presents one', async () => {
    const [owner, old] = [newAgent(), oldAgent()]
    await hello('leaf01', owner)
    expect(await hello('leaf01', old)).toBe('NAMEINUSE')
    expect(await asking()).toMatchObject([{ hostname: 'leaf01' }])
    expect(await accept('leaf01', '-')).toEqual({ outcome: 'OK', changed: [] })
    expect(await hello('leaf01', old)).toBe('OK 0')
    expect(await hello('leaf01', owner)).toBe('NOTADMITTED')
    expect(await hello('leaf01', { ...old, secret: newSecret() })).toBe('OK 0')
  })
})

describe('enrolment', () => {
  test('by approval, unknown hosts wait and are listed; the known ones stay', async () => {
    const [known, old, fresh] = [newAgent(), oldAgent(), newAgent()]
    await hello('leaf01', known)
    await hello('leaf02', old)
    await choose('approve')
    expect(await hello('leaf01', known)).toBe('OK 0')
    expect(await hello('leaf02', old)).toBe('OK 0')
    expect(await hello('leaf03', fresh)).toBe('NOTADMITTED')
    expect(await hello('leaf04', oldAgent())).toBe('NAMEINUSE')
    expect((await asking()).map(({ hostname }) => hostname)).toEqual(['leaf03', 'leaf04'])
    expect(await store.admin.smembers(keys.hosts)).not.toContain('leaf03')
    expect(await accept('leaf03', digestOf(fresh))).toEqual({ outcome: 'OK', changed: [] })
    expect(await hello('leaf03', newAgent())).toBe('NOTADMITTED')
    expect(await hello('leaf03', fresh)).toBe('OK 0')
    await choose('open')
    expect(await hello('leaf05', newAgent())).toBe('OK 0')
  })

  test('by token, who has one comes in, until it is deleted; who came in stays', async () => {
    await choose('token')
    const token = generateEnrollmentToken()
    const digest = hashEnrollmentToken(token)
    const made = { name: 'rack7', created: 7, by: 'alice on 10.0.0.5' }
    expect(await applyEnrollmentEdit(store.admin, 1, { do: 'add', digest, token: made })).toMatchObject({
      outcome: 'OK',
    })
    const fresh = newAgent()
    expect(await hello('leaf01', fresh)).toBe('NOTADMITTED')
    expect(await hello('leaf01', { ...fresh, token: digest })).toBe('NOTADMITTED')
    expect(await hello('leaf01', { ...fresh, token })).toBe('OK 0')
    expect(await asking()).toEqual([])
    expect(await hello('leaf01', fresh)).toBe('OK 0')
    await applyEnrollmentEdit(store.admin, 1, { do: 'del', name: 'rack7' })
    expect(await hello('leaf02', { ...newAgent(), token })).toBe('NOTADMITTED')
    expect(await hello('leaf01', fresh)).toBe('OK 0')
  })

  test('of 5,000 made-up hosts 1,000 are listed; they do not push out who asks, and give way when they are gone', async () => {
    await choose('approve')
    const honest = newAgent()
    await hello('honest', honest)
    const made = Array.from({ length: 5000 }, (_, i) => i)
    const pipeline = network.pipeline()
    for (const i of made)
      pipeline.call('FCALL', 'netq_hello', 0, `x${i}`, 'aa', 'bb', Date.now(), newSecret())
    await pipeline.exec()
    expect(await store.admin.hlen(keys.asking)).toBe(1000)
    expect(await store.admin.hexists(keys.asking, 'honest')).toBe(1)
    expect(await store.admin.scard(keys.hosts)).toBe(0)
    // They asked a minute ago, and it was looked through then.
    const old = Date.now() - 70_000
    for (const host of await store.admin.hkeys(keys.asking))
      await store.admin.hset(keys.asking, host, `${old} ${old} aa ${digestOf(newAgent())} -`)
    await store.admin.hset(`${keys.asking}-n`, 'swept', old)
    expect(await hello('late', newAgent())).toBe('NOTADMITTED')
    expect(await store.admin.hkeys(keys.asking)).toEqual(['late'])
  })
})

describe('one host has one name', () => {
  test('whatever its case, and with or without a last dot', async () => {
    const owner = newAgent()
    const session = newId()
    expect(await hello('VM.', owner, session)).toBe('OK 0')
    expect(await push('Vm', session, 0, 'swp1')).toBe('OK 1')
    expect(await hello('vm', newAgent())).toBe('NOTADMITTED')
    expect(await hello('vm.', owner)).toBe('OK 1')
    expect(await store.admin.smembers(keys.hosts)).toEqual(['vm'])
    for (const none of ['.', '', '__proto__', '-', 'a b', 'x'.repeat(254)])
      expect(await hello(none, newAgent())).toBe('REFUSED')
  })

  test('what build f0105f5 has stored under another spelling is renamed with all it has, in the mark too', async () => {
    const { admin } = store
    const stored = async (host: string, mark: number, seen: number, ifname: string) => {
      await admin.sadd(keys.hosts, host)
      await admin.hset(keys.agent(host), { id: 'aa', session: 'cc', mark, seen })
      await admin.hset(keys.state('link', host), ifname, '1 1 {}')
      await admin.hset(keys.observed, `agent\t${host}\t${host}`, '{"status":"Fresh"}')
    }
    await stored('Leaf01', 7, 100, 'swp1')
    await stored('spine01', 3, 100, 'swp2')
    await stored('VM', 5, 100, 'old')
    await stored('Vm', 5, 300, 'swp3')
    await stored('vm', 6, 200, 'older')
    expect(await admin.call('FCALL', 'netq_names', 0)).toBe(3)
    expect((await admin.smembers(keys.hosts)).sort()).toEqual(['leaf01', 'spine01', 'vm'])
    expect(await push('Leaf01', 'cc', 7, 'swp9')).toBe('OK 8')
    expect((await admin.hkeys(keys.state('link', 'leaf01'))).sort()).toEqual(['swp1', 'swp9'])
    expect(await admin.hkeys(keys.state('link', 'vm'))).toEqual(['swp3'])
    expect(await admin.hget(keys.agent('vm'), 'seen')).toBe('300')
    expect((await admin.hkeys(keys.observed)).sort()).toEqual([
      // The observer of the notifier finds that it is gone.
      'agent\tVM\tVM',
      'agent\tleaf01\tleaf01',
      'agent\tspine01\tspine01',
      'agent\tvm\tvm',
    ])
    const left = (await admin.keys(`${store.secrets.prefix}d:*`)).filter((key) => /[A-Z]/.test(key))
    expect(left).toEqual([])
    // The notifier learns of those that are gone.
    const lines = (await admin.xrange(keys.log, '-', '+')).map(([, fields]) => fields)
    expect(lines.filter((fields) => fields.includes('X\tdecommissioned'))).toHaveLength(2)
    expect(await admin.call('FCALL', 'netq_names', 0)).toBe(0)
  })

  test('with the functions of another version that are replaced, and in a backup that is restored', async () => {
    const { admin, secrets } = store
    await admin.call('FUNCTION', 'LOAD', 'REPLACE', `${buildLuaLibrary(secrets.prefix)}\n-- another version`)
    await admin.sadd(keys.hosts, 'Leaf05')
    await admin.hset(keys.agent('Leaf05'), { id: 'aa', session: 'cc', mark: 7 })
    await admin.hset(keys.state('link', 'Leaf05'), 'swp1', '1 1 {}')
    expect(await loadLuaLibrary(admin, secrets.prefix)).toBe(true)
    expect(await push('Leaf05', 'cc', 7, 'swp9')).toBe('OK 8')
    expect(await admin.smembers(keys.hosts)).toEqual(['leaf05'])

    const call = (...args: string[]) => admin.call('FCALL', 'netq_restore', 0, ...args)
    await call('begin', 'id1')
    await admin.sadd(`${keys.staged}d:hosts`, 'Leaf05')
    await admin.hset(`${keys.staged}d:agent:Leaf05`, { id: 'aa', mark: 3 })
    await admin.hset(`${keys.staged}d:s:link:Leaf05`, 'swp3', '1 1 {}')
    await call('ready', 'id1')
    await call('swap', 'id1', 'a backup')
    expect(await admin.smembers(keys.hosts)).toEqual(['leaf05'])
    expect(await admin.hkeys(keys.state('link', 'leaf05'))).toEqual(['swp3'])
    expect(await hello('LEAF05', { id: 'aa' })).toBe('OK 3')
  })
})
