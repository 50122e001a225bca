import { spawnSync } from 'node:child_process'
import { closeSync, fstatSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'

const module = join(import.meta.dirname, '../../../../src/base/platform')
const code = `
import { createLog } from '${module}/log.ts'
import { runDaemon } from '${module}/daemon/daemon.ts'
const log = createLog('ours', 'debug', (line) => process.stdout.write(line))
for (const level of ['debug', 'info', 'warning', 'error']) log[level](level + ' message')
const start = async () => { setTimeout(() => { throw new Error('two\\nlines') }) }
runDaemon(log, () => ({ start, stop: async () => {} }))`

/** Runs the test daemon with the given JOURNAL_STREAM. `err` is its stderr, `out` what `onLine` received. */
function runTestDaemon(journal: (file: { dev: number; ino: number }) => string): {
  err: string
  out: string
} {
  const directory = mkdtempSync(join(tmpdir(), 'lo-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  const file = openSync(join(directory, 'err'), 'w')
  const env = { ...process.env, JOURNAL_STREAM: journal(fstatSync(file)) }
  const run = spawnSync(process.execPath, ['--input-type=module', '--eval', code], {
    env,
    stdio: ['ignore', 'pipe', file],
    encoding: 'utf8',
  })
  closeSync(file)
  expect(run.status).toBe(1)
  return { err: readFileSync(join(directory, 'err'), 'utf8'), out: run.stdout }
}

const line = (level: string) => `\\S+Z ours\\[\\d+\\]: ${level}: `

it('adds a priority prefix to journal lines but not to file lines', () => {
  const { err, out } = runTestDaemon(({ dev, ino }) => `${dev}:${ino}`)
  const expected = ['<7>', '<6>', '<4>', '<3>'].map((priority, i) => {
    const level = ['debug', 'info', 'warning', 'error'][i]!
    return `${priority}${line(level.toUpperCase())}${level} message\n`
  })
  expect(err).toMatch(new RegExp(`^${expected.join('')}`))
  expect(out).toMatch(new RegExp(`^${expected.join('').replace(/<\d>/g, '')}`))
})

it('logs an uncaught exception as one error line with its stack', () => {
  const { err } = runTestDaemon(({ dev, ino }) => `${dev}:${ino}`)
  expect(err).toMatch(
    new RegExp(`^<3>${line('ERROR')}exiting on an uncaught exception: two; lines \\[at \\S.*\\]$`, 'm'),
  )
})

it('omits the priority prefix if stderr is redirected away from the journal', () => {
  const { err } = runTestDaemon(({ dev, ino }) => `${dev}:${ino + 1}`)
  expect(err).not.toContain('<')
  expect(err).toContain('ERROR: error message')
})

it('keeps a daemon running when its log file is on a full disk', () => {
  const script = `
    import { createLog } from '${module}/log.ts'
    import { runDaemon } from '${module}/daemon/daemon.ts'
    const log = createLog('ours')
    const start = async () => { log.info('lost'); setTimeout(() => console.log('running'), 20) }
    runDaemon(log, () => ({ start, stop: async () => {} }))`
  const full = openSync('/dev/full', 'w')
  onTestFinished(() => closeSync(full))
  const { stdout, status } = spawnSync(process.execPath, ['--input-type=module', '--eval', script], {
    stdio: ['ignore', 'pipe', full],
    encoding: 'utf8',
  })
  expect({ stdout, status }).toEqual({ stdout: 'running\n', status: 0 })
})
