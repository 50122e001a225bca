import { compileGlob } from '../../text/parse/glob.ts'
import { isFullMatch, validateRegex } from '../../text/parse/regex.ts'

/** A rule that makes a check ignore matching failures. */
export interface Suppression {
  readonly name: string
  /** In epoch milliseconds, by the clock of the server that created it. */
  readonly created: number
  /** The user and server that created it: `alice on 10.0.0.5`. */
  readonly by: string
  /** The name of the check, such as `bgp`. */
  readonly check: string
  /** Test numbers, such as `0,2-4`. Absent means all tests. */
  readonly tests?: string
  /** A hostname or glob. Absent means all hosts. */
  readonly hostname?: string
  /**
   * A pattern for the failing object or the reason (see compileFailureMatcher). Absent means all failures.
   */
  readonly about?: string
  /** The expiry in epoch milliseconds. If absent, the suppression lasts until the failure changes. */
  readonly until?: number
}

/**
 * Compiles a glob (`swp5*`) or a regular expression (`/swp5[12]/`) that matches any column of a failure. A
 * prefix such as `peerName=` restricts it to one column. Throws if the expression is invalid.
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
