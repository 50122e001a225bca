import { compile, type Grammar } from '../../grammar/grammar.ts'
import { type Value, valueNamed } from '../../grammar/values.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { Io } from './io.ts'
import type { Places } from './targets.ts'

/** What a daemon is asked: the path and the JSON body of a POST. */
interface Request {
  readonly path: string
  readonly body?: object
}

/** What a command that runs in the CLI itself is given. */
export interface Context {
  readonly io: Io
  readonly places: Places
  /** The place that `--on` named. */
  readonly on?: string
  /** Of the console: by it cts-auth knows who asks. */
  readonly session?: string
  readonly commands: readonly Command[]
}

interface Line {
  /** Usage without `netq`; see grammar.ts. */
  readonly usage: string
  /**
   * What the help shows instead of `usage`, where values are read loosely so as to be refused with a better
   * sentence.
   */
  readonly shown?: readonly string[]
  readonly summary: string
  /** What its values are, where that does not follow from their names (values.ts). */
  readonly values?: Readonly<Record<string, Value>>
  /** Lines as an operator would type them, with `netq`. */
  readonly examples?: readonly string[]
}

/** One command: a line of grammar, and who answers it. */
export type Command = Line &
  (
    | {
        readonly where: 'netqd' | 'cts-auth'
        /**
         * A command that changes something is never asked of a second server when the first does not answer.
         */
        readonly changes?: true
        /**
         * Without `yes` the daemon only says what it would do; the operator is asked, and it is asked again
         * with it.
         */
        readonly confirms?: true
        /** It reads a file of who types it: in the console that would be one of the server's. */
        readonly readsFile?: true
        /** How long a daemon may take to begin its answer, in milliseconds; else as long as any. */
        readonly withinMs?: number
        /**
         * What it prints, and its exit status, where no daemon answers; else that is an error of the command
         * (1).
         */
        unanswered?(why: string, args: QueryArguments): { readonly text: string; readonly status: number }
        request(args: QueryArguments): Request
        /** The question that it asks: which names its arguments may be is asked by it. */
        readonly question?: string
      }
    | {
        /** `node`: it changes or reads the files of this node; `here`: it needs nothing but the grammar. */
        readonly where: 'node' | 'here'
        /** Resolves to the exit status. Rejects with a sentence. */
        run(args: QueryArguments, context: Context): Promise<number>
      }
  )

/** A question or a command for cts-auth, without what each of them takes: `json`. */
export type Administering = Omit<Extract<Command, { request: unknown }>, 'where' | 'question'>

export function ofCtsAuth(declared: Administering): Command {
  const { usage, shown } = declared
  return {
    ...declared,
    usage: `${usage} [json]`,
    ...(shown ? { shown: shown.map((line) => `${line} [json]`) } : {}),
    where: 'cts-auth',
    request(args) {
      const { path, body = {} } = declared.request(args)
      return { path, body: args.json ? { ...body, json: true } : body }
    },
  }
}

const compiled = new WeakMap<Command, Grammar>()

export function grammarOf(command: Command): Grammar {
  const known = compiled.get(command) ?? compile(command.usage)
  compiled.set(command, known)
  return known
}

/** The lines that the help shows for a command, with `netq`. */
export function usageLinesOf(command: Command): string[] {
  return (command.shown ?? [command.usage]).map((line) => `netq ${line}`)
}

/** What is known of a value of a command's line, for help and completion. */
export function valueIn(command: Command, name: string): Value | undefined {
  return command.values?.[name] ?? valueNamed(name)
}

const hostname = '[<hostname>] '

/**
 * Whether the words (typed in full) may be this command or the beginning of it, by the plain words that its
 * line begins with. Parsing every line would take longer than all else that the command line does at its
 * start.
 */
export function mayBe(command: Command, words: readonly string[]): boolean {
  return begins(command, words) || (command.usage.startsWith(hostname) && begins(command, words.slice(1)))
}

/** The same of words that do not begin with the name of a host. */
function begins({ usage }: Command, words: readonly string[]): boolean {
  const tokens = (usage.startsWith(hostname) ? usage.slice(hostname.length) : usage).split(' ')
  const special = tokens.findIndex((token) => /[[(<|]/.test(token))
  const plain = special < 0 ? tokens : tokens.slice(0, special)
  return plain.every((word, index) => (words[index] ?? word) === word)
}

/**
 * Whether these words are a command's own, or its beginning: no value is read where the last of them stands.
 */
export type IsTaken = (words: readonly string[]) => boolean

export function takenBy(commands: readonly Command[]): IsTaken {
  return (words) => {
    const text = words.join(' ')
    return commands.some((command) => begins(command, words) && grammarOf(command).beginnings.includes(text))
  }
}
