import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

test('one demo holds the pid file, until it exits or is killed', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'pid-file-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const fakeDemo = join(directory, 'fake-demo.mjs')
  const pidFile = join(directory, 'state/demo.pid')
  writeFileSync(
    fakeDemo,
    `import { claimPidFile } from '${join(import.meta.dirname, '../../../../lab/demo/pid-file.ts')}'
    process.stdout.write(String(claimPidFile('${pidFile}') ?? 'claimed'))
    process.stdin.resume()`,
  )
  const start = async () => {
    const child = spawn(process.execPath, [fakeDemo])
    onTestFinished(() => void child.kill('SIGKILL'))
    return { child, result: String(await once(child.stdout, 'data')) }
  }

  const first = await start()
  const second = await start()
  expect([first.result, second.result]).toEqual(['claimed', String(first.child.pid)])
  second.child.stdin.end()
  await once(second.child, 'exit')
  first.child.kill('SIGKILL')
  await once(first.child, 'exit')
  expect(existsSync(pidFile)).toBe(true)

  const third = await start()
  expect(third.result).toBe('claimed')
  third.child.stdin.end()
  await once(third.child, 'exit')
  expect(existsSync(pidFile)).toBe(false)
})
