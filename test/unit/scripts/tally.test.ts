import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { firstFailures, listSlowestFiles, mergeTallies, tally } from '../../../scripts/tally.mjs'

const file = (status: string, ...tests: string[]) => ({
  status,
  assertionResults: tests.map((status) => ({ status })),
})

describe('tally', () => {
  it('counts the tests', () => {
    const results = {
      testResults: [file('passed', 'passed', 'pending', 'todo'), file('failed', 'failed', 'passed')],
    }
    expect(tally(results, 1)).toEqual(['2 passed, 1 failed, 2 skipped'])
    expect(tally({ testResults: [file('passed', 'passed')] }, 0)).toEqual(['1 passed, 0 failed, 0 skipped'])
  })

  it('counts a file that could not be loaded', () => {
    expect(tally({ testResults: [file('passed', 'passed'), file('failed')] }, 1)).toEqual([
      '1 passed, 1 failed, 0 skipped',
    ])
  })

  it('sums several runs and keeps their messages', () => {
    const passed = tally({ testResults: [file('passed', 'passed', 'pending')] }, 0)
    expect(mergeTallies([passed, tally(undefined, 124)])).toEqual([
      'Vitest exited with status 124 and wrote no results; counted as one failure.',
      '1 passed, 1 failed, 1 skipped',
    ])
  })

  it('never reports 0 failed for a failed run', () => {
    expect(tally({ testResults: [file('passed', 'passed')] }, 1)).toEqual([
      'Vitest exited with status 1 although no test failed; counted as one failure.',
      '1 passed, 1 failed, 0 skipped',
    ])
    expect(tally(undefined, 124).at(-1)).toBe('0 passed, 1 failed, 0 skipped')
  })
})

it('names the first failure of each file, with its line and without its transcript', () => {
  const failure = (title: string) => ({
    status: 'failed',
    title,
    failureMessages: ['Error: not within 60000 ms\n--- what was typed\n    at a.test.ts:17:3'],
  })
  const testResults = [
    file('passed', 'passed'),
    { status: 'failed', name: 'a.test.ts', assertionResults: [failure('the cause'), failure('after it')] },
    { ...file('failed'), name: 'b.test.ts', message: 'no cluster' },
  ]
  expect(firstFailures({ testResults })).toEqual([
    'Failed: a.test.ts:17 the cause\n  Error: not within 60000 ms',
    'Failed: b.test.ts (outside of its tests)\n  no cluster',
  ])
})

it('keeps a long message whole, and both ends of each if many files fail', () => {
  const message = `expected\n--- ---\n${'x'.repeat(3000)} to contain y`
  const failed = { ...file('failed'), name: 'a.test.ts', message }
  expect(firstFailures({ testResults: [failed] })[0]).toContain(message)
  const lines = firstFailures({ testResults: Array(30).fill(failed) })
  expect(lines.join('\n').length).toBeLessThan(7000)
  for (const line of lines) expect(line).toMatch(/ expected\n.* \[\.\.\.\] x+ to contain y$/s)
})

it('gets the compared values in the message of an assertion', () => {
  const value = 'x'.repeat(500)
  expect(() => expect([value]).toEqual([])).toThrow(value)
})

it('lists the ten slowest files', () => {
  const testResults = Array.from({ length: 12 }, (_, i) => ({
    ...file('passed'),
    name: `${i}.test.ts`,
    startTime: 5000,
    endTime: 5000 + i * 1000,
  }))
  const lines = listSlowestFiles({ testResults })
  expect([lines.length, lines[0], lines.at(-1)]).toEqual([10, 'Slow: 11 s 11.test.ts', 'Slow: 2 s 2.test.ts'])
})

describe('the summary of a run', () => {
  const FILES = ['test/cluster/restore.test.ts', 'test/machines/ansible.test.ts', 'test/unit/a.test.ts']

  function summarize(ran: string[], samples: object[] = []) {
    const cwd = mkdtempSync(join(tmpdir(), 'tally-'))
    onTestFinished(() => rmSync(cwd, { recursive: true }))
    for (const name of FILES) {
      mkdirSync(dirname(join(cwd, name)), { recursive: true })
      writeFileSync(join(cwd, name), '')
    }
    const testResults = ran.map((name) => ({ ...file('passed', 'passed'), name: join(cwd, name) }))
    writeFileSync(join(cwd, 'results.json'), JSON.stringify({ testResults }))
    writeFileSync(join(cwd, 'omitted'), samples.map((sample) => `${JSON.stringify(sample)}\n`).join(''))
    const program = join(import.meta.dirname, '../../../scripts/tally.mjs')
    const { stdout, status } = spawnSync(process.execPath, [program, 'results.json', '0'], {
      cwd,
      env: { NETQ_TEST_OMITTED: 'omitted' },
      encoding: 'utf8',
    })
    return { status, lines: stdout.split('\n').filter((line) => line !== '' && !line.startsWith('Slow:')) }
  }

  it('names the machines files that did not run, and passes', () => {
    expect(summarize([FILES[0]!, FILES[2]!])).toEqual({
      status: 0,
      lines: ['Left to npm run test:all: test/machines/ansible.test.ts', '2 passed, 0 failed, 0 skipped'],
    })
  })

  it('fails, and does not say 0 skipped, if a file of another tier did not run', () => {
    expect(summarize([FILES[1]!, FILES[2]!])).toEqual({
      status: 1,
      lines: ['Did not run: test/cluster/restore.test.ts', '2 passed, 0 failed, 1 skipped'],
    })
  })

  it('names the cases that each sample omits, once', () => {
    const outages = { what: 'outages', count: 1, total: 3, omitted: ['wrong VLAN', 'blackhole route'] }
    const rounds = { what: 'master kills', count: 3, total: 10, omitted: [] }
    expect(summarize(FILES, [outages, rounds, outages]).lines).toEqual([
      'Sample of master kills: 3 of 10.',
      'Sample of outages: 1 of 3. Left to NETQ_TEST_THOROUGH=1: wrong VLAN; blackhole route',
      '3 passed, 0 failed, 0 skipped',
    ])
  })
})
