import { describe, expect, it } from 'vitest'
import { ConfigError } from '../../../../src/base/config/config-error.ts'
import { redactIntegration } from '../../../../src/notifier/channels/index.ts'
import { parseNotifierSections, replaceNotifierSections } from '../../../../src/notifier/config/parse.ts'

const lines = (...text: string[]) => `${text.join('\n')}\n`
const parseSettings = async (...text: string[]) =>
  (await parseNotifierSections(lines(...text), 'netq.yml')).settings

async function parseErrors(...text: string[]): Promise<readonly string[]> {
  const error = await parseNotifierSections(lines(...text), 'netq.yml').then(
    () => undefined,
    (thrown: unknown) => thrown,
  )
  expect(error).toBeInstanceOf(ConfigError)
  return (error as ConfigError).lines
}

const defaultFilter = { name: 'default', rule: {}, output: 'ALL', terminateOnMatch: true }

describe('parseNotifierSections', () => {
  it.each([
    ['nothing', ['']],
    ['only the agent', ['netq-agent: {port: 2000}']],
    [
      'empty sections',
      ['netq-notifier:', 'notifier-integrations:', 'notifier-filters:', 'notifier-silences:'],
    ],
    ['no filter left', ['notifier-filters: []']],
  ])('applies the defaults for %s', async (_what, text) => {
    expect(await parseSettings(...text)).toEqual({
      logLevel: 'info',
      integrations: [],
      filters: [defaultFilter],
      silences: [],
    })
  })

  it('parses a NetQ-style configuration', async () => {
    const settings = await parseSettings(
      'netq-notifier: {log_level: warning, syslog_server: "tcp://10.0.0.9:6514"}',
      'notifier-integrations:',
      '- name: slack-1',
      '  type: slack',
      '  webhook: "https://hooks.slack.com/services/a/b/c"',
      '  severity: warning',
      '  tag: "<@netops>"',
      '- {name: pd, type: pagerduty, api_access_key: "1234567890", api_integration_key: "9876543210"}',
      '- {name: chat, type: webhook, url: "http://10.0.0.9/x", secret: "0123456789abcdef"}',
      '- {name: noc, type: email, server: 127.0.0.1, security: none, from: netq@example.net, to: [noc@example.net]}',
      'notifier-filters:',
      '- name: leaf drop',
      '  rule:',
      '    hostname: "leaf-.*"',
      '  output:',
      '  - None',
      '- {name: bgp, rule: {type: BgpSession, severity: WARNING}, output: [slack-1, pd], terminate_on_match: False}',
      '- {name: quiet, rule: , output: }',
      '- name: default',
      '  rule:',
      '  output: [ALL]',
      'notifier-silences:',
      '- {name: works, rule: {hostname: leaf01}, until: 2026-11-23T18:00:00+01:00}',
    )
    expect(settings).toEqual({
      logLevel: 'warning',
      syslogServer: { protocol: 'tcp', host: '10.0.0.9', port: 6514 },
      integrations: [
        {
          name: 'slack-1',
          type: 'slack',
          severity: 'WARNING',
          webhook: 'https://hooks.slack.com/services/a/b/c',
          tag: '<@netops>',
        },
        {
          name: 'pd',
          type: 'pagerduty',
          severity: 'ERROR',
          api_access_key: '1234567890',
          api_integration_key: '9876543210',
          url: 'https://events.pagerduty.com/v2/enqueue',
        },
        {
          name: 'chat',
          type: 'webhook',
          severity: 'INFO',
          url: 'http://10.0.0.9/x',
          secret: '0123456789abcdef',
        },
        {
          name: 'noc',
          type: 'email',
          severity: 'INFO',
          server: '127.0.0.1',
          port: 25,
          security: 'none',
          from: 'netq@example.net',
          to: ['noc@example.net'],
        },
      ],
      filters: [
        { name: 'leaf drop', rule: { hostname: 'leaf-.*' }, output: 'None', terminateOnMatch: true },
        {
          name: 'bgp',
          rule: { type: 'BgpSession', severity: 'WARNING' },
          output: ['slack-1', 'pd'],
          terminateOnMatch: false,
        },
        { name: 'quiet', rule: {}, output: [], terminateOnMatch: true },
        defaultFilter,
      ],
      silences: [{ name: 'works', rule: { hostname: 'leaf01' }, until: Date.UTC(2026, 10, 23, 17) }],
    })
    const shown = settings.integrations.map(redactIntegration)
    expect(shown[0]).toMatchObject({ webhook: '(hidden)', tag: '<@netops>' })
    expect(JSON.stringify(shown)).not.toMatch(/hooks\.slack|1234567890|9876543210|0123456789abcdef/)
  })

  it('reports all errors together, each with its line', async () => {
    expect(
      await parseErrors(
        'netq-notifier:',
        '  log_level: loud',
        '  syslog_server: tcp://logs.example.net:514',
        'notifier-integrations:',
        '- name: slack-1',
        '  type: slack',
        '  webhook: hooks.slack.com/services/SECRET',
        '  severity: LOUD',
        '  colour: red',
        '- {name: slack-1, type: irc}',
        '- name: all',
        '  type: pagerduty',
        '  api_integration_key: [9876543210]',
        '- type: webhook',
        '  url: "https://user:SECRET@10.0.0.9/"',
        '  secret: SECRET',
        'notifier-filters:',
        '- rule: {hostname: "leaf-(.*"}',
        '  output: [slack-2]',
        '- name: twice',
        '  rule: {hostnam: leaf01, severity: SEVERE, ifname: [7]}',
        '  output: [None, slack-1]',
        '- name: twice',
        '  output: {to: ALL}',
        '  terminate_on_match: sometimes',
        'notifier-silences:',
        '- {name: works, until: tomorrow}',
        'notifier-filter: []',
      ),
    ).toEqual([
      'netq.yml, line 2: `log_level` must be one of debug, info, warning, error',
      'netq.yml, line 3: `syslog_server` must be udp:// or tcp:// with a unicast IP address and a port, such as udp://10.0.0.9:514',
      'netq.yml, line 7: `webhook` must be an https:// or http:// URL without a username or password',
      'netq.yml, line 8: `severity` must be one of INFO, WARNING, ERROR, CRITICAL',
      'netq.yml, line 9: unknown key `colour` (valid keys: name, type, severity, webhook, tag, url, proxy, ca, corrections)',
      'netq.yml, line 10: a channel requires a `type`, one of slack, pagerduty, webhook, email, alertmanager',
      'netq.yml, line 10: duplicate channel name slack-1',
      'netq.yml, line 11: these channel names are reserved: ALL, None, syslog, syslog-server',
      'netq.yml, line 13: `api_integration_key` is required and must be a string',
      'netq.yml, line 14: a channel requires a `name` of up to 64 letters, digits, dots, dashes and underscores, without spaces',
      'netq.yml, line 15: `url` must be an https:// or http:// URL without a username or password',
      'netq.yml, line 16: `secret` is required and must be a string of at least 16 characters',
      'netq.yml, line 18: a filter requires a `name` of up to 64 printable characters',
      'netq.yml, line 18: `hostname` is not a valid regular expression (missing closing ): `leaf-(.*`; look-around and back-references are not supported)',
      'netq.yml, line 19: `output` refers to unknown channel slack-2 (configured: slack-1, all)',
      'netq.yml, line 21: `severity` must be one of INFO, WARNING, ERROR, CRITICAL, or a regular expression',
      'netq.yml, line 21: `ifname` must be a regular expression',
      'netq.yml, line 21: unknown key `hostnam` (valid keys: hostname, type, severity, ifname, message)',
      'netq.yml, line 22: `output` cannot combine None with other outputs',
      'netq.yml, line 23: duplicate filter name twice',
      'netq.yml, line 24: `output` must be a list of channels, [ALL] or [None]',
      'netq.yml, line 25: `terminate_on_match` must be True or False',
      'netq.yml, line 27: `until` must be a time such as 2026-11-23T18:00:00Z',
      'netq.yml, line 28: unknown key `notifier-filter` (valid keys: netq-agent, netq-notifier, notifier-integrations, notifier-filters, notifier-silences, netq-stats, netq-backup, user-commands)',
    ])
  })

  it.each([
    [['notifier-filters: {name: x}'], 'line 1: `notifier-filters` must be a list'],
    [['notifier-filters: [x]'], 'line 1: a filter must be a mapping'],
    [['notifier-integrations: [x]'], 'line 1: a channel requires a `type`'],
    [['notifier-filters:', '- {name: a, rule: leaf}'], 'line 2: `rule` must map keys to regular expressions'],
    [['notifier-filters:', '- {name: a, rule: {hostname: "(?=leaf)"}}'], 'look-around and back-references'],
    [['notifier-filters:', '- {name: a, rule: {hostname: "(a{1000}){9}"}}'], 'line 2: `hostname` is'],
    [
      ['notifier-filters:', '- {name: a, rule: {message: "a{1000}a{1000}a{1000}"}}'],
      '`message` exceeds the regular expression size limit',
    ],
    [['netq-notifier: {syslog_server: "udp://10.0.0.9:70000"}'], 'line 1: `syslog_server` must be'],
    [['netq-notifier: {syslog_server: "udp://fd00::9:514"}'], 'line 1: `syslog_server` must be'],
    [['notifier-silences:', '- {name: a, until: 2026-13-41T00:00:00Z}'], 'line 2: `until` must be a time'],
    [['notifier-silences:', '- {name: a, until: 2026-02-30T18:00:00Z}'], 'line 2: `until` must be a time'],
  ])('rejects %j', async (text, expected) => {
    const found = await parseErrors(...text)
    expect(found).toHaveLength(1)
    expect(found[0]).toContain(expected)
  })

  const mail = '- {name: noc, type: email, from: a@b, to: [c@d], '
  it.each([
    ['server: mail, user: u}', 'line 2: `user` and `password` must be set together'],
    [
      'server: mail, user: u, password: SECRET, security: none}',
      'line 2: `password` would be sent unencrypted',
    ],
    ['server: mail, security: maybe}', 'line 2: `security` must be one of starttls, tls, none'],
    ['server: mail, port: 0}', 'line 2: `port` must be an integer from 1 to 65535'],
    ['security: none}', 'line 2: `server` is required'],
  ])('rejects an email integration with %j', async (keys, expected) => {
    const found = await parseErrors('notifier-integrations:', `${mail}${keys}`)
    expect(found).toHaveLength(1)
    expect(found[0]).toContain(expected)
  })
})

describe('replaceNotifierSections', () => {
  const file = lines(
    '# kept by hand',
    'netq-agent:',
    '  port: 2000 # why',
    '# whom we tell',
    'notifier-filters:',
    '  # all for now',
    '  - name: default',
    '    rule:',
    '    output: [ALL]',
    'netq-notifier: {log_level: debug}',
  )

  it('replaces changed sections and keeps the others with their comments', async () => {
    const { sections } = await parseNotifierSections(file, 'netq.yml')
    expect(await replaceNotifierSections(file, sections)).toBe(file)
    const { 'netq-notifier': _gone, ...others } = sections
    const slack = { name: 's', type: 'slack', webhook: 'https://x/' }
    const fresh = await replaceNotifierSections(file, { ...others, 'notifier-integrations': [slack] })
    expect(fresh).toBe(
      lines(
        '# kept by hand',
        'netq-agent:',
        '  port: 2000 # why',
        '# whom we tell',
        'notifier-filters:',
        '  # all for now',
        '  - name: default',
        '    rule:',
        '    output: [ ALL ]',
        'notifier-integrations:',
        '  - name: s',
        '    type: slack',
        '    webhook: https://x/',
      ),
    )
    expect((await parseNotifierSections(fresh, 'netq.yml')).settings.integrations).toHaveLength(1)
  })

  it('produces the same settings in any target file', async () => {
    const { sections, settings } = await parseNotifierSections(file, 'netq.yml')
    const elsewhere = await replaceNotifierSections('', JSON.parse(JSON.stringify(sections)))
    expect((await parseNotifierSections(elsewhere, 'other.yml')).settings).toEqual(settings)
    expect(await replaceNotifierSections('netq-agent:\n  port: 1\n', sections)).toMatch(
      /^netq-agent:\n {2}port: 1\n/,
    )
  })

  it.each(['0.0.0.0', '255.255.255.255', '224.0.0.1', '[::]', '[ff02::1]'])(
    'rejects the non-unicast syslog address %s',
    async (address) => {
      expect(await parseErrors(`netq-notifier: {syslog_server: "udp://${address}:514"}`)).toEqual([
        expect.stringContaining('with a unicast IP address'),
      ])
    },
  )

  it('rejects invalid YAML', async () => {
    await expect(replaceNotifierSections('a: [', {})).rejects.toBeInstanceOf(ConfigError)
  })
})
