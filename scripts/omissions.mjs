/** What a test run left out, derived from its results, so that a summary cannot hide it. */
import { findTier } from './tiers.mjs'

/** The only tier that CI may run in part. */
const OPTIONAL_TIER = 'machines'

/**
 * @param {readonly string[]} files all test files
 * @param {readonly string[]} ran the files that have a result
 * @returns {{ optional: string[], required: string[] }} the files without a result
 */
export function findOmittedFiles(files, ran) {
  const omitted = files.filter((file) => !ran.includes(file))
  return {
    optional: omitted.filter((file) => findTier(file) === OPTIONAL_TIER),
    required: omitted.filter((file) => findTier(file) !== OPTIONAL_TIER),
  }
}

/**
 * @param {string} jsonLines as `sample` in test/support/thorough.ts writes them
 * @returns {string[]} a line per sample, even if its file ran on several engines
 */
export function describeOmittedCases(jsonLines) {
  return [...new Set(jsonLines.split('\n').filter(Boolean))]
    .map((line) => {
      /** @type {{ what: string, count: number, total: number, omitted: string[] }} */
      const { what, count, total, omitted } = JSON.parse(line)
      const names = omitted.length > 0 ? ` Left to NETQ_TEST_THOROUGH=1: ${omitted.join('; ')}` : ''
      return `Sample of ${what}: ${count} of ${total}.${names}`
    })
    .sort()
}
