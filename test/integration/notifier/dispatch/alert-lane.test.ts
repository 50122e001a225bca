import type { AddressInfo } from 'node:net'
import { SMTPServer } from 'smtp-server'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import type { NotifierStore } from '../../../../src/notifier/store/notifier-store.ts'
import { listDeliveries } from '../../../../src/query/alerts/deliveries.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { applyMigrations, listMigrations } from '../../../../src/store/migrations/index.ts'
import { firing, LedgerRig, listFiring, RECEIVER, resolved } from '../../../support/notifier/ledger-rig.ts'
import { startStore } from '../../../support/redis.ts'
import { setReceivers } from '../../../support/setting-edits.ts'

const HOUR_MS = 3_600_000
const ESCALATION = { count: 2, severity: 'CRITICAL', escalatedFrom: 'ERROR' } as const

let redis: Awaited<ReturnType<typeof startStore>>
let store: NotifierStore
let keys: ReturnType<typeof buildStoreKeys>

beforeAll(async () => {
  redis = await startStore()
  store = await redis.notifier()
  keys = buildStoreKeys(redis.secrets.prefix)
})
afterAll(() => redis.stop())
beforeEach(() => redis.admin.del(keys.log, keys.observed, keys.notifications, keys.cursors, keys.cluster))

async function start(type: string, settings: object = {}): Promise<LedgerRig> {
  const rig = await LedgerRig.start(store, { type, ...settings })
  await rig.step()
  return rig
}

const readRecords = async () => (await redis.reader()).notifications()
const listOutcomes = async () =>
  (await readRecords()).map(({ outcome, event }) => `${outcome} ${event.recovers ? 'end' : 'page'}`).reverse()
const listIds = (body: string): string[] => JSON.parse(body).events.map(({ id }) => id)

/** Starts an SMTP server that defers the second of two recipients, and a queue for it. */
async function startGreylisting() {
  const policy = { isDeferring: true }
  const mails: string[] = []
  const server = new SMTPServer({
    authOptional: true,
    disabledCommands: ['STARTTLS'],
    closeTimeout: 1,
    onRcptTo({ address }, _session, done) {
      const isDeferred = policy.isDeferring && address.startsWith('late')
      done(isDeferred ? Object.assign(new Error('Greylisted'), { responseCode: 450 }) : null)
    },
    async onData(stream, { envelope }, done) {
      const subject = /^Subject: netq: (\w+:? \w+:? \w+)/m.exec((await stream.toArray()).join(''))![1]
      mails.push(`${envelope.rcptTo.map(({ address }) => address.split('@')[0])} ${subject}`)
      done()
    },
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => new Promise<void>((resolve) => server.close(() => resolve())))
  const { port } = server.server.address() as AddressInfo
  const to = ['noc@example.net', 'late@example.net']
  const rig = await start('email', { server: '127.0.0.1', port, security: 'none', from: to[0], to })
  return { rig, mails, policy }
}

describe('an alert', () => {
  test('is sent once, with its escalation and its resolution, across failovers', async () => {
    const rig = await start('webhook')
    for (const row of [firing(1), firing(1, ESCALATION), resolved(firing(1, ESCALATION))]) {
      await rig.put(row)
      await rig.run(2)
      rig.failOver()
      await rig.run(2)
    }
    expect(rig.batches).toEqual([['1 ERROR'], ['1 CRITICAL'], ['1 resolved']])
    expect(await listOutcomes()).toEqual(['sent page', 'sent page', 'sent end'])
    expect(rig.queue.getDelayMs(true)).toBe(Infinity)
  })

  test.each([400, 503])(
    'outlasts hours of HTTP %i, a lost log and a clock step, with one ID',
    async (status) => {
      const rig = await start('webhook')
      rig.answer = () => status
      await rig.put(firing(1))
      await rig.run(90)
      const gaps = rig.requests.slice(1).map(({ at }, i) => at - rig.requests[i]!.at)
      expect(gaps).toEqual([1000, 2000, 4000, 8000, 16_000, 19_000, 19_000, 19_000])
      const { trouble } = rig.queue.status
      expect(trouble).toEqual({
        problem: expect.stringContaining(`HTTP ${status}`),
        since: Date.now() - 90_000,
      })
      rig.skip(9 * HOUR_MS)
      await rig.put(firing(1, { time: 5 }))
      await redis.admin.xtrim(keys.log, 'MAXLEN', 0)
      rig.failOver()
      await rig.step()
      expect(rig.queue.status.trouble).toEqual(trouble)
      expect(rig.queue.takeOutcome()).toMatchObject({ kind: 'failed', since: trouble!.since })
      rig.answer = () => 200
      await rig.run(3)
      expect(rig.batches).toEqual([['1 ERROR']])
      expect(new Set(rig.requests.flatMap(({ body }) => listIds(body))).size).toBe(1)
      expect(rig.queue.status.trouble).toBeUndefined()
    },
  )

  test('is resolved after its row has left the store, at the severity that the receiver knows', async () => {
    const rig = await start('webhook')
    await rig.put(firing(1), firing(2))
    await rig.run(1)
    rig.answer = () => 400
    const escalated = firing(1, ESCALATION)
    await rig.put({ ...resolved(escalated), isAccepted: true })
    await rig.run(1)
    await rig.remove(escalated, firing(2))
    rig.answer = () => 200
    rig.failOver()
    await rig.run(2)
    expect(rig.accepted.slice(1).flatMap(({ events }) => events)).toMatchObject([
      { recovers: true, alert: { id: '2' } },
      { message: expect.stringContaining('as accepted'), alert: { id: '1', severity: 'ERROR' } },
    ])
    expect(JSON.parse(await store.readLedger(RECEIVER)).entries).toEqual({})
  })

  test.each([400, 500])('that gets HTTP %i holds up no other alert and no event', async (status) => {
    const rig = await start('webhook')
    rig.answer = (body) => (/fault (1|2|17)\./.test(body) ? status : 200)
    await rig.put(...listFiring(30))
    await rig.step()
    expect(rig.batches.flat()).toHaveLength(27)
    await rig.run(40)
    await rig.put(firing(31))
    await rig.rotten('leaf02')
    await rig.run(2)
    expect(rig.batches.slice(-2)).toEqual([['31 ERROR'], ['Agent leaf02 leaf02 ERROR']])
    // The deliveries must not end the duty's failure.
    expect(rig.queue.takeOutcome()).toBeUndefined()
    expect(rig.queue.status.trouble?.since).toBe(Date.now() - 42_000)
  })

  test('costs a receiver that is down a few requests for each retry, however many wait', async () => {
    const rig = await start('webhook')
    rig.answer = () => 503
    await rig.put(...listFiring(200))
    await rig.step()
    expect(rig.requests).toHaveLength(6)
    rig.answer = () => 200
    await rig.run(2)
    expect(rig.batches.map(({ length }) => length)).toEqual([200])
  })

  test('reaches a receiver that returns before the events, whose backoff is shorter', async () => {
    const rig = await start('webhook')
    rig.answer = () => 503
    await rig.put(firing(1))
    await rig.run(32)
    await rig.rotten('leaf02')
    await rig.run(1)
    rig.answer = () => 200
    await rig.run(2)
    expect(rig.batches).toEqual([['1 ERROR'], ['Agent leaf02 leaf02 ERROR']])
  })

  test('is given up after 5 days, and recorded', async () => {
    const rig = await start('webhook')
    rig.answer = () => 400
    await rig.put(firing(1))
    await rig.run(1)
    rig.skip(119 * HOUR_MS)
    await rig.run(1)
    expect(await listOutcomes()).toEqual([])
    rig.skip(2 * HOUR_MS)
    await rig.run(1)
    expect(await listOutcomes()).toEqual(['refused page'])
    expect(rig.queue.status).toEqual({ refused: expect.anything() })
  })

  test('does not wait for a request with events, nor for their backoff', async () => {
    const rig = await start('webhook')
    const { promise, resolve } = Promise.withResolvers<number>()
    rig.answer = (body) => (body.includes('leaf02') ? promise : 200)
    await rig.rotten('leaf02')
    await rig.run(1)
    const step = rig.step()
    await expect.poll(() => rig.requests.length).toBe(1)
    await rig.put(firing(1))
    await expect.poll(() => rig.batches).toEqual([['1 ERROR']])
    resolve(500)
    await step
    expect(rig.queue.isReady).toBe(false)
    await rig.put(firing(2))
    await rig.queue.review(store)
    expect(rig.queue.isReady).toBe(true)
    await rig.step()
    expect(rig.batches.at(-1)).toEqual(['2 ERROR'])
  })

  test.each([
    [true, [['1 ERROR'], ['1 corrected'], ['1 corrected']]],
    [false, [['1 ERROR']]],
  ])('is corrected with the option %s, each time under a new ID', async (corrections, batches) => {
    const rig = await start('webhook', { corrections })
    const alert = firing(1)
    for (const row of [alert, { ...alert, summary: 'another' }, alert]) {
      await rig.put(row)
      await rig.run(2)
    }
    expect(rig.batches).toEqual(batches)
    expect(new Set(rig.requests.flatMap(({ body }) => listIds(body))).size).toBe(batches.length)
  })

  test('costs no write and no scan while nothing changes', async () => {
    const rig = await start('webhook')
    await rig.put(firing(1))
    await rig.run(2)
    await redis.admin.config('RESETSTAT')
    await rig.run(20)
    expect(await redis.admin.info('commandstats')).not.toMatch(/cmdstat_(hset|hscan|hgetall):/)
    expect(rig.queue.getDelayMs(true)).toBe(Infinity)
  })
})

describe('alerts that fired and resolved while the receiver was down', () => {
  /** Leaves the alert after them open. */
  async function miss(rig: LedgerRig, count: number) {
    const alerts = listFiring(count)
    rig.answer = () => 400
    await rig.put(...alerts)
    await rig.run(1)
    await rig.put(...alerts.map(resolved), firing(count + 1))
    await rig.run(1)
    await rig.remove(...alerts)
    await rig.run(3)
    rig.answer = () => 200
    await rig.run(30)
    return alerts
  }

  test('follow the open ones, and reach a webhook together with their resolutions', async () => {
    const rig = await start('webhook')
    await miss(rig, 2)
    expect(rig.batches[0]).toEqual(['3 ERROR'])
    expect(rig.batches.slice(1).flat().toSorted()).toEqual(['1 ERROR', '1 resolved', '2 ERROR', '2 resolved'])
    for (const batch of rig.batches.slice(1)) expect(batch[1]).toBe(batch[0]!.replace('ERROR', 'resolved'))
  })

  test('are one summary of the latest 100 in Slack, without a mention', async () => {
    const rig = await start('slack', { tag: '@oncall' })
    const alerts = await miss(rig, 103)
    const [page, summary, ...others] = rig.accepted.map(({ text }) => text as string)
    expect([page, others]).toEqual([expect.stringMatching(/fault 104.*@oncall$/s), []])
    expect(summary).toMatch(/^\*INFO\* 103 alerts fired and resolved .*and 3 earlier/s)
    expect(summary!.match(/lasted/g)).toHaveLength(100)
    expect(summary).not.toContain('oncall')
    for (const alert of [alerts[0]!, alerts[102]!])
      expect(listDeliveries(resolved(alert), await readRecords())).toMatchObject([{ status: 'missed' }])
  })

  test('open no incident in PagerDuty', async () => {
    const rig = await start('pagerduty')
    await miss(rig, 2)
    expect(rig.actions.filter((action) => action.startsWith('trigger'))).toEqual([
      'trigger Alert leaf01 3 ERROR',
    ])
  })

  test('are noted during a Retry-After', async () => {
    const rig = await start('webhook')
    rig.answer = () => 429
    await rig.put(firing(1))
    await rig.run(1)
    await rig.put(resolved(firing(2)))
    await rig.queue.review(store)
    await rig.remove(firing(2))
    rig.answer = () => 200
    await rig.run(30)
    expect(rig.requests).toHaveLength(1)
    rig.skip(HOUR_MS)
    await rig.run(1)
    expect(rig.batches).toEqual([['1 ERROR'], ['2 ERROR', '2 resolved']])
  })

  test('are not replayed to a channel that is added again, which gets the open ones', async () => {
    const rig = await start('webhook')
    rig.answer = () => 503
    await rig.put(resolved(firing(1)), firing(2))
    await rig.run(1)
    await setReceivers(redis.admin, [])
    await setReceivers(redis.admin, [RECEIVER])
    rig.answer = () => 200
    rig.failOver()
    await rig.run(3)
    expect(rig.batches).toEqual([['2 ERROR']])
  })

  test('are not replayed when their silence ends', async () => {
    const rig = await start('webhook')
    const silenced = [firing(1, { silenced: true }), firing(2, { silenced: true })]
    for (const rows of [silenced, [resolved(silenced[0]!)], [firing(2, { count: 2 })]]) {
      await rig.put(...rows)
      await rig.run(2)
    }
    expect(rig.batches).toEqual([['2 ERROR']])
    expect(await listOutcomes()).toEqual(['silenced page', 'silenced page', 'silenced end', 'sent page'])
  })
})

describe('PagerDuty', () => {
  test('gets a new incident for an escalation, and the end of the one that it knows', async () => {
    const rig = await start('pagerduty')
    for (const row of [firing(1, { severity: 'WARNING' }), firing(1, { ...ESCALATION, count: 3 })]) {
      await rig.put(row)
      await rig.run(2)
      rig.failOver()
    }
    await rig.put(resolved(firing(1, { ...ESCALATION, count: 3 })))
    await rig.run(2)
    expect(rig.actions).toEqual([
      'trigger Alert leaf01 1 WARNING',
      'trigger Alert leaf01 1 CRITICAL',
      'resolve Alert leaf01 1 WARNING',
      'resolve Alert leaf01 1 CRITICAL',
    ])
  })

  test('gets 60 alerts as one incident, which ends with the last, within the rate limit', async () => {
    const rig = await start('pagerduty')
    const alerts = listFiring(60)
    rig.answer = () => 503
    await rig.put(...alerts)
    await rig.run(2)
    rig.answer = () => 200
    rig.failOver()
    await rig.run(1)
    const { dedup_key: name } = JSON.parse(rig.requests[0]!.body)
    expect(rig.actions).toEqual([`trigger ${name}`])
    await rig.put(...alerts.slice(1).map(resolved))
    await rig.run(8)
    expect(rig.actions).toHaveLength(11)
    expect(rig.actions).not.toContain(`resolve ${name}`)
    await rig.put(resolved(alerts[0]!), firing(61))
    await rig.run(1)
    expect(rig.actions.slice(11, 13)).toEqual(['trigger Alert leaf01 61 ERROR', `resolve ${name}`])
    await rig.run(45)
    expect(Object.keys(JSON.parse(await store.readLedger(RECEIVER)).entries)).toEqual(['61'])
    expect(await store.backlog(RECEIVER)).toBe('')
  })
})

test('a deferred recipient gets its mail later, and the others get theirs once', async () => {
  const { rig, mails, policy } = await startGreylisting()
  await rig.put(firing(1), firing(2))
  await rig.run(1)
  mails.length = 0
  await rig.put(resolved(firing(1)))
  rig.failOver()
  await rig.run(2)
  expect(rig.queue.status.trouble?.problem).toMatch(/^mail to late@example.net is deferred: .* SMTP 450/)
  // A greylist waits for the same sender, so the duty stays.
  expect(rig.queue.takeOutcome()?.kind).not.toBe('failed')
  policy.isDeferring = false
  await rig.run(5)
  await rig.put(resolved(firing(2)))
  await rig.run(1)
  expect(mails).toEqual([
    'noc RESOLVED: fault 1',
    'late ERROR: fault 2',
    'late INFO: 1 alert',
    'noc,late RESOLVED: fault 2',
  ])
  expect([rig.queue.status.trouble, await store.backlog(RECEIVER)]).toEqual([undefined, ''])
})

describe('the failure of a telemetry server', () => {
  const KEY = 'server 10.0.0.6'
  const SUBJECT = `Cluster cluster ${KEY}`
  const setStatus = (rig: LedgerRig, ...statuses: string[]) =>
    rig.observe(...statuses.map((status) => [KEY, { status }] as const))

  /** Fails the server, and stores the alert that the engine raises for it. */
  async function fail(rig: LedgerRig) {
    await setStatus(rig, 'ok', 'unreachable')
    const event = { id: `${await store.lastEntryId()}.0`, kind: 'server-status' }
    const { notification: _, ...alert } = firing(1)
    const { hostname, severity, since } = alert
    const condition = { key: SUBJECT, name: 'Cluster', hostname, severity, since, message: 'down' }
    await rig.put({ ...alert, conditions: [{ ...condition, isSentAsEvent: true, event }] })
    return { alert, id: event.id }
  }

  /** As a restore does. */
  async function replaceLog(rig: LedgerRig) {
    await redis.admin.hset(keys.cursors, `${RECEIVER} replaced`, await store.lastEntryId())
    await redis.admin.xtrim(keys.log, 'MAXLEN', 0)
    await rig.observe(['other', { at: Date.now() }])
  }

  test('is retried after a refusal, before its recovery, and holds up no other event', async () => {
    const rig = await start('webhook')
    rig.answer = (body) => (body.includes(KEY) ? 400 : 200)
    await setStatus(rig, 'ok', 'unreachable')
    await rig.rotten('leaf02')
    await rig.run(10)
    await setStatus(rig, 'ok')
    await rig.run(10)
    rig.skip(HOUR_MS)
    await rig.run(5)
    expect(rig.batches).toEqual([['Agent leaf02 leaf02 ERROR']])
    expect(rig.queue.status.trouble?.problem).toContain('HTTP 400')
    rig.answer = () => 200
    rig.failOver()
    await rig.run(3)
    expect(rig.batches.slice(1).flat()).toEqual([`${SUBJECT} ERROR`, `${SUBJECT} resolved`])
  })

  test('overtakes the events that wait, once and with its own ID', async () => {
    const rig = await start('webhook')
    rig.answer = (body) => (body.includes('leaf02') ? 500 : 200)
    await rig.rotten('leaf02')
    await rig.run(40)
    const { id } = await fail(rig)
    await rig.step()
    expect(rig.accepted).toMatchObject([{ events: [{ id }] }])
    rig.answer = () => 200
    rig.failOver()
    await rig.run(3)
    expect(rig.batches).toEqual([[`${SUBJECT} ERROR`], ['Agent leaf02 leaf02 ERROR']])
  })

  test('and its recovery arrive although a restore has replaced the log, and the gap is reported', async () => {
    const rig = await start('webhook')
    const gap = `Cluster cluster gap ${RECEIVER} WARNING`
    const { alert } = await fail(rig)
    await replaceLog(rig)
    await rig.run(70)
    expect(rig.batches.flat()).toEqual([`${SUBJECT} ERROR`, gap])
    expect(rig.accepted[1].events[0].message).toContain('a restore replaced the change log')
    await setStatus(rig, 'ok')
    await rig.put(resolved(alert))
    await replaceLog(rig)
    await rig.run(3)
    expect(rig.batches.flat().slice(2)).toEqual([gap, `${SUBJECT} resolved`])
  })

  test('a restore is no gap for a receiver that has read the whole log', async () => {
    const rig = await start('webhook')
    await rig.observe(['other', {}])
    await rig.step()
    await replaceLog(rig)
    await rig.step()
    rig.failOver()
    await rig.run(3)
    expect(rig.requests).toEqual([])
  })
})

describe("the store's migration", () => {
  beforeEach(() => redis.admin.hset(keys.cluster, 'format', '1'))

  async function migrate(): Promise<void> {
    const steps = listMigrations(1).filter(({ hashes }) => hashes.includes('cursors'))
    const { cursors } = applyMigrations(steps, { cursors: await redis.admin.hgetall(keys.cursors) })
    await redis.admin.multi().hset(keys.cursors, cursors!).hset(keys.cluster, 'format', '2').exec()
  }

  test('repeats nothing that the cursor has passed, and loses nothing that it has not', async () => {
    const rig = await start('webhook')
    const alerts = listFiring(5)
    await rig.put(...alerts.slice(0, 3), resolved(alerts[2]!))
    await rig.run(2)
    // Until then, a server of the last release can continue from the cursor.
    expect(await redis.admin.hgetall(keys.cursors)).toEqual({ [RECEIVER]: await store.lastEntryId() })
    rig.answer = () => 503
    await rig.put(resolved(alerts[1]!), ...alerts.slice(3), resolved(alerts[4]!))
    await rig.remove(alerts[1]!, alerts[4]!)
    await rig.run(2)
    const triedIds = listIds(rig.requests.at(-1)!.body)
    await migrate()
    rig.answer = () => 200
    await rig.run(5)
    expect(rig.batches.slice(1)).toEqual([
      ['2 resolved', '4 ERROR'],
      ['5 ERROR', '5 resolved'],
    ])
    expect(triedIds).toContain(rig.accepted[1].events[1].id)
  })

  test('finds the pages that were trimmed from the log', async () => {
    const rig = await start('webhook')
    await rig.put(firing(1, { time: Date.now() - 1000 }))
    await rig.run(2)
    await rig.put(firing(2, { time: Date.now() + 5000 }))
    await redis.admin.xtrim(keys.log, 'MAXLEN', 0)
    await migrate()
    await rig.run(2)
    expect(rig.batches).toEqual([['1 ERROR'], ['2 ERROR']])
  })

  test("takes over PagerDuty's resolves and combined incidents", async () => {
    const rig = await start('pagerduty')
    const alerts = listFiring(51)
    await rig.put(...alerts)
    await rig.run(2)
    await rig.put(...alerts.slice(1).map(resolved))
    await rig.remove(...alerts.slice(1))
    await rig.run(2)
    expect(await store.backlog(RECEIVER)).toContain('Alert leaf01 51')
    await migrate()
    await rig.run(45)
    expect([rig.actions.length, await store.backlog(RECEIVER)]).toEqual([51, ''])
    await rig.put(resolved(alerts[0]!))
    await rig.run(1)
    expect(rig.actions.slice(51)).toEqual([
      rig.actions[0]!.replace('trigger', 'resolve'),
      'resolve Alert leaf01 1 ERROR',
    ])
  })

  test('takes over deferred mail', async () => {
    const { rig, mails, policy } = await startGreylisting()
    await rig.put(firing(1))
    await rig.run(2)
    await migrate()
    policy.isDeferring = false
    await rig.run(2)
    expect(mails).toEqual(['noc ERROR: fault 1', 'late ERROR: fault 1'])
    expect(await store.backlog(RECEIVER)).toBe('')
  })
})
