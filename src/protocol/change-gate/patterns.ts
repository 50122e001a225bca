import { toPrintable } from '../../base/text/format/table.ts'
import { isNodePattern } from '../../base/text/net/node-selector.ts'
import { queryableTableTitles } from '../../tables/index.ts'
import { checkNames, toWireCheckName } from '../query/check-specs.ts'

/** `<kind>[@<nodes>][:<what>]`, which selects findings of a change. */
export interface FindingPattern {
  readonly kind: string
  /** Comma-separated hostnames, wildcards or label selectors. */
  readonly nodes: string | undefined
  /** A glob that must match whole words. */
  readonly what: string | undefined
}

/** The kind that stands for every table. It matches no failure, outage or gap. */
export const ANY_TABLE = 'tables'

export function parseFindingPattern(text: string): FindingPattern {
  const [, kind = '', nodes, what] = /^([^@:]*)(?:@([^:]*))?(?::(.*))?$/s.exec(text)!
  return {
    kind: kind.toLowerCase().replace(/(?<=^check-).*/, (name) => String(toWireCheckName(name))),
    nodes,
    what,
  }
}

/** Returns what is wrong with a pattern, without a final period, or undefined if it is valid. */
export function findPatternProblem(text: string): string | undefined {
  const { kind, nodes, what } = parseFindingPattern(text)
  const kinds = ['outage', 'gap', ANY_TABLE, ...queryableTableTitles]
  if (!kinds.includes(kind) && !checkNames.some((name) => kind === `check-${name}`))
    return `${text} must start with a check, as in check-bgp, or with one of: ${kinds.join(', ')}. Separate patterns with spaces, and write ? for a space within one`
  if (what === '' || nodes?.split(',').every(isNodePattern) === false || toPrintable(text) !== text)
    return `${text} is not of the form <kind>[@<nodes>][:<what>], such as route@leaf*:10.1.0.0/24`
  return undefined
}
