import { hostname } from 'node:os'
import { expect, test } from 'vitest'
import type { Event } from '../../../../src/notifier/channel.ts'
import { toFiringAlert } from '../../../../src/notifier/channels/alertmanager-format.ts'
import { toPagerDutyEvent } from '../../../../src/notifier/channels/pagerduty-format.ts'
import { formatSlackText } from '../../../../src/notifier/channels/slack-format.ts'
import { encodeRfc5424Message } from '../../../../src/notifier/channels/syslog-format.ts'
import { parseNotifierSections } from '../../../../src/notifier/config/parse.ts'
import { formatOwnConsoleUrl, withConsoleLink } from '../../../../src/notifier/dispatch/console-link.ts'

const EVENT: Event = {
  id: '1-0.0',
  time: 1,
  hostname: 'leaf01',
  type: 'Alert',
  severity: 'ERROR',
  message: 'ALERT 7: down',
  subject: 'Alert leaf01 7',
  recovers: false,
  alert: { id: '7', severity: 'ERROR', since: 1, summary: 'down', conditions: [], conditionCount: 0 },
}
const parseUrl = async (url: string) =>
  (await parseNotifierSections(`netq-notifier:\n  console_url: "${url}"\n`, 'netq.yml')).settings.consoleUrl

test('puts the link in the field that each receiver has for it', async () => {
  const event = withConsoleLink(EVENT, await parseUrl('https://netq.example.net/'))
  const notification = { event, filter: 'default' }
  const url = 'https://netq.example.net/alerts/7'
  expect(formatSlackText([notification], undefined)).toContain(`<${url}|Open in netq>`)
  expect(toPagerDutyEvent(notification)).toMatchObject({ client_url: url, links: [{ href: url }] })
  expect(toFiringAlert(event, 1).generatorURL).toBe(url)
  expect(String(encodeRfc5424Message(notification, 'ts01', 1))).toContain(` url="${url}"]`)
})

test('defaults to an address that other machines can use', () => {
  expect(['10.0.0.5', 'fd00::5', '127.0.0.1'].map(formatOwnConsoleUrl)).toEqual([
    'https://10.0.0.5:9443',
    'https://[fd00::5]:9443',
    `https://${hostname()}:9443`,
  ])
})

test.each(['netq.example.net', 'https://a/b', 'https://u:p@a', 'https://a|b', 'https://a:99999'])(
  'refuses the console URL %s',
  async (url) => {
    await expect(parseUrl(url)).rejects.toThrow('must be an https:// URL without a path')
  },
)
