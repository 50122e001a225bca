import { expect, it } from 'vitest'
import { withAcknowledgment } from '../../../../src/protocol/alerts/alert.ts'
import { MAX_LISTED_DELIVERIES } from '../../../../src/protocol/alerts/notifications.ts'
import { toAlertEvent } from '../../../../src/protocol/events/alert-event.ts'
import { listDeliveries } from '../../../../src/query/alerts/deliveries.ts'
import { agent, FakeReader, NOW, show } from '../../../support/query/fake-reader.ts'
import { createAlert, createAlertingStatus } from '../../../support/query/sample-alerts.ts'

const PAGED_AT = NOW - 60_000

function createPaged(channels: readonly string[], fields = {}, notification = {}) {
  const informed = Object.fromEntries(channels.map((name) => [name, 'default']))
  return createAlert('7', PAGED_AT - 5000, {
    notification: {
      count: 1,
      time: PAGED_AT,
      severity: 'ERROR',
      informed,
      recipients: informed,
      ...notification,
    },
    ...fields,
  })
}

function createRecord(alert, integration: string, fields = {}) {
  const { time } = alert.notification
  const event = toAlertEvent(undefined, alert, time)
  return { time: time + 1000, integration, filter: 'default', outcome: 'sent', tries: 1, event, ...fields }
}

function ask(alert, records, args) {
  const alertOverview = { alerts: [alert], live: { status: createAlertingStatus(NOW) } }
  const store = Object.assign(new FakeReader([agent('leaf01')]), {
    alertOverview,
    notifications: async () => records,
  })
  return show({ question: 'alerts', args }, store, NOW)
}

const listStatuses = (alert, records) => listDeliveries(alert, records).map(({ status }) => status)

it('says where an alert went, and why not elsewhere', async () => {
  const unsent = [{ code: 'acknowledged' }, { code: 'below-severity', channel: 'pager', name: 'CRITICAL' }]
  const paged = createPaged(['chat', 'hook', 'mail'], { unsent })
  const alert = withAcknowledgment(paged, { user: 'alice', time: NOW })
  const records = [
    createRecord(paged, 'hook', { outcome: 'refused', problem: 'HTTP 400' }),
    createRecord(paged, 'chat'),
  ]
  const { body } = await ask(alert, records, { 'alert-id': '7' })
  expect(body.slice(body.indexOf('Delivery:'), body.indexOf('\n\nStatus'))).toMatchInlineSnapshot(`
    "Delivery:       chat: sent at 2026-11-23T14:59:01Z (59s ago)
                    hook: refused by the receiver (HTTP 400) at 2026-11-23T14:59:01Z (59s ago)
                    mail: not delivered; queued at 2026-11-23T14:59:00Z (1m:0s ago)
                    not sent again: acknowledged by alice, and no worse since
                    pager: not sent: the alert is below the channel's severity, CRITICAL"
  `)
  const { alerts } = JSON.parse((await ask(alert, records, { 'alert-id': '7', json: true })).body)
  expect(alerts[0].deliveries).toMatchObject([
    { channel: 'chat', status: 'sent', name: 'default', time: PAGED_AT / 1000 + 1 },
    { channel: 'hook', status: 'refused' },
    { channel: 'mail', status: 'queued', time: PAGED_AT / 1000 },
    { channel: null, status: 'acknowledged', name: 'alice', time: null },
    { channel: 'pager', status: 'below-severity', name: 'CRITICAL' },
  ])
  expect(JSON.parse((await ask(alert, records, { json: true })).body).alerts[0].deliveries).toBeNull()
})

it('takes no other record for the delivery of the latest page', () => {
  const first = createPaged(['chat'])
  const second = createPaged(['chat'], {}, { count: 2, time: NOW - 10_000 })
  const records = [
    createRecord({ ...second, state: 'resolved' }, 'chat'),
    createRecord({ ...second, id: '8' }, 'chat'),
    createRecord(second, 'chat', { outcome: 'silenced' }),
    createRecord(second, 'mail'),
    createRecord(first, 'chat'),
  ]
  expect(listDeliveries(second, records)).toMatchObject([
    { status: 'queued', text: expect.stringContaining('sent before') },
  ])
})

it('finds the page of a channel that the latest one was not for', () => {
  const alert = createPaged(['chat', 'mail'], {}, { time: NOW - 10_000, recipients: { mail: 'default' } })
  expect(listStatuses(alert, [createRecord(createPaged(['chat']), 'chat')])).toEqual(['sent', 'queued'])
})

it('does not know of a delivery at an earlier time, or before the oldest record', () => {
  const alert = createPaged(['chat'])
  const newer = Array(MAX_LISTED_DELIVERIES).fill(createRecord(alert, 'mail', { time: NOW }))
  expect([listStatuses(alert, undefined), listStatuses(alert, newer)]).toEqual([['unknown'], ['unknown']])
})

it.each([
  ['pending', createAlert('7', NOW, { state: 'pending' }), 'not sent: the alert is still pending'],
  [
    'silenced',
    createPaged(['chat'], { unsent: [{ code: 'silenced', name: 'upgrade' }] }, { silenced: true }),
    'not sent: silenced by upgrade',
  ],
  [
    'silenced in release 0.5.0',
    createPaged(['chat'], {}, { silenced: true }),
    'not sent: silenced by a silence',
  ],
])('names no channel for an alert that is %s', (_, alert, text) => {
  expect(listDeliveries(alert, [])).toMatchObject([{ channel: null, text }])
})
