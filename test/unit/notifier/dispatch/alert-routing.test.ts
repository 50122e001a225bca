import { expect, test } from 'vitest'
import { parseNotifierSections } from '../../../../src/notifier/config/parse.ts'
import {
  HostRateLimiter,
  MAX_HOST_EVENTS_PER_MINUTE,
} from '../../../../src/notifier/dispatch/host-rate-limit.ts'
import { explainRouting, routeEvent } from '../../../../src/notifier/dispatch/routing.ts'

const INTEGRATIONS = `
notifier-integrations:
- {name: chat, type: slack, webhook: "https://x/"}
- {name: pager, type: slack, webhook: "https://x/", severity: ERROR}
`
const PAGERDUTY = '- {name: pd, type: pagerduty, api_integration_key: k}\n'
const linkDown = {
  id: '1',
  time: 0,
  hostname: 'leaf01',
  type: 'Link',
  severity: 'ERROR',
  message: 'LINK: leaf01 swp5: down',
  subject: 'Link leaf01 swp5',
  recovers: false,
}
const alertEvent = (details = {}, fields = {}) => ({
  ...linkDown,
  type: 'Alert',
  subject: 'Alert leaf01 7',
  ...fields,
  alert: { id: '7', severity: 'ERROR', since: 0, summary: '', conditions: [], conditionCount: 0, ...details },
})

async function route(event, filter, prefersAlerts = true) {
  const text = INTEGRATIONS + (filter ? `notifier-filters: [{name: f, ${filter}}]` : '')
  const { settings } = await parseNotifierSections(text, 'netq.yml')
  return [...routeEvent(event, settings, prefersAlerts).keys()].join(' ')
}

test('while nothing evaluates alerts, the channels get a network event', async () => {
  expect(await route(linkDown, '', false)).toBe('syslog chat pager')
})

test.each([
  ['a network event goes to syslog only', linkDown, '', 'syslog'],
  ['a filter for its type still sends it', linkDown, 'rule: {type: Link}, output: [chat]', 'syslog chat'],
  ['a filter that drops it still does', linkDown, 'output: [None]', ''],
  ['a cluster event is sent as it is', { ...linkDown, type: 'Cluster' }, '', 'syslog chat pager'],
  [
    'an alert goes to the receivers that it names',
    alertEvent({ routes: { pager: 'f' } }),
    'output: [chat]',
    'pager',
  ],
])('while alerts are evaluated, %s', async (_, event, filter, expected) => {
  expect(await route(event, filter)).toBe(expected)
})

test('PagerDuty still gets a recovery, for an incident that an event opened earlier', async () => {
  const { settings } = await parseNotifierSections(INTEGRATIONS + PAGERDUTY, 'netq.yml')
  const recovery = { ...linkDown, severity: 'INFO', recovers: true }
  expect([...routeEvent(recovery, settings, true).keys()]).toEqual(['syslog', 'pd'])
  expect(routeEvent(recovery, settings, true).get('pd')).toEqual({
    filter: 'default',
    isReplacedByAlert: true,
  })
  expect(routeEvent(recovery, settings, false).get('pd')).toEqual({ filter: 'default' })
})

test('PagerDuty gets the resolution of an alert that it was sent under a lower severity', async () => {
  const { settings } = await parseNotifierSections(INTEGRATIONS + PAGERDUTY, 'netq.yml')
  const details = { severity: 'INFO', routes: { pd: 'default' } }
  const resolution = alertEvent(details, { severity: 'INFO', recovers: true })
  expect([...routeEvent(resolution, settings, true)]).toEqual([['pd', { filter: 'default' }]])
})

test('a host that floods the log does not lose the alert about it', () => {
  const flood = Array.from({ length: MAX_HOST_EVENTS_PER_MINUTE + 5 }, (_, line) => ({
    event: { ...linkDown, id: `1.${line}` },
    line,
  }))
  const passed = new HostRateLimiter().limit([...flood, { event: alertEvent(), line: 0 }])
  expect(passed.at(-1).event.type).toBe('Alert')
})

test('explain says that a None filter on an event type leaves the alert', async () => {
  const text = `${INTEGRATIONS}notifier-filters: [{name: f, rule: {type: Link}, output: [None]}]`
  const { settings } = await parseNotifierSections(text, 'netq.yml')
  expect(explainRouting(linkDown, settings).lines.join('\n')).toContain('drops only the event, not the alert')
})
