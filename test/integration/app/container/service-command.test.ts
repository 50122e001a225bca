import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { BUNDLE_DIR } from '../../../../src/base/platform/install-location.ts'

test('netq-service status ends silently if its reader has gone', async () => {
  const child = spawn(process.execPath, [join(BUNDLE_DIR, 'netq-container.js'), 'service', 'status'])
  child.stdout.destroy()
  const [errors, [status]] = await Promise.all([text(child.stderr), once(child, 'exit')])
  expect({ errors, status }).toEqual({ errors: '', status: 141 })
})
