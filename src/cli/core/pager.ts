import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { type CommandIo, createTerminalWriter, writeToStream } from './io.ts'

/**
 * Runs a read-only command and pages output that exceeds the terminal height, as git does. The pager is
 * $PAGER or less; `PAGER=cat` disables it. Warnings are paged too, so that they do not scroll away.
 */
export async function runWithPager(
  run: (io: CommandIo) => Promise<number>,
  io: CommandIo,
  env: NodeJS.ProcessEnv,
): Promise<number> {
  const command = choosePager(env)
  if (!io.isTerminal || command === undefined) return run(io)
  const { stdout } = process
  const pager = new Pager(command, stdout.rows, env)
  const out = createTerminalWriter(stdout, (text) => pager.write(text))
  try {
    return await run({ ...io, out, ...(process.stderr.isTTY ? { err: out } : {}) })
  } finally {
    await pager.end()
  }
}

/**
 * Returns undefined if paging is disabled. Root always gets less, which runs with LESSSECURE: otherwise
 * permission to run `sudo netq` would grant a root shell.
 */
function choosePager({ PAGER: configured = 'less' }: NodeJS.ProcessEnv): string | undefined {
  if (['', 'cat'].includes(configured)) return undefined
  return process.getuid?.() === 0 ? 'less' : configured
}

/** Buffers output, and starts the pager only once the output exceeds one screen. */
class Pager {
  private readonly command: string
  private readonly rows: number
  private readonly env: NodeJS.ProcessEnv
  private buffered: string | undefined = ''
  private child: { readonly process: ChildProcess; readonly ended: Promise<unknown> } | undefined

  constructor(command: string, rows: number, env: NodeJS.ProcessEnv) {
    this.command = command
    this.rows = rows
    this.env = env
  }

  async write(text: string): Promise<void> {
    if (this.buffered === undefined) return this.forward(text)
    this.buffered += text
    // Leave one line for the shell prompt.
    if (this.buffered.split('\n').length <= this.rows) return
    await this.start()
    await this.flush()
  }

  async end(): Promise<void> {
    await this.flush()
    if (!this.child) return
    this.child.process.stdin!.end()
    await this.child.ended
    process.off('SIGINT', ignoreSignal)
  }

  private async flush(): Promise<void> {
    const { buffered = '' } = this
    this.buffered = undefined
    if (buffered !== '') await this.forward(buffered)
  }

  private async start(): Promise<void> {
    const { spawn } = await import('node:child_process')
    const [program = '', ...args] = this.command.split(' ')
    const child = spawn(program, args, {
      env: { LESS: 'FRX', ...this.env, LESSSECURE: '1' },
      stdio: ['pipe', 'inherit', 'inherit'],
    })
    try {
      await once(child, 'spawn')
    } catch {
      // The pager is not installed; write directly to the terminal.
      return
    }
    // Ignore EPIPE: the user may quit the pager before the output ends.
    child.stdin.on('error', () => {})
    this.child = { process: child, ended: once(child, 'close') }
    process.on('SIGINT', ignoreSignal)
  }

  private forward(text: string): Promise<void> {
    if (!this.child) return writeToStream(process.stdout, text)
    const { stdin } = this.child.process
    return new Promise((resolve) => stdin!.write(text, () => resolve()))
  }
}

/** The pager handles Ctrl-C. If netq exited, the shell would compete with the pager for keystrokes. */
const ignoreSignal = () => {}
