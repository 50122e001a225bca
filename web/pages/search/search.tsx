import { useEffect, useState } from 'preact/hooks'
import { formatIsoSeconds } from '../../../src/base/text/parse/time.ts'
import { toRestPath } from '../../../src/query/definitions/routes.ts'
import { LoadingIndicator, WarningBanner } from '../../components/common.tsx'
import { RequestFailure } from '../../components/poll-status.tsx'
import { fetchConsoleJson, useFetch } from '../../lib/api.ts'
import { type ApiResponse, getResponseTime } from '../../lib/api-rows.ts'
import { listNoteTexts } from '../../lib/notes.ts'
import { buildUrl, navigate, type UrlParams, useLocation } from '../../lib/router.ts'
import { useClusterStatus } from '../cluster/cluster-status.ts'
import { explainAbsence, findCurrent, listStaleHosts } from './find.ts'
import { describeQuery, parseSearch, SEARCH_HINT, type SearchQuery } from './query.ts'
import { type AgentRow, SearchReader } from './reader.ts'
import { AnswerCard, EvidenceTable, HistoryList, StaleHostsContext } from './results.tsx'
import { SiteResults } from './site-results.tsx'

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
  const { search, visit } = useLocation()
  const text = (search.get('q') ?? '').trim()
  const days = search.get('days') ?? '1'
  const site = search.get('site') ?? ''
  const query = parseSearch(text)
  const submit = (event: SubmitEvent) => {
    event.preventDefault()
    const form = new FormData(event.currentTarget as HTMLFormElement)
    navigate(buildUrl('/search', { q: String(form.get('q')).trim(), site: String(form.get('site') ?? '') }))
  }
  return (
    <>
      <div class="search-title">
        <h1>Search</h1>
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
      {text === '' ? (
        <p class="muted">Find where something is and where it was. Press / on any page to search.</p>
      ) : query.kind === 'invalid' ? (
        <WarningBanner messages={[query.reason]} level="bad" />
      ) : site !== '' ? (
        <SiteResults key={`${visit} ${search}`} query={query} text={text} selection={site} />
      ) : !RANGE_LABELS.has(days) ? (
        <WarningBanner messages={['The parameter days must be 1, 7 or 30.']} level="bad" />
      ) : (
        <AgentLoader key={`${visit} ${text} ${search.get('around')}`} query={query} text={text} days={days} />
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
}

/** The agents name the hosts, tell whose data is stale, and resolve the selected time. */
function AgentLoader(props: SearchProps) {
  const { data, error } = useFetch<AgentsResponse>(buildUrl(toRestPath('agents')))
  if (error) return <RequestFailure error={error} message={`The search failed: ${error.message}`} />
  return data ? <SearchResults {...props} response={data} /> : <LoadingIndicator />
}

/** Runs queries whenever the key changes, and sends no more of them once it has changed again. */
function useReader<T>(
  key: string | undefined,
  timeParams: UrlParams,
  run: (reader: SearchReader) => Promise<T>,
) {
  const [state, setState] = useState<{ key: string; reader: SearchReader; result?: T; failure?: unknown }>()
  useEffect(() => {
    if (key === undefined) return
    let isActive = true
    const reader = new SearchReader(
      (url) => (isActive ? fetchConsoleJson(url) : Promise.resolve({})),
      timeParams,
    )
    run(reader).then(
      (result) => isActive && setState({ key, reader, result }),
      (failure) => isActive && setState({ key, reader, failure }),
    )
    return () => {
      isActive = false
    }
  }, [key])
  // The page's error boundary reports it.
  if (state?.failure) throw state.failure
  return state && state.key === key ? { reader: state.reader, result: state.result! } : undefined
}

function SearchResults({ query, text, days, response }: SearchProps & { readonly response: AgentsResponse }) {
  const time = getResponseTime(response)
  const current = useReader(text, time === undefined ? {} : { around: formatIsoSeconds(time) }, (reader) => {
    reader.addNotes(response.notes)
    return findCurrent(query, response.agents, reader)
  })
  const isAbsent = current?.result.answers.length === 0
  const range =
    time === undefined
      ? { between: `${days}d`, and: 'now' }
      : { between: formatIsoSeconds(time - Number(days) * DAY_MS), and: formatIsoSeconds(time) }
  const past = useReader(current && days, range, (reader) => current!.result.readHistory(reader))
  if (!current) return <LoadingIndicator />
  const { reader, result: finding } = current
  const history = past && { reader: past.reader, entries: past.result }
  const answers = isAbsent
    ? [explainAbsence(describeQuery(query), reader, history, RANGE_LABELS.get(days)!)]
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
    <StaleHostsContext.Provider value={listStaleHosts(response.agents)}>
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
