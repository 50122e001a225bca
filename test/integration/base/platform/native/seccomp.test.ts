import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { constants } from 'node:os'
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

it('a thread that first runs inside the sandbox can register with the kernel', () => {
  // Invalid arguments show that a call reaches the kernel, and leave this thread's registration as it is.
  const program = `
    import { writeFileSync } from 'node:fs'
    import { loadKoffi, loadLibc } from '${join(source, '../ffi.ts')}'
    import { applySeccompSandbox } from '${source}'
    const ffi = await loadKoffi()
    const syscall = (await loadLibc()).func('syscall', 'long', ['long', 'long', 'long', 'long', 'long'])
    const [setRobustList, rseq] = { x64: [273, 334], arm64: [99, 293] }[process.arch]
    const exit = await applySeccompSandbox(10, 2 ** 30)
    const errors = [setRobustList, rseq].map((number) => (syscall(number, 0, 0, 0, 0), ffi.errno()))
    writeFileSync(1, JSON.stringify(errors))
    exit()`
  const out = execFileSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' })
  expect(JSON.parse(out)).toEqual([constants.errno.EINVAL, constants.errno.EINVAL])
})
