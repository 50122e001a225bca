import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'

const program = join(import.meta.dirname, '../../../dist/netq.cjs')

/** Every library would slow down the startup of all commands, and a single file can be copied anywhere. */
it('the CLI bundle requires only Node built-ins', () => {
  const text = readFileSync(program, 'utf8')
  const used = [...text.matchAll(/require\("([^"]+)"\)/g)].map(([, name]) => name!)
  expect(text).not.toContain('modelcontextprotocol')
  expect(used.length).toBeGreaterThan(5)
  expect(used.filter((name) => !name.startsWith('node:'))).toEqual([])
})

it('the CLI reuses its code cache, and replaces one of another build', () => {
  const directory = mkdtempSync(join(tmpdir(), 'cc-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const run = (cache = directory) =>
    execFileSync(process.execPath, [program, '--version'], {
      env: { NETQ_CACHE_DIR: cache },
      encoding: 'utf8',
    })
  const version = run()
  const [name, ...others] = readdirSync(directory)
  const path = join(directory, name!)
  const { ino } = statSync(path)
  expect([others, run(), statSync(path).ino]).toEqual([[], version, ino])
  writeFileSync(path, 'of another build')
  expect(run()).toBe(version)
  expect(statSync(path).size).toBeGreaterThan(10_000)
  expect(run(join(path, 'not a directory'))).toBe(version)
})

/** Each of these costs milliseconds, in a command that takes twenty more than an empty program. */
it('the CLI does no expensive work before it knows the command', () => {
  const script = `const net = require('node:net')
    net.isIPv6 = () => { throw new Error('compiled the IPv6 pattern') }
    process.argv = ['node', 'netq', '--version']
    process.on('exit', () => console.log(process.moduleLoadList.join()))
    require(${JSON.stringify(program)})`
  const output = execFileSync(process.execPath, ['-e', script], {
    env: { NETQ_CACHE_DIR: '' },
    encoding: 'utf8',
  })
  expect(output).not.toMatch(/NativeModule (http|crypto|zlib|child_process|perf_hooks)\b/)
})
