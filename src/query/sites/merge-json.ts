import type { SiteStatus } from '../../contracts/sites/failure.ts'
import { isRecord } from './answer.ts'
import type { MergedOutcome } from './outcome.ts'

type Json = Readonly<Record<string, unknown>>

export interface JsonShape {
  /** The list that the result has even if no site answered. Undefined for a count. */
  readonly list: string | undefined
  readonly hasVerdict: boolean
}

/** The keys of the merged result, which a site's list must not replace. */
const RESERVED_KEYS = ['notes', 'verdict', 'count', 'truncatedResult', 'complete', 'sites']

/** Joins the lists of the sites, with `site` in each row. The other keys of each site go to `sites`. */
export function mergeJson(
  { sites, notes, isComplete }: MergedOutcome,
  { list, hasVerdict }: JsonShape,
): object {
  const lists = new Map<string, Json[]>(list === undefined ? [] : [[list, []]])
  const statuses = sites.map(({ site, state, server, problem, answer }): SiteStatus => {
    const others: [string, unknown][] = []
    for (const [key, value] of Object.entries((answer?.content ?? {}) as Json)) {
      if (!Array.isArray(value) || !value.every(isRecord) || RESERVED_KEYS.includes(key)) {
        others.push([key, value])
        continue
      }
      const rows = lists.get(key) ?? []
      // The name comes first, and a row cannot claim to be from another site.
      for (const row of value) rows.push(Object.assign({ site, ...row }, { site }))
      lists.set(key, rows)
    }
    return {
      site,
      local: server === null,
      state,
      server,
      ...(problem !== undefined && { problem }),
      ...(answer && { result: Object.fromEntries(others) }),
    }
  })
  const results = statuses.flatMap(({ result }) => (result ? [result] : []))
  const verdicts = [...results.map(({ verdict }) => verdict), ...(isComplete ? [] : ['unknown'])]
  const verdict = ['failed', 'unknown', 'passed'].find((one) => verdicts.includes(one)) ?? 'unknown'
  return {
    ...(notes.length > 0 && { notes }),
    ...(hasVerdict && { verdict }),
    ...(list === undefined && { count: results.reduce((sum, { count }) => sum + Number(count), 0) }),
    ...Object.fromEntries(lists),
    truncatedResult: !isComplete || results.some(({ truncatedResult }) => truncatedResult),
    complete: isComplete,
    sites: statuses,
  }
}
