import { SEVERITIES } from '../../protocol/alerts/notifications.ts'
import { EVENT_TYPES } from '../../tables/core/table.ts'
import {
  type Choices,
  capitalize,
  type FieldForm,
  type FieldForms,
  formatItems,
  joinSentence,
  type SectionForm,
  toChoices,
} from '../framework/section-form.ts'
import { getDefaultSeverity } from './default-severity.ts'

const PROXY: FieldForm = {
  label: 'Proxy',
  help: 'An HTTP proxy for this channel alone, or none to connect directly.',
  example: 'http://10.0.0.1:3128',
  isRare: true,
}

const CHANNEL_FORMS: Readonly<Record<string, { label: string; fields: FieldForms }>> = {
  slack: {
    label: 'Slack',
    fields: {
      webhook: {
        label: 'Webhook URL',
        help: 'In Slack, add an incoming webhook to the channel, and paste its URL.',
        example: 'https://hooks.slack.com/services/...',
      },
      url: { label: 'Relay URL', help: 'Messages go here instead of to the webhook.', isFileOnly: true },
      tag: { label: 'Mention', help: 'Appended to every message.', example: '@netops', isRare: true },
      proxy: PROXY,
    },
  },
  pagerduty: {
    label: 'PagerDuty',
    fields: {
      api_integration_key: { label: 'Routing key', help: "The service's key for the Events API v2." },
      api_access_key: { label: 'API access key', help: 'It is never sent.', isFileOnly: true },
      url: { label: 'Events API URL', isRare: true },
      proxy: PROXY,
    },
  },
  webhook: {
    label: 'Webhook',
    fields: {
      url: { label: 'URL', example: 'https://tickets.example.net/netq' },
      secret: { label: 'Signing secret', help: 'At least 16 characters. It signs each request.' },
      proxy: PROXY,
    },
  },
  email: {
    label: 'Email',
    fields: {
      to: { label: 'Recipients', help: 'Separate them with commas.', example: 'noc@example.net' },
      from: { label: 'Sender', example: 'netq@example.net' },
      server: { label: 'Mail server', example: 'mail.example.net' },
      port: { label: 'Port' },
      security: {
        label: 'Encryption',
        choices: { starttls: 'STARTTLS (ports 25 and 587)', tls: 'TLS (port 465)', none: 'None' },
      },
      user: { label: 'User' },
      password: { label: 'Password' },
    },
  },
  alertmanager: {
    label: 'Alertmanager',
    fields: {
      urls: {
        label: 'URLs',
        help: 'One for each member of its cluster. Separate them with commas.',
        example: 'http://10.0.0.9:9093',
      },
      user: { label: 'User', isRare: true },
      password: { label: 'Password', isRare: true },
      token: { label: 'Bearer token', help: 'In place of a user and a password.', isRare: true },
      proxy: PROXY,
    },
  },
}

const labelChannelType = (type: string): string => CHANNEL_FORMS[type]?.label ?? type

const LOWEST_SEVERITIES: Choices = toChoices(SEVERITIES, (severity) =>
  severity === SEVERITIES.at(-1) ? `${severity} only` : `${severity} and above`,
)

type Channel = { readonly type: string; readonly severity?: string } & Partial<
  Record<'to' | 'urls', readonly string[]>
>

export const channelsForm: SectionForm<Channel> = {
  key: 'channels',
  group: 'notifications',
  title: 'Channels',
  describeFields: ({ type = '' }) => ({
    type: { label: 'Type', choices: toChoices(Object.keys(CHANNEL_FORMS), labelChannelType) },
    ...CHANNEL_FORMS[type]?.fields,
    severity: { label: 'Severity', choices: LOWEST_SEVERITIES, default: getDefaultSeverity(type) },
    ca: {
      label: 'Trusted CAs',
      help: "Certificates in PEM format. They replace the system's for this channel.",
      isRare: true,
    },
    corrections: {
      label: "Notify again when an alert's cause is corrected",
      default: type === 'alertmanager',
      isRare: true,
    },
  }),
  describeRow({ type, severity = getDefaultSeverity(type), to, urls }) {
    const receivers = to ?? urls
    return joinSentence(
      labelChannelType(type),
      receivers && `to ${formatItems(receivers)}`,
      `, for ${LOWEST_SEVERITIES[severity.toUpperCase()]}`,
    )
  },
  action: {
    label: 'Test',
    toTitle: (name) => `Send a test to ${name}`,
    toWords: (name) => ['test', 'channel', name],
  },
}

const EVENT_TYPE_LABELS: Choices = {
  BgpSession: 'BGP',
  ClagSession: 'MLAG',
  ISIS: 'IS-IS',
  Temp: 'Temperature',
  PSU: 'Power supply',
}

interface Filter {
  readonly rule?: Partial<Record<'hostname' | 'type' | 'severity' | 'ifname' | 'message', string>>
  readonly output?: readonly string[]
  readonly terminate_on_match?: boolean
}

function describeOutput(output: readonly string[]): string {
  const keyword = output.join().toLowerCase()
  if (keyword === 'none') return 'are dropped'
  return `go to ${keyword === 'all' ? 'all channels' : formatItems(output) || 'syslog only'}`
}

function describeFilter({ rule = {}, output = [], terminate_on_match: isFinal }: Filter): string {
  const { hostname, type, severity, ifname, message } = rule
  return joinSentence(
    Object.keys(rule).length === 0 ? 'All notifications' : 'Notifications',
    type && `of type ${type}`,
    severity && `with severity ${LOWEST_SEVERITIES[severity.toUpperCase()] ?? severity}`,
    hostname && `from ${hostname}`,
    ifname && `about ${ifname}`,
    message && `that match ${message}`,
    describeOutput(output),
    isFinal === false && ', and later filters apply too',
  )
}

export const filtersForm: SectionForm<Filter> = {
  key: 'filters',
  group: 'notifications',
  title: 'Filters',
  describeFields: () => ({
    'rule.severity': { label: 'Severity', choices: { '': 'Any', ...LOWEST_SEVERITIES } },
    'rule.hostname': {
      label: 'Nodes',
      help: 'A regular expression or a label. Empty means all.',
      example: 'leaf.*',
    },
    output: {
      label: 'Send to',
      help: 'Syslog gets them too, unless they go nowhere.',
      choices: { ALL: 'All channels', None: 'Nowhere' },
      choicesFrom: 'channels',
    },
    'rule.type': {
      label: 'Event types',
      help: 'None selected means all.',
      choices: toChoices(EVENT_TYPES, (type) => EVENT_TYPE_LABELS[type] ?? type),
      separator: '|',
    },
    'rule.ifname': {
      label: 'Interface or object',
      help: 'A regular expression.',
      example: 'swp5[12]',
      isRare: true,
    },
    'rule.message': { label: 'Message', help: 'A regular expression for the whole message.', isRare: true },
    terminate_on_match: { label: 'Skip the later filters after a match', default: true, isRare: true },
  }),
  describeRow: describeFilter,
}

export const deliveryForm: SectionForm = {
  key: 'notifier',
  group: 'notifications',
  title: 'Delivery',
  describeFields: () => ({
    console_url: {
      label: 'Console address',
      help: "Notifications link to it. Without one, they link to the master's console.",
      example: 'https://netq.example.net:9443',
    },
    proxy: {
      label: 'Proxy',
      help: "The HTTP proxy for all channels but email, or none. Without one, the server's environment decides.",
      example: 'http://10.0.0.1:3128',
    },
    syslog_server: {
      label: 'Syslog server',
      help: 'A remote server that also gets the notifications.',
      example: 'udp://10.0.0.9:514',
    },
    log_level: {
      label: 'Log level',
      help: 'How much the service that sends notifications logs.',
      choices: toChoices(['debug', 'info', 'warning', 'error'], capitalize),
      default: 'info',
    },
  }),
}
