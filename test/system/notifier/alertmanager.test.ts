import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { Alertmanager, type AlertmanagerNotification } from '../../../lab/util/alertmanager.ts'
import { until } from '../../../lab/util/until.ts'
import { createChannel } from '../../../src/notifier/channels/index.ts'
import { createSelfSigned } from '../../support/notifier/certificate.ts'
import {
  alertNotification,
  createChannelContext,
  notification,
  startHttpReceiver,
} from '../../support/notifier/receiver.ts'

const { signal } = new AbortController()
let webhook: Awaited<ReturnType<typeof startHttpReceiver>>
let alertmanager: Alertmanager

beforeAll(async () => {
  webhook = await startHttpReceiver()
  alertmanager = await Alertmanager.start({ webhookUrl: webhook.url('/') })
})
afterAll(async () => {
  await alertmanager?.stop()
  await webhook.close()
})

const open = (settings: object = {}) =>
  createChannel(
    { type: 'alertmanager', name: 'am', severity: 'INFO', urls: [alertmanager.url], ...settings },
    createChannelContext(),
  )

const listFiring = async (label: string, value: string, from = alertmanager) =>
  (await from.listAlerts()).filter(({ labels }) => labels[label] === value)

const listForwarded = (id: string) =>
  webhook.received
    .map(({ body }) => JSON.parse(body) as AlertmanagerNotification)
    .filter(({ alerts }) => alerts[0]!.labels.alert_id === id)
    .map(({ status, alerts }) => `${status} ${alerts[0]!.labels.severity}`)

describe('the real Alertmanager', () => {
  test('notifies once and resolves once, although another server refreshes and resolves the alert', async () => {
    const firing = alertNotification({ id: '1' })
    expect(await open().send([firing], signal)).toEqual({ accepted: 1 })
    await until('the notification', () => listForwarded('1').length > 0)
    expect(await open().refresh!([firing], signal)).toEqual({ accepted: 1 })
    const [alert, ...others] = await listFiring('alert_id', '1')
    expect(others).toEqual([])
    expect(alert!.labels).toEqual({
      alertname: 'NetqAlert',
      alert_id: '1',
      hostname: 'leaf01',
      severity: 'error',
    })
    expect(alert!.annotations).toMatchObject({
      summary: 'leaf01 is down: 4 links, 6 sessions, 12 paths',
      cause: 'leaf01 stopped reporting',
      description: expect.stringMatching(/\n- spine01 swp1 and spine02 swp1: link is down\n- and 19 more/),
    })
    // Its resolve_timeout is 1 s.
    expect(Date.parse(alert!.endsAt) - Date.now()).toBeGreaterThan(50 * 60_000)
    await open().send([alertNotification({ id: '1', summary: 'changed' }, { recovers: true })], signal)
    await until('the resolution', () => listForwarded('1').length > 1)
    expect(listForwarded('1')).toEqual(['firing error', 'resolved error'])
  })

  test('an escalation replaces the alert, and the resolution leaves none', async () => {
    const escalated = { id: '2', severity: 'CRITICAL', escalatedFrom: 'WARNING' } as const
    await open().send([alertNotification({ id: '2', severity: 'WARNING' })], signal)
    await open().send([alertNotification(escalated)], signal)
    expect((await listFiring('alert_id', '2')).map(({ labels }) => labels.severity)).toEqual(['critical'])
    await open().send([alertNotification(escalated, { recovers: true })], signal)
    expect(await listFiring('alert_id', '2')).toEqual([])
  })

  test('a plain failure fires until its recovery, from any server, and can fire again', async () => {
    const failure = notification(3, { time: Date.now() })
    const recovery = notification(3, { time: Date.now(), severity: 'INFO', recovers: true })
    const count = async () => (await listFiring('subject', 'Link leaf01 swp3')).length
    const first = open()
    for (const next of [first, open()]) {
      await first.send([failure], signal)
      expect(await count()).toBe(1)
      await next.send([recovery], signal)
      expect(await count()).toBe(0)
    }
    await first.send([failure, recovery, failure], signal)
    expect(await count()).toBe(1)
  })

  test("an escalation replaces a threshold rule's alert that was below the minimum severity", async () => {
    const send = (alert: object) =>
      open({ severity: 'ERROR' }).send(
        [{ ...alertNotification({ id: '9', ...alert }), filter: 'channel' }],
        signal,
      )
    await send({ severity: 'WARNING' })
    await send({ severity: 'CRITICAL', escalatedFrom: 'WARNING' })
    expect((await listFiring('alert_id', '9')).map(({ labels }) => labels.severity)).toEqual(['critical'])
  })

  test('a recovery ends the failure that another master posted, whatever this one posted', async () => {
    const event = (changes: object) => [notification(10, { time: Date.now(), ...changes })]
    const recovery = { severity: 'INFO', recovers: true }
    const first = open()
    await open().send(event({ severity: 'ERROR' }), signal)
    await first.send(event({ severity: 'INFO' }), signal)
    await first.send(event(recovery), signal)
    expect(await listFiring('subject', 'Link leaf01 swp10')).toEqual([])
    await first.send(event({ severity: 'WARNING' }), signal)
    first.forget!()
    await open().send(event({ severity: 'ERROR' }), signal)
    await first.send(event(recovery), signal)
    expect(await listFiring('subject', 'Link leaf01 swp10')).toEqual([])
  })

  test('accepts any text and clock, and passes on no Slack markup', async () => {
    const message = '<!channel> <http://127.0.0.1/|here> a < b \ud800\n{{ .Status }}'
    const event = { message, hostname: 'odd', subject: 'Link odd \ud800', time: Date.now() + 60_000 }
    expect(await open().send([notification(4, event)], signal)).toEqual({ accepted: 1 })
    const [alert] = await listFiring('hostname', 'odd')
    expect(alert!.annotations.summary).toMatch(/^< !channel> < http.* a < b .*\{\{ \.Status \}\}$/)
  })

  test('is reached over TLS with a CA and a password, and no mistake in them drops the alert', async () => {
    const { key, cert } = createSelfSigned()
    const directory = mkdtempSync(join(tmpdir(), 'alertmanager-tls-'))
    onTestFinished(() => rmSync(directory, { recursive: true }))
    const file = join(directory, 'identity.pem')
    writeFileSync(file, key)
    const webConfig = {
      tls_server_config: { cert_file: file, key_file: file },
      basic_auth_users: { netq: '$2b$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW' },
    }
    const secure = await Alertmanager.start({ webhookUrl: webhook.url('/'), webConfig })
    onTestFinished(() => secure.stop())
    const urls = [secure.url.replace('http', 'https')]
    const send = (changes: object) =>
      open({ urls, ca: cert, user: 'netq', password: 'secret', ...changes }).send(
        [alertNotification({ id: '8' })],
        signal,
      )
    expect(await send({})).toEqual({ accepted: 1 })
    for (const mistake of [{ password: 'wrong' }, { ca: undefined }, { urls: [secure.url] }])
      expect(await send(mistake)).toEqual({ accepted: 0, problem: expect.any(String) })
  })

  test('one member of a cluster is enough, and a refresh restores the alerts of a restarted one', async () => {
    const second = await Alertmanager.start({ webhookUrl: webhook.url('/') })
    try {
      const channel = open({ urls: [`${alertmanager.url}/api/v2/alerts`, `${second.url}/`] })
      const firing = alertNotification({ id: '5' })
      await second.kill()
      expect(await channel.send([firing], signal)).toEqual({
        accepted: 1,
        partialProblem: `1 of 2 Alertmanagers: cannot connect to 127.0.0.1:${second.port} (ECONNREFUSED)`,
      })
      await second.resume()
      expect(await channel.refresh!([firing], signal)).toEqual({ accepted: 1 })
      expect(await listFiring('alert_id', '5', second)).toHaveLength(1)
    } finally {
      await second.stop()
    }
  })
})

test('a member that missed a resolution gets it later, with the bearer token (fake member)', async () => {
  let isDown = true
  const fake = await startHttpReceiver((_, reply) => isDown && Boolean(reply.writeHead(503).end()))
  const channel = open({ urls: [alertmanager.url, fake.url('/prefix')], token: 'abc' })
  await channel.send([alertNotification({ id: '6' }, { recovers: true })], signal)
  isDown = false
  expect(await channel.refresh!([], signal)).toEqual({ accepted: 0 })
  await fake.close()
  const [missed, repeated] = fake.received
  expect(repeated).toMatchObject({
    path: '/prefix/api/v2/alerts',
    headers: { authorization: 'Bearer abc' },
    body: missed!.body,
  })
})
