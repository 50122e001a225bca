import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { hangDirectory } from '../../../../support/hanging-share.ts'

const MODULE = join(import.meta.dirname, '../../../../../src/base/platform/daemon/shutdown-hooks.ts')
const directory = mkdtempSync(join(tmpdir(), 'stop-'))
afterAll(() => rmSync(directory, { recursive: true }))

test.each([
  ['with status 0', false, [0, null]],
  ['although a file call hangs', true, [null, 'SIGTERM']],
])('a daemon that is stopped ends %s', async (_, hangs, exit) => {
  if (hangs) hangDirectory(directory)
  const script = `
    import { readdir } from 'node:fs/promises'
    import { onStopSignal } from ${JSON.stringify(MODULE)}
    onStopSignal(async () => {})
    setInterval(() => {}, 60_000)
    void readdir(${JSON.stringify(directory)})
    process.kill(process.pid, 'SIGTERM')`
  const child = spawn(process.execPath, ['--input-type=module', '--eval', script], { stdio: 'ignore' })
  expect(await once(child, 'exit')).toEqual(exit)
})
