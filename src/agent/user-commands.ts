import type { UserCommand } from '../config/user-commands.ts'
import { readFileIfExists, replaceFile } from '../platform/files.ts'
import { errorMessage, type Log } from '../platform/log.ts'
import { execCommand } from './sources/exec.ts'

/** How long a command may run, in seconds; one that is due more often, only until it is due again. */
const LONGEST = 30

/** The mode of the file: a command may have a password in it. */
const OWN_ONLY = 0o600

/** How a command does; `since`: when the first of its runs that ended so did, seconds since the epoch. */
interface Result {
  readonly status: 'ok' | 'error'
  readonly since: number
}

interface Options {
  readonly commands: readonly UserCommand[]
  /** Says what runs and how it does, for operators and for the table of services. */
  readonly file: string
  readonly server: string
  readonly log: Log
}

/**
 * Runs an operator's commands, each once in its period and never twice at a time, as the agent's user and
 * with its restrictions. What they print is thrown away: whether they succeed is what is told.
 */
export class UserCommandRunner {
  private readonly options: Options
  private readonly results: Map<string, Result>
  private readonly ending = new AbortController()
  private readonly timers = new Map<string, NodeJS.Timeout>()
  private readonly running = new Set<Promise<void>>()

  constructor(options: Options) {
    this.options = options
    // Until a command has run again, what it did before the agent was restarted is what is known.
    this.results = resultsIn(options.file)
  }

  start(): void {
    this.write()
    for (const command of this.options.commands) this.begin(command)
  }

  /** Resolves when no command runs any more. */
  async stop(): Promise<void> {
    this.ending.abort()
    for (const timer of this.timers.values()) clearTimeout(timer)
    await Promise.all(this.running)
  }

  private begin(command: UserCommand): void {
    const next = () => this.begin(command)
    this.timers.set(nameOf(command), setTimeout(next, command.periodSeconds * 1000))
    const work = this.perform(command).finally(() => this.running.delete(work))
    this.running.add(work)
  }

  private async perform(command: UserCommand): Promise<void> {
    const name = nameOf(command)
    const timeoutMs = Math.min(LONGEST, command.periodSeconds - 1) * 1000
    const outcomeOf = (argv: readonly string[]) => execCommand(argv, timeoutMs, this.ending.signal)
    const isActive =
      command.always ||
      (await outcomeOf(['systemctl', 'is-active', '--quiet', command.service])).kind === 'output'
    const outcome = isActive
      ? await outcomeOf(['sh', '-c', `exec >/dev/null\n${command.command}`, name])
      : undefined
    if (this.ending.signal.aborted) return
    const before = this.results.get(name)
    const status = outcome?.kind === 'output' ? 'ok' : 'error'
    if (outcome === undefined) this.results.delete(name)
    else if (before?.status !== status)
      this.results.set(name, { status, since: Math.floor(Date.now() / 1000) })
    if (status === 'error' && outcome && before?.status !== status) {
      const why = outcome.kind === 'failed' ? outcome.message : 'a program that it needs is not installed'
      this.options.log.warning(`user command ${name} failed: ${why}`)
    }
    this.write()
  }

  private write(): void {
    const { commands, file, server, log } = this.options
    const all = commands.map((command) => ({
      service: command.service,
      key: command.key,
      always: command.always,
      period: command.periodSeconds,
      command: command.command,
      ...this.results.get(nameOf(command)),
    }))
    try {
      replaceFile(file, `${JSON.stringify({ commands: all, backend: { server } })}\n`, OWN_ONLY)
    } catch (error) {
      log.warning(`cannot write ${file}: ${errorMessage(error)}`)
    }
  }
}

const nameOf = ({ service, key }: Pick<UserCommand, 'service' | 'key'>) => `${service}:${key}`

function resultsIn(file: string): Map<string, Result> {
  try {
    const { commands } = JSON.parse(readFileIfExists(file) ?? '{"commands":[]}') as {
      commands: (UserCommand & Partial<Result>)[]
    }
    return new Map(
      commands.flatMap((one) =>
        one.status && one.since ? [[nameOf(one), { status: one.status, since: one.since }] as const] : [],
      ),
    )
  } catch {
    // A damaged file says nothing; it is rewritten.
    return new Map()
  }
}
