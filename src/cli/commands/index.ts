import { EXIT } from '../../model/messages/exit.ts'
import type { ShowRequest } from '../../model/protocol/local-api.ts'
import { checkSpecs, toCheckName } from '../../model/queries/check-specs.ts'
import { builtinQueries, listQuerySpecs } from '../../model/queries/specs.ts'
import type { QueryArguments, QuerySpec, Table } from '../../tables/core/table.ts'
import { type Command, type Context, ofCtsAuth } from '../core/command.ts'
import { scripts } from '../parse/completion.ts'
import { example, exampleUsage } from '../parse/examples.ts'
import { help, helpList, helpVerbose } from '../parse/help.ts'
import { serverCommands } from './cluster.ts'
import { notifierCommands } from './notifier.ts'
import { keptCommands } from './settings.ts'

/** Every command, in the order of the help. */
export function commandsFor(tables: readonly Table[]): Command[] {
  return [...daemonCommands(tables), ...nodeCommands, ...shellCommands, ...helpCommands]
}

/** Those that can be typed far from a shell: nothing is read or changed but what the daemons answer. */
export function commandsAfar(tables: readonly Table[]): Command[] {
  const asking = daemonCommands(tables).filter((command) => !('readsFile' in command))
  return [...asking, ...helpCommands]
}

const daemonCommands = (tables: readonly Table[]) => [
  ...listQuerySpecs(tables).flatMap(spellingsOf).map(showCommand),
  // Where it is set is where operators look for it.
  { ...showCommand(builtinQueries.retention), usage: `config ts ${builtinQueries.retention.usage}` },
  ...[...serverCommands, ...keptCommands, ...notifierCommands].map(ofCtsAuth),
]

/** What NetQ calls these checks since 2.4. */
const LATER_NAMES = new Map([
  [checkSpecs.clag, 'mlag'],
  [checkSpecs.os, 'cl-version'],
])

function spellingsOf(line: QuerySpec): QuerySpec[] {
  const later = LATER_NAMES.get(line)
  return later ? [line, { ...line, usage: line.usage.replace(toCheckName(line), later) }] : [line]
}

function showCommand({ name: question, usage, summary }: QuerySpec): Command {
  return {
    usage: `[<hostname>] ${usage}`,
    summary,
    where: 'netqd',
    question,
    request(all) {
      const { hostname, ...args } = all
      const body: ShowRequest = { question, ...(typeof hostname === 'string' ? { hostname } : {}), args }
      return { path: '/v1/show', body }
    },
  }
}

/** The commands of the node are loaded when one is typed: they need the YAML library. */
const node = (name: keyof typeof import('./agent-config.ts')) =>
  async function run(args: QueryArguments, context: Context): Promise<number> {
    const commands = await import('./agent-config.ts')
    return commands[name](args, context)
  }

const setting = (name: keyof typeof import('./agent-settings.ts')) =>
  async function run(args: QueryArguments, context: Context): Promise<number> {
    const commands = await import('./agent-settings.ts')
    return commands[name](args, context)
  }

const nodeCommands: readonly Command[] = [
  {
    usage: 'config add server <server>... [port <1025-65535>] [vrf <vrf>] [token <token>]',
    shown: [
      'config add server <s1> <s2> <s3> [vrf <vrf>]',
      'config add server <ip> [port <1025-65535>] [vrf <vrf>]',
      'config add server <server>... token <token>',
    ],
    summary: "Tell this node's agent which telemetry servers to report to",
    values: {
      server: { about: 'IPv4 addresses: one, or the three of a cluster' },
      vrf: { about: 'up to 15 characters; default if left out' },
      token: { about: 'an enrolment token, where the servers want one of new hosts' },
    },
    examples: ['netq config add server 10.0.0.5 10.0.0.6 10.0.0.7'],
    where: 'node',
    run: node('addServers'),
  },
  {
    usage: 'config show server [json]',
    summary: "The servers of this node's agent, and how it gets on with each",
    where: 'node',
    run: node('showServers'),
  },
  {
    usage: 'config del server',
    summary: "Set this node's agent back to a server on this node",
    where: 'node',
    run: node('deleteServers'),
  },
  {
    usage: 'config (start|stop|status|restart) agent',
    summary: "Start or stop this node's agent, or say how it is",
    where: 'node',
    run: node('controlAgent'),
  },
  {
    usage: 'config (add|del) [agent] stats',
    shown: ['config (add|del) agent stats', 'config (add|del) stats'],
    summary: "Turn the statistics of this node's interfaces on or off",
    where: 'node',
    run: setting('setStats'),
  },
  {
    usage: 'config show agent [json]',
    summary: "All that this node's agent is told",
    where: 'node',
    run: setting('showSettings'),
  },
  {
    usage: 'config show agent stats [json]',
    summary: "Whether this node's agent collects interface statistics",
    where: 'node',
    run: setting('showStats'),
  },
  {
    usage: 'config add agent loglevel [debug|info|warning|error]',
    summary: "From which level on this node's agent logs; info if none is said",
    where: 'node',
    run: setting('setLogLevel'),
  },
  {
    usage: 'config del agent loglevel',
    summary: "Have this node's agent log as it does by default",
    where: 'node',
    run: setting('setLogLevel'),
  },
  {
    usage: 'config show agent loglevel [json]',
    summary: "From which level on this node's agent logs",
    where: 'node',
    run: setting('showLogLevel'),
  },
]

const shellCommands: readonly Command[] = [
  {
    usage: `[<hostname>] ${builtinQueries.query.usage.replace('[json|csv]', 'parquet <file>')}`,
    summary: 'Write the answer to a query as a file of Parquet, for pandas, DuckDB and the like',
    values: { file: { about: 'a path; an earlier file of Parquet there is replaced' } },
    where: 'here',
    async run(args, context) {
      const { writeParquet } = await import('./parquet.ts')
      return writeParquet(args, context)
    },
  },
  {
    usage: 'resolve [vrf <vrf>|vlan <1-4096>] [around <text-time>]',
    summary: 'Write behind each address in a text whose it is: ip route | netq resolve',
    where: 'here',
    async run(args, context) {
      const { resolve } = await import('./resolve.ts')
      return resolve(args, context)
    },
  },
  {
    usage: 'completion (bash|zsh)',
    summary: 'The completion for a shell: source <(netq completion bash)',
    where: 'here',
    async run(args, { io }) {
      await io.out(args.zsh ? scripts.zsh : scripts.bash)
      return EXIT.success
    },
  },
]

const helpCommands: readonly Command[] = [
  {
    usage: 'help [<keywords>...]',
    summary: 'The commands that have these words, or else those that are for them',
    values: { keywords: { about: 'words, or parts of them: netq help notifier add' } },
    where: 'here',
    run: help,
  },
  { usage: 'help list', summary: 'Every command', where: 'here', run: helpList },
  { usage: 'help verbose', summary: 'Every command, and what it does', where: 'here', run: helpVerbose },
  { usage: exampleUsage, summary: 'What to type for a task, step by step', where: 'here', run: example },
]
