import type { Value } from '../../grammar/values.ts'
import { RULE_KEYS, SEVERITIES } from '../../model/events/notifications.ts'
import type {
  NotifierEdit,
  NotifierExplainRequest,
  NotifierServiceRequest,
  NotifierTestRequest,
} from '../../model/protocol/local-api.ts'
import { EVENT_TYPES, type QueryArguments } from '../../tables/core/table.ts'
import { parseDuration, parseIsoTime } from '../../text/parse/time.ts'
import type { Administering } from '../core/command.ts'

const text = (args: QueryArguments, name: string): string => String(args[name] ?? '')
const given = (args: QueryArguments, name: string): string | undefined =>
  typeof args[name] === 'string' ? args[name] : undefined
/** Which of the words was chosen. */
const chosen = <Word extends string>(args: QueryArguments, words: readonly Word[]): Word | undefined =>
  words.find((word) => args[word] === true)

type Described = Pick<Administering, 'values' | 'examples'>

/** A command that changes the settings of the notifier on all servers. */
function edits(
  usage: string,
  summary: string,
  edit: (args: QueryArguments) => NotifierEdit,
  described: Described = {},
): Administering {
  return {
    usage,
    summary,
    ...described,
    changes: true,
    request: (args) => ({ path: '/v1/notifier/edit', body: edit(args) }),
  }
}

/** The keys of an integration that were given: netq.yml's name -> the value. */
function keysOf(args: QueryArguments, names: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(names).flatMap(([key, argument]) => {
      const value = given(args, argument)
      return value === undefined ? [] : [[key, value]]
    }),
  )
}

const severity = '[severity <severity>]'

const severityValue: Value = {
  about: `${SEVERITIES.join(', ')}: it and what is worse; INFO, which is all, if left out`,
  choices: SEVERITIES,
}
const keyValue: Value = { about: RULE_KEYS.join(', '), choices: RULE_KEYS }
const patternValue: Value = {
  about: `a regular expression for the whole of it: leaf-.*; types are ${EVENT_TYPES.join(', ')}`,
}
const newName: Value = {
  about: 'up to 64 letters, digits, dots, dashes and underscores; given again, it is changed',
}
const url: Value = { about: 'begins with https:// or http://, without a user and a password' }

/** The values that several kinds of integrations have. */
const common = { name: newName, url, severity: severityValue }

/** `mail.example.net`, `mail.example.net:587` or `[2001:db8::25]:587`, as netq.yml has it. */
function mailServer(word: string): { server: string; port?: number } {
  const [, bracketed, host, port] = /^(?:\[(.+)\]|([^:]+))(?::(\d{1,5}))?$/.exec(word) ?? []
  const server = bracketed ?? host ?? word
  return port === undefined ? { server } : { server, port: Number(port) }
}

/** `udp://10.0.0.9:514`, as netq.yml has it. */
function syslogServer(args: QueryArguments): string {
  const ip = text(args, 'ip')
  return `${chosen(args, ['udp', 'tcp']) ?? 'udp'}://${ip.includes(':') ? `[${ip}]` : ip}:${given(args, '1-65535') ?? 514}`
}

const securities = ['starttls', 'tls', 'none'] as const
const levels = ['debug', 'info', 'warning', 'error'] as const
const kinds = ['slack', 'pagerduty', 'webhook', 'email', 'filter', 'silence'] as const

const integrations: readonly Administering[] = [
  edits(
    `config ts add notifier slack <name> webhook <url> ${severity} [tag <tag>]`,
    'Tell a Slack channel, by its incoming webhook',
    (args) => ({
      do: 'add-integration',
      type: 'slack',
      name: text(args, 'name'),
      keys: keysOf(args, { webhook: 'url', severity: 'severity', tag: 'tag' }),
    }),
    {
      values: { ...common, tag: { about: 'put at the end of every message: @netops' } },
      examples: [
        'netq config ts add notifier slack ops webhook https://hooks.slack.com/services/... severity ERROR',
      ],
    },
  ),
  edits(
    `config ts add notifier pagerduty <name> api-access-key <access-key> api-integration-key <integration-key> ${severity}`,
    'Tell PagerDuty (Events API v2)',
    (args) => ({
      do: 'add-integration',
      type: 'pagerduty',
      name: text(args, 'name'),
      keys: keysOf(args, {
        severity: 'severity',
        api_access_key: 'access-key',
        api_integration_key: 'integration-key',
      }),
    }),
    {
      values: {
        ...common,
        'access-key': { about: 'kept, and never sent: version 2 of the API does not ask for it' },
        'integration-key': { about: "the key of PagerDuty's service that the incidents are for" },
      },
    },
  ),
  edits(
    `config ts add notifier webhook <name> url <url> secret <secret> ${severity}`,
    'Tell a program by a signed HTTP request',
    (args) => ({
      do: 'add-integration',
      type: 'webhook',
      name: text(args, 'name'),
      keys: keysOf(args, { url: 'url', secret: 'secret', severity: 'severity' }),
    }),
    {
      values: { ...common, secret: { about: 'what the signature is made with: 16 to 1000 characters' } },
      examples: [
        'netq config ts add notifier webhook w1 url https://noc.example.net/netq secret "$(openssl rand -hex 16)"',
      ],
    },
  ),
  edits(
    `config ts add notifier email <name> server <mail-server> from <sender> to <receiver>... [security (starttls|tls|none)] [user <user> password <password>] ${severity}`,
    'Tell people by e-mail; security starttls if left out',
    (args) => {
      const security = chosen(args, securities)
      return {
        do: 'add-integration',
        type: 'email',
        name: text(args, 'name'),
        keys: {
          ...mailServer(text(args, 'mail-server')),
          ...(security === undefined ? {} : { security }),
          ...keysOf(args, { from: 'sender', severity: 'severity', user: 'user', password: 'password' }),
          to: text(args, 'receiver').split(' '),
        },
      }
    },
    {
      values: {
        ...common,
        'mail-server': {
          about: 'a name or an address, and its port unless that is 25: mail.example.net:587',
        },
        sender: { about: 'netq@example.net' },
        receiver: { about: 'noc@example.net; up to 100 of them, with spaces between' },
        user: { about: 'for a server that asks for a log-in; security none is refused then' },
        password: { about: 'shown to nobody; put it in quotes' },
      },
      examples: [
        'netq config ts add notifier email noc server mail.example.net:465 from netq@example.net to noc@example.net security tls',
      ],
    },
  ),
  edits(
    'config ts add notifier syslog <ip> [port <1-65535>] [protocol (udp|tcp)]',
    "Tell another machine's syslog all that the notifier writes; UDP and port 514 if left out",
    (args) => ({ do: 'set-syslog', server: syslogServer(args) }),
    { examples: ['netq config ts add notifier syslog 10.0.0.9 port 601 protocol tcp'] },
  ),
]

export const notifierCommands: readonly Administering[] = [
  ...integrations,
  edits(
    'config ts add notifier filter <name> [(before <anchor>|after <anchor>)] [rule <key> <value>] [output <integration>]',
    'Choose by regular expressions which events go where; the first filter that fits decides',
    (args) => {
      const key = given(args, 'key')
      const output = given(args, 'integration')
      return {
        do: 'add-filter',
        name: text(args, 'name'),
        ...(args.before ? { before: text(args, 'anchor') } : {}),
        ...(args.after ? { after: text(args, 'anchor') } : {}),
        ...(key === undefined ? {} : { rule: [key, text(args, 'value')] as const }),
        ...(output === undefined ? {} : { output }),
      }
    },
    {
      values: {
        name: { about: 'up to 64 characters; given again, it takes a further rule, output or another place' },
        anchor: { about: 'another filter; before the filter default if left out', names: 'filter' },
        key: keyValue,
        value: patternValue,
        integration: { about: 'an integration, several with commas, ALL or None', names: 'integrations' },
      },
      examples: ['netq config ts add notifier filter lab rule hostname lab-.* output None'],
    },
  ),
  edits(
    'config ts add notifier silence <key> <value> (for <span>|until <end>)',
    'Tell nobody of what fits for a while, e.g. during maintenance; for a year at most',
    (args) => ({
      do: 'add-silence',
      rule: [text(args, 'key'), text(args, 'value')],
      ...(args.for ? { forMs: parseDuration(text(args, 'span'))! } : {}),
      ...(args.until ? { until: parseIsoTime(text(args, 'end'))! } : {}),
    }),
    {
      values: {
        key: keyValue,
        value: patternValue,
        end: { about: '2026-11-23T18:00:00Z; UTC where no zone is given' },
      },
      examples: ['netq config ts add notifier silence hostname leaf01 for 2h'],
    },
  ),
  edits(
    `config ts add notifier loglevel (${levels.join('|')})`,
    'How much the notifier writes of itself in its own log',
    (args) => ({ do: 'set-loglevel', level: chosen(args, levels)! }),
  ),
  edits('config ts del notifier loglevel', 'Back to the default, info', () => ({ do: 'del-loglevel' })),
  edits('config ts del notifier syslog', "Tell the other machine's syslog no more", () => ({
    do: 'del-syslog',
  })),
  edits(
    `config ts del notifier (${kinds.join('|')}) <name>`,
    'Delete an integration, a filter or a silence',
    (args) => ({ do: 'del', what: chosen(args, kinds)!, name: text(args, 'name') }),
    { values: { name: { about: 'as `show notifier` has it', names: 'chosen' } } },
  ),
  {
    usage: 'config ts show notifier',
    summary: 'The integrations, filters and silences, and how each receiver is doing',
    request: () => ({ path: '/v1/notifier/show' }),
  },
  {
    usage: 'config ts notifier test <integration>',
    summary: 'Send one notification to an integration, now',
    values: { integration: { about: 'as `show notifier` has it', names: 'integrations' } },
    changes: true,
    request: (args) => {
      const body: NotifierTestRequest = { integration: text(args, 'integration') }
      return { path: '/v1/notifier/test', body }
    },
  },
  {
    usage:
      'config ts notifier explain [hostname <host>] [type <type>] [severity <severity>] [message <message>]',
    summary: 'Which filter such an event hits, and why',
    values: {
      host: { about: 'leaf01 if left out', names: 'hosts' },
      type: { about: EVENT_TYPES.join(', '), choices: EVENT_TYPES },
      severity: { about: SEVERITIES.join(', '), choices: SEVERITIES },
      message: { about: 'in quotes' },
    },
    request: (args) => {
      const event = keysOf(args, { hostname: 'host', type: 'type', severity: 'severity', message: 'message' })
      const body: NotifierExplainRequest = { event }
      return { path: '/v1/notifier/explain', body }
    },
  },
  {
    usage: 'config ts (start|stop|status|restart) notifier',
    summary: 'Start or stop the notifier of this server, or say how it is',
    changes: true,
    request: (args) => {
      const body: NotifierServiceRequest = {
        do: chosen(args, ['start', 'stop', 'status', 'restart'] as const)!,
      }
      return { path: '/v1/notifier/service', body }
    },
  },
]
