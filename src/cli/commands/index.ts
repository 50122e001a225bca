import { EXIT } from '../../model/messages/exit.ts'
import type { ShowRequest } from '../../model/protocol/local-api.ts'
import { checkSpecs, toCheckName } from '../../model/queries/check-specs.ts'
import { builtinQueries, listQuerySpecs } from '../../model/queries/specs.ts'
import type { QueryArguments, QuerySpec, Table } from '../../tables/core/table.ts'
import { type CliCommand, type CommandContext, toAdminCommand } from '../core/command.ts'
import { COMPLETION_SCRIPTS } from '../parse/completion.ts'
import { EXAMPLE_USAGE, printExample } from '../parse/examples.ts'
import { printHelp, printHelpList, printVerboseHelp } from '../parse/help.ts'
import { clusterCommands } from './cluster.ts'
import { notifierCommands } from './notifier.ts'
import { settingCommands } from './settings.ts'

/** Every command, in the order of the help. */
export function buildCommands(tables: readonly Table[]): CliCommand[] {
  return [...buildDaemonCommands(tables), ...nodeCommands, ...shellCommands, ...helpCommands]
}

/** Those that can be typed far from a shell: nothing is read or changed but what the daemons answer. */
export function buildEmbeddedCommands(tables: readonly Table[]): CliCommand[] {
  const asking = buildDaemonCommands(tables).filter((command) => !('readsFile' in command))
  return [...asking, ...helpCommands]
}

const buildDaemonCommands = (tables: readonly Table[]) => [
  ...listQuerySpecs(tables).flatMap(withSynonym).map(toQueryCommand),
  // Where it is set is where operators look for it.
  { ...toQueryCommand(builtinQueries.retention), usage: `config ts ${builtinQueries.retention.usage}` },
  ...[...clusterCommands, ...settingCommands, ...notifierCommands].map(toAdminCommand),
]

/** What NetQ calls these checks since 2.4. */
const CHECK_SYNONYMS = new Map([
  [checkSpecs.clag, 'mlag'],
  [checkSpecs.os, 'cl-version'],
])

function withSynonym(line: QuerySpec): QuerySpec[] {
  const later = CHECK_SYNONYMS.get(line)
  return later ? [line, { ...line, usage: line.usage.replace(toCheckName(line), later) }] : [line]
}

function toQueryCommand({ name: question, usage, summary }: QuerySpec): CliCommand {
  return {
    usage: `[<hostname>] ${usage}`,
    summary,
    handledBy: 'netqd',
    queryName: question,
    request(all) {
      const { hostname, ...args } = all
      const body: ShowRequest = { question, ...(typeof hostname === 'string' ? { hostname } : {}), args }
      return { path: '/v1/show', body }
    },
  }
}

/** The commands of the node are loaded when one is typed: they need the YAML library. */
const lazyAgentCommand = (name: keyof typeof import('./agent-config.ts')) =>
  async function run(args: QueryArguments, context: CommandContext): Promise<number> {
    const commands = await import('./agent-config.ts')
    return commands[name](args, context)
  }

const setting = (name: keyof typeof import('./agent-settings.ts')) =>
  async function run(args: QueryArguments, context: CommandContext): Promise<number> {
    const commands = await import('./agent-settings.ts')
    return commands[name](args, context)
  }

const nodeCommands: readonly CliCommand[] = [
  {
    usage: 'config add server <server>... [port <1025-65535>] [vrf <vrf>] [token <token>]',
    displayUsage: [
      'config add server <s1> <s2> <s3> [vrf <vrf>]',
      'config add server <ip> [port <1025-65535>] [vrf <vrf>]',
      'config add server <server>... token <token>',
    ],
    summary: "Tell this node's agent which telemetry servers to report to",
    values: {
      server: { description: 'IPv4 addresses: one, or the three of a cluster' },
      vrf: { description: 'up to 15 characters; default if left out' },
      token: { description: 'an enrolment token, where the servers want one of new hosts' },
    },
    examples: ['netq config add server 10.0.0.5 10.0.0.6 10.0.0.7'],
    handledBy: 'node',
    run: lazyAgentCommand('addServers'),
  },
  {
    usage: 'config show server [json]',
    summary: "The servers of this node's agent, and how it gets on with each",
    handledBy: 'node',
    run: lazyAgentCommand('showServers'),
  },
  {
    usage: 'config del server',
    summary: "Set this node's agent back to a server on this node",
    handledBy: 'node',
    run: lazyAgentCommand('deleteServers'),
  },
  {
    usage: 'config (start|stop|status|restart) agent',
    summary: "Start or stop this node's agent, or say how it is",
    handledBy: 'node',
    run: lazyAgentCommand('controlAgent'),
  },
  {
    usage: 'config (add|del) [agent] stats',
    displayUsage: ['config (add|del) agent stats', 'config (add|del) stats'],
    summary: "Turn the statistics of this node's interfaces on or off",
    handledBy: 'node',
    run: setting('setStats'),
  },
  {
    usage: 'config show agent [json]',
    summary: "All that this node's agent is told",
    handledBy: 'node',
    run: setting('showSettings'),
  },
  {
    usage: 'config show agent stats [json]',
    summary: "Whether this node's agent collects interface statistics",
    handledBy: 'node',
    run: setting('showStats'),
  },
  {
    usage: 'config add agent loglevel [debug|info|warning|error]',
    summary: "From which level on this node's agent logs; info if none is said",
    handledBy: 'node',
    run: setting('setLogLevel'),
  },
  {
    usage: 'config del agent loglevel',
    summary: "Have this node's agent log as it does by default",
    handledBy: 'node',
    run: setting('setLogLevel'),
  },
  {
    usage: 'config show agent loglevel [json]',
    summary: "From which level on this node's agent logs",
    handledBy: 'node',
    run: setting('showLogLevel'),
  },
]

const shellCommands: readonly CliCommand[] = [
  {
    usage: `[<hostname>] ${builtinQueries.query.usage.replace('[json|csv]', 'parquet <file>')}`,
    summary: 'Write the answer to a query as a file of Parquet, for pandas, DuckDB and the like',
    values: { file: { description: 'a path; an earlier file of Parquet there is replaced' } },
    handledBy: 'here',
    async run(args, context) {
      const { writeParquet } = await import('./parquet.ts')
      return writeParquet(args, context)
    },
  },
  {
    usage: 'resolve [vrf <vrf>|vlan <1-4096>] [around <text-time>]',
    summary: 'Write behind each address in a text whose it is: ip route | netq resolve',
    handledBy: 'here',
    async run(args, context) {
      const { resolve } = await import('./resolve.ts')
      return resolve(args, context)
    },
  },
  {
    usage: 'completion (bash|zsh)',
    summary: 'The completion for a shell: source <(netq completion bash)',
    handledBy: 'here',
    async run(args, { io }) {
      await io.out(args.zsh ? COMPLETION_SCRIPTS.zsh : COMPLETION_SCRIPTS.bash)
      return EXIT.success
    },
  },
]

const helpCommands: readonly CliCommand[] = [
  {
    usage: 'help [<keywords>...]',
    summary: 'The commands that have these words, or else those that are for them',
    values: { keywords: { description: 'words, or parts of them: netq help notifier add' } },
    handledBy: 'here',
    run: printHelp,
  },
  { usage: 'help list', summary: 'Every command', handledBy: 'here', run: printHelpList },
  {
    usage: 'help verbose',
    summary: 'Every command, and what it does',
    handledBy: 'here',
    run: printVerboseHelp,
  },
  {
    usage: EXAMPLE_USAGE,
    summary: 'What to type for a task, step by step',
    handledBy: 'here',
    run: printExample,
  },
]
