import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { createLog } from '../../../../src/base/platform/log.ts'
import { AlertsDuty, PROBLEM_GRACE_MS } from '../../../../src/notifier/duties/alerts-duty.ts'
import { DeliveryDuty, type DeliveryOutcome } from '../../../../src/notifier/duties/delivery-duty.ts'
import { DutyRoster } from '../../../../src/notifier/duties/roster.ts'
import { RECOVERED_MS, RETRY_MASTER_MS, SILENCE_MS } from '../../../../src/notifier/duties/rules.ts'
import { ALERTS_DUTY, isUnreachable } from '../../../../src/protocol/alerts/duties.ts'
import { NOTIFIER_USER } from '../../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import type { StoreHandle } from '../../../../src/store/client/local-connection.ts'
import { readDuties } from '../../../../src/store/read/duties.ts'
import { startStore } from '../../../support/redis.ts'
import { setReceivers } from '../../../support/setting-edits.ts'

const SERVERS = ['10.0.0.5', '10.0.0.6', '10.0.0.7'] as const
const [A, B, C] = SERVERS
const TICK_MS = 500
const REFUSED: DeliveryOutcome = { kind: 'failed', problem: 'refused' }

let redis: Awaited<ReturnType<typeof startStore>>
let store: StoreHandle
let now: number
let master: string
let members: readonly string[]
let reign: string
let notifiers: Map<string, SteppedNotifier>
/** The outcome of each server's attempts. Nothing is due while this is undefined. */
let answer: ((server: string) => DeliveryOutcome) | undefined
let attempts: { server: string; time: number }[]

/** The duties of one notifier, on a fake clock and a fake replica that reads the master's Redis. */
class SteppedNotifier {
  readonly server: string
  readonly alerts: AlertsDuty
  readonly delivery: DeliveryDuty
  problem: string | undefined
  isPaused = false

  constructor(server: string, hasSettings = true) {
    this.server = server
    const fakeReplica = {
      info: async () =>
        `role:${server === master ? 'master' : 'slave'}\nmaster_host:${master}\nmaster_link_status:up\nmaster_replid:${reign}`,
      hget: async (key: string, field: string) =>
        field === 'servers' ? members.join(' ') : store.redis.hget(key, field),
      hmget: (key: string, ...fields: string[]) => store.redis.hmget(key, ...fields),
    }
    const roster = new DutyRoster({
      log: createLog('test', 'error'),
      masters: { open: async () => store, follow() {} },
      connectLocally: async () => ({ ...store, redis: fakeReplica as never }),
      getSelf: () => server,
      getTime: () => now,
    })
    this.alerts = new AlertsDuty(roster, () => this.problem)
    this.delivery = new DeliveryDuty(roster, 'hook', () => true)
    roster.enlist('hook', hasSettings)
  }

  async step(): Promise<void> {
    await this.alerts.review()
    if (!(await this.delivery.findTerm()) || this.delivery.isSuspended || !answer) return
    attempts.push({ server: this.server, time: now })
    const outcome = answer(this.server)
    if (outcome.kind === 'delivered') answer = undefined
    await this.delivery.report(outcome)
  }
}

const restart = (server: string) => void notifiers.set(server, new SteppedNotifier(server))

async function advance(ms: number): Promise<void> {
  for (const end = now + ms; now < end; now += TICK_MS)
    for (const notifier of notifiers.values()) if (!notifier.isPaused) await notifier.step()
}

async function readDuty(name: string) {
  return (await readDuties(store)).find((duty) => duty.name === name)
}

const readHolders = async () => (await readDuties(store)).map(({ server }) => server)
const listSenders = () => attempts.map(({ server }) => server)

beforeAll(async () => {
  redis = await startStore()
  const login = { username: NOTIFIER_USER, password: redis.secrets.notifier }
  store = { redis: await redis.as(login), keys: buildStoreKeys(redis.secrets.prefix) }
})
afterAll(() => redis.stop())
beforeEach(async () => {
  await redis.admin.del(store.keys.alerting, store.keys.cursors)
  await redis.admin.hset(store.keys.cluster, 'servers', SERVERS.join(' '))
  now = 1000
  master = A
  members = SERVERS
  reign = /master_replid:(\w+)/.exec(await redis.admin.info('replication'))![1]!
  answer = undefined
  attempts = []
  notifiers = new Map(SERVERS.map((server) => [server, new SteppedNotifier(server)]))
  await advance(TICK_MS)
})

test('a healthy master keeps every duty, also across one restart', async () => {
  await advance(3 * SILENCE_MS)
  restart(A)
  answer = () => ({ kind: 'delivered' })
  await advance(3 * SILENCE_MS)
  expect(await readHolders()).toEqual([A, A])
  expect(listSenders()).toEqual([A])
})

describe('delivery', () => {
  test('moves on until a server gets through, and tries the master again later', async () => {
    answer = (server) => (server === C ? { kind: 'delivered' } : REFUSED)
    await advance(3000)
    expect(listSenders()).toEqual([A, B, C])
    const failures = [{ server: A, problem: 'refused' }, { server: B }]
    expect(await readDuty('hook')).toMatchObject({ server: C, cause: 'failed', failures })
    expect(await readDuty('hook')).not.toHaveProperty('failingSince')
    await advance(RETRY_MASTER_MS)
    answer = (server) => (server === C ? { kind: 'delivered' } : REFUSED)
    await advance(3000)
    expect(listSenders().slice(3)).toEqual([A, C])
  })

  test('goes round while the receiver is down, and then blames no server', async () => {
    answer = () => REFUSED
    await advance(3000)
    expect(listSenders().slice(0, 6)).toEqual([A, B, C, A, B, C])
    expect(await readDuty('hook')).toHaveProperty('failingSince')
    answer = () => ({ kind: 'delivered' })
    await advance(RECOVERED_MS + 2000)
    expect(await readDuty('hook')).toEqual({ name: 'hook', server: A, failures: [] })
  })

  test('keeps the time of the first failure through moves and a failover', async () => {
    answer = () => REFUSED
    await advance(TICK_MS)
    const { failingSince } = (await readDuty('hook'))!
    expect(failingSince).toBeTypeOf('number')
    await advance(3000)
    notifiers.delete(A)
    master = B
    reign = 'next'
    await advance(3000)
    // The real Redis still has the previous replication ID, so this reads a record of another master.
    expect(await readDuties(store)).toMatchObject([{ name: 'hook', failingSince }])
  })

  test('keeps the time since which an alert is refused, although others are delivered', async () => {
    answer = () => ({ ...REFUSED, hasProgress: true, since: 5 })
    await advance(3000)
    expect(await readDuty('hook')).toMatchObject({ failingSince: 5 })
  })

  test('counts the wait for a timeout on a single server', async () => {
    members = [A]
    for (const server of [B, C]) notifiers.delete(server)
    answer = () => {
      now += 10_000
      return REFUSED
    }
    await advance(TICK_MS)
    expect(isUnreachable((await readDuty('hook'))!, Date.now() + 5000)).toBe(true)
  })

  test('stays with a master whose replicas have no notifier', async () => {
    for (const server of [B, C]) notifiers.delete(server)
    answer = () => REFUSED
    await advance(5000)
    expect(listSenders().slice(0, 2)).toEqual([A, A])
  })

  test('waits for Retry-After on every server, through a restart and a failover', async () => {
    answer = () => (attempts.length === 1 ? { ...REFUSED, retryAfterMs: 60_000 } : { kind: 'delivered' })
    await advance(20_000)
    notifiers.delete(A)
    restart(B)
    master = B
    reign = 'next'
    await advance(50_000)
    expect(listSenders()).toEqual([A, B])
    expect(attempts[1]!.time - attempts[0]!.time).toBeGreaterThanOrEqual(60_000)
  })

  test('leaves a rejected message to the others before it is skipped', async () => {
    const wasUntried: boolean[] = []
    answer = (server) => {
      wasUntried.push(notifiers.get(server)!.delivery.hasUntriedServer)
      return REFUSED
    }
    await advance(2000)
    expect(wasUntried.slice(0, 3)).toEqual([true, true, false])
  })
})

test('a paused master loses its duties, cannot move the cursor, and gets them back', async () => {
  const paused = notifiers.get(A)!
  const term = (await paused.delivery.findTerm())!
  const ownStore = await paused.delivery.openStore(term)
  await ownStore.saveBacklog('hook', 'before')
  paused.isPaused = true
  await advance(SILENCE_MS - 2000)
  expect(await readHolders()).toEqual([A, A])
  await advance(3000)
  expect(await readDuties(store)).toMatchObject(Array(2).fill({ server: B, cause: 'silent' }))
  await expect(ownStore.saveCursor('hook', '1-0', [])).rejects.toThrow('another server has taken over')
  await expect(ownStore.saveBacklog('hook', 'after')).rejects.toThrow('another server has taken over')
  await expect(paused.delivery.requireTerm(term)).rejects.toThrow('another server has taken over')
  paused.isPaused = false
  await advance(RECOVERED_MS + 2000)
  expect(await readHolders()).toEqual([A, A])
})

test('a master whose notifier keeps restarting loses its duties until that ends', async () => {
  for (let i = 0; i < 20; i++) {
    restart(A)
    await advance(3000)
    if (i > 0)
      expect(await readDuties(store)).toMatchObject(Array(2).fill({ server: B, cause: 'restarting' }))
  }
  await advance(RECOVERED_MS)
  expect(await readHolders()).toEqual([A, A])
})

test('the alerts move only to a server that has check results', async () => {
  for (const notifier of notifiers.values()) notifier.problem = 'netqd hangs'
  await advance(3 * SILENCE_MS)
  expect(await notifiers.get(A)!.alerts.isHeld()).toBe(true)
  notifiers.get(C)!.problem = undefined
  await advance(PROBLEM_GRACE_MS)
  expect(await readHolders()).toEqual([C, A])
  notifiers.get(A)!.problem = undefined
  await advance(RECOVERED_MS + 2000)
  expect(await readDuty(ALERTS_DUTY)).toEqual({ name: ALERTS_DUTY, server: A, failures: [] })
})

test('a restarted master that cannot read the settings leaves the receivers to a replica', async () => {
  notifiers.set(A, new SteppedNotifier(A, false))
  await advance(SILENCE_MS + 2000)
  expect(await readHolders()).toEqual([A, B])
})

test('a removed receiver leaves no record behind', async () => {
  await setReceivers(redis.admin, ['syslog'])
  await advance(2 * SILENCE_MS)
  expect(await redis.admin.hkeys(store.keys.cursors)).toEqual(['syslog'])
})

test('a new master takes every duty at once', async () => {
  notifiers.delete(A)
  master = C
  reign = 'next'
  answer = () => ({ kind: 'delivered' })
  await advance(TICK_MS)
  expect(listSenders()).toEqual([C])
  expect(await notifiers.get(C)!.alerts.isHeld()).toBe(true)
})
