import { useState } from 'preact/hooks'
import {
  LoadingIndicator,
  PageLink,
  StatusBadge,
  StatusIcon,
  type StatusLevel,
  WarningBanner,
} from '../../components/common.tsx'
import { DataTable } from '../../components/table.tsx'
import { useFetch } from '../../lib/api.ts'
import { type ApiResponse, type ApiRow, getResponseWarnings, toTableData } from '../../lib/api-rows.ts'
import { type ApiQuery, getQueryCatalog, toDisplayName } from '../../lib/query-catalog.ts'
import { buildUrl, navigate, useLocation } from '../../lib/router.ts'
import { CheckHistoryStrip, useCheckHistory } from './history-strip.tsx'
import { SuppressionForm } from './suppression-form.tsx'

type Verdict = 'passed' | 'failed' | 'unknown'

interface CheckCounts {
  readonly verdict: Verdict
  readonly judged: number
  readonly failed: number
  readonly unknown: number
}

type DisplayVerdict = Verdict | 'not applicable'

const VERDICT_LEVELS: Readonly<Record<DisplayVerdict, StatusLevel>> = {
  passed: 'good',
  failed: 'bad',
  unknown: 'unknown',
  'not applicable': 'unused',
}
const WORST_FIRST: readonly DisplayVerdict[] = ['failed', 'unknown', 'passed', 'not applicable']

/** The API reports a check of an unused feature as `unknown` and not applicable. */
const toDisplayVerdict = (verdict: Verdict, applicable: boolean): DisplayVerdict =>
  applicable ? verdict : 'not applicable'

/** Fields of a change that do not fit in a table row. */
const HIDDEN_FIELDS = ['before', 'after', 'dbState']

/** Always includes the counts, so that a check with no data is not mistaken for a healthy network. */
function formatCounts({ judged, failed, unknown }: Omit<CheckCounts, 'verdict'>): string {
  if (judged + unknown === 0) return 'nothing to check'
  const parts = [`${judged} checked`, failed > 0 && `${failed} failed`, unknown > 0 && `${unknown} unknown`]
  return parts.filter(Boolean).join(', ')
}

/** Shows the results of all checks, or the details of one. */
export function ValidationPage() {
  const { path } = useLocation()
  const queries = getQueryCatalog()
  const name = path.split('/')[2]
  if (name === undefined || name === '') return <CheckOverview queries={queries} />
  const query = queries.find((item) => item.name === `check-${name}`)
  return query ? (
    <CheckDetail key={name} query={query} />
  ) : (
    <WarningBanner messages={[`Unknown check ${name}.`]} />
  )
}

interface OverviewResponse extends ApiResponse {
  readonly verdict: Verdict
  readonly checks: readonly (CheckCounts & { readonly check: string; readonly applicable: boolean })[]
}

function CheckOverview({ queries }: { readonly queries: readonly ApiQuery[] }) {
  const { around } = useLocation()
  const { data, error, loading } = useFetch<OverviewResponse>(buildUrl('/api/v1/check-all'))
  const { strips, warnings: historyWarnings } = useCheckHistory(around)
  if (error) return <WarningBanner messages={[error.message]} level="bad" />
  if (!data) return <LoadingIndicator />
  const checks = data.checks
    .map((item) => ({ ...item, verdict: toDisplayVerdict(item.verdict, item.applicable) }))
    .sort((a, b) => WORST_FIRST.indexOf(a.verdict) - WORST_FIRST.indexOf(b.verdict))
  const getSummary = (check: string) => queries.find(({ name }) => name === `check-${check}`)?.summary
  return (
    <>
      <div class="title">
        <h1>Validation</h1>
        {WORST_FIRST.map((verdict) => (
          <StatusBadge key={verdict} level={VERDICT_LEVELS[verdict]}>
            {checks.filter((item) => item.verdict === verdict).length} {verdict}
          </StatusBadge>
        ))}
      </div>
      {loading && <LoadingIndicator />}
      <WarningBanner messages={[...getResponseWarnings(data, around), ...historyWarnings]} />
      <ul class="checks" aria-label="Checks">
        {checks.map((item) => (
          <li key={item.check}>
            <PageLink to={`/validation/${item.check}`}>
              <StatusIcon level={VERDICT_LEVELS[item.verdict]} />
              <strong>{toDisplayName(item.check)}</strong>
              <span class="muted">{getSummary(item.check)}</span>
              {strips.has(item.check) ? <CheckHistoryStrip strip={strips.get(item.check)!} /> : <span />}
              <span class="verdict-word">{item.verdict}</span>
              <span class="counts">{formatCounts(item)}</span>
            </PageLink>
          </li>
        ))}
      </ul>
    </>
  )
}

interface TestInfo {
  readonly number: number
  readonly name: string
  readonly verdict: Verdict | 'skipped'
}

interface CheckResponse extends ApiResponse {
  readonly verdict: Verdict
  readonly applicable: boolean
  readonly probableCause?: string | null
  readonly tests: readonly (Omit<CheckCounts, 'verdict'> & TestInfo)[]
}

function CheckDetail({ query }: { readonly query: ApiQuery }) {
  const { path, search, around } = useLocation()
  const url = `/api/v1/${query.name}`
  const [refreshKey, setRefreshKey] = useState(0)
  const canExplain = query.parameters.some(({ name }) => name === 'explain')
  const explained = useFetch<CheckResponse>(
    canExplain ? buildUrl(url, { explain: 'true' }) : undefined,
    refreshKey,
  )
  // `explain` requires history. If it fails, fall back to the plain check.
  const explainError = explained.error?.message
  const isPlain = !canExplain || explainError !== undefined
  const plain = useFetch<CheckResponse>(isPlain ? buildUrl(url) : undefined, refreshKey)
  const { data, error, loading } = isPlain ? plain : explained
  const name = query.name.replace('check-', '')
  const { strips, warnings: historyWarnings } = useCheckHistory(around)
  const strip = strips.get(name)
  const refresh = () => {
    setRefreshKey(refreshKey + 1)
    // The local replica may receive the change slightly later.
    setTimeout(() => setRefreshKey(refreshKey + 2), 2000)
  }
  const params = Object.fromEntries(search)
  const verdict = data && toDisplayVerdict(data.verdict, data.applicable)
  const tests = data?.tests.map((test) => ({
    ...test,
    verdict: test.verdict === 'skipped' ? test.verdict : toDisplayVerdict(test.verdict, data.applicable),
  }))
  return (
    <>
      <div class="title">
        <h1>{query.title}</h1>
        {verdict && <StatusBadge level={VERDICT_LEVELS[verdict]}>{verdict}</StatusBadge>}
        {strip && (
          <PageLink to={buildUrl('/network/validation-history', { name })} title="Result history">
            <CheckHistoryStrip strip={strip} />
          </PageLink>
        )}
        <PageLink to="/validation">All checks</PageLink>
      </div>
      <p class="muted">{query.summary}</p>
      {error && <WarningBanner messages={[error.message]} level="bad" />}
      {loading && <LoadingIndicator />}
      {data && explainError !== undefined && <WarningBanner messages={[explainError]} />}
      {data && (
        <WarningBanner messages={[...getResponseWarnings(data, around), ...(strip ? historyWarnings : [])]} />
      )}
      {data?.probableCause && (
        <p>
          <strong>Probable cause:</strong> {data.probableCause}
        </p>
      )}
      <ul class="tests" aria-label="Tests">
        {tests?.map((test) => (
          <li key={test.number}>
            <StatusBadge level={test.verdict === 'skipped' ? 'unknown' : VERDICT_LEVELS[test.verdict]}>
              <strong>{test.name}</strong>: {test.verdict}
              <br />
              {test.verdict === 'skipped' ? 'on demand only' : formatCounts(test)}
            </StatusBadge>
          </li>
        ))}
      </ul>
      {data && around === undefined && <SuppressionForm check={name} response={data} onChange={refresh} />}
      {data &&
        Object.entries(LIST_TITLES).map(([list, title]) => {
          const fields = Object.entries(query.lists.get(list) ?? {})
          const visibleFields = Object.fromEntries(fields.filter(([field]) => !HIDDEN_FIELDS.includes(field)))
          const table = toTableData(visibleFields, (data[list] ?? []) as readonly ApiRow[], Date.now())
          if (table.rows.length === 0) return null
          return (
            <section key={list}>
              <h2>{title}</h2>
              <DataTable
                {...table}
                name={title}
                sort={params[list] ?? ''}
                onSort={(sort) => navigate(buildUrl(path, { ...params, [list]: sort }), false)}
              />
            </section>
          )
        })}
    </>
  )
}

const LIST_TITLES = {
  failedNodes: 'Failures',
  suppressedNodes: 'Suppressed failures',
  unknownNodes: 'Unknown results',
  changes: 'Related changes',
}
