import { checkSpecs, toCheckName } from '../../protocol/query/check-specs.ts'
import { runQueryRoute } from '../../protocol/query/routes.ts'
import { builtinQueries, listQuerySpecs } from '../../protocol/query/specs.ts'
import { SCALAR_SETTINGS } from '../../settings/scalar-settings.ts'
import { TRACE_CHECK } from '../../settings/validations/saved-trace.ts'
import type { QuerySpec, Table } from '../../tables/core/table.ts'
import { type CliCommand, type CommandHandler, toAdminCommands } from '../core/command.ts'
import { printResult } from '../core/io.ts'
import { COMPLETION_SCRIPTS } from '../parse/completion.ts'
import { EXAMPLE_USAGE, printExample } from '../parse/examples.ts'
import { printHelp, printHelpList, printVerboseHelp } from '../parse/help.ts'
import { settingCommands } from '../settings/commands.generated.ts'
import { configurationCommands } from '../settings/configuration-commands.ts'
import { PROFILE_FILE_HELP } from '../settings/devices.ts'
import { toScalarSettingCommands } from '../settings/scalar-commands.ts'
import { alertCommands, silenceCommands } from './alerts.ts'
import { baselineCommands } from './baseline.ts'
import { certificateCommands } from './certificate.ts'
import { changeGateCommands } from './change-gate.ts'
import { clusterCommands } from './cluster.ts'
import { toQueryRequest } from './query-request.ts'
import { setupLineCommands } from './setup-lines.ts'

/** Builds the list of all commands, in help order. */
export function buildCommands(tables: readonly Table[]): CliCommand[] {
  return [...buildDaemonCommands(tables), ...nodeCommands, ...shellCommands, ...helpCommands]
}

/** Builds the commands available in the web console: help, and daemon requests that read no local files. */
export function buildEmbeddedCommands(tables: readonly Table[]): CliCommand[] {
  const daemonCommands = buildDaemonCommands(tables).filter((command) => !('readsFile' in command))
  return [...daemonCommands.map(withoutFileOption), ...helpCommands]
}

function withoutFileOption(command: CliCommand): CliCommand {
  if (!('fileOption' in command)) return command
  return { ...command, usage: command.usage.replace(` ${command.fileOption}`, '') }
}

const buildDaemonCommands = (tables: readonly Table[]) => [
  ...listQuerySpecs(tables).flatMap(withSynonym).flatMap(withShortForm).map(toQueryCommand),
  toTraceResultsCommand(
    'summary',
    builtinQueries.validation,
    'Show the latest result of each scheduled trace',
  ),
  toTraceResultsCommand(
    'results',
    builtinQueries['validation-history'],
    'Show every result of the scheduled traces',
  ),
  // Operators look for the retention setting next to the command that sets it.
  { ...toQueryCommand(builtinQueries.retention), usage: `config ts ${builtinQueries.retention.usage}` },
  ...[
    clusterCommands,
    setupLineCommands,
    configurationCommands,
    ...settingCommands,
    ...SCALAR_SETTINGS.map(toScalarSettingCommands),
    certificateCommands,
    silenceCommands,
    alertCommands,
    baselineCommands,
  ].flatMap(toAdminCommands),
  ...changeGateCommands,
  statusCommand,
]

/** Names that NetQ 2.4 and later use for these checks. */
const CHECK_SYNONYMS = new Map([
  [checkSpecs.clag, 'mlag'],
  [checkSpecs.os, 'cl-version'],
])

function withSynonym(spec: QuerySpec): QuerySpec[] {
  // The query keeps NetQ's keywords, from which the REST API takes its path and its parameter.
  if (spec === builtinQueries.tca) return [{ ...spec, usage: 'show threshold [<tca-id>] [json]' }, spec]
  const synonym = CHECK_SYNONYMS.get(spec)
  return synonym ? [spec, { ...spec, usage: spec.usage.replace(toCheckName(spec), synonym) }] : [spec]
}

/** A hostname looks like a snapshot name, so on a command line it can only follow the second time. */
function withShortForm(spec: QuerySpec): QuerySpec[] {
  if (spec !== builtinQueries.diff) return [spec]
  return [
    { ...spec, usage: spec.usage.replace('[<text-endtime>]', '<text-endtime>') },
    { ...spec, usage: spec.usage.replace('[<text-endtime>] [<hostname>] ', '') },
  ]
}

/** NetQ's commands for scheduled traces, which are validations here. */
function toTraceResultsCommand(keyword: string, { name, usage }: QuerySpec, summary: string): CliCommand {
  return {
    usage: `show trace ${keyword} [name <name>]${usage.split('<check>]')[1]}`,
    summary,
    handledBy: 'netqd',
    queryName: name,
    request: (args) => ({
      path: runQueryRoute.path,
      body: { question: name, args: { ...args, check: TRACE_CHECK } },
    }),
  }
}

function toQueryCommand({ name: question, usage, summary }: QuerySpec): CliCommand {
  return {
    usage: `[<hostname>] ${usage}`,
    summary,
    handledBy: 'netqd',
    queryName: question,
    request: (args) => toQueryRequest(question, args),
  }
}

/** The agent commands are loaded on demand, because they need the YAML library. */
function runOnNode(name: keyof typeof import('./agent-config.ts')) {
  const run: CommandHandler = async (args, context) =>
    (await import('./agent-config.ts'))[name](args, context)
  return { handledBy: 'node', run } as const
}

const nodeCommands: readonly CliCommand[] = [
  {
    usage:
      'config add server <server>... [port <1025-65535>] [vrf <vrf>] [token <token>] [fingerprint <fingerprints>] [yes]',
    displayUsage: [
      'config add server <s1> <s2> <s3> [vrf <vrf>]',
      'config add server <ip> [port <1025-65535>] [vrf <vrf>]',
      'config add server <server>... token <token> [fingerprint <fingerprints>] [yes]',
    ],
    summary: 'Set the telemetry servers that this agent reports to',
    values: {
      server: 'IP address of a standalone server, or all three addresses of a cluster',
      vrf: 'VRF name, up to 15 characters (default: the default VRF)',
      token: 'enrollment token, if required for new hosts',
      fingerprints:
        "the servers' fingerprints, in their order and separated by commas (default with a token: netq shows the new ones, and asks)",
    },
    examples: ['netq config add server 10.0.0.5 10.0.0.6 10.0.0.7'],
    ...runOnNode('addAgentServers'),
  },
  {
    usage: 'config show server [json]',
    summary: "Show this agent's telemetry servers and the status of each connection",
    ...runOnNode('showAgentServers'),
  },
  {
    usage: 'config del server',
    summary: "Reset this agent's telemetry server to the default (127.0.0.1)",
    ...runOnNode('deleteAgentServers'),
  },
  {
    usage: 'config add api-token',
    summary: "Set the API token for this node's queries. It is read from standard input",
    ...runOnNode('addNodeApiToken'),
  },
  {
    usage: 'config del api-token',
    summary: "Remove this node's API token, so that its queries use the agent's identity",
    ...runOnNode('deleteNodeApiToken'),
  },
  {
    usage: 'config change agent secret',
    summary: "Rotate the agent's secret, and with it the node's login and read key. Restarts the agent",
    ...runOnNode('rotateAgentSecret'),
  },
  {
    usage: 'config (start|stop|status|restart) agent',
    summary: 'Start, stop or restart the local agent, or show its status',
    ...runOnNode('controlAgentService'),
  },
  {
    usage: 'config (add|del) [agent] stats',
    displayUsage: ['config (add|del) agent stats', 'config (add|del) stats'],
    summary: 'Enable or disable interface statistics on this node',
    ...runOnNode('setAgentStatsEnabled'),
  },
  {
    usage: 'config show agent [json]',
    summary: "Show this agent's configuration",
    ...runOnNode('showAgentSettings'),
  },
  {
    usage: 'config show agent stats [json]',
    summary: 'Show whether this agent collects interface statistics',
    ...runOnNode('showAgentStatsSetting'),
  },
  {
    usage: 'config add agent loglevel [debug|info|warning|error]',
    summary: "Set this agent's log level (default: info)",
    ...runOnNode('setAgentLogLevel'),
  },
  {
    usage: 'config del agent loglevel',
    summary: "Reset this agent's log level to the default",
    ...runOnNode('setAgentLogLevel'),
  },
  {
    usage: 'config show agent loglevel [json]',
    summary: "Show this agent's log level",
    ...runOnNode('showAgentLogLevel'),
  },
]

const shellCommands: readonly CliCommand[] = [
  {
    usage:
      'setup [address <ip>] [slack <slack-url>|pagerduty <integration-key>|alertmanager <alertmanager-url>|webhook <url> secret <secret>] [probes] [flows] [servers <addresses>] [yes]',
    summary:
      'Set up a new server: enrollment, a tested channel, probes, flows, a cluster and nodes. With `yes`, it asks nothing',
    values: {
      ip: 'address at which the nodes reach this server',
      'slack-url': 'URL of an incoming webhook',
      'integration-key': 'integration key of a PagerDuty service',
      'alertmanager-url': 'URL of Alertmanager',
      url: 'URL that receives signed requests',
      secret: 'signing secret, 16 to 1000 characters',
      addresses: 'three addresses with commas, this server first',
    },
    examples: ['netq setup', 'netq setup probes flows yes'],
    handledBy: 'here',
    run: async (args, context) => (await import('./setup.ts')).runSetup(args, context),
  },
  {
    usage: `[<hostname>] ${builtinQueries.query.usage.replace('[json|csv [raw]]', 'parquet <file>')}`,
    summary: 'Export the result of a SQL query as a Parquet file, for tools such as pandas and DuckDB',
    values: { file: 'output path; an existing Parquet file is overwritten' },
    handledBy: 'here',
    run: async (args, context) => (await import('./parquet-export.ts')).runParquetExport(args, context),
  },
  {
    usage: 'resolve [vrf <vrf>|vlan <1-4096>] [around <text-time>]',
    summary: 'Annotate each address on standard input with its host and interface: ip route | netq resolve',
    handledBy: 'here',
    run: async (args, context) => (await import('./resolve-addresses.ts')).runResolveFilter(args, context),
  },
  {
    usage: 'test profile [file <file>] walk <walk-file>',
    summary: 'Show the hardware that profiles read from a saved SNMP walk',
    values: {
      file: PROFILE_FILE_HELP,
      'walk-file': 'path of the output of snmpwalk -On, or of a .snmprec file',
    },
    handledBy: 'here',
    run: async (args, context) =>
      (await import('../settings/device-files/profile-trial.ts')).testProfileOnWalk(args, context),
  },
  {
    usage: 'mcp',
    summary: 'Serve the read-only queries to an AI assistant, over MCP on standard input and output',
    handledBy: 'here',
    run: async (_, context) => (await import('./mcp.ts')).runMcpServer(context),
  },
  {
    usage: 'completion (bash|zsh)',
    summary: 'Print the shell completion script: source <(netq completion bash)',
    handledBy: 'here',
    run: (args, { io }) => printResult(io, args.zsh ? COMPLETION_SCRIPTS.zsh : COMPLETION_SCRIPTS.bash),
  },
]

const statusCommand: CliCommand = {
  usage: 'status [json]',
  summary: 'Show the network and the telemetry servers on one screen. Exits with 0 only if both are healthy',
  handledBy: 'here',
  run: async (args, context) => (await import('./status.ts')).printStatus(args, context),
}

const helpCommands: readonly CliCommand[] = [
  {
    usage: 'help [<keywords>...]',
    summary: 'Search command syntax by keyword, falling back to the descriptions',
    values: { keywords: 'whole or partial words: netq help channel add' },
    handledBy: 'here',
    run: printHelp,
  },
  { usage: 'help list', summary: 'List all commands', handledBy: 'here', run: printHelpList },
  {
    usage: 'help verbose',
    summary: 'List all commands with descriptions',
    handledBy: 'here',
    run: printVerboseHelp,
  },
  {
    usage: EXAMPLE_USAGE,
    summary: 'Show step-by-step examples of common tasks',
    handledBy: 'here',
    run: printExample,
  },
]
