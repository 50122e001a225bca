import type { AdminRoute } from '../../protocol/core/route.ts'
import { compileUsage, type UsageGrammar } from '../../protocol/grammar/grammar.ts'
import { findPlaceholderHelp, type PlaceholderHelp } from '../../protocol/grammar/placeholder-types.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { CommandIo } from './io.ts'
import { readSecretReferences, requireResolvedArguments, type SecretArguments } from './secret-arguments.ts'
import type { CliTargets } from './target-servers.ts'

/** The environment in which a command runs. */
export interface CommandContext {
  readonly io: CommandIo
  readonly targets: CliTargets
  /** The target selected with `--on`. */
  readonly on?: string
  /** The sites selected with `--site`, for a command that sends queries itself. */
  readonly site?: string
  /** Console session token, by which cts-auth identifies the user. */
  readonly session?: string
  /** The address of the console user's browser. */
  readonly clientAddress?: string
  readonly commands: readonly CliCommand[]
}

/** Runs a command within the CLI process, and resolves to its exit status. */
export type CommandHandler = (args: QueryArguments, context: CommandContext) => Promise<number>

interface CommandHelp {
  /** Usage line without `netq`; see protocol/grammar/grammar.ts for the notation. */
  readonly usage: string
  /** Shown in help instead of `usage`, for commands that parse loosely in order to give better errors. */
  readonly displayUsage?: readonly string[]
  readonly summary: string
  /** Help for values whose names are not described in protocol/grammar/placeholder-types.ts. */
  readonly values?: Readonly<Record<string, PlaceholderHelp | string>>
  /** Complete example command lines, including `netq`. */
  readonly examples?: readonly string[]
}

/** A CLI command: its usage line and help, and either a daemon request or a local handler. */
export type CliCommand = CommandHelp &
  (
    | {
        readonly handledBy: 'netqd' | 'cts-auth'
        /** A mutating command is never retried on another server. */
        readonly mutates?: boolean
        /** Without `yes`, the daemon only prints its plan. The CLI prompts and then sends `yes`. */
        readonly needsConfirmation?: boolean
        /** Without `yes`, the daemon stops at the fingerprints of new peers, if it meets any. */
        readonly confirmsFingerprints?: true
        /** Reads a file of the user. Not offered in the console, where it would read the server's files. */
        readonly readsFile?: true
        /** The optional part of `usage` that reads a file of the user. The console offers the rest. */
        readonly fileOption?: string
        /** Reads more arguments from a prompt or a file, before the request. The console never calls it. */
        readInput?(args: QueryArguments, io: CommandIo): Promise<QueryArguments>
        /** Overrides the default timeout for the first byte of the response. */
        readonly timeoutMs?: number
        /** Returns the output and exit status to use instead of an error if no daemon responds. */
        onUnreachable?(reason: string, args: QueryArguments): { text: string; status: number }
        /** Builds the path and JSON body of the POST request. */
        request(args: QueryArguments): { readonly path: string; readonly body?: object }
        /** Name of the netqd query, used to look up completions for its arguments. */
        readonly queryName?: string
      }
    | {
        /** `node` commands access the files of this node; `here` commands run within the CLI process. */
        readonly handledBy: 'node' | 'here'
        readonly run: CommandHandler
      }
  )

type DaemonCommand = Extract<CliCommand, { request: unknown }>

interface AdminCommandSpec
  extends Omit<DaemonCommand, 'usage' | 'handledBy' | 'queryName' | 'needsConfirmation' | 'request'> {
  readonly route: AdminRoute
  /** These arguments may be a file reference, and no other reference. */
  readonly secrets?: SecretArguments
  /** Builds the request body. Undefined properties are not sent, and `yes` and `json` are added. */
  body?(args: QueryArguments): object
}

/** Declares cts-auth commands by their usage lines, without the `json` option that they all share. */
export type AdminCommandSpecs = Readonly<Record<string, AdminCommandSpec>>

/** All but the `show` commands mutate by default. Those that accept `yes` ask for confirmation. */
export function toAdminCommands(specs: AdminCommandSpecs): CliCommand[] {
  return Object.entries(specs).map(([usage, { route, body, displayUsage, secrets, ...spec }]) => ({
    mutates: !/^(config ts )?show /.test(usage),
    ...spec,
    usage: `${usage} [json]`,
    ...(displayUsage && { displayUsage: displayUsage.map((line) => `${line} [json]`) }),
    handledBy: 'cts-auth',
    needsConfirmation: usage.includes('[yes') && !spec.confirmsFingerprints,
    ...(secrets && {
      async readInput(args: QueryArguments, io: CommandIo) {
        const input = await spec.readInput?.(args, io)
        return { ...input, ...readSecretReferences(secrets, { ...args, ...input }) }
      },
    }),
    request(args) {
      if (secrets) requireResolvedArguments(secrets, args)
      return { path: route.path, body: { yes: args.yes, ...body?.(args), json: args.json } }
    },
  }))
}

const grammarCache = new WeakMap<CliCommand, UsageGrammar>()

export function getCommandGrammar(command: CliCommand): UsageGrammar {
  const grammar = grammarCache.get(command) ?? compileUsage(command.usage)
  grammarCache.set(command, grammar)
  return grammar
}

/** Returns the usage lines shown in help, including `netq`. */
export function formatUsageLines(command: CliCommand): string[] {
  return (command.displayUsage ?? [command.usage]).map((line) => `netq ${line}`)
}

export function getValueHelp(command: CliCommand, name: string): PlaceholderHelp | undefined {
  const help = command.values?.[name] ?? findPlaceholderHelp(name)
  return typeof help === 'string' ? { description: help } : help
}

const HOSTNAME_PREFIX = '[<hostname>] '

/**
 * Cheap prefilter: checks the words against the leading keywords of the usage line. Compiling every usage
 * line would dominate the startup time of the CLI.
 */
export function mayMatchCommand(command: CliCommand, words: readonly string[], abbreviate = false): boolean {
  return (
    matchesLeadingKeywords(command, words, abbreviate) ||
    (command.usage.startsWith(HOSTNAME_PREFIX) && matchesLeadingKeywords(command, words.slice(1), abbreviate))
  )
}

const leadingKeywordCache = new WeakMap<CliCommand, readonly string[]>()

/** Returns the keywords before the first value, option or choice, without compiling the usage line. */
function getLeadingKeywords(command: CliCommand): readonly string[] {
  let keywords = leadingKeywordCache.get(command)
  if (!keywords) {
    const tokens = command.usage.split(' ').slice(command.usage.startsWith(HOSTNAME_PREFIX) ? 1 : 0)
    const end = tokens.findIndex((token) => /[[(<|]/.test(token))
    keywords = end < 0 ? tokens : tokens.slice(0, end)
    leadingKeywordCache.set(command, keywords)
  }
  return keywords
}

function matchesLeadingKeywords(command: CliCommand, words: readonly string[], abbreviate = false): boolean {
  return getLeadingKeywords(command).every((keyword, index) => {
    const word = words[index]
    return word === undefined || (abbreviate ? keyword.startsWith(word) : keyword === word)
  })
}

/** Tests whether the words are leading keywords of some command, so that the last cannot be a value. */
export type CommandPrefixTest = (words: readonly string[]) => boolean

export function createCommandPrefixTest(commands: readonly CliCommand[]): CommandPrefixTest {
  // Every candidate command asks about the same few words.
  const results = new Map<string, boolean>()
  return (words) => {
    const key = words.join('\0')
    const text = words.join(' ')
    const isPrefix =
      results.get(key) ??
      commands.some(
        (command) =>
          matchesLeadingKeywords(command, words) && getCommandGrammar(command).prefixes.includes(text),
      )
    results.set(key, isPrefix)
    return isPrefix
  }
}
