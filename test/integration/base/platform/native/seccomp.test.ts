import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { createTempDir } from '../../../../support/agent/helpers.ts'

const source = join(import.meta.dirname, '../../../../../src/base/platform/native/seccomp.ts')

it('a sandboxed process cannot open files, spawn, signal or connect, but can use open descriptors', async () => {
  const target = join(createTempDir(), 'file')
  const server = createServer().listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const program = `
    import { execFileSync } from 'node:child_process'
    import { readFileSync, writeFileSync } from 'node:fs'
    import { connect } from 'node:net'
    import { applySeccompSandbox } from '${source}'
    const exit = await applySeccompSandbox(10, 2 ** 30)
    const attempt = (action) => { try { action(); return 'done' } catch (error) { return error.code } }
    const results = [
      attempt(() => readFileSync('${source}')),
      attempt(() => writeFileSync('${target}', '')),
      attempt(() => execFileSync('/bin/true')),
      attempt(() => process.kill(process.ppid, 0)),
      await new Promise((resolve) =>
        connect(${port}, '127.0.0.1').on('connect', () => resolve('done')).on('error', ({ code }) => resolve(code))),
    ]
    writeFileSync(1, results.join())
    exit()`
  const out = execFileSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' })
  expect(out).toBe('EPERM,EPERM,EPERM,EPERM,EPERM')
})
