import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

const MODULE = join(import.meta.dirname, '../../../../lab/util/wait-signal.ts')
const SCRIPT = `
  const { waitForStopSignal } = await import('${MODULE}')
  const interrupted = waitForStopSignal()
  process.stdout.write('Running.')
  await interrupted
  process.stdout.write('Stopping.')
  process.stderr.write('A warning.')
  // Stands in for the cleanup.
  await new Promise(setImmediate)
  process.exit(130)`

test('a program can clean up after its output has closed, as with Ctrl-C in `demo | tee`', async () => {
  const child = spawn(process.execPath, ['--input-type=module', '-e', SCRIPT])
  onTestFinished(() => void child.kill('SIGKILL'))
  await once(child.stdout, 'data')
  await Promise.all([child.stdout, child.stderr].map((stream) => once(stream.destroy(), 'close')))
  child.kill('SIGINT')
  expect(await once(child, 'exit')).toEqual([130, null])
})
