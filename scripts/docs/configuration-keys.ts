/** The text of the configuration reference. Types, ranges and defaults come from the parsers. */

import type { NetqConfig } from '../../src/base/config/netq-yml.ts'
import type { NotifierSettings } from '../../src/notifier/config/parse.ts'
import { SEVERITIES } from '../../src/protocol/alerts/notifications.ts'
import { EVENT_TYPES } from '../../src/tables/core/table.ts'
import { codeList } from './markdown.ts'

/** The settings that result from an empty netq.yml. */
export type Defaults = NetqConfig & { readonly notifier: NotifierSettings }

export interface KeyDescription {
  readonly meaning: string
  /** Needed if the schema says less than this, such as "string" for a duration. */
  readonly type?: string
  /** Returns or describes the default, if the schema does not apply it. */
  readonly fallback?: string | ((defaults: Defaults) => unknown)
}

export interface ConfigSection {
  readonly title: string
  readonly level: 2 | 3
  readonly intro: string
  /** The mappings that have these keys. */
  readonly paths: readonly string[]
  readonly keys: Readonly<Record<string, KeyDescription>>
  readonly example?: string
}

const MINUTE_MS = 60_000
const REGEX = 'regular expression'

const INTEGRATION_PROXY: KeyDescription = {
  type: 'URL or `none`',
  fallback: '`proxy` of `netq-notifier`',
  meaning: 'The HTTP proxy for this channel. `none` connects directly.',
}

const RULE: KeyDescription = {
  fallback: 'every event',
  meaning: 'The [rule](#rules) that selects the events.',
}

export const CONFIG_SECTIONS: readonly ConfigSection[] = [
  {
    title: 'netq-agent',
    level: 2,
    intro: `The agent of this node. To apply a change, run \`netq config restart agent\`. Only a change of
      \`log_level\` in \`netq.yml\` applies without a restart.`,
    paths: ['netq-agent'],
    keys: {
      servers: {
        type: 'list of IPv4 or IPv6 addresses',
        fallback: ({ agent }) => agent.servers,
        meaning:
          'The standalone server, or all three servers of a cluster. Queries from this node go there too.',
      },
      port: { fallback: ({ agent }) => agent.port, meaning: 'The Redis port of the servers.' },
      vrf: {
        fallback: ({ agent }) => agent.vrf,
        meaning: 'The VRF through which the node reaches the servers.',
      },
      hostname: {
        fallback: 'the system hostname',
        meaning: 'The name under which the node reports: letters, digits, dots, dashes and underscores.',
      },
      heartbeat_seconds: {
        fallback: ({ agent }) => agent.heartbeatSeconds,
        meaning:
          'The heartbeat interval. An agent is Rotten after three missed heartbeats, but at least 90 s.',
      },
      labels: {
        fallback: () => 'none',
        meaning: "The node's [labels](../guides/labels.md). Those that are set on the servers override them.",
      },
      stats: {
        fallback: ({ agent }) => agent.stats,
        meaning: 'Whether to collect [interface statistics](../guides/statistics.md).',
      },
      rows_per_table: {
        fallback: ({ agent }) => agent.rowsPerTable,
        meaning: 'The maximum number of rows collected per table. Queries warn if rows were left out.',
      },
      log_level: { fallback: ({ agent }) => agent.logLevel, meaning: 'The log level of the agent.' },
    },
    example: `
netq-agent:
  servers: [10.0.0.5, 10.0.0.6, 10.0.0.7]
  vrf: mgmt
  stats: true`,
  },
  {
    title: 'user-commands',
    level: 2,
    intro: `A list of services with commands that the agent runs periodically. \`netq show services\` lists each
      command as \`<service>:<key>\`, with the status \`ok\` while it exits with 0 and \`error\` otherwise. The
      list in a later file replaces the whole list of an earlier one. To apply a change, restart the agent.`,
    paths: ['user-commands'],
    keys: {
      service: {
        meaning: `The systemd service that the commands belong to, or \`misc\` for none: 1 to 64 letters, digits,
          dots, dashes or underscores.`,
      },
      commands: { meaning: 'The [commands](#commands) of this service.' },
    },
    example: `
user-commands:
  - service: web
    commands:
      - key: ping
        period: 60
        run: always
        command: curl -sf -m 5 https://10.0.0.80/`,
  },
  {
    title: 'Commands',
    level: 3,
    intro: `A command runs as root, within the restrictions of the agent's systemd unit, so anyone who can write
      to \`/etc/netq\` can run commands as root. It is killed after 30 seconds, or before it is due again.`,
    paths: ['user-commands.commands'],
    keys: {
      key: { meaning: 'The name of the command, unique within its service.' },
      period: { type: 'integer, 10 to 86400', meaning: 'The interval between runs, in seconds.' },
      command: {
        type: 'string or list',
        meaning: `A shell command line, or a program and its arguments. A list with one item is a shell command
          line.`,
      },
      run: {
        meaning: 'Run even while the service is inactive. The commands of `misc` always run.',
      },
    },
  },
  {
    title: 'netq-backup',
    level: 2,
    intro: `The scheduled [backups](../operations/backup-restore.md) of a telemetry server. Set this section on
      each server. A change applies at the next run of \`cts-backup\`, within 5 minutes.`,
    paths: ['netq-backup'],
    keys: {
      interval: {
        type: 'duration, at least `5m`',
        fallback: ({ backup }) => `${backup.intervalMs / MINUTE_MS}m`,
        meaning: 'The time between backups. Each backup copies the whole store.',
      },
      on: {
        fallback: ({ backup }) => backup.on,
        meaning: 'Whether this server backs up in any role, or only while it is the master.',
      },
      keep: {
        fallback: 'none',
        meaning:
          'Keep this many of the newest backups, instead of [thinning them out](../operations/backup-restore.md#schedule-and-retention).',
      },
      max_age: {
        type: 'duration',
        fallback: 'none',
        meaning:
          'The age at which a backup is deleted. Without `keep`, the daily backups reach back that far instead of 30 days. The newest backup is always kept.',
      },
    },
    example: `
netq-backup:
  interval: 1h
  keep: 72`,
  },
  {
    title: 'netq-stats',
    level: 2,
    intro: `The [interface statistics](../guides/statistics.md) on a telemetry server. Set this section on each
      server, and restart \`netq-stats-pushd\` to apply a change.`,
    paths: ['netq-stats'],
    keys: {
      retention: {
        type: 'whole days, `1d` to `9999d`',
        fallback: ({ stats }) => `${stats.retentionDays}d`,
        meaning: 'How long samples are kept.',
      },
    },
    example: `
netq-stats:
  retention: 26w`,
  },
  {
    title: 'netq-notifier',
    level: 2,
    intro: `The general settings of the [notifier](../guides/notifications.md). This section and the three
      \`notifier-\` sections are allowed only in \`netq.yml\`, not in \`config.d\`. Edit them on one server: the
      change reaches all servers without a restart. If it is invalid, the previous settings stay in effect and
      \`netq show channels\` reports the error.`,
    paths: ['netq-notifier'],
    keys: {
      log_level: { fallback: ({ notifier }) => notifier.logLevel, meaning: 'The log level of the notifier.' },
      console_url: {
        type: 'URL',
        meaning: "The `https://` address that notifications link to, in place of the master's console.",
      },
      syslog_server: {
        type: 'URL',
        meaning:
          'A remote syslog server: `udp://` or `tcp://`, an IP address and a port. Put IPv6 in brackets.',
      },
      proxy: {
        type: 'URL or `none`',
        fallback: 'from the environment',
        meaning: `The \`http://\` or \`https://\` proxy for Slack, PagerDuty, Alertmanager and webhooks. \`none\` connects directly. If it is
          unset, the notifier uses \`HTTPS_PROXY\`, \`HTTP_PROXY\` and \`NO_PROXY\`.`,
      },
    },
    example: `
netq-notifier:
  syslog_server: udp://10.0.0.9:514
  proxy: http://10.0.0.1:3128`,
  },
  {
    title: 'notifier-integrations',
    level: 2,
    intro: 'A list of the destinations of notifications. Every entry has these keys, and those of its type.',
    paths: ['slack', 'pagerduty', 'webhook', 'email', 'alertmanager'].map(
      (type) => `notifier-integrations.${type}`,
    ),
    keys: {
      name: {
        meaning: `A unique name of up to 64 letters, digits, dots, dashes and underscores. \`ALL\`, \`None\`,
          \`syslog\` and \`syslog-server\` are reserved.`,
      },
      type: {
        type: '`slack`, `pagerduty`, `webhook`, `email`, `alertmanager`',
        meaning: 'The kind of destination.',
      },
      severity: {
        type: codeList(SEVERITIES),
        fallback: '`INFO`; for PagerDuty, `ERROR`',
        meaning: `The lowest severity to send. The recovery of a failure that was sent always follows. A
          PagerDuty channel that has \`WARNING\` keeps it if you leave out this key.`,
      },
      ca: {
        fallback: "the system's and Node's CAs",
        meaning: 'The certificates of the only CAs to trust for this destination, as PEM text.',
      },
      corrections: {
        fallback: 'only for Alertmanager',
        meaning: 'Also send a [corrected cause](../guides/alerts.md#causes) of an alert.',
      },
    },
    example: `
notifier-integrations:
  - name: chat
    type: slack
    webhook: https://hooks.slack.com/services/T000/B000/XXXX
    severity: WARNING
  - name: pager
    type: pagerduty
    api_integration_key: your-integration-key
  - name: tickets
    type: webhook
    url: https://tickets.example.net/netq
    secret: replace-with-a-random-secret
    proxy: none
  - name: noc
    type: email
    server: mail.example.net
    port: 587
    from: netq@example.net
    to: [noc@example.net]`,
  },
  {
    title: 'Slack',
    level: 3,
    intro: 'The keys of `type: slack`.',
    paths: ['notifier-integrations.slack'],
    keys: {
      webhook: { type: 'URL', meaning: 'The incoming webhook of the channel.' },
      tag: { meaning: 'Text to append to every message, such as `@netops`.' },
      url: { type: 'URL', meaning: 'Where to send messages instead of `webhook`, such as a relay.' },
      proxy: INTEGRATION_PROXY,
    },
  },
  {
    title: 'PagerDuty',
    level: 3,
    intro: 'The keys of `type: pagerduty`, which uses the Events API v2.',
    paths: ['notifier-integrations.pagerduty'],
    keys: {
      api_integration_key: { meaning: 'The routing key, which selects the PagerDuty service.' },
      api_access_key: { meaning: 'Accepted for [compatibility](netq-compatibility.md), and never sent.' },
      url: { type: 'URL', meaning: 'The endpoint of the Events API.' },
      proxy: INTEGRATION_PROXY,
    },
  },
  {
    title: 'Webhook',
    level: 3,
    intro: 'The keys of `type: webhook`. The [webhook reference](webhook.md) describes the requests.',
    paths: ['notifier-integrations.webhook'],
    keys: {
      url: { type: 'URL', meaning: 'An `https://` or `http://` URL without a username or password.' },
      secret: { meaning: 'The key that signs each request: at least 16 characters.' },
      proxy: INTEGRATION_PROXY,
    },
  },
  {
    title: 'Email',
    level: 3,
    intro: 'The keys of `type: email`. Email does not use a proxy.',
    paths: ['notifier-integrations.email'],
    keys: {
      server: { meaning: 'The name or address of the SMTP server.' },
      port: { meaning: 'The SMTP port.' },
      security: {
        meaning:
          '`starttls` upgrades the connection (ports 25 and 587). `tls` encrypts from the start (465).',
      },
      user: { meaning: 'The SMTP user. Requires `password`.' },
      password: { meaning: 'Requires `user`. With `security: none`, the server must be on loopback.' },
      from: { meaning: 'The address of the sender.' },
      to: { meaning: 'The addresses of 1 to 100 recipients.' },
    },
  },
  {
    title: 'Alertmanager',
    level: 3,
    intro: 'The keys of `type: alertmanager`, which uses the API v2.',
    paths: ['notifier-integrations.alertmanager'],
    keys: {
      urls: { meaning: 'The base URL of each member of the Alertmanager cluster, up to 10.' },
      user: { meaning: 'The user for basic authentication. Requires `password`.' },
      password: { meaning: 'Requires `user`.' },
      token: { meaning: 'A bearer token, in place of `user` and `password`.' },
      proxy: INTEGRATION_PROXY,
    },
  },
  {
    title: 'notifier-filters',
    level: 2,
    intro: `A list of filters, which route events to channels. They are evaluated in order, and an event that
      matches none is dropped. If there are no filters, every event goes to all channels.`,
    paths: ['notifier-filters'],
    keys: {
      name: { meaning: 'A unique name of up to 64 printable characters.' },
      rule: RULE,
      output: {
        fallback: 'syslog only',
        meaning: `The channels that get the event in addition to syslog. \`[ALL]\` selects all of them.
          \`[None]\` drops the event, even from syslog.`,
      },
      terminate_on_match: {
        fallback: '`true`',
        meaning: 'Whether a matching event skips the later filters.',
      },
    },
    example: `
notifier-filters:
  - name: spine-bgp
    rule:
      hostname: spine.*
      type: BgpSession
    output: [pager]
    terminate_on_match: false
  - name: default
    output: [chat, tickets, noc]`,
  },
  {
    title: 'Rules',
    level: 3,
    intro: `An event matches a rule if it matches all of its keys. Each value is an RE2 regular expression that
      must match the whole field: \`leaf-01\` does not match \`leaf-011\`. Matching is case-sensitive, except for
      hostnames and after a leading \`(?i)\`. To test the rules, run \`netq config ts notifier explain\`.`,
    paths: ['notifier-filters.rule', 'notifier-silences.rule'],
    keys: {
      hostname: {
        type: REGEX,
        fallback: 'any',
        meaning:
          'The host of the event, or a [label selector](../guides/labels.md#select-nodes). Events about the whole cluster and validations use `cluster`.',
      },
      type: { type: REGEX, fallback: 'any', meaning: `The event type: ${codeList(EVENT_TYPES)}.` },
      severity: {
        type: REGEX,
        fallback: 'any',
        meaning:
          'A bare name such as `WARNING` matches that severity or higher; `(WARNING)` matches only that.',
      },
      ifname: {
        type: REGEX,
        fallback: 'any',
        meaning:
          'The affected object: `swp1` for a link, VRF and name for a BGP session or service (`default swp51`), or the name of a validation.',
      },
      message: { type: REGEX, fallback: 'any', meaning: 'The text of the event.' },
    },
  },
  {
    title: 'notifier-silences',
    level: 2,
    intro: 'A list of silences. A silenced event is recorded but not sent.',
    paths: ['notifier-silences'],
    keys: {
      name: { meaning: 'A unique name of up to 64 printable characters.' },
      rule: RULE,
      from: { type: 'ISO 8601 time', fallback: 'at once', meaning: 'The start of the silence.' },
      until: { type: 'ISO 8601 time', meaning: 'The end of the silence. The default time zone is UTC.' },
      weekly: {
        fallback: 'none',
        meaning: 'Repeats the window every week, by the clock of this zone: `UTC`, `Europe/Berlin`.',
      },
      comment: { fallback: 'none', meaning: 'The reason, shown by `netq show silences`.' },
      by: { fallback: 'none', meaning: 'Who added it. `netq silence` sets this.' },
      change: {
        fallback: 'none',
        meaning: 'The planned change whose end also ends the silence. `netq change begin` sets this.',
      },
    },
    example: `
notifier-silences:
  - name: leaf01-maintenance
    rule:
      hostname: leaf01
    until: 2030-01-15T06:00:00Z`,
  },
  {
    title: 'The rule of a silence',
    level: 3,
    intro: 'It has the keys of [any rule](#rules), and one more.',
    paths: ['notifier-silences.rule'],
    keys: {
      rule: {
        fallback: 'any',
        meaning:
          'The exact name of a threshold rule. The silence then matches only its breaches. `suppress_until` sets this.',
      },
    },
  },
]
