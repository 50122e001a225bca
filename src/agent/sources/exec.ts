import { errorMessage } from '../../platform/log.ts'
import { type SpawnedProcess, spawnProcess } from '../../platform/native/spawn.ts'
import { commandLine, isScript, socketIn } from '../../tables/core/script.ts'

/** What became of one run of a program. */
export type SourceResult =
  | { readonly kind: 'output'; readonly text: string }
  /**
   * The program is not installed; of a script: what it is about is not (exit status 127, as a shell says it).
   */
  | { readonly kind: 'absent' }
  | { readonly kind: 'failed'; readonly message: string }

/**
 * Far above what the largest tables print; what prints more is broken, and must not take the node's memory.
 */
export const MAX_OUTPUT_BYTES = 128 << 20
/** The same where the output is taken piece by piece: some eight million routes. */
const MAX_STREAMED_BYTES = 2 ** 31
const MAX_STDERR_CHARS = 4096
const EXIT_NOT_FOUND = 127
/** So long a program that was killed is waited for, in milliseconds. */
const KILL_WAIT_MS = 2000
/** Those that were killed and are still there, as one is that waits for a bus of sensors. */
const stuckCommands = new Set<string>()

/** Takes an output piece by piece instead of having it whole. What it throws ends the program. */
export interface OutputSink {
  write(bytes: Buffer): void
  /** The program has ended well. */
  end(): void
}

/**
 * Programs are run as an administrator would, in a language that the parsers know. Their folders are appended
 * because a service may be started with a path that lacks sbin.
 */
export function commandEnvironment(): NodeJS.ProcessEnv {
  return { ...process.env, LC_ALL: 'C', PATH: `${process.env.PATH ?? ''}:/usr/sbin:/usr/bin:/sbin:/bin` }
}

/**
 * Runs a program to its end and gives its standard output. Never rejects. When `timeoutMs` have passed or
 * `signal` is aborted, the program and whatever it started are killed, and the run has failed.
 * @param sink gets the output instead; the time counts from its last piece then
 */
export async function execCommand(
  argv: readonly string[],
  timeoutMs: number,
  signal: AbortSignal,
  sink?: OutputSink,
): Promise<SourceResult> {
  if (stuckCommands.has(argv.join(' ')))
    return { kind: 'failed', message: `${commandLine(argv)} was killed but is stuck in the kernel` }
  try {
    const child = await spawnProcess(argv, commandEnvironment())
    return child ? await collectResult(child, argv, timeoutMs, signal, sink) : { kind: 'absent' }
  } catch (error) {
    return { kind: 'failed', message: `${commandLine(argv)} could not be started: ${errorMessage(error)}` }
  }
}

async function collectResult(
  { pid, stdout, stderr, exited }: SpawnedProcess,
  argv: readonly string[],
  timeoutMs: number,
  signal: AbortSignal,
  sink: OutputSink | undefined,
): Promise<SourceResult> {
  const output: Buffer[] = []
  let bytes = 0
  let stderrText = ''
  let killReason: string | undefined
  /** What the sink had against the output. */
  let sinkError: string | undefined
  const abandoned = Promise.withResolvers<undefined>()
  let killTimer: NodeJS.Timeout | undefined
  const kill = (reason: string) => {
    killReason ??= reason
    killGroup(pid)
    killTimer ??= setTimeout(() => {
      // What it has started in a session of its own may hold them for ever.
      for (const pipe of [stdout, stderr]) pipe.destroy()
      stuckCommands.add(argv.join(' '))
      const clearStuck = () => stuckCommands.delete(argv.join(' '))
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
    if (bytes > maxBytes) kill(`printed more than ${maxBytes / 2 ** 20} MB and was killed`)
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
  if (killReason === undefined && status === EXIT_NOT_FOUND && isScript(argv)) return { kind: 'absent' }
  // lldpcli tells the time too: the same complaint would be another one at each reading.
  const firstErrorLine = stderrText
    .trim()
    .split('\n')[0]!
    .replace(/^\d{4}-\d\d-\d\dT\S+\s+/, '')
  const failure = killReason ?? (killedBy ? `was terminated by ${killedBy}` : `exited with status ${status}`)
  return {
    kind: 'failed',
    message: `${commandLine(argv)} ${failure}${firstErrorLine ? `: ${firstErrorLine}` : ''}`,
  }
}

/**
 * What is missing where an outcome is `absent`: the program, or what a script is about, by the name that it
 * was given.
 */
export const describeSource = (argv: readonly string[]) =>
  isScript(argv) ? argv[3]! : (socketIn(argv)?.name ?? argv[0] ?? '')

function killGroup(leader: number): void {
  try {
    process.kill(-leader, 'SIGKILL')
  } catch {
    // it ended by itself
  }
}
