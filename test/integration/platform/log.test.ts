import { spawnSync } from 'node:child_process'
import { closeSync, fstatSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'

const module = join(import.meta.dirname, '../../../src/platform')
const code = `
import { makeLog } from '${module}/log.ts'
import { runDaemon } from '${module}/daemon/daemon.ts'
const log = makeLog('ours', 'debug', (line) => process.stdout.write(line))
for (const level of ['debug', 'info', 'warning', 'error']) log[level](level + ' is said')
const start = async () => { setTimeout(() => { throw new Error('two\\nlines') }) }
runDaemon(log, () => ({ start, stop: async () => {} }))`

/** What a program of ours writes to standard error, where that is the journal or not, and to its own file. */
function said(journal: (file: { dev: number; ino: number }) => string): { err: string; out: string } {
  const folder = mkdtempSync(join(tmpdir(), 'lo-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  const file = openSync(join(folder, 'err'), 'w')
  const env = { ...process.env, JOURNAL_STREAM: journal(fstatSync(file)) }
  const run = spawnSync(process.execPath, ['--input-type=module', '--eval', code], {
    env,
    stdio: ['ignore', 'pipe', file],
    encoding: 'utf8',
  })
  closeSync(file)
  expect(run.status).toBe(1)
  return { err: readFileSync(join(folder, 'err'), 'utf8'), out: run.stdout }
}

const line = (level: string) => `\\S+Z ours\\[\\d+\\]: ${level}: `

it('lines for the journal carry their priority, so that it finds errors; those of a file do not', () => {
  const { err, out } = said(({ dev, ino }) => `${dev}:${ino}`)
  const wanted = ['<7>', '<6>', '<4>', '<3>'].map((priority, i) => {
    const level = ['debug', 'info', 'warning', 'error'][i]!
    return `${priority}${line(level.toUpperCase())}${level} is said\n`
  })
  expect(err).toMatch(new RegExp(`^${wanted.join('')}`))
  expect(out).toMatch(new RegExp(`^${wanted.join('').replace(/<\d>/g, '')}`))
})

it('a fault that nobody foresaw is an error of one line, with its place', () => {
  const { err } = said(({ dev, ino }) => `${dev}:${ino}`)
  expect(err).toMatch(new RegExp(`^<3>${line('ERROR')}ends by a fault of its own: two; lines at \\S.*$`, 'm'))
})

it('where a shell has put a file in the place of the journal, lines are as in a file', () => {
  const { err } = said(({ dev, ino }) => `${dev}:${ino + 1}`)
  expect(err).not.toContain('<')
  expect(err).toContain('ERROR: error is said')
})
