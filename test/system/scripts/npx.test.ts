import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'

it("npx netq runs the checkout's CLI without a registry", () => {
  const cache = mkdtempSync(join(tmpdir(), 'npx-'))
  onTestFinished(() => rmSync(cache, { recursive: true }))
  const { stdout, stderr } = spawnSync('npx', ['--offline', `--cache=${cache}`, '--', 'netq', '--version'], {
    cwd: join(import.meta.dirname, '../../..'),
    encoding: 'utf8',
  })
  expect(stdout, stderr).toMatch(/^netq \d+\.\d+\.\d+/)
})
