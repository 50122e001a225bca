import { describe, expect, test } from 'vitest'
import { applyNotifierEdit } from '../../../../../src/admin/settings/notifier/edits.ts'
import { toAdminCommands } from '../../../../../src/cli/core/command.ts'
import { notifierCommands } from '../../../../../src/cli/settings/notifier.ts'
import type { RawNotifierSections } from '../../../../../src/notifier/config/silence-edits.ts'
import type { NotifierConfigEdit } from '../../../../../src/protocol/cluster/local-api.ts'
import { commandResults } from '../../../../../src/protocol/messages/command-results.ts'
import type { QueryArguments } from '../../../../../src/tables/core/table.ts'

const NOW = Date.UTC(2026, 10, 23, 15)

/** Applies an edit and returns its result message. */
const applyAndFormat = (sections: RawNotifierSections, edit: NotifierConfigEdit) =>
  commandResults.format(applyNotifierEdit(sections, edit, NOW))

/** Applies the edits to empty sections. */
function applyEdits(...edits: NotifierConfigEdit[]): RawNotifierSections {
  const sections: RawNotifierSections = {}
  for (const edit of edits) applyNotifierEdit(sections, edit, NOW)
  return sections
}

const slack = { do: 'add-integration', type: 'slack', name: 'ops', keys: { webhook: 'https://a/b' } } as const
const filter = (name: string, overrides: object = {}): NotifierConfigEdit => ({
  do: 'add-filter',
  name,
  ...overrides,
})
const names = (sections: RawNotifierSections) => sections['notifier-filters']?.map(({ name }) => name)

describe('integrations', () => {
  test('re-adding an integration replaces it, unless the type differs', () => {
    const sections = applyEdits(slack, { ...slack, keys: { webhook: 'https://c/d', severity: 'ERROR' } })
    expect(sections['notifier-integrations']).toEqual([
      { name: 'ops', type: 'slack', webhook: 'https://c/d', severity: 'ERROR' },
    ])
    expect(() => applyNotifierEdit(sections, { ...slack, type: 'webhook' }, NOW)).toThrow(
      'A channel named ops already exists with type slack. Nothing was changed. Choose another name',
    )
  })

  test.each([
    ['warning', 'warning'],
    ['CRITICAL', undefined],
  ])('a PagerDuty channel with the severity %s, re-added without one, has %s', (severity, expected) => {
    const pager = { ...slack, type: 'pagerduty', keys: { api_integration_key: 'k' } } as const
    const sections = applyEdits({ ...pager, keys: { ...pager.keys, severity } }, pager)
    expect(sections['notifier-integrations']![0]!.severity).toBe(expected)
  })

  test('deleting an unset setting fails', () => {
    for (const [what, message] of [
      ['del-syslog', 'No syslog server is set. Nothing was changed'],
      ['del-loglevel', 'No log level is set. Nothing was changed'],
    ] as const) {
      expect(() => applyNotifierEdit({}, { do: what }, NOW)).toThrow(message)
    }
  })

  test('deleting an unknown integration lists the existing ones', () => {
    const sections = applyEdits(slack)
    const del = (what: string, name: string) => applyAndFormat(sections, { do: 'del', what, name })
    expect(() => del('slack', 'pos')).toThrow('Unknown slack pos. Nothing was changed. Configured: ops')
    expect(() => del('webhook', 'ops')).toThrow(
      'Unknown webhook ops. Nothing was changed. No webhook is configured',
    )
    expect(del('slack', 'ops')).toBe('Deleted slack ops.')
    expect(sections['notifier-integrations']).toEqual([])
  })
})

describe('an integration used by filters', () => {
  const del = { do: 'del', what: 'slack', name: 'ops' } as const

  test('cannot be deleted, and the error lists the filters', () => {
    const entry = applyEdits(slack, filter('f1', { output: 'ops' }), filter('f2', { output: 'pd' }))
    const before = structuredClone(entry)
    expect(() => applyNotifierEdit(entry, del, NOW)).toThrow(
      'ops is still used by filter f1. Nothing was changed. Change or delete it first, for example: netq del filter f1',
    )
    expect(entry).toEqual(before)
    const two = applyEdits(slack, filter('f1', { output: 'ops' }), filter('f2', { output: 'pd,ops' }))
    expect(() => applyNotifierEdit(two, del, NOW)).toThrow(
      'ops is still used by filters f1, f2. Nothing was changed.',
    )
  })

  test('can be deleted once no filter names it', () => {
    const sections = applyEdits(slack, filter('f1', { output: 'ops' }), {
      do: 'del',
      what: 'filter',
      name: 'f1',
    })
    expect(applyAndFormat(sections, del)).toBe('Deleted slack ops.')
    expect(applyAndFormat(applyEdits(slack, filter('f1', { output: 'ALL' })), del)).toBe('Deleted slack ops.')
  })
})

describe('the remote syslog server', () => {
  test('can be set, changed and deleted without affecting other keys', () => {
    const sections = applyEdits({ do: 'set-loglevel', level: 'debug' })
    const set = (server: string) => applyAndFormat(sections, { do: 'set-syslog', server })
    expect(set('udp://10.0.0.9:514')).toBe('Syslog notifications are now also sent to udp://10.0.0.9:514.')
    set('tcp://10.0.0.9:601')
    expect(sections['netq-notifier']).toEqual({ log_level: 'debug', syslog_server: 'tcp://10.0.0.9:601' })
    expect(applyAndFormat(sections, { do: 'del-syslog' })).toBe('Removed the remote syslog server.')
    expect(sections['netq-notifier']).toEqual({ log_level: 'debug' })
    expect(() => applyNotifierEdit(sections, { do: 'del-syslog' }, NOW)).toThrow(
      'No syslog server is set. Nothing was changed',
    )
  })

  test('leaves no empty section when deleted', () => {
    const sections = applyEdits({ do: 'set-syslog', server: 'udp://10.0.0.9:514' }, { do: 'del-syslog' })
    expect(sections).toEqual({})
  })
})

describe('CLI arguments to edits', () => {
  /** Returns the request body that the matching command builds from the arguments. */
  function edit(usagePrefix: string, args: QueryArguments): NotifierConfigEdit {
    const command = toAdminCommands(notifierCommands).find(({ usage }) =>
      usage.replace(/^add (channel |notifier )?/, '').startsWith(usagePrefix),
    )
    if (!command || !('request' in command)) throw new Error(`there is no ${usagePrefix}`)
    return command.request(args).body as NotifierConfigEdit
  }

  test.each([
    ['mail.example.net', { server: 'mail.example.net' }],
    ['mail.example.net:587', { server: 'mail.example.net', port: 587 }],
    ['10.0.0.9:25', { server: '10.0.0.9', port: 25 }],
    ['[2001:db8::25]:587', { server: '2001:db8::25', port: 587 }],
    ['[2001:db8::25]', { server: '2001:db8::25' }],
    // Without brackets, an IPv6 address has no port.
    ['2001:db8::25', { server: '2001:db8::25' }],
  ])('parses mail server %s', (word, keys) => {
    const typed = edit('email', {
      name: 'noc',
      'mail-server': word,
      sender: 's@x',
      receiver: 'a@x b@x',
      tls: true,
    })
    expect(typed).toEqual({
      do: 'add-integration',
      type: 'email',
      name: 'noc',
      keys: { ...keys, security: 'tls', from: 's@x', to: ['a@x', 'b@x'] },
    })
  })

  test.each(['mail.example.net:smtp', 'mail.example.net:70000'])('refuses mail server %s', (word) => {
    expect(() => edit('email', { 'mail-server': word })).toThrow('port from 1 to 65535')
  })

  test('passes the mail credentials', () => {
    const typed = {
      name: 'noc',
      'mail-server': 'm',
      sender: 's@x',
      receiver: 'a@x',
      user: 'u',
      password: 'p q',
    }
    expect(edit('email', typed)).toMatchObject({ keys: { user: 'u', password: 'p q' } })
  })

  test.each([
    [{ ip: '10.0.0.9' }, 'udp://10.0.0.9:514'],
    [{ ip: '10.0.0.9', '1-65535': '601', tcp: true }, 'tcp://10.0.0.9:601'],
    [{ ip: 'fd00::9', '1-65535': '601' }, 'udp://[fd00::9]:601'],
  ] as const)('builds the syslog URL from %j', (args, server) => {
    expect(edit('syslog', { ...args })).toEqual({ do: 'set-syslog', server })
  })

  test('parses the end time of a silence', () => {
    const args = {
      key: 'hostname',
      value: 'leaf01',
      until: true,
      end: '2026-11-23T18:00:00Z',
    } as const
    expect(edit('silence', { ...args })).toMatchObject({ until: Date.UTC(2026, 10, 23, 18) })
  })
})

describe('filters', () => {
  test('the first filter is inserted before an explicit default filter', () => {
    expect(
      applyEdits(filter('leaf drop', { rule: ['hostname', 'leaf-.*'], output: 'None' }))['notifier-filters'],
    ).toEqual([
      { name: 'leaf drop', rule: { hostname: 'leaf-.*' }, output: ['None'] },
      { name: 'default', rule: null, output: ['ALL'] },
    ])
  })

  test('filters can be positioned, extended and moved', () => {
    const sections = applyEdits(
      filter('a', { output: 'ops' }),
      filter('b', { before: 'a' }),
      filter('c', { after: 'a' }),
      filter('a', { rule: ['type', 'Link'], output: 'pd' }),
      filter('b', { after: 'c' }),
    )
    expect(names(sections)).toEqual(['a', 'c', 'b', 'default'])
    expect(sections['notifier-filters']![0]).toEqual({
      name: 'a',
      rule: { type: 'Link' },
      output: ['ops', 'pd'],
    })
  })

  test('an unknown anchor is rejected without changes', () => {
    const sections = applyEdits(filter('a'))
    expect(() => applyNotifierEdit(sections, filter('b', { before: 'x' }), NOW)).toThrow(
      'Unknown filter x. Nothing was changed. Configured filters: a, default',
    )
    expect(names(sections)).toEqual(['a', 'default'])
  })
})

describe('silences', () => {
  test('each gets a unique name and an end time, and expired ones are removed', () => {
    const sections = applyEdits({ do: 'add-silence', rule: ['hostname', 'leaf01'], forMs: 7_200_000 })
    expect(applyAndFormat(sections, { do: 'add-silence', rule: ['type', 'Link'], forMs: 60_000 })).toContain(
      'silence-2: events with type Link are not sent until 2026-11-23T15:01:00Z',
    )
    applyNotifierEdit(sections, { do: 'add-silence', rule: ['type', 'Fan'], forMs: 60_000 }, NOW + 3_600_000)
    expect(sections['notifier-silences']).toEqual([
      { name: 'silence-1', rule: { hostname: 'leaf01' }, until: '2026-11-23T17:00:00Z' },
      { name: 'silence-2', rule: { type: 'Fan' }, until: '2026-11-23T16:01:00Z' },
    ])
  })
})

test('a silence accepts a future end time and rejects a past one without changes', () => {
  const silence = (until: number) => ({ do: 'add-silence', rule: ['hostname', 'leaf01'], until }) as const
  const sections = applyEdits(silence(NOW + 60_000))
  const before = structuredClone(sections)
  expect(before['notifier-silences']).toMatchObject([{ until: '2026-11-23T15:01:00Z' }])
  for (const until of [NOW, NOW - 1000])
    expect(() => applyNotifierEdit(sections, silence(until), NOW)).toThrow(
      'The silence end time must be in the future. Nothing was changed',
    )
  expect(sections).toEqual(before)
})

test('None and ALL are case-insensitive', () => {
  const sections = applyEdits(filter('a', { output: 'all' }), filter('a', { output: 'ops' }))
  expect(sections['notifier-filters']![0]!.output).toEqual(['ops'])
  applyNotifierEdit(sections, filter('a', { output: 'none' }), NOW)
  expect(sections['notifier-filters']![0]!.output).toEqual(['none'])
})

test('a silence longer than a year is rejected with a hint', () => {
  const silence = { do: 'add-silence', rule: ['hostname', 'leaf01'], forMs: 1e17 } as const
  expect(() => applyEdits(silence)).toThrow(
    'A silence can last at most one year. Nothing was changed. To drop events permanently, add a filter with output None',
  )
})
