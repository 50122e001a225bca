import { toRestPath } from '../../../src/query/definitions/routes.ts'
import {
  LoadingIndicator,
  PageLink,
  StatusBadge,
  StatusIcon,
  WarningBanner,
} from '../../components/common.tsx'
import { RequestFailure } from '../../components/poll-status.tsx'
import { useFetch } from '../../lib/api.ts'
import { type ApiResponse, getResponseWarnings } from '../../lib/api-rows.ts'
import { type ApiQuery, getQueryCatalog, toDisplayName } from '../../lib/query-catalog.ts'
import { buildUrl, useLocation } from '../../lib/router.ts'
import { CheckDetail } from './check-detail.tsx'
import { CheckHistoryStrip, useCheckHistory } from './history-strip.tsx'
import {
  type CheckCounts,
  formatCounts,
  toDisplayVerdict,
  VERDICT_LEVELS,
  type Verdict,
  WORST_FIRST,
} from './verdicts.ts'

/** Shows the results of all checks, or the details of one. */
export function ValidationPage() {
  const { path } = useLocation()
  const queries = getQueryCatalog()
  const name = path.split('/')[2] || 'all'
  if (name === 'all') return <CheckList queries={queries} />
  const query = queries.find((item) => item.name === `check-${name}`)
  return query ? (
    <CheckDetail key={name} query={query} />
  ) : (
    <WarningBanner messages={[`Unknown check ${name}.`]} />
  )
}

interface CheckSummary extends CheckCounts {
  readonly check: string
  readonly verdict: Verdict
  /** Absent from continuous results. */
  readonly applicable?: boolean
}

interface CheckAllResponse extends ApiResponse {
  readonly checks: readonly CheckSummary[]
}

interface AlertCountResponse extends ApiResponse {
  readonly evaluation: { readonly current: boolean; readonly checks: readonly CheckSummary[] } | null
}

function CheckList({ queries }: { readonly queries: readonly ApiQuery[] }) {
  const { around } = useLocation()
  const { data, error, loading } = useFetch<CheckAllResponse>(buildUrl(toRestPath('check-all')))
  // Running all checks takes 14 s at 1,000 nodes. The results behind the alerts are ready at once.
  const { data: alerts } = useFetch<AlertCountResponse>(
    around === undefined && !data && !error ? `${toRestPath('alerts')}?count=true` : undefined,
  )
  const { strips, warnings: historyWarnings } = useCheckHistory(around)
  if (error) return <RequestFailure error={error} />
  const results = data?.checks ?? (alerts?.evaluation?.current ? alerts.evaluation.checks : [])
  const response = data ?? alerts
  if (!response || results.length === 0) return <LoadingIndicator />
  const checks = results
    .map((item) => ({ ...item, verdict: toDisplayVerdict(item.verdict, item.applicable ?? true) }))
    .sort((a, b) => WORST_FIRST.indexOf(a.verdict) - WORST_FIRST.indexOf(b.verdict))
  const getSummary = (check: string) => queries.find(({ name }) => name === `check-${check}`)?.summary
  return (
    <>
      <div class="title">
        <h1>Validation</h1>
        {data ? (
          WORST_FIRST.map((verdict) => ({
            verdict,
            count: checks.filter((item) => item.verdict === verdict).length,
          }))
            .filter(({ count }) => count > 0)
            .map(({ verdict, count }) => (
              <StatusBadge key={verdict} level={VERDICT_LEVELS[verdict]}>
                {count} {verdict}
              </StatusBadge>
            ))
        ) : (
          <span class="muted" role="status">
            Running all checks. Until they finish, these are the latest results of the continuous checks.
          </span>
        )}
      </div>
      {data && loading && <LoadingIndicator />}
      <WarningBanner messages={[...getResponseWarnings(response), ...historyWarnings]} />
      <ul class="checks" aria-label="Checks" aria-busy={loading}>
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
