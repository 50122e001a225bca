import { compileGlob } from '../../text/parse/glob.ts'
import { isFullMatch, validateRegex } from '../../text/parse/regex.ts'

/** Failures that checks are not to count for a while, as the store keeps it. */
export interface Suppression {
  readonly name: string
  /** Milliseconds since the epoch, by the clock of the server where it was made. */
  readonly created: number
  /** By whom, and on which server: `alice on 10.0.0.5`. */
  readonly by: string
  /** The name of the check, such as `bgp`. */
  readonly check: string
  /** Numbers of its tests, `0,2-4`; absent: all. */
  readonly tests?: string
  /** A host, or a glob over hosts; absent: all. */
  readonly hostname?: string
  /** What fails there (a peer, an interface), or the reason: see `aboutMatcher`; absent: everything. */
  readonly about?: string
  /** Until when, ms since the epoch; absent: until what failed has changed. */
  readonly until?: number
}

/**
 * Whether a failure has it in one of its columns: a glob, `swp5*`, or a regular expression, `/swp5[12]/`;
 * with `peerName=` before either, in that column. Throws a sentence where the expression is none.
 */
export function compileFailureMatcher(about: string): (columns: Readonly<Record<string, string>>) => boolean {
  const [, column, pattern = about] = /^(\w+)=(.*)$/s.exec(about) ?? []
  const [, expression] = /^\/(.+)\/$/s.exec(pattern) ?? []
  const problem = expression && validateRegex(expression)
  if (problem) throw new Error(`${pattern} ${problem}`)
  const matches = expression ? (text: string) => isFullMatch(expression, text) : compileGlob(pattern)
  return (columns) =>
    column === undefined ? Object.values(columns).some(matches) : matches(columns[column] ?? '')
}
