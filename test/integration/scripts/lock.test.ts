import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'

const module = resolve(import.meta.dirname, '../../../scripts/lock.mjs')
let folder = ''
const children: ChildProcess[] = []

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'lock-'))
})

afterEach(async () => {
  for (const child of children.splice(0)) {
    if (child.exitCode !== null || child.signalCode !== null) continue
    child.kill('SIGKILL')
    await new Promise((resolve) => child.on('exit', resolve))
  }
  rmSync(folder, { recursive: true, force: true })
})

/** Starts a process that holds the lock until its standard input closes. */
function startHolder(): { child: ChildProcess; output: () => string } {
  const body = `import { withLock } from ${JSON.stringify(module)}
    await withLock(${JSON.stringify(join(folder, 'd/lock'))}, async () => {
      console.log('has it')
      for await (const _ of process.stdin);
    })
    console.log('gave it back')`
  const child = spawn(process.execPath, ['--input-type=module', '--eval', body])
  children.push(child)
  let text = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (data) => {
      text += data
    })
  }
  return { child, output: () => text }
}

it('a second setup waits for the lock and names its holder', async () => {
  const first = startHolder()
  await expect.poll(first.output).toContain('has it')
  expect(readFileSync(join(folder, 'd/lock'), 'utf8')).toBe(String(first.child.pid))
  const second = startHolder()
  await expect.poll(second.output).toBe(`Waiting for process ${first.child.pid} to finish its setup\n`)
  first.child.stdin?.end()
  await expect.poll(second.output).toContain('has it')
  await expect.poll(first.output).toContain('gave it back')
})

it('a killed holder releases the lock', async () => {
  const first = startHolder()
  await expect.poll(first.output).toContain('has it')
  first.child.kill('SIGKILL')
  const second = startHolder()
  await expect.poll(second.output).toContain('has it')
})
