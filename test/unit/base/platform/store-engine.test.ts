import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { findEngineProgram } from '../../../../src/base/platform/store-engine.ts'

it.each([
  [['redis-server', 'valkey-server'], 'redis-check-aof'],
  [['valkey-server', 'redis-check-aof'], 'valkey-check-aof'],
  [[], 'redis-check-aof'],
])('with %j on the PATH, the checker is %s', (installed, checker) => {
  const folder = mkdtempSync(join(tmpdir(), 'engine-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  for (const name of installed) writeFileSync(join(folder, name), '', { mode: 0o755 })
  expect(findEngineProgram('check-aof', { PATH: folder })).toBe(checker)
})
