import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, it } from 'vitest'

const source = join(import.meta.dirname, '../../../../src/platform/native/seccomp.ts')

it('a sandboxed process cannot open files, spawn, signal or connect, but can use open descriptors', () => {
  const program = `
    import { execFileSync } from 'node:child_process'
    import { readFileSync, writeFileSync } from 'node:fs'
    import { connect } from 'node:net'
    import { applySeccompSandbox } from '${source}'
    const exit = await applySeccompSandbox(10, 2 ** 30)
    const attempt = (action) => { try { action(); return 'done' } catch (error) { return error.code } }
    const results = [
      attempt(() => readFileSync('/etc/passwd')),
      attempt(() => writeFileSync('/tmp/netq-confined', '')),
      attempt(() => execFileSync('/bin/true')),
      attempt(() => process.kill(process.ppid, 0)),
      await new Promise((resolve) =>
        connect(22, '127.0.0.1').on('connect', () => resolve('done')).on('error', ({ code }) => resolve(code))),
    ]
    writeFileSync(1, results.join())
    exit()`
  const out = execFileSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' })
  expect(out).toBe('EPERM,EPERM,EPERM,EPERM,EPERM')
})
