import { listDoubts } from '../../../src/protocol/alerts/api-alerts.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import {
  LoadingIndicator,
  PageLink,
  StatusBadge,
  StatusIcon,
  WarningBanner,
} from '../../components/common.tsx'
import { RequestFailure } from '../../components/poll-status.tsx'
import { UpdateStatus } from '../../components/update-status.tsx'
import { type FetchError, type FetchState, useLiveFetch, useLoad } from '../../lib/api.ts'
import { type ApiResponse, getResponseWarnings } from '../../lib/api-rows.ts'
import { getElapsedMs } from '../../lib/elapsed-time.ts'
import { listNoteTexts } from '../../lib/notes.ts'
import { type ApiQuery, getQueryCatalog, toDisplayName } from '../../lib/query-catalog.ts'
import { buildUrl, navigate, useLocation } from '../../lib/router.ts'
import { getServerTime } from '../../lib/server-clock.ts'
import { useLiveAlerts } from '../alerts/use-alerts.tsx'
import { CheckDetail } from './check-detail.tsx'
import type { CheckResponse } from './check-result.ts'
import { CheckHistoryStrip, useCheckHistory } from './history-strip.tsx'
import {
  type CheckSummary,
  type Evaluation,
  isSameResult,
  updateClusterResult,
  updateResult,
} from './latest-results.ts'
import { formatCounts, toDisplayVerdict, VERDICT_LEVELS, WORST_FIRST } from './verdicts.ts'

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

interface CheckAllResponse extends ApiResponse {
  readonly checks: readonly CheckSummary[]
}

/** Runs all checks once, and then follows the results behind the alerts, which cost the server nothing. */
function CheckList({ queries }: { readonly queries: readonly ApiQuery[] }) {
  const { around } = useLocation()
  const url = buildUrl(toRestPath('check-all'))
  const { data, error, loading } = useLoad(url, async (fetchJson) => {
    const startedAt = getServerTime()
    return { ...(await fetchJson<CheckAllResponse>(url)), startedAt }
  })
  const poll = useLiveAlerts()
  const isLive = around === undefined
  const continuous = isLive && poll.data?.evaluation?.current ? poll.data.evaluation : undefined
  // No alert evaluates this one.
  const hasCluster = isLive && data?.checks.some(({ check }) => check === 'cluster')
  const cluster = useLiveFetch<CheckResponse>(hasCluster ? toRestPath('check-cluster') : undefined)
  const { strips, warnings: historyWarnings } = useCheckHistory(around)
  if (error) return <RequestFailure error={error} />
  // Running all checks takes 14 s at 1,000 nodes. The continuous results are ready at once.
  const results = data
    ? data.checks.map((run) =>
        run.check === 'cluster'
          ? updateClusterResult(run, cluster)
          : updateResult(run, data.startedAt, continuous),
      )
    : (continuous?.checks ?? [])
  if (results.length === 0) return <LoadingIndicator />
  // The notes of the run, such as those about silent agents, are as old as its results.
  const isAsRun = data && results.every((result, i) => isSameResult(result, data.checks[i]!))
  const warnings = isAsRun ? getResponseWarnings(data) : listNoteTexts(listDoubts(poll.data))
  const checks = results
    .map((item: CheckSummary) => ({
      ...item,
      verdict: toDisplayVerdict(item.verdict, item.applicable ?? true),
    }))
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
        {data && isLive && <UpdateStatus state={toUpdateState(data.startedAt, poll.error, continuous)} />}
      </div>
      {isLive && <RequestFailure error={poll.error} />}
      {data && loading && <LoadingIndicator />}
      <WarningBanner messages={[...warnings, ...historyWarnings]} />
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

/** The results are as current as the later of the run and the latest evaluation of the alerts. */
function toUpdateState(
  startedAt: number,
  error: FetchError | undefined,
  continuous: Evaluation | undefined,
): FetchState<unknown> {
  const ageMs = getServerTime() - Math.max(startedAt, 1000 * (continuous?.time ?? 0))
  const runNow = () => navigate(location.pathname + location.search)
  return { loading: false, ...(error && { error }), updates: { lastAt: getElapsedMs() - ageMs, runNow } }
}
