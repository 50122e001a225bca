import type { ComponentChildren } from 'preact'
import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import type { ApiAlert, ApiCheckResult } from '../../../src/protocol/alerts/api-alerts.ts'
import { listAlertsOfCheck } from '../../../src/protocol/alerts/network-verdict.ts'
import { PageLink, StatusIcon, type StatusLevel } from '../../components/common.tsx'
import { toDisplayName } from '../../lib/query-catalog.ts'
import { useLocation } from '../../lib/router.ts'
import { CheckHistoryStrip, useCheckHistory } from '../validation/history-strip.tsx'
import { OverviewCard } from './overview-card.tsx'

const WORST_FIRST = ['failed', 'unknown', 'passed'] as const
const LEVELS: Readonly<Record<ApiCheckResult['verdict'], StatusLevel>> = {
  passed: 'good',
  failed: 'bad',
  unknown: 'unknown',
}

interface ChecksCardProps {
  readonly results: readonly ApiCheckResult[]
  readonly alerts: readonly ApiAlert[]
  /** False if the results are only the last known ones. */
  readonly isCurrent: boolean
  /** Shown if there are no results. */
  readonly children: ComponentChildren
}

/**
 * Shows the result of each check that applies to the network, beside its results of the last day. The checks
 * whose failures are in the open alerts share one row.
 */
export function ChecksCard({ results, alerts, isCurrent, children }: ChecksCardProps) {
  const { around } = useLocation()
  const { strips, warnings } = useCheckHistory(around)
  const alerted = results.filter(
    ({ check, verdict }) => isCurrent && verdict === 'failed' && listAlertsOfCheck(check, alerts).length > 0,
  )
  const sorted = results
    .filter((result) => !alerted.includes(result))
    .sort((a, b) => WORST_FIRST.indexOf(a.verdict) - WORST_FIRST.indexOf(b.verdict))
  const hasStrips = results.some(({ check }) => strips.has(check))
  return (
    <OverviewCard title="Checks" to="/validation" linkText="All checks">
      {results.length === 0 ? (
        children
      ) : (
        <>
          {alerted.length > 0 && (
            <p class="overview-alerted">
              <StatusIcon level="bad" />
              <span>
                {pluralize(alerted.length, 'check')} failed, as the alerts say:{' '}
                {alerted.map(({ check }, i) => (
                  <span key={check}>
                    {i > 0 && ', '}
                    <PageLink to={`/validation/${check}`}>{toDisplayName(check)}</PageLink>
                  </span>
                ))}
              </span>
            </p>
          )}
          <ul class="overview-checks" aria-label="Checks">
            {sorted.map((result) => (
              <li key={result.check}>
                <PageLink to={`/validation/${result.check}`}>
                  <StatusIcon level={isCurrent ? LEVELS[result.verdict] : 'unknown'} />
                  <span>{toDisplayName(result.check)}</span>
                  <span class={isCurrent && result.verdict === 'failed' ? 'state bad' : 'muted'}>
                    {isCurrent ? formatResult(result) : `was ${result.verdict}`}
                  </span>
                  {hasStrips && <CheckHistoryStrip strip={strips.get(result.check) ?? []} />}
                </PageLink>
              </li>
            ))}
          </ul>
          <p class="overview-note" title={warnings.join('\n') || undefined}>
            {hasStrips
              ? 'Bars: worst result per hour over the last day.'
              : 'No results are available for the last 24 hours.'}
            {hasStrips && warnings.length > 0 && ' Their history is incomplete.'}
          </p>
        </>
      )}
    </OverviewCard>
  )
}

const formatResult = ({ verdict, judged, failed, unknown, accepted = 0 }: ApiCheckResult): string =>
  [
    `${{ passed: judged, failed, unknown }[verdict]} ${verdict}`,
    ...(verdict === 'passed' && unknown > 0 ? [`${unknown} unverified`] : []),
    ...(accepted > 0 ? [`${accepted} accepted`] : []),
  ].join(', ')
