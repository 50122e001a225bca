import { type ChildProcess, spawn } from 'node:child_process'

/**
 * Runs a command on a pseudo-terminal through `script`, capturing its output and accepting keystrokes. The
 * shell traps SIGINT so that it survives Ctrl-C, which dash would not do by itself.
 */
export class PseudoTerminal {
  /** All output so far, with `\n` line endings. */
  output = ''
  readonly exited: Promise<number | null>
  private readonly child: ChildProcess

  /** @param command a shell command line */
  constructor(command: string, env: NodeJS.ProcessEnv, size = { columns: 80, rows: 24 }) {
    const sized = `trap : INT; stty cols ${size.columns} rows ${size.rows}; ${command}`
    this.child = spawn('script', ['-qec', sized, '/dev/null'], {
      env: { NO_COLOR: '1', ...env, SHELL: '/bin/sh' },
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    this.child.stdout!.setEncoding('utf8').on('data', (text: string) => {
      this.output += text.replaceAll('\r\n', '\n')
    })
    this.exited = new Promise((resolve) => this.child.on('close', resolve))
  }

  type(text: string): void {
    this.child.stdin!.write(text)
  }
}
