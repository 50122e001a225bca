import type { QueryRequest } from '../../protocol/cluster/local-api.ts'
import type { MessageJson } from '../../protocol/messages/catalog.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import {
  isNotFoundWarning,
  type QueryWarning,
  queryWarnings,
} from '../../protocol/messages/query-warnings.ts'
import type { SiteStatus } from '../../protocol/values/site-failures.ts'
import { isFromStaleServer, isStaleNote, type SiteAnswer, SiteError } from './answer.ts'

export interface SiteResult extends Pick<SiteStatus, 'site' | 'server'> {
  readonly result: SiteAnswer | SiteError
}

export interface SiteOutcome extends Pick<SiteStatus, 'site' | 'server' | 'state' | 'problem'> {
  /** Absent if the site has none, or lacks a name that another site has. */
  readonly answer?: SiteAnswer
}

export interface MergedOutcome {
  readonly sites: readonly SiteOutcome[]
  readonly notes: readonly MessageJson[]
  /** False if a site that may have matching data gave no answer, or only an outdated "not found". */
  readonly isComplete: boolean
  readonly exit: number
}

/** Decides what the results of the sites mean together. A failed check outranks a missing answer. */
export function evaluateResults(
  results: readonly SiteResult[],
  { args }: QueryRequest,
  hasVerdict: boolean,
): MergedOutcome {
  const lacking = results.filter(({ result }) => lacksSubject(result, hasVerdict, args.against === true))
  const isFound = results.some((one) => !(one.result instanceof SiteError) && !lacking.includes(one))
  const sites: SiteOutcome[] = []
  const missingNotes: MessageJson[] = []
  const siteNotes: MessageJson[] = []
  let isComplete = true
  for (const one of results) {
    const { site, server, result } = one
    const isNoMatch = lacking.includes(one)
    if (result instanceof SiteError) {
      if (isNoMatch) {
        sites.push({ site, server, state: 'no-match' })
        continue
      }
      const facts = { site, failure: result.kind, problem: result.message }
      missingNotes.push(queryWarnings.toMessage(queryWarnings.create('site-unknown', facts)))
      sites.push({ site, server, state: result.kind, problem: result.message })
      isComplete = false
      continue
    }
    // A host is normally at one site, so its absence from the others is no news.
    const isOmitted = isNoMatch && isFound
    const notes = isOmitted ? result.notes.filter((note) => !isNotFound(note)) : result.notes
    for (const { code, facts, sentence } of notes)
      siteNotes.push({ code, facts: { ...facts, site }, sentence: `${site}: ${sentence}` })
    sites.push({
      site,
      server,
      state: isNoMatch ? 'no-match' : 'answered',
      ...(!isOmitted && { answer: result }),
    })
    if (isNoMatch && isFromStaleServer(result)) isComplete = false
  }
  const exits = sites.flatMap(({ answer }) => answer?.exit ?? [])
  const isFailed = hasVerdict && isFound && exits.includes(EXIT_STATUS.negative)
  const worstExit = Math.max(isComplete ? EXIT_STATUS.success : EXIT_STATUS.indeterminate, ...exits)
  const exit = isFailed ? EXIT_STATUS.negative : worstExit
  // Text has room for only the first warnings, which many sites can fill with minor ones.
  siteNotes.sort((a, b) => Number(isStaleNote(b)) - Number(isStaleNote(a)))
  return { sites, notes: [...missingNotes, ...siteNotes], isComplete, exit }
}

const isNotFound = (note: MessageJson) => isNotFoundWarning(note as QueryWarning)

function isEmptyCheck(answer: SiteAnswer, isComparison: boolean): boolean {
  if (!('json' in answer)) return answer.isEmptyCheck === true
  const { json, exit } = answer
  const findings = isComparison ? json.against : json.unknownNodes
  return exit === EXIT_STATUS.indeterminate && Array.isArray(findings) && findings.length === 0
}

/** Returns true if the site does not have the host, label or other name that the query selects. */
function lacksSubject(result: SiteAnswer | SiteError, hasVerdict: boolean, isComparison: boolean): boolean {
  if (result instanceof SiteError) return result.problem?.code === 'no-selected-node'
  const { exit, notes } = result
  if (hasVerdict) {
    if (exit === EXIT_STATUS.negative || !notes.some(isNotFound)) return false
    if (!isComparison && notes.some(({ code }) => code === 'unknown-host')) return true
    // A VRF may be on a host that could not be read, and a comparison also warns about the earlier time.
    return isEmptyCheck(result, isComparison)
  }
  return exit === EXIT_STATUS.negative && notes.some(isNotFound)
}
