import type { ValueHelp } from '../../grammar/values.ts'
import { RULE_KEYS, SEVERITIES } from '../../model/events/notifications.ts'
import type {
  NotifierEdit,
  NotifierExplainRequest,
  NotifierServiceRequest,
  NotifierTestRequest,
} from '../../model/protocol/local-api.ts'
import { EVENT_TYPES, type QueryArguments } from '../../tables/core/table.ts'
import { parseDuration, parseIsoTime } from '../../text/parse/time.ts'
import type { AdminCommandSpec } from '../core/command.ts'

const requiredArg = (args: QueryArguments, name: string): string => String(args[name] ?? '')
const optionalArg = (args: QueryArguments, name: string): string | undefined =>
  typeof args[name] === 'string' ? args[name] : undefined
/** Which of the words was chosen. */
const chosenKeyword = <Word extends string>(args: QueryArguments, words: readonly Word[]): Word | undefined =>
  words.find((word) => args[word] === true)

type HelpDetails = Pick<AdminCommandSpec, 'values' | 'examples'>

/** A command that changes the settings of the notifier on all servers. */
function defineEditCommand(
  usage: string,
  summary: string,
  edit: (args: QueryArguments) => NotifierEdit,
  described: HelpDetails = {},
): AdminCommandSpec {
  return {
    usage,
    summary,
    ...described,
    mutates: true,
    request: (args) => ({ path: '/v1/notifier/edit', body: edit(args) }),
  }
}

/** The keys of an integration that were given: netq.yml's name -> the value. */
function pickArgs(args: QueryArguments, names: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(names).flatMap(([key, argument]) => {
      const value = optionalArg(args, argument)
      return value === undefined ? [] : [[key, value]]
    }),
  )
}

const SEVERITY_USAGE = '[severity <severity>]'

const severityValue: ValueHelp = {
  description: `${SEVERITIES.join(', ')}: it and what is worse; INFO, which is all, if left out`,
  choices: SEVERITIES,
}
const keyValue: ValueHelp = { description: RULE_KEYS.join(', '), choices: RULE_KEYS }
const patternValue: ValueHelp = {
  description: `a regular expression for the whole of it: leaf-.*; types are ${EVENT_TYPES.join(', ')}`,
}
const nameValue: ValueHelp = {
  description: 'up to 64 letters, digits, dots, dashes and underscores; given again, it is changed',
}
const urlValue: ValueHelp = { description: 'begins with https:// or http://, without a user and a password' }

/** The values that several kinds of integrations have. */
const commonValues = { name: nameValue, url: urlValue, severity: severityValue }

/** `mail.example.net`, `mail.example.net:587` or `[2001:db8::25]:587`, as netq.yml has it. */
function parseMailServer(word: string): { server: string; port?: number } {
  const [, bracketed, host, port] = /^(?:\[(.+)\]|([^:]+))(?::(\d{1,5}))?$/.exec(word) ?? []
  const server = bracketed ?? host ?? word
  return port === undefined ? { server } : { server, port: Number(port) }
}

/** `udp://10.0.0.9:514`, as netq.yml has it. */
function formatSyslogUrl(args: QueryArguments): string {
  const ip = requiredArg(args, 'ip')
  return `${chosenKeyword(args, ['udp', 'tcp']) ?? 'udp'}://${ip.includes(':') ? `[${ip}]` : ip}:${optionalArg(args, '1-65535') ?? 514}`
}

const SECURITY_MODES = ['starttls', 'tls', 'none'] as const
const LOG_LEVELS = ['debug', 'info', 'warning', 'error'] as const
const DELETABLE_KINDS = ['slack', 'pagerduty', 'webhook', 'email', 'filter', 'silence'] as const

const integrationCommands: readonly AdminCommandSpec[] = [
  defineEditCommand(
    `config ts add notifier slack <name> webhook <url> ${SEVERITY_USAGE} [tag <tag>]`,
    'Tell a Slack channel, by its incoming webhook',
    (args) => ({
      do: 'add-integration',
      type: 'slack',
      name: requiredArg(args, 'name'),
      keys: pickArgs(args, { webhook: 'url', severity: 'severity', tag: 'tag' }),
    }),
    {
      values: { ...commonValues, tag: { description: 'put at the end of every message: @netops' } },
      examples: [
        'netq config ts add notifier slack ops webhook https://hooks.slack.com/services/... severity ERROR',
      ],
    },
  ),
  defineEditCommand(
    `config ts add notifier pagerduty <name> api-access-key <access-key> api-integration-key <integration-key> ${SEVERITY_USAGE}`,
    'Tell PagerDuty (Events API v2)',
    (args) => ({
      do: 'add-integration',
      type: 'pagerduty',
      name: requiredArg(args, 'name'),
      keys: pickArgs(args, {
        severity: 'severity',
        api_access_key: 'access-key',
        api_integration_key: 'integration-key',
      }),
    }),
    {
      values: {
        ...commonValues,
        'access-key': { description: 'kept, and never sent: version 2 of the API does not ask for it' },
        'integration-key': { description: "the key of PagerDuty's service that the incidents are for" },
      },
    },
  ),
  defineEditCommand(
    `config ts add notifier webhook <name> url <url> secret <secret> ${SEVERITY_USAGE}`,
    'Tell a program by a signed HTTP request',
    (args) => ({
      do: 'add-integration',
      type: 'webhook',
      name: requiredArg(args, 'name'),
      keys: pickArgs(args, { url: 'url', secret: 'secret', severity: 'severity' }),
    }),
    {
      values: {
        ...commonValues,
        secret: { description: 'what the signature is made with: 16 to 1000 characters' },
      },
      examples: [
        'netq config ts add notifier webhook w1 url https://noc.example.net/netq secret "$(openssl rand -hex 16)"',
      ],
    },
  ),
  defineEditCommand(
    `config ts add notifier email <name> server <mail-server> from <sender> to <receiver>... [security (starttls|tls|none)] [user <user> password <password>] ${SEVERITY_USAGE}`,
    'Tell people by e-mail; security starttls if left out',
    (args) => {
      const security = chosenKeyword(args, SECURITY_MODES)
      return {
        do: 'add-integration',
        type: 'email',
        name: requiredArg(args, 'name'),
        keys: {
          ...parseMailServer(requiredArg(args, 'mail-server')),
          ...(security === undefined ? {} : { security }),
          ...pickArgs(args, { from: 'sender', severity: 'severity', user: 'user', password: 'password' }),
          to: requiredArg(args, 'receiver').split(' '),
        },
      }
    },
    {
      values: {
        ...commonValues,
        'mail-server': {
          description: 'a name or an address, and its port unless that is 25: mail.example.net:587',
        },
        sender: { description: 'netq@example.net' },
        receiver: { description: 'noc@example.net; up to 100 of them, with spaces between' },
        user: { description: 'for a server that asks for a log-in; security none is refused then' },
        password: { description: 'shown to nobody; put it in quotes' },
      },
      examples: [
        'netq config ts add notifier email noc server mail.example.net:465 from netq@example.net to noc@example.net security tls',
      ],
    },
  ),
  defineEditCommand(
    'config ts add notifier syslog <ip> [port <1-65535>] [protocol (udp|tcp)]',
    "Tell another machine's syslog all that the notifier writes; UDP and port 514 if left out",
    (args) => ({ do: 'set-syslog', server: formatSyslogUrl(args) }),
    { examples: ['netq config ts add notifier syslog 10.0.0.9 port 601 protocol tcp'] },
  ),
]

export const notifierCommands: readonly AdminCommandSpec[] = [
  ...integrationCommands,
  defineEditCommand(
    'config ts add notifier filter <name> [(before <anchor>|after <anchor>)] [rule <key> <value>] [output <integration>]',
    'Choose by regular expressions which events go where; the first filter that fits decides',
    (args) => {
      const key = optionalArg(args, 'key')
      const output = optionalArg(args, 'integration')
      return {
        do: 'add-filter',
        name: requiredArg(args, 'name'),
        ...(args.before ? { before: requiredArg(args, 'anchor') } : {}),
        ...(args.after ? { after: requiredArg(args, 'anchor') } : {}),
        ...(key === undefined ? {} : { rule: [key, requiredArg(args, 'value')] as const }),
        ...(output === undefined ? {} : { output }),
      }
    },
    {
      values: {
        name: {
          description: 'up to 64 characters; given again, it takes a further rule, output or another place',
        },
        anchor: {
          description: 'another filter; before the filter default if left out',
          completeFrom: 'filter',
        },
        key: keyValue,
        value: patternValue,
        integration: {
          description: 'an integration, several with commas, ALL or None',
          completeFrom: 'integrations',
        },
      },
      examples: ['netq config ts add notifier filter lab rule hostname lab-.* output None'],
    },
  ),
  defineEditCommand(
    'config ts add notifier silence <key> <value> (for <span>|until <end>)',
    'Tell nobody of what fits for a while, e.g. during maintenance; for a year at most',
    (args) => ({
      do: 'add-silence',
      rule: [requiredArg(args, 'key'), requiredArg(args, 'value')],
      ...(args.for ? { forMs: parseDuration(requiredArg(args, 'span'))! } : {}),
      ...(args.until ? { until: parseIsoTime(requiredArg(args, 'end'))! } : {}),
    }),
    {
      values: {
        key: keyValue,
        value: patternValue,
        end: { description: '2026-11-23T18:00:00Z; UTC where no zone is given' },
      },
      examples: ['netq config ts add notifier silence hostname leaf01 for 2h'],
    },
  ),
  defineEditCommand(
    `config ts add notifier loglevel (${LOG_LEVELS.join('|')})`,
    'How much the notifier writes of itself in its own log',
    (args) => ({ do: 'set-loglevel', level: chosenKeyword(args, LOG_LEVELS)! }),
  ),
  defineEditCommand('config ts del notifier loglevel', 'Back to the default, info', () => ({
    do: 'del-loglevel',
  })),
  defineEditCommand('config ts del notifier syslog', "Tell the other machine's syslog no more", () => ({
    do: 'del-syslog',
  })),
  defineEditCommand(
    `config ts del notifier (${DELETABLE_KINDS.join('|')}) <name>`,
    'Delete an integration, a filter or a silence',
    (args) => ({ do: 'del', what: chosenKeyword(args, DELETABLE_KINDS)!, name: requiredArg(args, 'name') }),
    { values: { name: { description: 'as `show notifier` has it', completeFrom: 'chosen' } } },
  ),
  {
    usage: 'config ts show notifier',
    summary: 'The integrations, filters and silences, and how each receiver is doing',
    request: () => ({ path: '/v1/notifier/show' }),
  },
  {
    usage: 'config ts notifier test <integration>',
    summary: 'Send one notification to an integration, now',
    values: { integration: { description: 'as `show notifier` has it', completeFrom: 'integrations' } },
    mutates: true,
    request: (args) => {
      const body: NotifierTestRequest = { integration: requiredArg(args, 'integration') }
      return { path: '/v1/notifier/test', body }
    },
  },
  {
    usage:
      'config ts notifier explain [hostname <host>] [type <type>] [severity <severity>] [message <message>]',
    summary: 'Which filter such an event hits, and why',
    values: {
      host: { description: 'leaf01 if left out', completeFrom: 'hosts' },
      type: { description: EVENT_TYPES.join(', '), choices: EVENT_TYPES },
      severity: { description: SEVERITIES.join(', '), choices: SEVERITIES },
      message: { description: 'in quotes' },
    },
    request: (args) => {
      const event = pickArgs(args, {
        hostname: 'host',
        type: 'type',
        severity: 'severity',
        message: 'message',
      })
      const body: NotifierExplainRequest = { event }
      return { path: '/v1/notifier/explain', body }
    },
  },
  {
    usage: 'config ts (start|stop|status|restart) notifier',
    summary: 'Start or stop the notifier of this server, or say how it is',
    mutates: true,
    request: (args) => {
      const body: NotifierServiceRequest = {
        do: chosenKeyword(args, ['start', 'stop', 'status', 'restart'] as const)!,
      }
      return { path: '/v1/notifier/service', body }
    },
  },
]
