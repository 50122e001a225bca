import { buildCommands } from '../../src/cli/commands/index.ts'
import {
  type CliCommand,
  formatUsageLines,
  getCommandGrammar,
  getValueHelp,
} from '../../src/cli/core/command.ts'
import { demoCommand } from '../../src/cli/core/demo.ts'
import { watchLabCommand } from '../../src/cli/core/watch-lab.ts'
import { parseRangePlaceholder } from '../../src/protocol/grammar/placeholder-types.ts'
import { EXIT_STATUS } from '../../src/protocol/messages/exit-status.ts'
import { SCALAR_SETTINGS } from '../../src/settings/scalar-settings.ts'
import { COMMON_QUERY_USAGE } from '../../src/tables/core/filters.ts'
import { tables } from '../../src/tables/index.ts'
import {
  assignToSections,
  bullets,
  code,
  codeBlock,
  codeList,
  escapeText,
  linkToHeading,
  page,
  prose,
  table,
  toSentence,
  wrap,
} from './markdown.ts'

interface Section {
  readonly title: string
  /** Matches the usage lines of the section, as toSectionKey returns them. */
  readonly pattern: RegExp
  readonly intro: string
  /** Markdown that follows the introduction. */
  readonly summaryTable?: string
  /** The end of most usage lines. The commands that have it are listed in one table, without it. */
  readonly sharedOptions?: string
}

const CHECK_OPTIONS =
  '[explain|against <text-endtime>] [include <tests>|exclude <tests>] [hostnames <hostnames>] [around <text-time>] [json|numbered [json]]'

/** The sections of the queries. The REST API reference has the same ones. */
export const QUERY_SECTIONS: readonly Section[] = [
  {
    title: 'Network state',
    pattern:
      /^(show (?!acceptances|alerts|audit|changes|events|\S+-history|storage|retention|notifications|silences|validation|trace|tca|threshold)|resolve )/,
    intro: `These commands show what the agents have reported. \`around\` shows the state at an earlier time,
      \`changes\` lists the changes in a time range, and \`count\` prints only the number of records. See the
      [show guide](../guides/show.md).`,
    sharedOptions: COMMON_QUERY_USAGE,
  },
  {
    title: 'Alerts',
    pattern: /^(status |show (alerts|acceptances)|(accept|ack|unack) alert|unaccept )/,
    intro: `\`show alerts\` lists the open alerts. \`severity\` is a minimum, a hostname matches any host or peer
      of an alert, and \`between\` lists the alerts that were open during a time range. The other commands run
      on a telemetry server, as an [operator](../operations/sso.md#roles).`,
  },
  {
    title: 'Maintenance',
    pattern: /^(show silences|(un)?silence )/,
    intro: `\`silence\` and \`unsilence\` run on a telemetry server, as an operator. See the
      [maintenance guide](../guides/maintenance.md).`,
  },
  {
    title: 'Planned changes',
    pattern: /^change /,
    intro: `\`begin\`, \`end\` and \`delete\` run on a telemetry server, as an operator. See
      [Gating a change](../guides/change-gate.md).`,
  },
  {
    title: 'History and events',
    pattern: /^(show (?!validation|trace|tca|threshold)|diff )/,
    intro: 'These commands show what happened earlier. See the [history guide](../guides/history.md).',
  },
  {
    title: 'Checks',
    pattern: /^(check |show validation|(show|add|del) trace )/,
    intro: `A check exits with 0 if it passes, 1 if it fails and 2 if the result is unknown. \`explain\` shows
      when each failure began and its probable cause, and \`against\` compares the result with an earlier
      time. See the [checks guide](../guides/checks.md).`,
    sharedOptions: CHECK_OPTIONS,
  },
  {
    title: 'Thresholds',
    pattern: /^(show|add|set|del) (threshold|tca) /,
    intro:
      'Rules raise an alert when a value crosses a limit. See the [thresholds guide](../guides/thresholds.md).',
  },
  {
    title: 'Trace and SQL',
    pattern: /^(trace|query) /,
    intro:
      'See the [trace guide](../guides/trace.md), the [SQL guide](../guides/sql.md) and the [tables](tables.md).',
  },
]

const SECTIONS: readonly Section[] = [
  ...QUERY_SECTIONS,
  {
    title: 'Setup and the configuration file',
    pattern: /^(setup|export|apply) /,
    intro: `Run these commands on a telemetry server, as an administrator. See
      [Your own network](../first-network.md) and [Configuration as a file](../operations/configuration-file.md).`,
  },
  {
    title: 'Agent configuration',
    pattern: /^config (?!ts )/,
    intro: `Run these commands on the node whose agent they configure. The settings are stored in
      [netq.yml](configuration.md). Except for the log level, they take effect after
      \`netq config restart agent\`.`,
  },
  {
    title: 'Notifier',
    pattern: /^((config ts )?(\S+ )?notifier|\w+ (channels?|filter)) /,
    intro: `Run these commands on any telemetry server. The settings apply to all servers. See the
      [notifications guide](../guides/notifications.md).`,
  },
  {
    title: 'Baseline',
    pattern: /^(accept loss|learn baseline)/,
    intro: `The baseline is what has worked, and so is expected by \`netq check reachability\`. These commands run
      on any telemetry server, and the master carries them out. An operator may accept a loss.`,
  },
  {
    title: 'Cluster',
    pattern:
      /^config ts (\w+ (server|history)|check|cancel|rotate key|renew identity|step-down|repair|reset-cluster) /,
    intro: `Run these commands on a telemetry server. Changes require root or membership in the \`netq\` group.
      Commands that accept \`yes\` ask for confirmation without it. See
      [cluster setup](../operations/cluster-setup.md).`,
  },
  {
    title: 'Backups, limits and retention',
    pattern: /^(config ts )?(\w+ )?(backups?|backup-recipient|restore|drill|limits?|retention) /,
    intro: `See [backup and restore](../operations/backup-restore.md), [limits](../operations/limits.md) and
      [retention](../operations/retention.md).`,
  },
  {
    title: 'Single sign-on',
    pattern: /^\w+ sso /,
    intro: 'These commands configure [single sign-on](../operations/sso.md) for the console.',
  },
  {
    title: 'Audit forwarding',
    pattern: /^\w+ audit-syslog /,
    intro: 'These commands send the [audit log](../operations/audit.md) to a syslog server.',
  },
  {
    title: 'Access and enrollment',
    pattern:
      /^((config ts )?\w+ (certificate|enrollment|enrollment-token|api-token|agent|read-access|security)|decommission) /,
    intro: `These commands control which agents and API clients the servers accept. See
      [access control](../operations/access.md), [agents](../operations/agents.md) and [TLS](../operations/tls.md).`,
  },
  {
    title: 'Polled devices',
    pattern:
      /^((add|del) (credential|devices?)|(accept|record) device|accept jump-host|(test|del) profile|list credentials) /,
    intro:
      'Run these commands on any telemetry server. See [Devices without an agent](../guides/devices.md).',
  },
  {
    title: 'Labels',
    pattern: /^\w+ (imported-)?labels? /,
    intro: 'Run these commands on any telemetry server. See [Labels](../guides/labels.md).',
  },
  {
    title: 'Sites',
    pattern: /^\w+ site /,
    intro: 'See [Several sites](../guides/sites.md).',
  },
  {
    title: 'Snapshots and check settings',
    pattern: /^(config ts )?\w+ (snapshot|suppression|validation|blueprint|intent|checks) /,
    intro: 'Run these commands on any telemetry server. The settings apply to all servers.',
  },
  {
    title: 'Cluster-wide settings',
    pattern: new RegExp(
      `^(config ts )?(set|show|list) (${SCALAR_SETTINGS.map(({ name }) => name).join('|')}) `,
    ),
    intro: `Each of these settings has one value for the whole cluster, and can be changed on any telemetry
      server.`,
    summaryTable: table(
      ['Setting', 'Command', 'Values', 'Default'],
      SCALAR_SETTINGS.map((setting) => [
        `[${setting.name}](../${setting.guide})`,
        code(setting.routes.set.auditName!),
        codeList(setting.values),
        code(setting.default),
      ]),
    ),
  },
  {
    title: 'Other settings',
    // A new setting is listed here, unless an earlier pattern takes it.
    pattern: /^(add|set|list|del) /,
    intro: 'Run these commands on any telemetry server. The settings apply to all servers.',
  },
  {
    title: 'AI assistants',
    pattern: /^mcp$/,
    intro: 'An assistant starts this command itself. See the [guide](../guides/mcp.md).',
  },
  {
    title: 'Help and tools',
    pattern: /^(help|example|completion|demo|watch)\b/,
    intro:
      'These commands need no server. The Debian packages include neither `netq demo` nor [`netq watch lab`](../guides/labs.md).',
  },
]

const GLOBAL_OPTIONS = [
  ['`-h`, `--help`', 'Show the commands that start with the preceding words, and what can follow.'],
  ['`--version`', 'Print the version.'],
  [
    '`--watch [<seconds>]`',
    'Repeat a read-only command. The interval is 1 to 3600 seconds, and 2 by default.',
  ],
  [
    '`--site <sites>`',
    'Run a query at [other sites](../guides/sites.md): `all`, or names separated by commas.',
  ],
  ['`--lab <lab>`', 'Run the command on the server of a [watched lab](../guides/labs.md), as root.'],
  ['`--on <name>`', 'In the demo, run the command on this server or node.'],
]

const ENVIRONMENT = [
  ['`PAGER`', 'The pager for long output (default: `less`). Set it to `cat` to turn paging off.'],
  ['`NO_COLOR`', 'Turns colors off.'],
  ['`NETQ_LAB_DIR`', 'The directory of watched labs (default: `/var/lib/netq-lab`).'],
  ['`NETQ_ROOT`', 'The directory that netq treats as `/` when it looks for its files and sockets.'],
]

const EXIT_MEANINGS: Readonly<Record<keyof typeof EXIT_STATUS, string>> = {
  success: 'Success.',
  negative: 'The request was rejected, its subject was not found, or a check failed. Nothing was changed.',
  indeterminate:
    'The result is unknown, or the cluster is not accepting writes. A change may or may not have been applied.',
  failed: 'The command is invalid, no server responded, or the server could not complete the request.',
}

export const listDocumentedCommands = () => [...buildCommands(tables), demoCommand, watchLabCommand]

const HOSTNAME_PREFIX = '[<hostname>] '

export const getBareUsage = ({ usage }: Pick<CliCommand, 'usage'>) => usage.replace(HOSTNAME_PREFIX, '')

/** Returns the keywords that a usage line starts with, such as `show ip routes`. */
export const getCommandName = (command: Pick<CliCommand, 'usage'>) =>
  getBareUsage(command)
    .replace(/^(config(?: ts)?) \(([\w|]+)\) (?:\[(\w+)\] )?/, (_, start, verbs, optional) =>
      [start, verbs.replaceAll('|', '/'), optional, ''].filter((word) => word !== undefined).join(' '),
    )
    .replace(/ ([[(<]|\S*\|).*/, '')

/** The `show` of a setting becomes `list`, which keeps it out of the sections of the queries. */
const toSectionKey = (command: CliCommand): string =>
  command.handledBy === 'cts-auth' ? command.usage.replace(/^show /, 'list ') : getBareUsage(command)

export function renderCliPage(): string {
  const commands = listDocumentedCommands()
  const sections = assignToSections(SECTIONS, commands, toSectionKey).filter(({ items }) => items.length > 0)
  return page(
    'Command-line reference',
    prose(`This page lists every \`netq\` command. Queries work on every server and node. On the command line,
      \`netq help <keywords>\` searches the same text, and \`netq example\` shows common tasks step by step.`),
    bullets(sections.map(({ title }) => linkToHeading(title))),
    '## Syntax',
    bullets([
      '`[ ]` is optional, `(a|b)` is a choice, `<name>` is a value and `<name>...` is one or more values.',
      'Every object takes `netq show|add|set|del <noun>`, singular or plural. `get`, `list` and `delete` work too.',
      '`config ts` is for the servers themselves.',
      'Adjacent optional parts can come in any order.',
      'A keyword can be abbreviated to any unique prefix. Spell keywords out in scripts, because a later release may make a prefix ambiguous.',
      "A leading hostname or pattern limits a query to those hosts: `netq 'leaf*' show bgp`.",
      '`netq show bgp leaf01` lists the sessions of other hosts to leaf01, and `netq leaf01 show bgp` its own.',
      "Common commands of other tools, such as `show logging` or `ping`, print netq's equivalent and exit with 3.",
      'Patterns use the shell wildcards `*`, `?` and `[1-4]`, and must be quoted.',
      '`json` prints JSON, for errors too. Scripts should use it: see [stability](stability.md).',
      `The values that many commands share are described under ${linkToHeading('Values')}.`,
    ]),
    '## Reserved words',
    prose(`A name cannot be a keyword of its command. A leading hostname can, as in
      \`netq probe diff 2h 1h\`, but it cannot be one of
      ${codeList(listReservedHostnames())}. To select such a host, peer or
      interface, write it as a pattern: \`netq 'dif[f]' show bgp\`. The REST API reserves no words.`),
    '## Global options',
    'These options can appear anywhere on the command line.',
    table(['Option', 'Description'], GLOBAL_OPTIONS),
    table(['Environment variable', 'Description'], ENVIRONMENT),
    '## Exit statuses',
    table(
      ['Status', 'Meaning'],
      Object.entries(EXIT_MEANINGS).map(([name, meaning]) => [
        `${EXIT_STATUS[name as keyof typeof EXIT_STATUS]}`,
        meaning,
      ]),
    ),
    prose(`\`netq config ts check\` and \`netq diff\` report their result in the exit status, as described with
      each. [Error codes](error-codes.md) has the exit status of every error.`),
    sections.flatMap(renderSection),
    '## Values',
    'A value has this meaning unless its command describes it. `<1-4096>` is a number in that range.',
    renderSharedValues(commands),
  )
}

function renderSection({
  title,
  intro,
  summaryTable,
  sharedOptions,
  items,
}: Section & { items: readonly CliCommand[] }) {
  const suffix = ` ${sharedOptions}`
  const tabulated = sharedOptions ? items.filter(({ usage }) => usage.endsWith(suffix)) : []
  const others = items.filter((command) => !tabulated.includes(command))
  const rows = tabulated.map((command) => [
    code(getBareUsage(command).slice(0, -suffix.length)),
    toSentence(command.summary),
  ])
  const overview = [
    'The commands in this table have the form:',
    codeBlock('text', wrapUsage(`netq ${HOSTNAME_PREFIX}<command>${suffix}`)),
    table(['Command', 'Description'], rows),
  ]
  return [
    `## ${title}`,
    prose(intro),
    ...(summaryTable ? [summaryTable] : []),
    ...(rows.length > 0 ? overview : []),
    ...[...Map.groupBy(others, getCommandName)].flatMap(([name, variants]) => [
      `### netq ${name}`,
      ...variants.flatMap(renderCommand),
    ]),
  ]
}

function renderCommand(command: CliCommand): string[] {
  const { summary, values = {}, examples = [] } = command
  const ownValues = getCommandGrammar(command).values.filter((name) => name in values)
  return [
    prose(toSentence(summary)),
    codeBlock('text', formatUsageLines(command).map(wrapUsage).join('\n')),
    bullets(ownValues.map((name) => `${code(`<${name}>`)}: ${describeValue(command, name)}`)),
    ...(examples.length > 0
      ? [examples.length === 1 ? 'Example:' : 'Examples:', codeBlock('sh', examples.join('\n'))]
      : []),
  ]
}

/** Breaks a usage line between its optional parts, and within a long list of choices. */
function wrapUsage(usage: string): string {
  const words = usage.split(/ (?=\[)/).flatMap((part) => part.match(/.{1,90}(\||$)|.+/g) ?? [])
  return wrap(words, '', '    ', 100).replaceAll('| ', '|')
}

const describeValue = (command: CliCommand, name: string) =>
  escapeText(getValueHelp(command, name)?.description ?? '')

function renderSharedValues(commands: readonly CliCommand[]): string {
  const descriptions = new Map(
    commands.flatMap((command) =>
      getCommandGrammar(command)
        .values.filter((name) => !command.values?.[name] && !parseRangePlaceholder(name))
        .map((name) => [name, describeValue(command, name)] as const),
    ),
  )
  const byDescription = Map.groupBy([...descriptions.keys()].sort(), (name) => descriptions.get(name)!)
  return table(
    ['Value', 'Meaning'],
    [...byDescription].map(([description, names]) => [
      codeList(names.map((name) => `<${name}>`)),
      description,
    ]),
  )
}

/** Lists the first keywords of all commands. */
function listReservedHostnames(): string[] {
  const words = buildCommands(tables).map((command) => getCommandGrammar(command).prefixes[0]!)
  return [...new Set(words)].sort()
}
