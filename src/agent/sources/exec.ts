import { errorMessage } from '../../base/platform/log.ts'
import { findExecutable, type SpawnedProcess, spawnProcess } from '../../base/platform/native/spawn.ts'
import {
  type ExecCommand,
  formatExecCommand,
  type SourceSubject,
} from '../../tables/core/source-definitions.ts'
import { createSetPerNode, LOCAL_NODE, type NodeAccess } from './node-access.ts'

/** Result of reading a source once. */
export type SourceReadResult =
  /** `gap` explains a part that could not be read. The rest is used, and the table counts as unreadable. */
  | { readonly kind: 'output'; readonly text: string; readonly gap?: string }
  /** The program is not installed. A script reports a missing program with exit status 127. */
  | { readonly kind: 'absent'; readonly unseen?: SourceSubject }
  /** There is nothing to read, so the program was not started, and may not be installed. */
  | { readonly kind: 'output'; readonly text: ''; readonly gap?: never; readonly wasSkipped: true }
  | { readonly kind: 'failed'; readonly message: string }

/** Far above the output of the largest tables. Protects the node's memory from a broken program. */
export const MAX_OUTPUT_BYTES = 128 << 20
/** Limit for streamed output: about eight million routes. */
const MAX_STREAMED_BYTES = 2 ** 31
const MAX_STDERR_CHARS = 4096
const EXIT_NOT_FOUND = 127
const KILL_WAIT_MS = 2000
/** Commands that were killed but have not exited, e.g. because they are blocked on a sensor bus. */
const getStuckCommands = createSetPerNode()

/** Consumes output as a stream. If a method throws, the program is killed. */
export interface CommandOutputSink {
  write(bytes: Buffer): void
  /** Called only if the program succeeded. */
  end(): void
}

/** Appends the system directories, because a service's PATH may lack sbin. */
const getCommandPath = (): string => `${process.env.PATH ?? ''}:/usr/sbin:/usr/bin:/sbin:/bin`

/** Sets the C locale for the parsers. */
export function commandEnvironment(): NodeJS.ProcessEnv {
  return { ...process.env, LC_ALL: 'C', PATH: getCommandPath() }
}

/** Returns the path of the program that `execCommand` would run, or undefined if it is not installed. */
export function findCommand(program: string): string | undefined {
  return findExecutable(program, { PATH: getCommandPath() })
}

/**
 * Runs a command and returns its stdout. Never rejects. On timeout or abort, kills the whole process group
 * and returns a failure.
 * @param sink receives the output instead; the timeout then restarts with each chunk
 */
export async function execCommand(
  command: ExecCommand,
  timeoutMs: number,
  signal: AbortSignal,
  sink?: CommandOutputSink,
  node: NodeAccess = LOCAL_NODE,
): Promise<SourceReadResult> {
  const stuckCommands = getStuckCommands(node)
  if (stuckCommands.has(command.argv.join(' ')))
    return toFailure(command, 'was killed but is stuck in the kernel')
  try {
    const child = await spawnProcess(command.argv, commandEnvironment(), node.enter)
    return child
      ? await collectResult(child, command, timeoutMs, signal, sink, stuckCommands)
      : { kind: 'absent' }
  } catch (error) {
    return toFailure(command, `could not be started: ${errorMessage(error)}`)
  }
}

function toFailure(command: ExecCommand, problem: string): SourceReadResult {
  return { kind: 'failed', message: `${formatExecCommand(command)} ${problem}` }
}

async function collectResult(
  { pid, stdout, stderr, exited }: SpawnedProcess,
  command: ExecCommand,
  timeoutMs: number,
  signal: AbortSignal,
  sink: CommandOutputSink | undefined,
  stuckCommands: Set<string>,
): Promise<SourceReadResult> {
  const output: Buffer[] = []
  let bytes = 0
  let stderrText = ''
  let killReason: string | undefined
  let sinkError: string | undefined
  const abandoned = Promise.withResolvers<undefined>()
  let killTimer: NodeJS.Timeout | undefined
  const kill = (reason: string) => {
    killReason ??= reason
    killGroup(pid)
    killTimer ??= setTimeout(() => {
      // A descendant in another session could hold the pipes open forever.
      for (const pipe of [stdout, stderr]) pipe.destroy()
      stuckCommands.add(command.argv.join(' '))
      const clearStuck = () => stuckCommands.delete(command.argv.join(' '))
      exited.then(clearStuck, clearStuck)
      abandoned.resolve(undefined)
    }, KILL_WAIT_MS)
  }
  const abort = () => kill('was stopped')
  const timer = setTimeout(() => kill(`timed out after ${timeoutMs / 1000} s and was killed`), timeoutMs)
  signal.addEventListener('abort', abort)
  const feedSink = (write: () => void) => {
    if (sinkError !== undefined) return
    try {
      write()
    } catch (error) {
      sinkError = errorMessage(error)
      kill('was killed')
    }
  }
  const maxBytes = sink ? MAX_STREAMED_BYTES : MAX_OUTPUT_BYTES
  stdout.on('data', (chunk: Buffer) => {
    bytes += chunk.length
    if (bytes > maxBytes) kill(`exceeded the output limit of ${maxBytes / 2 ** 20} MB and was killed`)
    else if (sink) {
      timer.refresh()
      feedSink(() => sink.write(chunk))
    } else output.push(chunk)
  })
  stderr.setEncoding('utf8').on('data', (text: string) => {
    if (stderrText.length < MAX_STDERR_CHARS) stderrText += text
  })
  if (signal.aborted) abort()
  const { status, killedBy } = (await Promise.race([exited, abandoned.promise])) ?? {}
  clearTimeout(killTimer)
  clearTimeout(timer)
  signal.removeEventListener('abort', abort)
  const succeeded = killReason === undefined && killedBy === undefined && status === 0
  if (succeeded && sink) feedSink(() => sink.end())
  if (sinkError !== undefined) return { kind: 'failed', message: sinkError }
  if (succeeded) return { kind: 'output', text: Buffer.concat(output).toString() }
  if (killReason === undefined && status === EXIT_NOT_FOUND && command.scriptName !== undefined)
    return { kind: 'absent' }
  const hasExited = killReason === undefined && killedBy === undefined
  const text = hasExited ? command.toEmptyOutput?.(Buffer.concat(output).toString(), stderrText) : undefined
  if (text !== undefined) return { kind: 'output', text }
  // Strip the timestamp that lldpcli prints, so that repeated errors are recognized as identical.
  const [firstLine = ''] = stderrText.trim().split('\n')
  const detail = firstLine.replace(/^\d{4}-\d\d-\d\dT\S+\s+/, '')
  const failure = killReason ?? (killedBy ? `was terminated by ${killedBy}` : `exited with status ${status}`)
  return toFailure(command, detail ? `${failure}: ${detail}` : failure)
}

function killGroup(leader: number): void {
  try {
    process.kill(-leader, 'SIGKILL')
  } catch {
    // Already exited.
  }
}
