import { spawn } from 'node:child_process'
import { resolve } from 'node:path'
import { expect, it } from 'vitest'

const root = resolve(import.meta.dirname, '../../..')

it("delivers a forwarded signal once and returns the child's exit status", async () => {
  const program = `let count = 0
    process.on('SIGTERM', () => {
      count++
      setTimeout(() => { console.log('signals: ' + count); process.exit(7) }, 300)
    })
    setInterval(() => {}, 1000)
    console.log('ready')`
  const starter = `import { runWithNode24 } from ${JSON.stringify(`${root}/scripts/child.mjs`)}
    process.exitCode = await runWithNode24(${JSON.stringify(root)}, ['--eval', ${JSON.stringify(program)}])`
  // `timeout` and CI runners start a process group and signal all of it.
  const child = spawn(process.execPath, ['--input-type=module', '--eval', starter], {
    detached: true,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  let output = ''
  child.stdout.on('data', (data) => {
    output += data
  })
  const ended = new Promise((end) => child.on('close', end))
  await expect.poll(() => output).toContain('ready')
  process.kill(-(child.pid ?? 0), 'SIGTERM')
  child.kill('SIGTERM')
  expect(await ended).toBe(7)
  expect(output).toContain('signals: 1\n')
})
