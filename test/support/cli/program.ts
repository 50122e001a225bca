import { spawn } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'

const checkout = resolve(import.meta.dirname, '../../..')

export interface CliResult {
  readonly status: number | null
  readonly out: string
  readonly err: string
}

/** A temporary checkout with the real bin/netq and the CLI bundle under test. */
export class TestCheckout {
  readonly directory: string
  /** Root directory of the server or node that commands act on. */
  readonly root: string

  private constructor(directory: string) {
    this.directory = directory
    this.root = join(directory, 'root')
  }

  static create(): TestCheckout {
    const created = new TestCheckout(mkdtempSync(join(tmpdir(), 'cli-')))
    for (const directory of ['bin', 'dist']) mkdirSync(join(created.directory, directory))
    for (const file of ['bin/netq', 'dist/netq.cjs'])
      copyFileSync(join(checkout, file), join(created.directory, file))
    symlinkSync(join(checkout, 'node_modules'), join(created.directory, 'node_modules'))
    created.clear()
    return created
  }

  /** Empties the root directory, but keeps Node's compile cache. */
  clear(): void {
    rmSync(this.root, { recursive: true, force: true })
    mkdirSync(this.root)
  }

  /**
   * Runs `netq` to completion. `env` extends an environment that selects this root and no demo.
   * @param input its standard input
   */
  run(words: readonly string[], env: Record<string, string> = {}, input = ''): Promise<CliResult> {
    return new Promise((resolve, reject) => {
      const child = spawn(join(this.directory, 'bin/netq'), words, {
        env: { ...process.env, NETQ_ROOT: this.root, NETQ_DEMO: '', ...env },
        stdio: 'pipe',
      })
      // Ignore EPIPE from a command that exits without reading its input.
      child.stdin.on('error', () => {}).end(input)
      let out = ''
      let err = ''
      child.stdout.setEncoding('utf8').on('data', (text) => {
        out += text
      })
      child.stderr.setEncoding('utf8').on('data', (text) => {
        err += text
      })
      child.on('error', reject)
      child.on('close', (status) => resolve({ status, out, err }))
    })
  }

  /** Writes a file below the checkout and returns its path. */
  write(path: string, text: string): string {
    const full = join(this.directory, path)
    mkdirSync(dirname(full), { recursive: true })
    writeFileSync(full, text)
    return full
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true })
  }
}
