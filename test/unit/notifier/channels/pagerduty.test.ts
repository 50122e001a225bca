import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import type { Backlog, Notification } from '../../../../src/notifier/channel.ts'
import { createChannel } from '../../../../src/notifier/channels/index.ts'
import {
  alertNotification,
  createChannelContext,
  notification,
  notifications,
  startHttpReceiver,
} from '../../../support/notifier/receiver.ts'

const neverAborted = new AbortController().signal

interface Enqueued {
  routing_key: string
  event_action: string
  dedup_key: string
  payload?: { summary: string; severity: string; custom_details: { id?: string; events?: string[] } }
}

/** The server returns 429 after this many requests. */
let throttledFrom: number
let times: number[]
let server: Awaited<ReturnType<typeof startHttpReceiver>>
beforeEach(async () => {
  vi.useFakeTimers({ toFake: ['performance'] })
  times = []
  throttledFrom = Number.POSITIVE_INFINITY
  server = await startHttpReceiver((_received, reply) => {
    times.push(performance.now())
    const throttled = server.received.length > throttledFrom
    reply.writeHead(throttled ? 429 : 202, throttled ? { 'retry-after': '2' } : {}).end('{}')
    return true
  })
})
afterEach(() => {
  vi.useRealTimers()
  return server.close()
})

const createPagerDuty = () =>
  createChannel(
    {
      name: 'pd',
      type: 'pagerduty',
      severity: 'INFO',
      api_access_key: 'ACCESS',
      api_integration_key: 'ROUTING',
      url: server.url('/v2/enqueue'),
    },
    createChannelContext(),
  )
const pagerdutyTo = (state = '') => createPagerDuty().createBacklog!(state)
const enqueued = (): Enqueued[] => server.received.map(({ body }) => JSON.parse(body))

/** Builds the recovery for `notification(of)`. */
const recovery = (of: number, n: number): Notification =>
  notification(n, { subject: `Link leaf01 swp${of}`, recovers: true, severity: 'INFO' })

const listActions = () => enqueued().map(({ event_action, dedup_key }) => `${event_action} ${dedup_key}`)
const recoveries = (count: number) => Array.from({ length: count }, (_, n) => recovery(n, 1000 + n))

/** Drains the backlog as the queue does, for some seconds of simulated time. */
async function drainFor(backlog: Backlog, seconds: number): Promise<void> {
  for (let i = 0; i < seconds; i++) {
    if (backlog.isDue()) await backlog.drain(neverAborted)
    vi.advanceTimersByTime(1000)
  }
}

const countBusiestMinute = () =>
  Math.max(...times.map((start) => times.filter((time) => time >= start && time < start + 60_000).length))

describe('PagerDuty (fake)', () => {
  it('triggers and resolves an incident by subject', async () => {
    expect(await createPagerDuty().send([notification(1), recovery(1, 2)], neverAborted)).toEqual({
      accepted: 2,
    })
    expect(server.received[0]!.path).toBe('/v2/enqueue')
    expect(enqueued()).toEqual([
      {
        routing_key: 'ROUTING',
        event_action: 'trigger',
        dedup_key: 'Link leaf01 swp1',
        client: 'netq',
        payload: {
          summary: 'LINK: leaf01 swp1: state changed from up to down',
          source: 'leaf01',
          severity: 'error',
          timestamp: '2017-08-28T22:43:32.795Z',
          class: 'Link',
          component: 'Link leaf01 swp1',
          custom_details: {
            id: '1511476000001-0.0',
            filter: 'default',
            message: 'LINK: leaf01 swp1: state changed from up to down',
          },
        },
      },
      { routing_key: 'ROUTING', event_action: 'resolve', dedup_key: 'Link leaf01 swp1' },
    ])
    expect(JSON.stringify(server.received)).not.toContain('ACCESS')
  })

  it('truncates fields to the API limits', async () => {
    const long = 'x'.repeat(3000)
    await pagerdutyTo().send([notification(1, { message: long, subject: long, hostname: '' })], neverAborted)
    const [{ dedup_key, payload }] = enqueued() as [Enqueued]
    expect(dedup_key).toMatch(/^sha256 [0-9a-f]{64}$/)
    expect(payload!.summary).toBe('Link event')
    expect(payload).toMatchObject({ source: 'netq', custom_details: { message: long } })
  })

  it('honors Retry-After and resumes at the failed event', async () => {
    throttledFrom = 3
    const channel = pagerdutyTo()
    const sent = await channel.send(notifications(10), neverAborted)
    expect(sent).toEqual({
      accepted: 3,
      problem: `127.0.0.1:${server.port} returned HTTP 429 (Too Many Requests)`,
      retryAfterMs: 2000,
      held: new Set(),
    })
    throttledFrom = Number.POSITIVE_INFINITY
    expect(await channel.send(notifications(10).slice(3), neverAborted)).toEqual({
      accepted: 7,
      held: new Set(),
    })
    const ids = enqueued().map(({ payload }) => payload?.custom_details.id)
    expect(new Set(ids).size).toBe(10)
    // The throttled event was sent twice.
    expect(ids).toHaveLength(11)
  })

  it('sends 50 events individually and 51 as one incident', async () => {
    const channel = pagerdutyTo()
    expect(await channel.send(notifications(50), neverAborted)).toEqual({ accepted: 50, held: new Set() })
    expect(enqueued()).toHaveLength(50)
    const events = [...notifications(50), notification(50, { severity: 'CRITICAL' })]
    expect(await channel.send(events, neverAborted)).toEqual({ accepted: 51, held: new Set() })
    expect(enqueued()).toHaveLength(51)
    const { event_action, dedup_key, payload } = enqueued().at(-1)!
    expect({ event_action, dedup_key }).toEqual({
      event_action: 'trigger',
      dedup_key: 'netq burst 1511476000000-0.0',
    })
    expect(payload).toMatchObject({
      summary: '51 events: 1 CRITICAL, 50 ERROR (51 Link)',
      severity: 'critical',
      source: 'ts01',
    })
    const { events: listed = [] } = payload!.custom_details
    expect(listed).toHaveLength(51)
    for (const [n, { event }] of events.entries()) {
      expect(listed[n]).toContain(event.id)
      expect(listed[n]).toContain(event.message)
    }
  })

  it('sends a new critical before 300 recoveries, and all of them within the rate limit', async () => {
    const backlog = pagerdutyTo()
    const critical = (n: number) => notification(n, { severity: 'CRITICAL' })
    const sent = await backlog.send([...recoveries(300), critical(900)], neverAborted)
    expect([sent.accepted, sent.held?.size]).toEqual([301, 300])
    expect(listActions()).toEqual(['trigger Link leaf01 swp900'])
    await drainFor(backlog, 70)
    await backlog.send([critical(901)], neverAborted)
    expect(listActions().at(-1)).toBe('trigger Link leaf01 swp901')
    await drainFor(backlog, 200)
    expect(new Set(listActions()).size).toBe(302)
    expect(backlog.takeSettled()).toHaveLength(300)
    expect(backlog.serialize()).toBe('')
    expect(countBusiestMinute()).toBeLessThanOrEqual(85)
  })

  it('keeps the order of the triggers and resolves of one subject', async () => {
    const backlog = pagerdutyTo()
    await backlog.send([notification(1), recovery(1, 2), notification(1), recovery(1, 3)], neverAborted)
    await backlog.send([notification(1)], neverAborted)
    await drainFor(backlog, 10)
    expect(
      enqueued()
        .map(({ event_action }) => event_action)
        .join(),
    ).toBe('trigger,resolve,trigger,resolve,trigger')
  })

  it('stays within 120 requests a minute in a flood, and delays no trigger for more than 3 s', async () => {
    const backlog = pagerdutyTo()
    let pending: Notification[] = []
    for (let second = 0; second < 90; second++) {
      pending.push(...Array.from({ length: 10 }, (_, n) => notification(10 * second + n)))
      pending = pending.slice((await backlog.send(pending, neverAborted)).accepted)
      expect(pending.length).toBeLessThanOrEqual(30)
      vi.advanceTimersByTime(1000)
    }
    expect(countBusiestMinute()).toBeLessThanOrEqual(120)
  })

  it('resolves a burst, from any server, when its last failure has recovered', async () => {
    const first = pagerdutyTo()
    const flood = notification(70, { subject: 'Agent leaf01 flood', isOneTime: true })
    // swp0 recovers within the burst, and swp1 recovers and fails again.
    await first.send(
      [...notifications(60), flood, recovery(0, 80), recovery(1, 81), notification(1)],
      neverAborted,
    )
    await first.send(recoveries(60).slice(2), neverAborted)
    await drainFor(first, 10)
    const resolveBurst = 'resolve netq burst 1511476000000-0.0'
    expect(listActions()).not.toContain(resolveBurst)
    const before = enqueued().length
    const second = pagerdutyTo(first.serialize())
    await second.send([recovery(1, 82), recovery(500, 83)], neverAborted)
    await drainFor(second, 60)
    expect(listActions().slice(before, before + 2)).toEqual([resolveBurst, 'resolve Link leaf01 swp500'])
    expect(second.serialize()).toBe('')
  })

  it('keeps a resolve after a 429, and reports it', async () => {
    const backlog = pagerdutyTo()
    await backlog.send(recoveries(3), neverAborted)
    throttledFrom = 1
    await drainFor(backlog, 29)
    expect([enqueued().length, backlog.problem]).toEqual([2, expect.stringContaining('HTTP 429')])
    throttledFrom = Number.POSITIVE_INFINITY
    await drainFor(backlog, 2)
    expect([backlog.takeSettled().length, backlog.problem]).toEqual([3, undefined])
  })

  it('pages again for an escalation, and leaves no incident open after the resolution', async () => {
    const escalated = { severity: 'CRITICAL', escalatedFrom: 'WARNING' } as const
    const first = pagerdutyTo()
    await first.send([alertNotification({ severity: 'WARNING' }), alertNotification(escalated)], neverAborted)
    const second = pagerdutyTo(first.serialize())
    await second.send([alertNotification(escalated, { recovers: true })], neverAborted)
    await drainFor(second, 5)
    expect(listActions()).toEqual([
      'trigger Alert leaf01 7 WARNING',
      'trigger Alert leaf01 7 CRITICAL',
      'resolve Alert leaf01 7 WARNING',
      'resolve Alert leaf01 7 CRITICAL',
    ])
    expect([second.takeSettled().length, second.serialize()]).toEqual([1, ''])
  })

  it('resolves a burst whose alert escalated within it', async () => {
    const escalated = { severity: 'CRITICAL', escalatedFrom: 'ERROR' } as const
    const backlog = pagerdutyTo()
    await backlog.send(
      [...notifications(60), alertNotification(), alertNotification(escalated)],
      neverAborted,
    )
    await backlog.send([...recoveries(60), alertNotification(escalated, { recovers: true })], neverAborted)
    await drainFor(backlog, 1)
    expect(listActions()[1]).toBe('resolve netq burst 1511476000000-0.0')
  })

  it('lets no recoveries that alerts cover delay a trigger or the resolve of an alert', async () => {
    const backlog = pagerdutyTo()
    const covered = recoveries(6000).map((entry) => ({ ...entry, isReplacedByAlert: true as const }))
    const alerts = [alertNotification({}, { recovers: true }), alertNotification({ id: '8' })]
    expect((await backlog.send([...covered, ...alerts], neverAborted)).accepted).toBe(6002)
    expect(backlog.takeSettled().filter(({ problem }) => problem)).toHaveLength(2000)
    await drainFor(backlog, 1)
    expect(listActions().slice(0, 2)).toEqual([
      'trigger Alert leaf01 8 ERROR',
      'resolve Alert leaf01 7 ERROR',
    ])
  })

  it('lists the cause and the conditions of an alert', async () => {
    await pagerdutyTo().send([alertNotification()], neverAborted)
    expect(enqueued()[0]!.payload!.custom_details).toMatchObject({
      alert: '7',
      probable_cause: 'leaf01 stopped reporting',
      conditions: ['leaf01: agent is rotten', 'spine01 swp1 and spine02 swp1: link is down', 'and 19 more'],
    })
  })

  it('splits a burst larger than 512 KB', async () => {
    const events = notifications(100, { message: 'ü'.repeat(5000) })
    expect(await pagerdutyTo().send(events, neverAborted)).toEqual({ accepted: 100, held: new Set() })
    expect(server.received.length).toBeGreaterThan(1)
    for (const { body } of server.received) expect(Buffer.byteLength(body)).toBeLessThan(512 * 1024)
    const listed = enqueued().flatMap(({ payload }) => payload!.custom_details.events ?? [])
    expect(listed.map((line) => line.split(' ')[0])).toEqual(events.map(({ event }) => event.id))
  })
})
