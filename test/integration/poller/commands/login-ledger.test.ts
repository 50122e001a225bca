import type { Redis } from 'ioredis'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { derivePollerPassword } from '../../../../src/base/config/secrets.ts'
import { LoginRefusedError, LoginWithheldError } from '../../../../src/collect/driver.ts'
import type { LoginAttempt, LoginStanding } from '../../../../src/poller/commands/login-budget.ts'
import { LoginGate } from '../../../../src/poller/commands/login-gate.ts'
import { StoredLoginLedger } from '../../../../src/poller/commands/login-ledger.ts'
import { toRecordWrite } from '../../../../src/settings/configuration-edit.ts'
import { POLLER_USER, REDIS_PORT } from '../../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { startStore } from '../../../support/redis.ts'
import { writeRecords } from '../../../support/setting-edits.ts'

// Real Redis, and one gate for each run of a poller. The logins are fakes.

const KEY = 'poller-key'
const CREDENTIAL = 'tacacs 1'
let store: Awaited<ReturnType<typeof startStore>>
let sent: number

beforeEach(async () => {
  store = await startStore()
  sent = 0
  await store.admin.call('FCALL', 'netq_poller_key', 0, KEY, '')
})
afterEach(() => store.stop())

const getKeys = () => buildStoreKeys(store.secrets.prefix)
const getHash = () => `${store.secrets.prefix}d:login-attempts`
const readAttempts = async (): Promise<LoginAttempt[]> =>
  JSON.parse((await store.admin.hget(getHash(), CREDENTIAL)) ?? '[]')
const readStates = async () =>
  (await readAttempts()).map(({ isRefused }) => (isRefused ? 'refused' : 'running'))

async function ageAttempts(ms: number) {
  const aged = (await readAttempts()).map((attempt) => ({ ...attempt, at: attempt.at - ms }))
  await store.admin.hset(getHash(), CREDENTIAL, JSON.stringify(aged))
}

const refuse = () => Promise.reject(new LoginRefusedError())
const accept = async () => {}

async function startPoller(connection?: Redis) {
  const link = { redis: (connection ?? (await store.as())) as Redis | undefined, calls: 0 }
  const gate = new LoginGate(
    new StoredLoginLedger(() => {
      link.calls++
      return link.redis && { ip: '', redis: link.redis, key: KEY }
    }),
  )
  /** Logs in to a device that this poller has just been given. */
  const logIn = (answer: () => Promise<void>, standing?: LoginStanding, credential = CREDENTIAL) =>
    gate
      .open(credential, standing)
      .attempt(() => {
        sent++
        return answer()
      })
      .then(
        () => 'accepted',
        (error) => (error instanceof LoginWithheldError ? 'held' : 'refused'),
      )
  /** Resolves once the poller has asked the store twice more. */
  const waitForRetries = async () => {
    const { calls } = link
    await expect.poll(() => link.calls).toBeGreaterThan(calls + 2)
  }
  return { link, logIn, waitForRetries }
}

async function useUpBudget(connection?: Redis) {
  const { logIn } = await startPoller(connection)
  for (let i = 0; i < 3; i++) expect(await logIn(refuse)).toBe('refused')
  await expect.poll(readStates).toEqual(['refused', 'refused', 'refused'])
}

test.for([
  ['unknown', 3],
  ['accepted', 4],
] as const)('three pollers with %s devices send %i wrong logins at once', async ([standing, limit]) => {
  const pollers = await Promise.all([startPoller(), startPoller(), startPoller()])
  const { promise: answered, resolve: answer } = Promise.withResolvers<void>()
  const logins = pollers.flatMap(({ logIn }) =>
    Array.from({ length: 5 }, () => logIn(() => answered.then(refuse), standing)),
  )
  await expect.poll(() => sent).toBeGreaterThanOrEqual(limit)
  await Promise.all(pollers.map(({ waitForRetries }) => waitForRetries()))
  answer()
  const outcomes = await Promise.all(logins)
  expect([sent, outcomes.filter((outcome) => outcome === 'held').length]).toEqual([limit, 15 - limit])
  expect(await (await startPoller()).logIn(refuse, standing)).toBe('held')
})

test('the count ends with a success, after 15 minutes, or with the credential', async () => {
  const { logIn } = await startPoller()
  await useUpBudget()
  expect(await logIn(accept, 'accepted')).toBe('accepted')
  await expect.poll(() => store.admin.exists(getHash())).toBe(0)
  await useUpBudget()
  await ageAttempts(14 * 60_000)
  expect(await logIn(accept)).toBe('held')
  await ageAttempts(60_000)
  await useUpBudget()
  expect(await logIn(accept, 'unknown', 'tacacs 2')).toBe('accepted')
  const put = (created: number) =>
    writeRecords(store.admin, toRecordWrite('credentials', 'tacacs', { name: 'tacacs', created }))
  await put(1)
  expect(await readStates()).toHaveLength(3)
  await put(2)
  await useUpBudget()
  await writeRecords(store.admin, toRecordWrite('credentials', 'tacacs', undefined))
  expect(await store.admin.exists(getHash())).toBe(0)
})

test('a success leaves a refusal that may have followed it', async () => {
  const first = await startPoller()
  const second = await startPoller()
  await first.logIn(async () => {
    const [{ at }] = await readAttempts()
    await expect.poll(() => Date.now()).toBeGreaterThan(at)
    await second.logIn(refuse)
    await expect.poll(readStates).toEqual(['running', 'refused'])
  })
  await expect.poll(readStates).toEqual(['refused'])
})

test('the logins of a dead poller count as refused, and leave one for its successor', async () => {
  const dead = await startPoller()
  const successor = await startPoller()
  const { promise: ended, resolve: end } = Promise.withResolvers<void>()
  const logins = Array.from({ length: 4 }, () => dead.logIn(() => ended, 'accepted'))
  await expect.poll(() => sent).toBe(3)
  await dead.waitForRetries()
  const { redis } = dead.link
  dead.link.redis = undefined
  await ageAttempts(60_000)
  expect(await successor.logIn(refuse, 'accepted')).toBe('refused')
  expect([await successor.logIn(refuse, 'accepted'), sent]).toEqual(['held', 4])
  // It was only cut off, and its late results correct the count.
  end()
  await dead.waitForRetries()
  dead.link.redis = redis
  await expect.poll(async () => (await readStates()).length).toBeLessThan(2)
  await Promise.all(logins)
})

test('a login waits for a replica, and the next master continues the count', async () => {
  const replica = await startStore()
  onTestFinished(() => replica.stop())
  await store.admin.config('SET', 'repl-diskless-sync-delay', 0)
  await store.admin.hset(getKeys().cluster, 'servers', '192.0.2.5 192.0.2.6 192.0.2.7')
  const { link, logIn, waitForRetries } = await startPoller()
  const first = logIn(refuse)
  await expect.poll(() => link.calls).toBeGreaterThan(1)
  expect(sent).toBe(0)
  await replica.admin.config('SET', 'tls-ca-cert-file', store.paths.peerCaBundle)
  await replica.admin.replicaof(store.address, REDIS_PORT)
  expect([await first, await logIn(refuse), await logIn(refuse), await logIn(refuse)]).toEqual([
    ...['refused', 'refused', 'refused'],
    'held',
  ])
  link.redis = undefined
  await replica.admin.replicaof('NO', 'ONE')
  const during = logIn(refuse)
  await waitForRetries()
  link.redis = await replica.as()
  expect([await during, sent]).toEqual(['held', 3])
})

test('a result that no replica has acknowledged is not taken for stored when it is repeated', async () => {
  const replica = await startStore()
  onTestFinished(() => replica.stop())
  await store.admin.config('SET', 'repl-diskless-sync-delay', 0)
  await useUpBudget()
  await store.admin.hset(getKeys().cluster, 'servers', '192.0.2.5 192.0.2.6 192.0.2.7')
  const redis = await store.as()
  const ledger = new StoredLoginLedger(() => ({ ip: '', redis, key: KEY }))
  const clear = () => ledger.update(CREDENTIAL, () => [])
  for (let i = 0; i < 2; i++) await expect(clear()).rejects.toThrow('no replica has acknowledged')
  await replica.admin.config('SET', 'tls-ca-cert-file', store.paths.peerCaBundle)
  await replica.admin.replicaof(store.address, REDIS_PORT)
  await expect.poll(() => store.admin.info('replication'), { timeout: 10_000 }).toContain('state=online')
  // WAIT on a new connection covers only what that connection has written.
  const readOffset = async () =>
    Number(/master_repl_offset:(\d+)/.exec(await store.admin.info('replication'))[1])
  const before = await readOffset()
  await clear()
  expect(await readOffset()).toBeGreaterThan(before)
})

test('a restore keeps the current count', async () => {
  await useUpBudget()
  const step = (name: string) => store.admin.call('FCALL', 'netq_restore', 0, name, 'id', 'backup')
  await step('begin')
  await store.admin.hset(`${getKeys().staged}d:login-attempts`, CREDENTIAL, '[]', 'other 1', '[]')
  await step('ready')
  await step('swap')
  expect(await store.admin.hkeys(getHash())).toEqual([CREDENTIAL])
  expect(await (await startPoller()).logIn(refuse)).toBe('held')
})

test('only a poller can change the count', async () => {
  const call = async (...args: string[]) => (await store.as()).call('FCALL', 'netq_poller_logins', 0, ...args)
  await expect(call('guess', CREDENTIAL, '[]', '[]')).rejects.toThrow('invalid poller key')
  for (const text of ['[', JSON.stringify(['x'.repeat(5000)])])
    await expect(call(KEY, CREDENTIAL, '[]', text)).rejects.toThrow('malformed login attempts')
  const anonymous = await store.anonymous()
  await expect(anonymous.call('FCALL', 'netq_poller_logins', 0, KEY, CREDENTIAL)).rejects.toThrow()
  await useUpBudget(await store.as({ username: POLLER_USER, password: derivePollerPassword(store.secrets) }))
})
