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
/** Returns the keyword that was typed out of a choice. */
const chosenKeyword = <Word extends string>(args: QueryArguments, words: readonly Word[]): Word | undefined =>
  words.find((word) => args[word] === true)

type HelpDetails = Pick<AdminCommandSpec, 'values' | 'examples'>

/** Defines a command that edits the notifier settings on all servers. */
function defineEditCommand(
  usage: string,
  summary: string,
  edit: (args: QueryArguments) => NotifierEdit,
  help: HelpDetails = {},
): AdminCommandSpec {
  return {
    usage,
    summary,
    ...help,
    mutates: true,
    request: (args) => ({ path: '/v1/notifier/edit', body: edit(args) }),
  }
}

/** Collects the arguments that were given. `names` maps each output key to its argument name. */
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
  description: `${SEVERITIES.join(', ')}: minimum severity to send (default: INFO, all events)`,
  choices: SEVERITIES,
}
const keyValue: ValueHelp = { description: RULE_KEYS.join(', '), choices: RULE_KEYS }
const patternValue: ValueHelp = {
  description: `regular expression that matches the whole value: leaf-.*; event types are ${EVENT_TYPES.join(', ')}`,
}
const nameValue: ValueHelp = {
  description: 'up to 64 letters, digits, dots, dashes or underscores; reuse a name to update it',
}
const urlValue: ValueHelp = { description: 'https:// or http:// URL without credentials' }

/** Help for the values shared by several integration types. */
const commonValues = { name: nameValue, url: urlValue, severity: severityValue }

/** Parses `mail.example.net`, `mail.example.net:587` or `[2001:db8::25]:587` into netq.yml keys. */
function parseMailServer(word: string): { server: string; port?: number } {
  const [, bracketed, host, port] = /^(?:\[(.+)\]|([^:]+))(?::(\d{1,5}))?$/.exec(word) ?? []
  const server = bracketed ?? host ?? word
  return port === undefined ? { server } : { server, port: Number(port) }
}

/** Formats the arguments as netq.yml expects them: `udp://10.0.0.9:514`. */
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
    'Send notifications to a Slack channel through its incoming webhook',
    (args) => ({
      do: 'add-integration',
      type: 'slack',
      name: requiredArg(args, 'name'),
      keys: pickArgs(args, { webhook: 'url', severity: 'severity', tag: 'tag' }),
    }),
    {
      values: { ...commonValues, tag: { description: 'text appended to every message: @netops' } },
      examples: [
        'netq config ts add notifier slack ops webhook https://hooks.slack.com/services/... severity ERROR',
      ],
    },
  ),
  defineEditCommand(
    `config ts add notifier pagerduty <name> api-access-key <access-key> api-integration-key <integration-key> ${SEVERITY_USAGE}`,
    'Send notifications to PagerDuty (Events API v2)',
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
        'access-key': { description: 'stored but never sent, because API v2 does not use it' },
        'integration-key': {
          description: 'integration key of the PagerDuty service that receives the incidents',
        },
      },
    },
  ),
  defineEditCommand(
    `config ts add notifier webhook <name> url <url> secret <secret> ${SEVERITY_USAGE}`,
    'Send notifications to a webhook as signed HTTP requests',
    (args) => ({
      do: 'add-integration',
      type: 'webhook',
      name: requiredArg(args, 'name'),
      keys: pickArgs(args, { url: 'url', secret: 'secret', severity: 'severity' }),
    }),
    {
      values: {
        ...commonValues,
        secret: { description: 'signing secret, 16 to 1000 characters' },
      },
      examples: [
        'netq config ts add notifier webhook w1 url https://noc.example.net/netq secret "$(openssl rand -hex 16)"',
      ],
    },
  ),
  defineEditCommand(
    `config ts add notifier email <name> server <mail-server> from <sender> to <receiver>... [security (starttls|tls|none)] [user <user> password <password>] ${SEVERITY_USAGE}`,
    'Send notifications by email (default security: starttls)',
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
          description: 'hostname or address, with an optional port (default: 25): mail.example.net:587',
        },
        sender: { description: 'sender address: netq@example.net' },
        receiver: { description: 'up to 100 recipient addresses, separated by spaces: noc@example.net' },
        user: { description: 'SMTP username; cannot be combined with security none' },
        password: { description: 'SMTP password, in quotes; never displayed' },
      },
      examples: [
        'netq config ts add notifier email noc server mail.example.net:465 from netq@example.net to noc@example.net security tls',
      ],
    },
  ),
  defineEditCommand(
    'config ts add notifier syslog <ip> [port <1-65535>] [protocol (udp|tcp)]',
    'Forward all notifier output to a remote syslog server (default: UDP, port 514)',
    (args) => ({ do: 'set-syslog', server: formatSyslogUrl(args) }),
    { examples: ['netq config ts add notifier syslog 10.0.0.9 port 601 protocol tcp'] },
  ),
]

export const notifierCommands: readonly AdminCommandSpec[] = [
  ...integrationCommands,
  defineEditCommand(
    'config ts add notifier filter <name> [(before <anchor>|after <anchor>)] [rule <key> <value>] [output <integration>]',
    'Route events to integrations by regular expression. The first matching filter applies',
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
          description: 'up to 64 characters; reuse a name to add a rule or output, or to move the filter',
        },
        anchor: {
          description: 'an existing filter; by default the new one goes before the filter named default',
          completeFrom: 'filter',
        },
        key: keyValue,
        value: patternValue,
        integration: {
          description: 'comma-separated integration names, ALL or None',
          completeFrom: 'integrations',
        },
      },
      examples: ['netq config ts add notifier filter lab rule hostname lab-.* output None'],
    },
  ),
  defineEditCommand(
    'config ts add notifier silence <key> <value> (for <span>|until <end>)',
    'Silence matching events for up to one year, for example during maintenance',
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
        end: { description: 'end time, in UTC unless a zone is given: 2026-11-23T18:00:00Z' },
      },
      examples: ['netq config ts add notifier silence hostname leaf01 for 2h'],
    },
  ),
  defineEditCommand(
    `config ts add notifier loglevel (${LOG_LEVELS.join('|')})`,
    'Set the log level of the notifier',
    (args) => ({ do: 'set-loglevel', level: chosenKeyword(args, LOG_LEVELS)! }),
  ),
  defineEditCommand('config ts del notifier loglevel', 'Reset the log level of the notifier to info', () => ({
    do: 'del-loglevel',
  })),
  defineEditCommand('config ts del notifier syslog', 'Stop forwarding to the remote syslog server', () => ({
    do: 'del-syslog',
  })),
  defineEditCommand(
    `config ts del notifier (${DELETABLE_KINDS.join('|')}) <name>`,
    'Delete an integration, a filter or a silence',
    (args) => ({ do: 'del', what: chosenKeyword(args, DELETABLE_KINDS)!, name: requiredArg(args, 'name') }),
    { values: { name: { description: 'name, as listed by `show notifier`', completeFrom: 'chosen' } } },
  ),
  {
    usage: 'config ts show notifier',
    summary: 'Show the integrations, filters and silences, and the delivery status of each receiver',
    request: () => ({ path: '/v1/notifier/show' }),
  },
  {
    usage: 'config ts notifier test <integration>',
    summary: 'Send a test notification to an integration',
    values: {
      integration: { description: 'name, as listed by `show notifier`', completeFrom: 'integrations' },
    },
    mutates: true,
    request: (args) => {
      const body: NotifierTestRequest = { integration: requiredArg(args, 'integration') }
      return { path: '/v1/notifier/test', body }
    },
  },
  {
    usage:
      'config ts notifier explain [hostname <host>] [type <type>] [severity <severity>] [message <message>]',
    summary: 'Show which filter would match an event, and why',
    values: {
      host: { description: 'hostname of the event (default: leaf01)', completeFrom: 'hosts' },
      type: { description: EVENT_TYPES.join(', '), choices: EVENT_TYPES },
      severity: { description: SEVERITIES.join(', '), choices: SEVERITIES },
      message: { description: 'message text, in quotes' },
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
    summary: 'Start, stop or restart the notifier on this server, or show its status',
    mutates: true,
    request: (args) => {
      const body: NotifierServiceRequest = {
        do: chosenKeyword(args, ['start', 'stop', 'status', 'restart'] as const)!,
      }
      return { path: '/v1/notifier/service', body }
    },
  },
]
