/** The one matcher of a change's patterns, for its report and for its acceptance alike. */

import { compileHostMatcher, type LabelLookup } from '../../base/text/net/node-selector.ts'
import { compileGlob } from '../../base/text/parse/glob.ts'
import { queryableTableTitles } from '../../tables/index.ts'
import { ANY_TABLE, type FindingPattern, parseFindingPattern } from './patterns.ts'
import type { GateFinding } from './report.ts'

export type HostMatcher = (hostname: string) => boolean

/** The columns of a report that a pattern matches. Only a line of configuration is matched by its detail. */
export type PatternSubject = Pick<GateFinding, 'kind' | 'hostname' | 'what'> & { readonly detail?: string }

export interface Declaration extends FindingPattern {
  readonly text: string
  /** Absent if it names no nodes. */
  readonly matchesHost: HostMatcher | undefined
  matchesObject(subject: PatternSubject): boolean
  matches(subject: PatternSubject): boolean
}

/** @param list comma-separated hostnames, wildcards or label selectors */
export function compileNodeList(list: string, nodes: LabelLookup): HostMatcher {
  const matchers = list.split(',').map((pattern) => compileHostMatcher(pattern, nodes))
  return (hostname) => matchers.some((matchesHost) => matchesHost(hostname))
}

/** Puts one space around each word, as in `swp51(spine01)`. A colon within an address stays. */
const toWords = (text: string) => ` ${text} `.replace(/(?:[ (),]|: )+/g, ' ')

export function compileDeclaration(text: string, nodes: LabelLookup): Declaration {
  const pattern = parseFindingPattern(text)
  const kinds = pattern.kind === ANY_TABLE ? queryableTableTitles : [pattern.kind]
  // Whole words, so that swp1 does not match swp10.
  const matchesWords = pattern.what === undefined ? undefined : compileGlob(`*${toWords(pattern.what)}*`)
  const matchesHost = pattern.nodes === undefined ? undefined : compileNodeList(pattern.nodes, nodes)
  const matchesObject = ({ kind, what, detail }: PatternSubject) =>
    kinds.includes(kind) && matchesWords?.(toWords(kind === 'config' ? `${what} ${detail}` : what)) !== false
  return {
    ...pattern,
    text,
    matchesHost,
    matchesObject,
    matches: (subject) => matchesObject(subject) && matchesHost?.(subject.hostname) !== false,
  }
}

/** Returns a finding of a check as the report lists it. */
export function toCheckSubject(
  check: string,
  { hostname, about }: { readonly hostname: string; readonly about: Readonly<Record<string, string>> },
): PatternSubject {
  // Without their column heads, a count and an ID would be a riddle.
  const { pairs: _pairs, lossId: _lossId, ...item } = about
  return { kind: `check-${check}`, hostname, what: Object.values(item).join(' ') }
}

/** `tables` stands for whatever differs, and a bare `route` for any prefix, so they name no removal. */
export const namesRemoval = ({ kind, what }: FindingPattern): boolean =>
  queryableTableTitles.includes(kind) && kind !== 'config' && (kind !== 'route' || what !== undefined)
