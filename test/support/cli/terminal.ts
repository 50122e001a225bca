import { type ChildProcess, spawn } from 'node:child_process'

/**
 * A command that runs on a terminal of its own, made by `script`: what it draws, and what is typed. Its shell
 * is always the same one, and lives on when Ctrl-C ends the command: bash does so by itself, dash (which
 * `script` takes without SHELL) does not.
 */
export class Terminal {
  /** Everything that was drawn, with `\n` for line ends. */
  shown = ''
  readonly ended: Promise<number | null>
  private readonly child: ChildProcess

  /** @param command for a shell */
  constructor(command: string, env: NodeJS.ProcessEnv, size = { columns: 80, rows: 24 }) {
    const sized = `trap : INT; stty cols ${size.columns} rows ${size.rows}; ${command}`
    this.child = spawn('script', ['-qec', sized, '/dev/null'], {
      env: { NO_COLOR: '1', ...env, SHELL: '/bin/sh' },
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    this.child.stdout!.setEncoding('utf8').on('data', (text: string) => {
      this.shown += text.replaceAll('\r\n', '\n')
    })
    this.ended = new Promise((resolve) => this.child.on('close', resolve))
  }

  type(text: string): void {
    this.child.stdin!.write(text)
  }
}
