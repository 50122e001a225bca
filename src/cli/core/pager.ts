import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { type CommandIo, createTerminalWriter, writeToStream } from './io.ts'

/**
 * Runs what shows something. What is too long for the terminal is shown by the pager, as git does it: less,
 * or what PAGER names; `PAGER=cat` is none. Notes of the answer come with it, or they would be scrolled away.
 */
export async function runWithPager(
  run: (io: CommandIo) => Promise<number>,
  io: CommandIo,
  env: NodeJS.ProcessEnv,
): Promise<number> {
  const { stdout, stderr } = process
  const command = choosePager(env)
  if (!stdout.isTTY || command === undefined) return run(io)
  const pager = new Pager(command, stdout.rows, env)
  const out = createTerminalWriter(stdout, (text) => pager.write(text))
  try {
    return await run({ ...io, out, ...(stderr.isTTY ? { err: out } : {}) })
  } finally {
    await pager.end()
  }
}

/**
 * Undefined: none is wanted. Root gets less whatever PAGER says, and less starts nothing for anybody: who may
 * do no more than `sudo netq` would have a shell otherwise.
 */
function choosePager({ PAGER: configured = 'less' }: NodeJS.ProcessEnv): string | undefined {
  if (['', 'cat'].includes(configured)) return undefined
  return process.getuid?.() === 0 ? 'less' : configured
}

/** Holds text back until it is more than a screen, and starts the program only then. */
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
    // The prompt needs a line.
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
      // There is no such program here: the terminal has it all.
      return
    }
    // Whoever has seen enough ends the pager, and the rest is read by nobody.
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

/** Ctrl-C is the pager's: without netq the shell would read the keys of the pager, too. */
const ignoreSignal = () => {}
