import { expect, test } from 'vitest'
import { parseNotifierSections } from '../../../../src/notifier/config/parse.ts'

const MAIL = 'type: email, from: a@example.net, to: b@example.net'
const parse = (keys: string) =>
  parseNotifierSections(`notifier-integrations:\n  - {name: noc, ${keys}}\n`, 'netq.yml')

test.each([
  [`${MAIL}, server: 'mail.example.net:587'`, { server: 'mail.example.net', port: 587 }],
  [`${MAIL}, server: '[2001:db8::25]:587', port: 587`, { server: '2001:db8::25', port: 587 }],
  [`${MAIL}, server: '2001:db8::25'`, { server: '2001:db8::25' }],
  ["type: alertmanager, url: 'http://a:9093 http://b:9093'", { urls: ['http://a:9093', 'http://b:9093'] }],
  [
    'type: pagerduty, api-access-key: a, api-integration-key: b',
    { api_access_key: 'a', api_integration_key: 'b' },
  ],
])('%s is stored as every release reads it', async (keys, stored) => {
  expect(await parse(keys)).toMatchObject({ sections: { 'notifier-integrations': [stored] }, warnings: [] })
})

test('an IPv6 mail server can have a port', async () => {
  const keys = ['name: noc', ...MAIL.split(', '), "server: '[2001:db8::25]:587'"]
  const { settings } = await parseNotifierSections(
    `notifier-integrations:\n- ${keys.join('\n  ')}\n`,
    'netq.yml',
  )
  expect(settings.integrations).toMatchObject([{ server: '2001:db8::25', port: 587 }])
})

test.each([
  ["'smtp://mail'", /line 2.*no mail can be sent/],
  ["'mail:70000'", /line 2.*no mail can be sent/],
  ["'mail:587', port: 25", /line 2.*`port` is ignored/],
])('the mail server %s gets a warning', async (server, warning) => {
  expect((await parse(`${MAIL}, server: ${server}`)).warnings).toEqual([expect.stringMatching(warning)])
})

test.each([
  ['syslog_server: 10.0.0.9', { syslog_server: 'udp://10.0.0.9:514' }],
  ['syslog_server: 2001:db8::9', { syslog_server: 'udp://[2001:db8::9]:514' }],
  ['syslog: 10.0.0.9 port 601 protocol tcp', { syslog_server: 'tcp://10.0.0.9:601' }],
  ['loglevel: debug', { log_level: 'debug' }],
])('%s is accepted', async (line, stored) => {
  const { sections } = await parseNotifierSections(`netq-notifier:\n  ${line}\n`, 'netq.yml')
  expect(sections).toEqual({ 'netq-notifier': stored })
})
