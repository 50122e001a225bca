import { execFile } from 'node:child_process'
import { runCommandLine as netq } from '../../src/cli/main.ts'

export interface CommandOutput {
  readonly out: string
  readonly err: string
  readonly status: number
}

export interface RunningCommand {
  /** Never rejects. A command that was killed or could not start has status 1. */
  readonly done: Promise<CommandOutput>
  end(): void
}

/**
 * Runs `netq` in this process, with the same output and exit status. A child process costs 0.1 s of CPU, and
 * tests poll every few milliseconds.
 */
export async function runNetqInProcess(
  args: readonly string[],
  env: NodeJS.ProcessEnv,
  secrets?: readonly string[],
): Promise<CommandOutput> {
  const out: Buffer[] = []
  const err: Buffer[] = []
  const status = await netq(args, env, {
    out: async (text) => void out.push(Buffer.from(text)),
    err: async (text) => void err.push(Buffer.from(text)),
    confirm: async () => undefined,
    ...(secrets && { readSecrets: async () => [...secrets] }),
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
