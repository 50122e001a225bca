/**
 * `node tally.mjs (<Vitest results.json> <exit status>)...` prints `N passed, N failed, N skipped`. The
 * slowest files and the failures are listed just before it, because often only the end of a long log is kept.
 */
import { readFileSync } from 'node:fs'
import { relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { stripVTControlCharacters } from 'node:util'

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
  const [passed, failed, skipped] = [0, 1, 2].map((column) =>
    counts.reduce((sum, count) => sum + (count[column] ?? 0), 0),
  )
  return [
    ...tallies.flatMap((lines) => lines.slice(0, -1)),
    `${passed} passed, ${failed} failed, ${skipped} skipped`,
  ]
}

/** The messages share `characters`, so that the whole summary fits into the last 10 KB of a log. */
const MAX_SHOWN = { failures: 10, characters: 6000, slowFiles: 10 }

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
  for (const line of [...listSlowestFiles(all), ...firstFailures(all), ...mergeTallies(tallies)])
    console.log(line)
}
