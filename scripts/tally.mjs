/**
 * `node tally.mjs (<Vitest results.json> <exit status>)...` prints `N passed, N failed, N skipped`. The
 * omissions, the slowest files and the failures are listed just before it, because often only the end of a
 * long log is kept. The exit status is 1 if a file that must run has no result.
 */
import { existsSync, readFileSync } from 'node:fs'
import { relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { stripVTControlCharacters } from 'node:util'
import { describeOmittedCases, findOmittedFiles } from './omissions.mjs'
import { listTestFiles } from './tiers.mjs'

/**
 * @typedef {{ status: string, title?: string, failureMessages?: readonly string[] }} TestResult
 * @typedef {{ status: string, name?: string, message?: string, startTime?: number, endTime?: number,
 * assertionResults: readonly TestResult[] }} FileResult
 * @param {{ testResults: readonly FileResult[] } | undefined} results undefined if Vitest wrote none
 * @param {number} status vitest's exit status
 * @returns {string[]} the lines to print, the tally last. A failed run never shows `0 failed`.
 */
export function tally(results, status) {
  const count = { passed: 0, failed: 0, skipped: 0 }
  for (const file of results?.testResults ?? []) {
    for (const test of file.assertionResults) {
      if (test.status === 'passed' || test.status === 'failed') count[test.status]++
      else count.skipped++
    }
    // A file that failed to load counts as one failure.
    if (file.status === 'failed' && !file.assertionResults.some((test) => test.status === 'failed'))
      count.failed++
  }
  const lines = []
  if (status !== 0 && count.failed === 0) {
    const what = results ? 'although no test failed' : 'and wrote no results'
    lines.push(`Vitest exited with status ${status} ${what}; counted as one failure.`)
    count.failed = 1
  }
  return [...lines, `${count.passed} passed, ${count.failed} failed, ${count.skipped} skipped`]
}

/**
 * Merges the results of several runs: their messages, then the totals.
 * @param {readonly string[][]} tallies as tally gives them
 * @returns {string[]}
 */
export function mergeTallies(tallies) {
  const counts = tallies.map((lines) => (lines.at(-1)?.match(/\d+/g) ?? []).map(Number))
  /** @param {number} column */
  const sumColumn = (column) => counts.reduce((sum, count) => sum + (count[column] ?? 0), 0)
  const passed = sumColumn(0)
  const failed = sumColumn(1)
  const skipped = sumColumn(2)
  return [
    ...tallies.flatMap((lines) => lines.slice(0, -1)),
    `${passed} passed, ${failed} failed, ${skipped} skipped`,
  ]
}

/** The messages share `characters`, so that the failures fit into the last 10 KB of a log. */
const MAX_SHOWN = { failures: 10, characters: 6000, slowFiles: 10, missingFiles: 10 }

/**
 * Counts each file that had to run and did not as skipped.
 * @param {readonly string[]} files
 * @returns {string[]} the lines to print, the tally last
 */
export function tallyMissingFiles(files) {
  const shown = files.slice(0, MAX_SHOWN.missingFiles).map((file) => `Did not run: ${file}`)
  const more = files.length > shown.length ? [`Did not run: ${files.length - shown.length} more files`] : []
  return [...shown, ...more, `0 passed, 0 failed, ${files.length} skipped`]
}

/**
 * Lists the first failure of each file; later ones are usually its consequences.
 * @param {{ testResults: readonly FileResult[] } | undefined} results
 * @returns {string[]}
 */
export function firstFailures(results) {
  const failed = (results?.testResults ?? []).filter(({ status }) => status === 'failed')
  const shown = failed.slice(0, MAX_SHOWN.failures)
  return shown.map(({ name = '', message = '', assertionResults }) => {
    const test = assertionResults.find(({ status }) => status === 'failed')
    const text = test?.failureMessages?.[0] ?? message
    const [, line = ''] = /\.test\.ts(:\d+)/.exec(text) ?? []
    // The transcript's heading ends the message; the rule of a table does not.
    const [why = ''] = stripVTControlCharacters(text).split(/\n(?:--- \w|\s+at )/)
    const heading = `Failed: ${relative('.', name)}${line} ${test?.title ?? '(outside of its tests)'}`
    return `${heading}\n  ${shorten(why, MAX_SHOWN.characters / shown.length)}`
  })
}

/**
 * Cuts out the middle, because an assertion ends with the expected value.
 * @param {string} text
 * @param {number} maxLength
 */
function shorten(text, maxLength) {
  const half = Math.floor(maxLength / 2)
  return text.length <= maxLength ? text : `${text.slice(0, half)} [...] ${text.slice(-half)}`
}

/**
 * Lists the files that took longest from the start of their first test to the end of their last.
 * @param {{ testResults: readonly FileResult[] }} results
 * @returns {string[]}
 */
export function listSlowestFiles({ testResults }) {
  return testResults
    .map(({ name = '', startTime = 0, endTime = 0 }) => ({ name, ms: endTime - startTime }))
    .sort((a, b) => b.ms - a.ms)
    .slice(0, MAX_SHOWN.slowFiles)
    .map(({ name, ms }) => `Slow: ${Math.round(ms / 1000)} s ${relative('.', name)}`)
}

/** @param {string} file */
function readResults(file) {
  try {
    return JSON.parse(readFileSync(file, 'utf8'))
  } catch {
    return undefined
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const words = process.argv.slice(2)
  const runs = words.flatMap((file, index) => (index % 2 === 0 ? [[file, words[index + 1] ?? '']] : []))
  const tallies = runs.map(([file = '', status = '']) => tally(readResults(file), Number(status)))
  const all = { testResults: runs.flatMap(([file = '']) => readResults(file)?.testResults ?? []) }
  const ran = all.testResults.map(({ name }) => relative('.', name))
  const { optional, required } = findOmittedFiles(listTestFiles('.'), ran)
  const samples = process.env.NETQ_TEST_OMITTED ?? ''
  const lines = [
    ...describeOmittedCases(existsSync(samples) ? readFileSync(samples, 'utf8') : ''),
    ...optional.map((file) => `Left to npm run test:all: ${file}`),
    ...listSlowestFiles(all),
    ...firstFailures(all),
    ...mergeTallies([...tallies, tallyMissingFiles(required)]),
  ]
  for (const line of lines) console.log(line)
  process.exitCode = required.length > 0 ? 1 : 0
}
