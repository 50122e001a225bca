import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, it } from 'vitest'

const source = join(import.meta.dirname, '../../../src/platform/native/seccomp.ts')

it('a process that confines itself opens nothing, reaches no other process, and goes on with what it has', () => {
  const program = `
    import { execFileSync } from 'node:child_process'
    import { readFileSync, writeFileSync } from 'node:fs'
    import { connect } from 'node:net'
    import { confine } from '${source}'
    const end = await confine(10, 2 ** 30)
    const tried = (what) => { try { what(); return 'done' } catch (error) { return error.code } }
    const said = [
      tried(() => readFileSync('/etc/passwd')),
      tried(() => writeFileSync('/tmp/netq-confined', '')),
      tried(() => execFileSync('/bin/true')),
      tried(() => process.kill(process.ppid, 0)),
      await new Promise((resolve) =>
        connect(22, '127.0.0.1').on('connect', () => resolve('done')).on('error', ({ code }) => resolve(code))),
    ]
    writeFileSync(1, said.join())
    end()`
  const out = execFileSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' })
  expect(out).toBe('EPERM,EPERM,EPERM,EPERM,EPERM')
})
