import { spawn } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'

const checkout = resolve(import.meta.dirname, '../../..')

export interface Ended {
  readonly status: number | null
  readonly out: string
  readonly err: string
}

/** A checkout in a temporary folder with the real bin/netq, and the bundle of the checkout that is tested. */
export class Program {
  readonly folder: string
  /** Root folder of the server or node that the command works on. */
  readonly root: string

  private constructor(folder: string) {
    this.folder = folder
    this.root = join(folder, 'root')
  }

  static make(): Program {
    const program = new Program(mkdtempSync(join(tmpdir(), 'cli-')))
    for (const folder of ['bin', 'dist']) mkdirSync(join(program.folder, folder))
    for (const file of ['bin/netq', 'dist/netq.cjs'])
      copyFileSync(join(checkout, file), join(program.folder, file))
    symlinkSync(join(checkout, 'node_modules'), join(program.folder, 'node_modules'))
    program.clear()
    return program
  }

  /** Begins again with an empty root folder. What Node has compiled of the command stays. */
  clear(): void {
    rmSync(this.root, { recursive: true, force: true })
    mkdirSync(this.root)
  }

  /**
   * Runs `netq` to its end. `env` is added to an environment that names this root and no demo.
   * @param input what it reads on its standard input
   */
  run(words: readonly string[], env: Record<string, string> = {}, input = ''): Promise<Ended> {
    return new Promise((resolve, reject) => {
      const child = spawn(join(this.folder, 'bin/netq'), words, {
        env: { ...process.env, NETQ_ROOT: this.root, NETQ_DEMO: '', ...env },
        stdio: 'pipe',
      })
      // A program that ends before it reads its input closes the pipe: a write then fails with EPIPE.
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

  /** Writes a file below the folder and returns its path. */
  write(path: string, text: string): string {
    const full = join(this.folder, path)
    mkdirSync(dirname(full), { recursive: true })
    writeFileSync(full, text)
    return full
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true })
  }
}
