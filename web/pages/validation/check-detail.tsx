import { useEffect, useRef, useState } from 'preact/hooks'
import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { isEmptyTest, showsNoGaps } from '../../../src/protocol/query/test-applicability.ts'
import { Age } from '../../components/age.tsx'
import { LoadingIndicator, PageLink, StatusBadge, WarningBanner } from '../../components/common.tsx'
import { UpdateFailure, UpdateStatus } from '../../components/update-status.tsx'
import { useLiveFetch } from '../../lib/api.ts'
import { getResponseWarnings } from '../../lib/api-rows.ts'
import type { ApiQuery } from '../../lib/query-catalog.ts'
import { buildUrl, useLocation } from '../../lib/router.ts'
import { getServerTime } from '../../lib/server-clock.ts'
import { formatAbsoluteTime, useTimeZone } from '../../lib/time.ts'
import { useLiveAlertsResponse } from '../alerts/use-alerts.tsx'
import {
  type CheckResponse,
  explainMissingCause,
  type TestResult,
  toCompareRange,
  toNodeParams,
} from './check-result.ts'
import { CheckHistoryStrip, useCheckHistory } from './history-strip.tsx'
import { ChangeSection, FindingSection, SinglePointSection } from './result-lists.tsx'
import { SuppressionForm } from './suppression-form.tsx'
import { formatCounts, toDisplayVerdict, VERDICT_LEVELS } from './verdicts.ts'

/** `explain` can take 20 s on a large network. After this long, the verdict is shown without the cause. */
const SLOW_EXPLAIN_MS = 1000

/** Shows one check: its verdict and the probable cause first, and the evidence below. */
export function CheckDetail({ query }: { readonly query: ApiQuery }) {
  const { around } = useLocation()
  const url = toRestPath(query.name)
  const [refreshKey, setRefreshKey] = useState(0)
  const name = query.name.replace('check-', '')
  // A slow check is repeated seldom, but the alerts show at once that its verdict has changed.
  const continuous = useLiveAlertsResponse()?.evaluation?.checks.find(({ check }) => check === name)
  const verdictChanges = useChangeCount(around === undefined ? continuous?.verdict : undefined)
  const options = { refreshKey: `${refreshKey} ${verdictChanges}` }
  const canExplain = query.parameters.some(({ name }) => name === 'explain')
  const explained = useLiveFetch<CheckResponse>(
    canExplain ? buildUrl(url, { explain: 'true' }) : undefined,
    options,
  )
  // `explain` requires history. If it fails, fall back to the plain check.
  const explainError = explained.error?.message
  const isSearching = canExplain && explained.loading && !explained.data
  const [isSlow, setIsSlow] = useState(false)
  useEffect(() => {
    setIsSlow(false)
    if (!isSearching) return
    const timer = setTimeout(() => setIsSlow(true), SLOW_EXPLAIN_MS)
    return () => clearTimeout(timer)
  }, [isSearching])
  const isPlain = !canExplain || explainError !== undefined || (isSearching && isSlow)
  const plain = useLiveFetch<CheckResponse>(isPlain ? buildUrl(url) : undefined, options)
  // While that loads, and if it fails too, the last result with a cause stays.
  const state = isPlain && (plain.data || !explained.data) ? plain : explained
  const { data, loading } = state
  const { strips, warnings: historyWarnings } = useCheckHistory(around, name)
  const strip = strips.get(name)
  const refresh = () => {
    setRefreshKey(refreshKey + 1)
    // The local replica may receive the change slightly later.
    setTimeout(() => setRefreshKey(refreshKey + 2), 2000)
  }
  const verdict = data && toDisplayVerdict(data.verdict, data.applicable)
  return (
    <div class="check-page">
      <div>
        <div class="title">
          <h1>{query.title}</h1>
          {verdict && (
            <StatusBadge level={VERDICT_LEVELS[verdict]}>
              <strong>{verdict}</strong>
            </StatusBadge>
          )}
          {data && (
            <span class="muted">
              {formatCounts({
                judged: data.judged,
                failed: data.failedNodes.length,
                unknown: data.unknownNodes.length,
              })}
              {data.notedNodes && `, ${data.notedNodes.length} noted`}
              {data.suppressedNodes && `, ${data.suppressedNodes.length} suppressed`}
              {data.acceptedNodes && `, ${data.acceptedNodes.length} accepted`}
            </span>
          )}
          {strip && (
            <PageLink to={buildUrl('/network/validation-history', { name })} title="Result history">
              <CheckHistoryStrip strip={strip} />
            </PageLink>
          )}
          <UpdateStatus state={state} />
          <PageLink to="/validation" class="check-back">
            All checks
          </PageLink>
        </div>
        <p class="muted check-summary">{query.summary}</p>
      </div>
      <UpdateFailure state={state} />
      {loading && <LoadingIndicator />}
      {data && (
        <>
          <WarningBanner
            messages={[
              ...(explainError && state === plain ? [explainError] : []),
              ...getResponseWarnings(data),
            ]}
          />
          {data.failedNodes.length > 0 && <ProbableCause response={data} isSearching={isSearching} />}
          <FindingSection query={query} list="failedNodes" rows={data.failedNodes} />
          <FindingSection query={query} list="unknownNodes" rows={data.unknownNodes} />
          <ChangeSection query={query} response={data} />
          <SinglePointSection query={query} response={data} />
          <TestSection name={name} response={data} />
          <FindingSection query={query} list="notedNodes" rows={data.notedNodes ?? []} />
          <FindingSection query={query} list="suppressedNodes" rows={data.suppressedNodes ?? []} />
          <FindingSection query={query} list="acceptedNodes" rows={data.acceptedNodes ?? []} />
          {around === undefined && <SuppressionForm check={name} response={data} onChange={refresh} />}
          {strip && <WarningBanner messages={historyWarnings} />}
        </>
      )}
    </div>
  )
}

/** Counts how often a value has changed since it was first known. */
function useChangeCount(value: string | undefined): number {
  const seen = useRef({ value, count: 0 })
  const { value: last, count } = seen.current
  if (value !== undefined && value !== last)
    seen.current = { value, count: count + Number(last !== undefined) }
  return seen.current.count
}

function ProbableCause({
  response,
  isSearching,
}: {
  readonly response: CheckResponse
  readonly isSearching: boolean
}) {
  const zone = useTimeZone()
  const { probableCause, probableCauseRank, changes = [] } = response
  const cause = changes.find(({ rank }) => rank === probableCauseRank)
  return (
    <section
      class={probableCause ? 'card check-cause found' : 'card check-cause'}
      aria-label="Probable cause"
    >
      <h2>Probable cause</h2>
      <p class="check-cause-text">
        {probableCause ?? (isSearching ? 'Searching history…' : 'No probable cause was found.')}
      </p>
      {!probableCause && !isSearching && <p class="muted">{explainMissingCause(response)}</p>}
      {cause && (
        <p class="check-cause-links">
          <span>
            Changed <Age time={cause.lastChanged * 1000} />{' '}
            <span class="muted check-time">({formatAbsoluteTime(cause.lastChanged * 1000, zone)})</span>
          </span>
          <PageLink to={buildUrl('/node', toNodeParams(cause.hostname, cause.after ?? cause.before))}>
            Open {cause.hostname}
          </PageLink>
          <PageLink to={buildUrl('/compare', toCompareRange(cause, getServerTime()))}>
            Compare before and after
          </PageLink>
        </p>
      )}
    </section>
  )
}

function TestSection({ name, response }: { readonly name: string; readonly response: CheckResponse }) {
  const { tests, notes = [] } = response
  const hasNoGaps = showsNoGaps({ name, verdict: response.verdict, tests, notes })
  const isTestApplicable = (test: TestResult) => response.applicable && !(hasNoGaps && isEmptyTest(test))
  const passed = tests.filter(({ verdict }) => verdict === 'passed')
  const failed = tests.filter(({ verdict }) => verdict === 'failed')
  const others = [...failed, ...tests.filter((test) => !passed.includes(test) && !failed.includes(test))]
  const toList = (items: readonly TestResult[]) => (
    <ul class="tests">
      {items.map((test) => {
        const verdict =
          test.verdict === 'skipped' ? undefined : toDisplayVerdict(test.verdict, isTestApplicable(test))
        return (
          <li key={test.number}>
            <StatusBadge level={verdict ? VERDICT_LEVELS[verdict] : 'unused'}>
              <strong>{test.name}</strong>: {verdict ?? 'skipped'}
              <br />
              {verdict ? formatCounts(test) : 'on demand only'}
            </StatusBadge>
          </li>
        )
      })}
    </ul>
  )
  if (tests.length === 0) return null
  return (
    <section aria-label="Tests">
      <h2>Tests</h2>
      {others.length > 0 && toList(others)}
      {passed.length > 0 && (
        // Without failures, the tests are all there is to see.
        <details open={failed.length === 0}>
          <summary>{pluralize(passed.length, 'passed test')}</summary>
          {toList(passed)}
        </details>
      )}
    </section>
  )
}
