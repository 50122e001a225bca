import { describe, expect, test } from 'vitest'
import { notifierCommands } from '../../../../src/cli/commands/notifier.ts'
import { commandResults } from '../../../../src/model/messages/results.ts'
import type { NotifierEdit } from '../../../../src/model/protocol/local-api.ts'
import { applyNotifierEdit, type EditableSections } from '../../../../src/notifier/config/edits.ts'
import type { QueryArguments } from '../../../../src/tables/core/table.ts'

const NOW = Date.UTC(2026, 10, 23, 15)

/** What an operator is told of this command. */
const told = (sections: EditableSections, edit: NotifierEdit) =>
  commandResults.format(applyNotifierEdit(sections, edit, NOW))

/** The sections after these commands, from nothing. */
function made(...edits: NotifierEdit[]): EditableSections {
  const sections: EditableSections = {}
  for (const edit of edits) applyNotifierEdit(sections, edit, NOW)
  return sections
}

const slack = { do: 'add-integration', type: 'slack', name: 'ops', keys: { webhook: 'https://a/b' } } as const
const filter = (name: string, more: object = {}): NotifierEdit => ({ do: 'add-filter', name, ...more })
const names = (sections: EditableSections) => sections['notifier-filters']?.map(({ name }) => name)

describe('integrations', () => {
  test('adding one again changes it; another type under its name is refused', () => {
    const sections = made(slack, { ...slack, keys: { webhook: 'https://c/d', severity: 'ERROR' } })
    expect(sections['notifier-integrations']).toEqual([
      { name: 'ops', type: 'slack', webhook: 'https://c/d', severity: 'ERROR' },
    ])
    expect(() => applyNotifierEdit(sections, { ...slack, type: 'webhook' }, NOW)).toThrow(
      'ops is an integration of type slack. Nothing was changed. Take another name',
    )
  })

  test('what is not set cannot be taken away', () => {
    for (const [what, said] of [
      ['del-syslog', 'No syslog server is set. Nothing was changed'],
      ['del-loglevel', 'No log level is set. Nothing was changed'],
    ] as const) {
      expect(() => applyNotifierEdit({}, { do: what }, NOW)).toThrow(said)
    }
  })

  test('deleting one that is not there names those that are', () => {
    const sections = made(slack)
    const del = (what: string, name: string) => told(sections, { do: 'del', what, name })
    expect(() => del('slack', 'pos')).toThrow(
      'There is no slack called pos. Nothing was changed. There are: ops',
    )
    expect(() => del('webhook', 'ops')).toThrow(
      'There is no webhook called ops. Nothing was changed. No webhook is configured',
    )
    expect(del('slack', 'ops')).toBe('The slack ops is deleted.')
    expect(sections['notifier-integrations']).toEqual([])
  })
})

describe('an integration that filters use', () => {
  const del = { do: 'del', what: 'slack', name: 'ops' } as const

  test('is not deleted, and the filters that use it are named', () => {
    const one = made(slack, filter('f1', { output: 'ops' }), filter('f2', { output: 'pd' }))
    const before = structuredClone(one)
    expect(() => applyNotifierEdit(one, del, NOW)).toThrow(
      'The filter f1 uses ops: change that first. Nothing was changed. E.g.: netq config ts del notifier filter f1',
    )
    expect(one).toEqual(before)
    const two = made(slack, filter('f1', { output: 'ops' }), filter('f2', { output: 'pd,ops' }))
    expect(() => applyNotifierEdit(two, del, NOW)).toThrow('The filters f1, f2 use ops: change that first.')
  })

  test('is deleted once none does, or where they use all', () => {
    const sections = made(slack, filter('f1', { output: 'ops' }), { do: 'del', what: 'filter', name: 'f1' })
    expect(told(sections, del)).toBe('The slack ops is deleted.')
    expect(told(made(slack, filter('f1', { output: 'ALL' })), del)).toBe('The slack ops is deleted.')
  })
})

describe("another machine's syslog", () => {
  test('is set, set again, and deleted; what else the section has stays', () => {
    const sections = made({ do: 'set-loglevel', level: 'debug' })
    const set = (server: string) => told(sections, { do: 'set-syslog', server })
    expect(set('udp://10.0.0.9:514')).toBe('Everything that goes to syslog goes to udp://10.0.0.9:514 too.')
    set('tcp://10.0.0.9:601')
    expect(sections['netq-notifier']).toEqual({ log_level: 'debug', syslog_server: 'tcp://10.0.0.9:601' })
    expect(told(sections, { do: 'del-syslog' })).toBe('The syslog server is told no more.')
    expect(sections['netq-notifier']).toEqual({ log_level: 'debug' })
    expect(() => applyNotifierEdit(sections, { do: 'del-syslog' }, NOW)).toThrow(
      'No syslog server is set. Nothing was changed',
    )
  })

  test('leaves no empty section behind', () => {
    const sections = made({ do: 'set-syslog', server: 'udp://10.0.0.9:514' }, { do: 'del-syslog' })
    expect(sections).toEqual({})
  })
})

describe('what is typed becomes an edit', () => {
  /** The body of the request that the command with this beginning makes of its values. */
  function edit(beginning: string, args: QueryArguments): NotifierEdit {
    const command = notifierCommands.find(({ usage }) =>
      usage.startsWith(`config ts add notifier ${beginning}`),
    )
    if (!command || !('request' in command)) throw new Error(`there is no ${beginning}`)
    return command.request(args).body as NotifierEdit
  }

  test.each([
    ['mail.example.net', { server: 'mail.example.net' }],
    ['mail.example.net:587', { server: 'mail.example.net', port: 587 }],
    ['10.0.0.9:25', { server: '10.0.0.9', port: 25 }],
    ['[2001:db8::25]:587', { server: '2001:db8::25', port: 587 }],
    ['[2001:db8::25]', { server: '2001:db8::25' }],
    // Without brackets nothing tells where its port begins, so it has none.
    ['2001:db8::25', { server: '2001:db8::25' }],
    // What is no port is for the schema to refuse, by its name.
    ['mail.example.net:smtp', { server: 'mail.example.net:smtp' }],
    ['mail.example.net:70000', { server: 'mail.example.net', port: 70_000 }],
  ])('the mail server %s', (word, keys) => {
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

  test('the log-in to the mail server', () => {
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
  ] as const)('the syslog server %j', (args, server) => {
    expect(edit('syslog', { ...args })).toEqual({ do: 'set-syslog', server })
  })

  test('the end of a silence', () => {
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
  test('the first one is put before the default, which is then written down', () => {
    expect(
      made(filter('leaf drop', { rule: ['hostname', 'leaf-.*'], output: 'None' }))['notifier-filters'],
    ).toEqual([
      { name: 'leaf drop', rule: { hostname: 'leaf-.*' }, output: ['None'] },
      { name: 'default', rule: null, output: ['ALL'] },
    ])
  })

  test('before and after an anchor; again under its name it takes more rules and outputs, and another place', () => {
    const sections = made(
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

  test('an anchor that is not there is refused, and nothing is changed', () => {
    const sections = made(filter('a'))
    expect(() => applyNotifierEdit(sections, filter('b', { before: 'x' }), NOW)).toThrow(
      'There is no filter x. Nothing was changed. The filters are a, default',
    )
    expect(names(sections)).toEqual(['a', 'default'])
  })
})

describe('silences', () => {
  test('each has a name of its own and an end; those that are over are forgotten', () => {
    const sections = made({ do: 'add-silence', rule: ['hostname', 'leaf01'], forMs: 7_200_000 })
    expect(told(sections, { do: 'add-silence', rule: ['type', 'Link'], forMs: 60_000 })).toContain(
      'silence-2: nobody is told of events with type Link until 2026-11-23T15:01:00Z',
    )
    applyNotifierEdit(sections, { do: 'add-silence', rule: ['type', 'Fan'], forMs: 60_000 }, NOW + 3_600_000)
    expect(sections['notifier-silences']).toEqual([
      { name: 'silence-1', rule: { hostname: 'leaf01' }, until: '2026-11-23T17:00:00Z' },
      { name: 'silence-2', rule: { type: 'Fan' }, until: '2026-11-23T16:01:00Z' },
    ])
  })
})

test('a silence that ends at a time ends then; one whose end is past is refused, and nothing is changed', () => {
  const silence = (until: number) => ({ do: 'add-silence', rule: ['hostname', 'leaf01'], until }) as const
  const sections = made(silence(NOW + 60_000))
  const before = structuredClone(sections)
  expect(before['notifier-silences']).toMatchObject([{ until: '2026-11-23T15:01:00Z' }])
  for (const until of [NOW, NOW - 1000])
    expect(() => applyNotifierEdit(sections, silence(until), NOW)).toThrow(
      'The end of that silence is past. Nothing was changed. Give it a later end',
    )
  expect(sections).toEqual(before)
})

test('None and ALL are known in whatever capitals', () => {
  const sections = made(filter('a', { output: 'all' }), filter('a', { output: 'ops' }))
  expect(sections['notifier-filters']![0]!.output).toEqual(['ops'])
  applyNotifierEdit(sections, filter('a', { output: 'none' }), NOW)
  expect(sections['notifier-filters']![0]!.output).toEqual(['none'])
})

test('a silence of centuries is refused with what to do instead', () => {
  const silence = { do: 'add-silence', rule: ['hostname', 'leaf01'], forMs: 1e17 } as const
  expect(() => made(silence)).toThrow(
    'A silence lasts for a year at most. Nothing was changed. For longer use a filter with output None',
  )
})
