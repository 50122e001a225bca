import { formatIsoSeconds } from '../../../src/base/text/parse/time.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { LoadingIndicator, WarningBanner } from '../../components/common.tsx'
import { ExplainingAlerts } from '../../components/explaining-alerts.tsx'
import { UpdateFailure, UpdateStatus } from '../../components/update-status.tsx'
import { isCutOff } from '../../lib/alert-subjects.ts'
import { type JsonFetcher, useLoad } from '../../lib/api.ts'
import { type ApiResponse, getResponseTime } from '../../lib/api-rows.ts'
import { listNoteTexts } from '../../lib/notes.ts'
import { buildUrl, navigate, useLocation } from '../../lib/router.ts'
import { useAlertsResponse } from '../alerts/use-alerts.tsx'
import { useClusterStatus } from '../cluster/cluster-status.ts'
import { explainAbsence, findCurrent, listStaleHosts, type SearchHistory } from './find.ts'
import type { Answer, Finding } from './finding.ts'
import { describeQuery, parseSearch, SEARCH_HINT, type SearchQuery } from './query.ts'
import { type AgentRow, SearchReader } from './reader.ts'
import { AnswerCard, EvidenceTable, HistoryList, StaleHostsContext } from './results.tsx'
import { SiteResults, searchSites } from './site-results.tsx'

const SITES_POLL_INTERVAL_MS = 60_000
const DAY_MS = 86_400_000
/** The lengths of history to search, by the value of the URL parameter `days`. */
const RANGE_LABELS = new Map([
  ['1', '24 hours'],
  ['7', '7 days'],
  ['30', '30 days'],
])

type AgentsResponse = ApiResponse & { readonly agents: readonly AgentRow[] }

/** Shows where a host, interface, address, prefix, VNI or VLAN is, and where it was. */
export function SearchPage() {
  const { search, around } = useLocation()
  const text = (search.get('q') ?? '').trim()
  const days = search.get('days') ?? '1'
  const site = search.get('site') ?? ''
  const query = parseSearch(text)
  const isValid = text !== '' && query.kind !== 'invalid'
  const key = `${text} ${site} ${around}`
  const isLive = () => true
  const local = useLoad(
    isValid && site === '' && RANGE_LABELS.has(days) ? key : undefined,
    (fetchJson) => searchNow(query as SearchQuery, fetchJson),
    { isLive },
  )
  const remote = useLoad(
    isValid && site !== '' ? key : undefined,
    (fetchJson) => searchSites(query as SearchQuery, text, site, around, fetchJson),
    { isLive },
  )
  const state = site === '' ? local : remote
  const submit = (event: SubmitEvent) => {
    event.preventDefault()
    const form = new FormData(event.currentTarget as HTMLFormElement)
    navigate(buildUrl('/search', { q: String(form.get('q')).trim(), site: String(form.get('site') ?? '') }))
  }
  return (
    <>
      <div class="search-title">
        <div class="title">
          <h1>Search</h1>
          <UpdateStatus state={state} />
        </div>
        <form class="search-field" onSubmit={submit}>
          <input
            key={text}
            type="search"
            name="q"
            aria-label="Search for"
            placeholder={SEARCH_HINT}
            defaultValue={text}
            autocomplete="off"
            autocapitalize="none"
            spellcheck={false}
          />
          <SiteSelect selected={site} />
          <button type="submit" class="primary">
            Find
          </button>
        </form>
      </div>
      <UpdateFailure state={state} message={state.error && `The search failed: ${state.error.message}`} />
      {state.loading && !state.data && <LoadingIndicator />}
      {text === '' ? (
        <p class="muted">Find where something is and where it was. Press / on any page to search.</p>
      ) : query.kind === 'invalid' ? (
        <WarningBanner messages={[query.reason]} level="bad" />
      ) : site !== '' ? (
        remote.data && <SiteResults key={key} finding={remote.data} text={text} />
      ) : !RANGE_LABELS.has(days) ? (
        <WarningBanner messages={['The parameter days must be 1, 7 or 30.']} level="bad" />
      ) : (
        local.data && <SearchResults key={key} query={query} text={text} days={days} current={local.data} />
      )}
    </>
  )
}

/** Appears only if another site is configured. */
function SiteSelect({ selected }: { readonly selected: string }) {
  const { data } = useClusterStatus(SITES_POLL_INTERVAL_MS, SITES_POLL_INTERVAL_MS)
  const [local, ...others] = data?.sites ?? []
  if (local === undefined && selected === '') return null
  return (
    <select
      name="site"
      aria-label="Site"
      value={selected}
      onChange={(event) => event.currentTarget.form!.requestSubmit()}
    >
      {[...new Set(['', 'all', ...others, selected])].map((name) => (
        <option key={name} value={name}>
          {name === 'all' ? 'All sites' : name || 'This site'}
        </option>
      ))}
    </select>
  )
}

interface SearchProps {
  readonly query: SearchQuery
  readonly text: string
  readonly days: string
  readonly current: CurrentResult
}

interface CurrentResult {
  readonly agents: readonly AgentRow[]
  /** The selected time in epoch milliseconds, or undefined for now. */
  readonly time: number | undefined
  readonly reader: SearchReader
  readonly finding: Finding
}

/** The agents name the hosts, tell whose data is stale, and resolve the selected time. */
async function searchNow(query: SearchQuery, fetchJson: JsonFetcher): Promise<CurrentResult> {
  const response = await fetchJson<AgentsResponse>(buildUrl(toRestPath('agents')))
  const { agents, notes } = response
  const time = getResponseTime(response)
  const reader = new SearchReader(fetchJson, time === undefined ? {} : { around: formatIsoSeconds(time) })
  reader.addNotes(notes)
  return { agents, time, reader, finding: await findCurrent(query, agents, reader) }
}

async function searchHistory(
  { time, finding }: CurrentResult,
  days: string,
  fetchJson: JsonFetcher,
): Promise<SearchHistory> {
  const range =
    time === undefined
      ? { between: `${days}d`, and: 'now' }
      : { between: formatIsoSeconds(time - Number(days) * DAY_MS), and: formatIsoSeconds(time) }
  const reader = new SearchReader(fetchJson, range)
  return { reader, entries: await finding.readHistory(reader) }
}

const markCutOff = (answer: Answer): Answer => ({
  ...answer,
  level: 'bad',
  details: [['It is cut off from some or all of the network. The alert above says why.'], ...answer.details],
})

function SearchResults({ query, text, days, current }: SearchProps) {
  const { agents, reader, finding } = current
  // The history is too costly to poll. It has news when the answer changes.
  const { data: history } = useLoad(days, (fetchJson) => searchHistory(current, days, fetchJson), {
    refreshKey: JSON.stringify(finding.answers.map(({ headline }) => headline)),
  })
  const isAbsent = finding.answers.length === 0
  const { subjects = [] } = finding
  const alerts = useAlertsResponse(subjects.length > 0)?.alerts ?? []
  const answers = isAbsent
    ? [explainAbsence(describeQuery(query), reader, history, RANGE_LABELS.get(days)!)]
    : isCutOff(alerts, subjects)
      ? finding.answers.map(markCutOff)
      : finding.answers
  // Something unknown is usually a typo, which does not justify scanning a month of history unasked.
  const canLookFurther =
    isAbsent && days !== '30' && history?.entries.length === 0 && history.reader.historyStart === undefined
  const furtherLink = { text: 'Search 30 days of history', path: '/search', params: { q: text, days: '30' } }
  const historyList = (
    <HistoryList key={days} history={history} text={text}>
      <select
        aria-label="Length of history"
        value={days}
        onChange={({ currentTarget }) =>
          navigate(buildUrl('/search', { q: text, days: currentTarget.value }), false)
        }
      >
        {[...RANGE_LABELS].map(([value, label]) => (
          <option key={value} value={value}>
            {label}
          </option>
        ))}
      </select>
    </HistoryList>
  )
  return (
    <StaleHostsContext.Provider value={listStaleHosts(agents)}>
      <ExplainingAlerts subjects={subjects} />
      <AnswerCard
        answers={answers}
        links={canLookFurther ? [furtherLink, ...finding.links] : finding.links}
        lastEntry={isAbsent ? history?.entries[0] : undefined}
        text={text}
      />
      <WarningBanner messages={[...reader.errors]} level="bad" />
      <WarningBanner messages={listNoteTexts(reader.notes)} />
      <div class="search-columns">
        {finding.evidence.length > 0 && (
          <div class="search-evidence">
            {finding.evidence.map((evidence) => (
              <EvidenceTable key={evidence.title} evidence={evidence} />
            ))}
          </div>
        )}
        {historyList}
      </div>
    </StaleHostsContext.Provider>
  )
}
