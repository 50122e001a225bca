import { execFile } from 'node:child_process'
import { run as netq } from '../../src/cli/main.ts'

/** What a command printed, and its exit status. */
export interface CommandOutput {
  readonly out: string
  readonly err: string
  readonly status: number
}

/** A command that has been started: what it comes to, and a way to end it before. */
export interface RunningCommand {
  /** Never rejects; what is ended early, or could not be started, has the status 1. */
  readonly done: Promise<CommandOutput>
  end(): void
}

/**
 * `netq` with these words in this process: the same from the words to the screen and the status. As a process
 * of its own it takes
 * 0.1 s of a core, and whoever waits for something on a screen asks every few milliseconds.
 */
export async function runNetqInProcess(
  args: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<CommandOutput> {
  const out: Buffer[] = []
  const err: Buffer[] = []
  const status = await netq(args, env, {
    out: async (text) => void out.push(Buffer.from(text)),
    err: async (text) => void err.push(Buffer.from(text)),
    confirm: async () => undefined,
  })
  return { out: Buffer.concat(out).toString(), err: Buffer.concat(err).toString(), status }
}

export function spawnCommand(argv: readonly string[], env: NodeJS.ProcessEnv): RunningCommand {
  const [command = '', ...rest] = argv
  let end = () => {}
  const done = new Promise<CommandOutput>((resolve) => {
    const child = execFile(command, rest, { env, maxBuffer: 2 ** 28 }, (error, out, err) => {
      resolve({ out, err, status: error ? Number(error.code) || 1 : 0 })
    })
    end = () => child.kill('SIGKILL')
  })
  return { done, end: () => end() }
}
