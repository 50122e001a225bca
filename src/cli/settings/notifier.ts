import { formatEndpoint, parseEndpoint } from '../../base/text/net/endpoint.ts'
import { parseDuration, parseEndTime } from '../../base/text/parse/time.ts'
import { FILTER_RULE_KEYS, SEVERITIES } from '../../protocol/alerts/notifications.ts'
import type { NotifierConfigEdit } from '../../protocol/cluster/local-api.ts'
import { UserError } from '../../protocol/messages/exit-status.ts'
import {
  explainRoutingRoute,
  notifierServiceRoute,
  showNotifierRoute,
  testNotifierRoute,
} from '../../protocol/notifier/routes.ts'
import { applyConfigurationRoute } from '../../settings/framework/routes.ts'
import { editNotifierRoute } from '../../settings/notifier/routes.ts'
import { EVENT_TYPES, type QueryArguments } from '../../tables/core/table.ts'
import type { AdminCommandSpecs } from '../core/command.ts'
import { readCaFile } from '../core/pem-files.ts'
import type { SecretArguments } from '../core/secret-arguments.ts'

const SEVERITY = '[severity <severity>]'
const CA = '[ca <file>]'
const SECURITY_MODES = ['starttls', 'tls', 'none'] as const
const LOG_LEVELS = ['debug', 'info', 'warning', 'error'] as const
const DELETABLE_KINDS = [
  'slack',
  'pagerduty',
  'webhook',
  'email',
  'alertmanager',
  'filter',
  'silence',
] as const

const INTEGRATION_HELP = {
  name: 'up to 64 letters, digits, dots, dashes or underscores; reuse a name to update it',
  url: 'https:// or http:// URL without credentials',
  file: 'PEM file with the only CAs to trust; its content is stored on all servers (default: the system CAs)',
  severity: {
    description: `${SEVERITIES.join(', ')}: minimum severity to send (default: INFO; for PagerDuty, ERROR)`,
    choices: SEVERITIES,
  },
}
export const RULE_HELP = {
  key: { description: FILTER_RULE_KEYS.join(', '), choices: FILTER_RULE_KEYS },
  value: `regular expression that matches the whole value: leaf-.*; for hostname also labels: role=leaf; event types are ${EVENT_TYPES.join(', ')}`,
}
const EXISTING_NAME_HELP = 'name, as listed by `show channels`'

/** Returns the keyword that was typed out of a choice. */
const findChoice = <Word extends string>(args: QueryArguments, words: readonly Word[]): Word | undefined =>
  words.find((word) => args[word] === true)

/** The request of a command that edits the notifier settings on all servers. */
const edit = (body: (args: QueryArguments) => NotifierConfigEdit) => ({ route: editNotifierRoute, body })

type IntegrationType = 'slack' | 'pagerduty' | 'webhook' | 'email' | 'alertmanager'

const SECRET_ARGUMENTS: Readonly<Record<IntegrationType, SecretArguments>> = {
  slack: { url: 'webhook URL' },
  pagerduty: { 'access-key': 'access key', 'integration-key': 'integration key' },
  webhook: { url: 'URL', secret: 'secret' },
  email: { password: 'password' },
  alertmanager: { password: 'password', token: 'token' },
}

/** @param toKeys maps the arguments to the integration's keys in netq.yml */
const addIntegration = (type: IntegrationType, toKeys: (args: QueryArguments) => object) => ({
  fileOption: CA,
  secrets: SECRET_ARGUMENTS[type],
  ...edit((args) => {
    const keys = {
      ...toKeys(args),
      severity: args.severity,
      corrections: args.corrections,
      ca: args.file && readCaFile(String(args.file)),
    }
    return { do: 'add-integration', type, name: String(args.name), keys } as NotifierConfigEdit
  }),
})

/** Parses `mail.example.net`, `mail.example.net:587` or `[2001:db8::25]:587` into netq.yml keys. */
function parseMailServer(word: string): { server: string; port?: number } {
  const { host: server, port } = parseEndpoint(word) ?? {}
  if (server === undefined)
    throw new UserError(
      'the mail server must be a hostname or address with an optional port from 1 to 65535, such as mail.example.net:587. Nothing was changed.',
    )
  return port === undefined ? { server } : { server, port }
}

/** Formats the arguments as netq.yml expects them: `udp://10.0.0.9:514`. */
function formatSyslogUrl({ ip, tcp, '1-65535': port = '514' }: QueryArguments): string {
  return `${tcp ? 'tcp' : 'udp'}://${formatEndpoint(String(ip), String(port))}`
}

export const notifierCommands: AdminCommandSpecs = {
  [`add channel slack <name> webhook <url> ${SEVERITY} [tag <tag>] [corrections] ${CA}`]: {
    summary: 'Send notifications to a Slack channel through its incoming webhook',
    values: { ...INTEGRATION_HELP, tag: 'text appended to every message: @netops' },
    examples: [`netq add channel slack ops webhook https://hooks.slack.com/services/... severity ERROR`],
    ...addIntegration('slack', ({ url, tag }) => ({ webhook: url, tag })),
  },
  [`add channel pagerduty <name> api-access-key <access-key> api-integration-key <integration-key> ${SEVERITY} [corrections] ${CA}`]:
    {
      summary: 'Send notifications to PagerDuty (Events API v2)',
      values: {
        ...INTEGRATION_HELP,
        'access-key': 'stored but unused (not required by API v2)',
        'integration-key': 'integration key of the PagerDuty service that receives the incidents',
      },
      ...addIntegration('pagerduty', (args) => ({
        api_access_key: args['access-key'],
        api_integration_key: args['integration-key'],
      })),
    },
  [`add channel pagerduty <name> api-integration-key <integration-key> ${SEVERITY} [corrections] ${CA}`]: {
    summary: 'Send notifications to PagerDuty, without the access key that NetQ asks for',
    values: { ...INTEGRATION_HELP, 'integration-key': 'integration key of the PagerDuty service' },
    ...addIntegration('pagerduty', (args) => ({ api_integration_key: args['integration-key'] })),
  },
  [`add channel webhook <name> url <url> secret <secret> ${SEVERITY} [corrections] ${CA}`]: {
    summary: 'Send notifications to a webhook as signed HTTP requests',
    values: { ...INTEGRATION_HELP, secret: 'signing secret, 16 to 1000 characters' },
    examples: [
      `netq add channel webhook w1 url https://noc.example.net/netq secret "$(openssl rand -hex 16)"`,
    ],
    ...addIntegration('webhook', ({ url, secret }) => ({ url, secret })),
  },
  [`add channel email <name> server <mail-server> from <sender> to <receiver>... [security (starttls|tls|none)] [user <user> password <password>] ${SEVERITY} ${CA}`]:
    {
      summary: 'Send notifications by email (default security: starttls)',
      values: {
        ...INTEGRATION_HELP,
        'mail-server': 'hostname or address, with an optional port (default: 25): mail.example.net:587',
        sender: 'sender address: netq@example.net',
        receiver: 'up to 100 recipient addresses, separated by spaces: noc@example.net',
        user: 'SMTP username; cannot be combined with security none',
        password: 'SMTP password, in quotes; never displayed',
      },
      examples: [
        `netq add channel email noc server mail.example.net:465 from netq@example.net to noc@example.net security tls`,
      ],
      ...addIntegration('email', (args) => ({
        ...parseMailServer(String(args['mail-server'])),
        security: findChoice(args, SECURITY_MODES),
        from: args.sender,
        to: String(args.receiver).split(' '),
        user: args.user,
        password: args.password,
      })),
    },
  [`add channel alertmanager <name> url <url>... [(user <user> password <password>|token <token>)] ${SEVERITY} ${CA}`]:
    {
      summary: 'Send alerts and events to Prometheus Alertmanager',
      values: {
        ...INTEGRATION_HELP,
        url: 'base URL of each member of the Alertmanager cluster, separated by spaces: http://10.0.0.9:9093',
        user: 'username for basic authentication',
        password: 'password for basic authentication, in quotes; never displayed',
        token: 'bearer token; never displayed',
      },
      examples: [`netq add channel alertmanager am url http://10.0.0.8:9093 http://10.0.0.9:9093`],
      ...addIntegration('alertmanager', ({ url, user, password, token }) => ({
        urls: String(url).split(' '),
        user,
        password,
        token,
      })),
    },
  'add notifier syslog <ip> [port <1-65535>] [protocol (udp|tcp)]': {
    summary: 'Forward all notifier output to a remote syslog server (default: UDP, port 514)',
    examples: [`netq add notifier syslog 10.0.0.9 port 601 protocol tcp`],
    ...edit((args) => ({ do: 'set-syslog', server: formatSyslogUrl(args) })),
  },
  'add filter <name> [(before <anchor>|after <anchor>)] [rule <key> <value>] [output <channel>]': {
    summary: 'Route events to channels by regular expression. The first matching filter applies',
    values: {
      ...RULE_HELP,
      name: 'up to 64 characters; reuse a name to add a rule or output, or to move the filter',
      anchor: { description: 'existing filter (default: before the default filter)', completeFrom: 'filter' },
      channel: { description: 'comma-separated channels, ALL or None', completeFrom: 'integrations' },
    },
    examples: [`netq add filter lab rule hostname 'lab-.*' output None`],
    ...edit(({ name, before, after, anchor, key, value, channel }) => ({
      do: 'add-filter',
      name: String(name),
      ...(before && { before: String(anchor) }),
      ...(after && { after: String(anchor) }),
      ...(key && { rule: [String(key), String(value)] as const }),
      ...(channel && { output: String(channel) }),
    })),
  },
  'del filter <name>': {
    summary: 'Delete a filter',
    values: { name: { description: EXISTING_NAME_HELP, completeFrom: 'filter' } },
    ...edit(({ name }) => ({ do: 'del', what: 'filter', name: String(name) })),
  },
  'add notifier silence <key> <value> (for <span>|until <end>)': {
    summary: 'Silence matching events for up to one year, for example during maintenance',
    values: { ...RULE_HELP, end: 'end time, in UTC unless a zone is given: 2026-11-23T18:00:00Z' },
    examples: [`netq add notifier silence hostname leaf01 for 2h`],
    ...edit(({ key, value, span, end }) => ({
      do: 'add-silence',
      rule: [String(key), String(value)],
      ...(span ? { forMs: parseDuration(String(span))! } : { until: parseEndTime(String(end), Date.now())! }),
    })),
  },
  [`add notifier loglevel (${LOG_LEVELS.join('|')})`]: {
    summary: 'Set the log level of the notifier',
    ...edit((args) => ({ do: 'set-loglevel', level: findChoice(args, LOG_LEVELS)! })),
  },
  'del notifier loglevel': {
    summary: 'Reset the log level of the notifier to info',
    ...edit(() => ({ do: 'del-loglevel' })),
  },
  'add notifier console-url <url>': {
    summary: 'Set the console address that notifications link to (default: that of the master)',
    values: { url: 'https:// URL without a path' },
    examples: [`netq add notifier console-url https://netq.example.net:9443`],
    ...edit((args) => ({ do: 'set-console-url', url: String(args.url) })),
  },
  'del notifier console-url': {
    summary: 'Link notifications to the console of the master',
    ...edit(() => ({ do: 'del-console-url' })),
  },
  'del notifier syslog': {
    summary: 'Stop forwarding to the remote syslog server',
    ...edit(() => ({ do: 'del-syslog' })),
  },
  [`del notifier (${DELETABLE_KINDS.join('|')}) <name>`]: {
    summary: 'Delete a channel, a filter or a silence',
    values: { name: { description: EXISTING_NAME_HELP, completeFrom: 'chosen' } },
    ...edit((args) => ({ do: 'del', what: findChoice(args, DELETABLE_KINDS)!, name: String(args.name) })),
  },
  'del channel <channel>': {
    summary: 'Delete a notification channel of any type',
    values: { channel: { description: 'name of the channel', completeFrom: 'integrations' } },
    route: applyConfigurationRoute,
    body: ({ channel }) => ({ do: 'delete', what: 'channels', name: channel }),
  },
  'show channels': {
    summary: 'Show the channels and their delivery status, the filters and the silences',
    route: showNotifierRoute,
  },
  'test channel <channel>': {
    summary: 'Send a test notification to a channel',
    values: { channel: { description: EXISTING_NAME_HELP, completeFrom: 'integrations' } },
    route: testNotifierRoute,
    body: ({ channel }) => ({ integration: channel }),
  },
  [`config ts notifier explain [hostname <host>] [type <type>] ${SEVERITY} [message <message>]`]: {
    summary: 'Show which filter would match an event, and why',
    values: {
      host: { description: 'hostname of the event (default: leaf01)', completeFrom: 'hosts' },
      type: { description: EVENT_TYPES.join(', '), choices: EVENT_TYPES },
      severity: { description: SEVERITIES.join(', '), choices: SEVERITIES },
      message: 'message text, in quotes',
    },
    mutates: false,
    route: explainRoutingRoute,
    body: ({ host, type, severity, message }) => ({ event: { hostname: host, type, severity, message } }),
  },
  'config ts (start|stop|status|restart) notifier': {
    summary: 'Start, stop or restart the notifier on this server, or show its status',
    route: notifierServiceRoute,
    body: (args) => ({ do: findChoice(args, ['start', 'stop', 'status', 'restart']) }),
  },
}
