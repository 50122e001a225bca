import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { createChannel } from '../../../../src/notifier/channels/index.ts'
import type { Notification } from '../../../../src/notifier/channels/types.ts'
import {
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
let server: Awaited<ReturnType<typeof startHttpReceiver>>
beforeEach(async () => {
  throttledFrom = Number.POSITIVE_INFINITY
  server = await startHttpReceiver((_received, reply) => {
    const throttled = server.received.length > throttledFrom
    reply.writeHead(throttled ? 429 : 202, throttled ? { 'retry-after': '2' } : {}).end('{}')
    return true
  })
})
afterEach(() => server.close())

const pagerdutyTo = () =>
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
const enqueued = (): Enqueued[] => server.received.map(({ body }) => JSON.parse(body))

/** Builds the recovery for `notification(of)`. */
const recovery = (of: number, n: number): Notification =>
  notification(n, { subject: `Link leaf01 swp${of}`, recovers: true, severity: 'INFO' })

describe('PagerDuty', () => {
  it('triggers and resolves an incident by subject', async () => {
    expect(await pagerdutyTo().send([notification(1), recovery(1, 2)], neverAborted)).toEqual({ accepted: 2 })
    expect(server.received[0]!.path).toBe('/v2/enqueue')
    expect(enqueued()).toEqual([
      {
        routing_key: 'ROUTING',
        event_action: 'trigger',
        dedup_key: 'Link leaf01 swp1',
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
    expect(payload!.summary).toHaveLength(1024)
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
    })
    throttledFrom = Number.POSITIVE_INFINITY
    expect(await channel.send(notifications(10).slice(3), neverAborted)).toEqual({ accepted: 7 })
    const ids = enqueued().map(({ payload }) => payload?.custom_details.id)
    expect(new Set(ids).size).toBe(10)
    // The throttled event was sent twice.
    expect(ids).toHaveLength(11)
  })

  it('sends 50 events individually and 51 as one incident', async () => {
    const channel = pagerdutyTo()
    expect(await channel.send(notifications(50), neverAborted)).toEqual({ accepted: 50 })
    expect(enqueued()).toHaveLength(50)
    const events = [...notifications(50), notification(50, { severity: 'CRITICAL' })]
    expect(await channel.send(events, neverAborted)).toEqual({ accepted: 51 })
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

  it('sends the recoveries of a burst first and does not resend them after a 429', async () => {
    // 30 problems that recover, 30 that do not, and one that recurs.
    const events = [
      ...notifications(61),
      ...Array.from({ length: 31 }, (_, n) => recovery(n, 100 + n)),
      notification(30),
    ]
    const channel = pagerdutyTo()
    const closed = () => enqueued().filter(({ event_action }) => event_action === 'resolve').length
    throttledFrom = 20
    expect(await channel.send(events, neverAborted)).toMatchObject({ accepted: 0, retryAfterMs: 2000 })
    expect(closed()).toBe(21)
    throttledFrom = Number.POSITIVE_INFINITY
    expect(await channel.send(events, neverAborted)).toEqual({ accepted: events.length })
    expect(closed()).toBe(31)
    const keys = new Set(enqueued().map(({ dedup_key }) => dedup_key))
    expect(keys).toContain('Link leaf01 swp29')
    expect(keys).not.toContain('Link leaf01 swp30')
    const last = enqueued().at(-1)!
    expect(last.payload!.custom_details.events).toHaveLength(events.length)
  })

  it('does not open an incident for a burst of only recoveries', async () => {
    const events = Array.from({ length: 60 }, (_, n) => recovery(n, n))
    expect(await pagerdutyTo().send(events, neverAborted)).toEqual({ accepted: 60 })
    expect(enqueued().map(({ event_action }) => event_action)).toEqual(Array(60).fill('resolve'))
  })

  it('splits a burst larger than 512 KB', async () => {
    const events = notifications(100, { message: 'ü'.repeat(5000) })
    expect(await pagerdutyTo().send(events, neverAborted)).toEqual({ accepted: 100 })
    expect(server.received.length).toBeGreaterThan(1)
    for (const { body } of server.received) expect(Buffer.byteLength(body)).toBeLessThan(512 * 1024)
    const listed = enqueued().flatMap(({ payload }) => payload!.custom_details.events ?? [])
    expect(listed.map((line) => line.split(' ')[0])).toEqual(events.map(({ event }) => event.id))
  })
})
