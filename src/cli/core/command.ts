import { compileUsage, type UsageGrammar } from '../../grammar/grammar.ts'
import { findValueHelp, type ValueHelp } from '../../grammar/values.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { CommandIo } from './io.ts'
import type { CliTargets } from './targets.ts'

/** What a daemon is asked: the path and the JSON body of a POST. */
interface DaemonRequest {
  readonly path: string
  readonly body?: object
}

/** What a command that runs in the CLI itself is given. */
export interface CommandContext {
  readonly io: CommandIo
  readonly targets: CliTargets
  /** The place that `--on` named. */
  readonly on?: string
  /** Of the console: by it cts-auth knows who asks. */
  readonly session?: string
  readonly commands: readonly CliCommand[]
}

interface CommandHelp {
  /** Usage without `netq`; see grammar.ts. */
  readonly usage: string
  /**
   * What the help shows instead of `usage`, where values are read loosely so as to be refused with a better
   * sentence.
   */
  readonly displayUsage?: readonly string[]
  readonly summary: string
  /** What its values are, where that does not follow from their names (values.ts). */
  readonly values?: Readonly<Record<string, ValueHelp>>
  /** Lines as an operator would type them, with `netq`. */
  readonly examples?: readonly string[]
}

/** One command: a line of grammar, and who answers it. */
export type CliCommand = CommandHelp &
  (
    | {
        readonly handledBy: 'netqd' | 'cts-auth'
        /**
         * A command that changes something is never asked of a second server when the first does not answer.
         */
        readonly mutates?: true
        /**
         * Without `yes` the daemon only says what it would do; the operator is asked, and it is asked again
         * with it.
         */
        readonly needsConfirmation?: true
        /** It reads a file of who types it: in the console that would be one of the server's. */
        readonly readsFile?: true
        /** How long a daemon may take to begin its answer, in milliseconds; else as long as any. */
        readonly timeoutMs?: number
        /**
         * What it prints, and its exit status, where no daemon answers; else that is an error of the command
         * (1).
         */
        onUnreachable?(
          reason: string,
          args: QueryArguments,
        ): { readonly text: string; readonly status: number }
        request(args: QueryArguments): DaemonRequest
        /** The question that it asks: which names its arguments may be is asked by it. */
        readonly queryName?: string
      }
    | {
        /** `node`: it changes or reads the files of this node; `here`: it needs nothing but the grammar. */
        readonly handledBy: 'node' | 'here'
        /** Resolves to the exit status. Rejects with a sentence. */
        run(args: QueryArguments, context: CommandContext): Promise<number>
      }
  )

/** A question or a command for cts-auth, without what each of them takes: `json`. */
export type AdminCommandSpec = Omit<Extract<CliCommand, { request: unknown }>, 'handledBy' | 'queryName'>

export function toAdminCommand(spec: AdminCommandSpec): CliCommand {
  const { usage, displayUsage } = spec
  return {
    ...spec,
    usage: `${usage} [json]`,
    ...(displayUsage ? { displayUsage: displayUsage.map((line) => `${line} [json]`) } : {}),
    handledBy: 'cts-auth',
    request(args) {
      const { path, body = {} } = spec.request(args)
      return { path, body: args.json ? { ...body, json: true } : body }
    },
  }
}

const grammarCache = new WeakMap<CliCommand, UsageGrammar>()

export function getGrammar(command: CliCommand): UsageGrammar {
  const grammar = grammarCache.get(command) ?? compileUsage(command.usage)
  grammarCache.set(command, grammar)
  return grammar
}

/** The lines that the help shows for a command, with `netq`. */
export function formatUsageLines(command: CliCommand): string[] {
  return (command.displayUsage ?? [command.usage]).map((line) => `netq ${line}`)
}

/** What is known of a value of a command's line, for help and completion. */
export function getValueHelp(command: CliCommand, name: string): ValueHelp | undefined {
  return command.values?.[name] ?? findValueHelp(name)
}

const HOSTNAME_PREFIX = '[<hostname>] '

/**
 * Whether the words (typed in full) may be this command or the beginning of it, by the plain words that its
 * line begins with. Parsing every line would take longer than all else that the command line does at its
 * start.
 */
export function mayMatchCommand(command: CliCommand, words: readonly string[]): boolean {
  return (
    matchesLeadingKeywords(command, words) ||
    (command.usage.startsWith(HOSTNAME_PREFIX) && matchesLeadingKeywords(command, words.slice(1)))
  )
}

/** The same of words that do not begin with the name of a host. */
function matchesLeadingKeywords({ usage }: CliCommand, words: readonly string[]): boolean {
  const tokens = (usage.startsWith(HOSTNAME_PREFIX) ? usage.slice(HOSTNAME_PREFIX.length) : usage).split(' ')
  const firstSpecial = tokens.findIndex((token) => /[[(<|]/.test(token))
  const keywords = firstSpecial < 0 ? tokens : tokens.slice(0, firstSpecial)
  return keywords.every((word, index) => (words[index] ?? word) === word)
}

/**
 * Whether these words are a command's own, or its beginning: no value is read where the last of them stands.
 */
export type CommandPrefixTest = (words: readonly string[]) => boolean

export function createPrefixTest(commands: readonly CliCommand[]): CommandPrefixTest {
  return (words) => {
    const text = words.join(' ')
    return commands.some(
      (command) => matchesLeadingKeywords(command, words) && getGrammar(command).prefixes.includes(text),
    )
  }
}
