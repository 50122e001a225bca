import { toRestPath } from '../../../src/protocol/query/routes.ts'
import type { SiteStatus } from '../../../src/protocol/values/site-failures.ts'
import type { ApiResponse } from '../../lib/api-rows.ts'
import { listNoteTexts } from '../../lib/notes.ts'
import {
  describeSiteFailure,
  extractSiteResponse,
  getConsoleOrigin,
  type SitesResponse,
} from '../../lib/sites.ts'
import { findCurrent, listStaleHosts } from './find.ts'
import {
  type Answer,
  type Evidence,
  joinPhrases,
  type Link,
  type Phrase,
  phrase,
  toPhrase,
} from './finding.ts'
import { describeQuery, type SearchQuery } from './query.ts'
import { type AgentRow, SearchReader } from './reader.ts'

export interface SitesFinding {
  readonly answers: readonly Answer[]
  /** Each table starts with the column Site. */
  readonly evidence: readonly Evidence[]
  readonly errors: readonly string[]
  readonly warnings: readonly string[]
}

interface SiteSearch {
  readonly query: SearchQuery
  readonly text: string
  /** The value of the parameter `site`. */
  readonly selection: string
  /** Empty, or `around`. */
  readonly timeParams: Readonly<Record<string, string>>
  fetchJson(url: string): Promise<unknown>
}

interface SiteFinding extends SitesFinding {
  readonly status: SiteStatus
  readonly isPartial: boolean
}

/** Searches each site by itself, because hostnames and addresses may repeat between sites. */
export async function findAtSites(search: SiteSearch): Promise<SitesFinding> {
  const { query, text, selection, timeParams, fetchJson } = search
  const agentsUrl = `${toRestPath('agents')}?${new URLSearchParams({ site: selection, ...timeParams })}`
  const agents = (await fetchJson(agentsUrl)) as SitesResponse
  // One request serves all sites, and does not wait again for those that gave no answer.
  const site = agents.sites.flatMap((one) => (describeSiteFailure(one) ? [] : one.site)).join(',')
  const responses = new Map<string, Promise<unknown>>()
  const fetchShared = (url: string) => {
    if (!responses.has(url)) responses.set(url, fetchJson(`${url}&${new URLSearchParams({ site })}`))
    return responses.get(url) as Promise<SitesResponse>
  }
  const findings = await Promise.all(
    agents.sites.map((status) =>
      findAtSite(search, status, agents, fetchShared).catch(
        (error: Error): SiteFinding => ({
          ...{ status, answers: [], evidence: [], warnings: [], isPartial: true },
          errors: [describeSiteFailure(status) ?? `${status.site}: ${error.message}`],
        }),
      ),
    ),
  )
  const found = findings.flatMap(({ answers }) => answers)
  const absent = findings.filter(({ answers }) => answers.length === 0)
  const linkSites = (list: readonly SiteFinding[]) =>
    joinPhrases(list.map(({ status }) => linkSite(status, text)))
  const unknown = absent.filter((one) => one.isPartial)
  const searched = absent.filter((one) => !one.isPartial)
  const subject = describeQuery(query)
  const unknownAnswer: Answer = {
    level: 'unknown',
    headline: phrase`Whether ${subject} is at ${linkSites(unknown)} is unknown`,
    details: [['The data from there is missing or incomplete.']],
  }
  const absentAnswer: Answer = {
    headline: phrase`${subject} is not reported at ${linkSites(searched)}`,
    details: [["The history was not searched. To search it, open a site's link."]],
  }
  return {
    answers: [
      ...found,
      ...(unknown.length > 0 ? [unknownAnswer] : []),
      ...(found.length === 0 && searched.length > 0 ? [absentAnswer] : []),
    ],
    evidence: mergeEvidence(findings.flatMap(({ evidence }) => evidence)),
    errors: findings.flatMap(({ errors }) => errors),
    warnings: findings.flatMap(({ warnings }) => warnings),
  }
}

async function findAtSite(
  { query, text, timeParams }: SiteSearch,
  status: SiteStatus,
  allAgents: SitesResponse,
  fetchShared: (url: string) => Promise<SitesResponse>,
): Promise<SiteFinding> {
  const { site } = status
  const { agents, notes } = extractSiteResponse<ApiResponse & { agents: AgentRow[] }>(allAgents, site)
  const reader = new SearchReader(
    async (url) => extractSiteResponse(await fetchShared(url), site),
    timeParams,
  )
  reader.addNotes(notes)
  const { answers, evidence } = await findCurrent(query, agents, reader)
  const origin = getConsoleOrigin(status)
  const siteLink = linkSite(status, text)
  const staleHosts = listStaleHosts(agents)
  const relink = (parts: Phrase): Phrase =>
    parts.map((part) => (typeof part === 'string' ? part : { ...part, origin }))
  const markStale = (cell: Phrase): Phrase =>
    typeof cell[0] === 'object' && staleHosts.has(cell[0].params.hostname ?? '')
      ? [...cell, ' (stale)']
      : cell
  const toCells = (row: Evidence['rows'][number]) =>
    row.map((cell, i) => (cell === '' ? cell : relink(i === 0 ? markStale(toPhrase(cell)) : toPhrase(cell))))
  return {
    status,
    isPartial: reader.isPartial || reader.notes.length > 0,
    answers: answers.map(({ level, headline, details }) => ({
      level,
      headline: phrase`${siteLink}: ${relink(headline)}`,
      details: details.map(relink),
    })),
    evidence: evidence.map(({ title, headers, rows }) => ({
      title,
      headers: ['Site', ...headers],
      rows: rows.map((row) => [siteLink, ...toCells(row)]),
    })),
    errors: [...reader.errors].map((error) => `${site}: ${error}`),
    warnings: listNoteTexts(reader.notes).map((note) => `${site}: ${note}`),
  }
}

/** Links to the same search in the site's own console, which adds the history. */
const linkSite = (status: SiteStatus, q: string): Link => ({
  text: status.site,
  path: '/search',
  params: { q },
  origin: getConsoleOrigin(status),
})

function mergeEvidence(tables: readonly Evidence[]): Evidence[] {
  const groups = Map.groupBy(tables, ({ title, headers }) => [title, ...headers].join('\n'))
  return [...groups.values()].map((group) => ({ ...group[0]!, rows: group.flatMap(({ rows }) => rows) }))
}
