/**
 * `node tally.mjs (<Vitest results.json> <exit status>)...` prints `N passed, N failed, N skipped`. Failures
 * are listed just before it, because often only the end of a long log is kept.
 */
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

/**
 * @typedef {{ status: string, title?: string, failureMessages?: readonly string[] }} TestResult
 * @typedef {{ status: string, name?: string, message?: string, assertionResults: readonly TestResult[] }}
 * FileResult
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

const MAX_SHOWN = { failures: 10, characters: 500 }

/**
 * Lists the first failure of each file; later ones are usually its consequences.
 * @param {{ testResults: readonly FileResult[] } | undefined} results
 * @returns {string[]}
 */
export function firstFailures(results) {
  const failed = (results?.testResults ?? []).filter(({ status }) => status === 'failed')
  return failed.slice(0, MAX_SHOWN.failures).map(({ name = '', message = '', assertionResults }) => {
    const test = assertionResults.find(({ status }) => status === 'failed')
    const text = test?.failureMessages?.[0] ?? message
    const [, line = ''] = /\.test\.ts(:\d+)/.exec(text) ?? []
    const [why = ''] = text.split(/\n(?:---|\s+at) /)
    return `Failed: ${name}${line} ${test?.title ?? '(outside of its tests)'}\n  ${why.slice(0, MAX_SHOWN.characters)}`
  })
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
  const failures = runs.flatMap(([file = '']) => firstFailures(readResults(file)))
  for (const line of [...failures, ...mergeTallies(tallies)]) console.log(line)
}
