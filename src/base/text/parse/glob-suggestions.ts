import { findNearestWord } from './edit-distance.ts'
import { compileGlob, isGlobPattern } from './glob.ts'

/** Bounds the time of comparing with every known name. */
const MAX_COMPARED_CHARS = 64

/** Returns the glob that comes closest to a regular expression. Alternatives become a wildcard. */
export const approximateRegex = (pattern: string): string =>
  pattern
    .replace(/^\^|\$$/g, '')
    .replace(/(\.|\\[dw])[*+]|\[[^\]]*\]\+|\(.*\)|\{.*\}/g, '*')
    .replaceAll('\\d', '[0-9]')
    .replaceAll('\\', '')
    .replace(/\|.*/, '')

/** For a name or glob that matches none of the known names, returns a similar one that matches. */
function suggestGlob(pattern: string, known: readonly string[]): string | undefined {
  if (pattern.length > MAX_COMPARED_CHARS) return undefined
  const lower = pattern.toLowerCase()
  const respelled = [
    known.find((name) => name.toLowerCase() === lower) ?? lower,
    approximateRegex(pattern),
    // A range of ports, a name with its domain, a device without its directory, and a prefix.
    pattern.replace(/(?<=\D)(\d-\d)$/, '[$1]'),
    pattern.replace(/\.[a-z].*/, ''),
    `/dev/${pattern}`,
    pattern.replace(/\D$/, '$&*'),
  ].find((glob) => known.some(compileGlob(glob)))
  if (respelled !== undefined) return respelled
  const short = known.filter((name) => name.length <= MAX_COMPARED_CHARS)
  const candidates = isGlobPattern(pattern) ? short.map((name) => name.replace(/\d.*|$/, '*')) : short
  const nearest = findNearestWord(lower, [...new Set(candidates)], (name) => name.toLowerCase())
  return nearest && nearest.distance <= Math.min(2, pattern.length / 3) ? nearest.word : undefined
}

/** Returns a phrase to append to the statement that the pattern matches nothing, or ''. */
export function formatGlobSuggestion(pattern: string, known: Iterable<string>): string {
  const glob = suggestGlob(pattern, [...known])
  return glob === undefined ? '' : `. A similar spelling that matches is ${glob}`
}
