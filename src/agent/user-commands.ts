import type { UserCommand } from '../base/config/user-commands.ts'
import { readFileIfExists, replaceFile } from '../base/platform/files.ts'
import { errorMessage, type Logger } from '../base/platform/log.ts'
import { defineScriptSource, type ExecCommand } from '../tables/core/source-definitions.ts'
import { execCommand } from './sources/exec.ts'

/** A command with a shorter period is killed just before its next run. */
const MAX_RUN_SECONDS = 30

/** Commands may contain passwords. */
const OWNER_ONLY_MODE = 0o600

/** `since` is when the command entered this status, in seconds since the Unix epoch. */
interface CommandStatus {
  readonly status: 'ok' | 'error'
  readonly since: number
}

interface UserCommandRunnerOptions {
  readonly commands: readonly UserCommand[]
  /** Status file, read by operators and by the services table. */
  readonly file: string
  readonly server: string
  readonly log: Logger
}

/**
 * Runs operator-defined commands periodically, with the agent's user and restrictions. Runs of one command
 * never overlap. Output is discarded; only success or failure is reported.
 */
export class UserCommandRunner {
  private readonly options: UserCommandRunnerOptions
  private readonly results: Map<string, CommandStatus>
  private readonly abortController = new AbortController()
  private readonly timers = new Map<string, NodeJS.Timeout>()
  private readonly running = new Set<Promise<void>>()

  constructor(options: UserCommandRunnerOptions) {
    this.options = options
    // Report the results from before the restart until each command has run again.
    this.results = readPreviousResults(options.file)
  }

  start(): void {
    this.writeStatusFile()
    for (const command of this.options.commands) this.schedule(command)
  }

  /** Resolves when all commands have exited. */
  async stop(): Promise<void> {
    this.abortController.abort()
    for (const timer of this.timers.values()) clearTimeout(timer)
    await Promise.all(this.running)
  }

  private schedule(command: UserCommand): void {
    const next = () => this.schedule(command)
    this.timers.set(toCommandName(command), setTimeout(next, command.periodSeconds * 1000))
    const run = this.runCommand(command).finally(() => this.running.delete(run))
    this.running.add(run)
  }

  private async runCommand(command: UserCommand): Promise<void> {
    const name = toCommandName(command)
    const timeoutMs = Math.min(MAX_RUN_SECONDS, command.periodSeconds - 1) * 1000
    const exec = (source: ExecCommand) => execCommand(source, timeoutMs, this.abortController.signal)
    const isActive =
      command.always ||
      (await exec({ argv: ['systemctl', 'is-active', '--quiet', command.service] })).kind === 'output'
    const script = defineScriptSource(name, `exec >/dev/null\n${command.command}`)
    const result = isActive ? await exec(script) : undefined
    if (this.abortController.signal.aborted) return
    const previous = this.results.get(name)
    const status = result?.kind === 'output' ? 'ok' : 'error'
    if (result === undefined) this.results.delete(name)
    else if (previous?.status !== status) {
      this.results.set(name, { status, since: Math.floor(Date.now() / 1000) })
      const reason = result.kind === 'failed' ? result.message : 'a required program is not installed'
      if (status === 'error') this.options.log.warning(`user command ${name} failed: ${reason}`)
    }
    this.writeStatusFile()
  }

  private writeStatusFile(): void {
    const { commands, file, server, log } = this.options
    const entries = commands.map((command) => ({
      service: command.service,
      key: command.key,
      always: command.always,
      period: command.periodSeconds,
      command: command.command,
      ...this.results.get(toCommandName(command)),
    }))
    try {
      replaceFile(file, `${JSON.stringify({ commands: entries, backend: { server } })}\n`, OWNER_ONLY_MODE)
    } catch (error) {
      log.warning(`cannot write ${file}: ${errorMessage(error)}`)
    }
  }
}

const toCommandName = ({ service, key }: Pick<UserCommand, 'service' | 'key'>) => `${service}:${key}`

function readPreviousResults(file: string): Map<string, CommandStatus> {
  try {
    const entries: (UserCommand & CommandStatus)[] = JSON.parse(readFileIfExists(file) ?? '').commands
    const known = entries.filter(({ status, since }) => status && since)
    return new Map(known.map(({ status, since, ...command }) => [toCommandName(command), { status, since }]))
  } catch {
    // A missing or corrupt file is ignored and rewritten.
    return new Map()
  }
}
