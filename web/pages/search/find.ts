import { findIp, findMac, findPrefix } from './find-address.ts'
import { findHost, findHostInterface, findName, mergeFindings } from './find-name.ts'
import { findVlan, findVni } from './find-segment.ts'
import { findService } from './find-service.ts'
import {
  type Answer,
  type Finding,
  type HistoryEntry,
  listPhrases,
  listUnique,
  type Phrase,
  phrase,
} from './finding.ts'
import type { SearchQuery } from './query.ts'
import type { AgentRow, SearchReader } from './reader.ts'

/** Finds where something is at the reader's time. Answers that rest on stale or partial data say so. */
export async function findCurrent(
  query: SearchQuery,
  agents: readonly AgentRow[],
  reader: SearchReader,
): Promise<Finding> {
  const finding = await findByKind(query, agents, reader)
  const staleHosts = listStaleHosts(agents)
  const qualify = (answer: Answer): Answer => {
    const stale = listUnique([answer.headline, ...answer.details].flatMap(listLinkedHosts)).filter((host) =>
      staleHosts.has(host),
    )
    const caveats = [
      ...(stale.length > 0
        ? [phrase`This is the last known state: no heartbeat from ${listPhrases(stale)}.`]
        : []),
      ...(reader.isPartial
        ? [['This answer may be incomplete or wrong: a query failed or was cut short.']]
        : []),
    ]
    return caveats.length === 0
      ? answer
      : { ...answer, level: answer.level ?? 'unknown', details: [...caveats, ...answer.details] }
  }
  return {
    ...finding,
    answers: finding.answers.map(qualify),
    evidence: finding.evidence.filter(({ rows }) => rows.length > 0),
    readHistory: async (past) => (await finding.readHistory(past)).reverse().sort((a, b) => b.time - a.time),
  }
}

async function findByKind(
  query: SearchQuery,
  agents: readonly AgentRow[],
  reader: SearchReader,
): Promise<Finding> {
  const { value } = query
  switch (query.kind) {
    case 'ip':
      return findIp(value, reader)
    case 'prefix':
      return findPrefix(value, reader)
    case 'mac':
      return findMac(value, reader)
    case 'host':
      return findHost(value, agents, reader)
    case 'name':
      return findName(value, agents, reader)
    case 'interface':
      return findHostInterface(query.host, value, agents, reader)
    case 'service':
      return findService(value, reader)
    case 'vni':
      return findVni(value, reader)
    case 'vlan':
      return findVlan(value, reader)
    case 'number':
      return mergeFindings(await Promise.all([findVni(value, reader), findVlan(value, reader)]))
  }
}

export const listStaleHosts = (agents: readonly AgentRow[]) =>
  new Set(agents.filter(({ status }) => status !== 'Fresh').map(({ hostname }) => hostname))

const listLinkedHosts = (text: Phrase) =>
  text.flatMap((part) => (typeof part === 'string' ? [] : (part.params.hostname ?? [])))

export interface SearchHistory {
  /** Newest first. */
  readonly entries: readonly HistoryEntry[]
  readonly reader: SearchReader
}

const hasGaps = (reader: SearchReader) => reader.isPartial || reader.notes.length > 0

/**
 * Answers a search that found nothing at the selected time. It says "not found" only if every agent, every
 * query and the whole range of the history were available.
 * @param history undefined while it loads
 * @param range the length of the history range, such as `24 hours`
 */
export function explainAbsence(
  subject: string,
  reader: SearchReader,
  history: SearchHistory | undefined,
  range: string,
): Answer {
  const headline = hasGaps(reader)
    ? `${subject} is not in the available data, which is incomplete`
    : `${subject} is not reported by any agent`
  const toAnswer = (level: Answer['level'], detail: string): Answer => ({
    level,
    headline: [headline],
    details: [[detail]],
  })
  if (!history) return toAnswer('unknown', 'Searching the history.')
  if (history.entries.length > 0) return { level: 'warning', headline: [headline], details: [] }
  if (hasGaps(history.reader))
    return toAnswer('unknown', 'The history is incomplete, so it may have existed earlier.')
  if (history.reader.historyStart !== undefined)
    return toAnswer('unknown', `The history covers less than ${range}, so it may have existed earlier.`)
  if (hasGaps(reader)) return toAnswer('unknown', `It is not in ${range} of history.`)
  return {
    headline: [`${subject} was not found`],
    details: [[`No agent reports it, and it is not in ${range} of history.`]],
  }
}
