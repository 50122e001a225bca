import { useState } from 'preact/hooks'
import type { ChangeJson } from '../../../src/protocol/change-gate/change.ts'
import {
  formatFindingDetail,
  formatHeadline,
  formatSectionCounts,
  listChangeFacts,
  listReportParts,
} from '../../../src/protocol/change-gate/format.ts'
import type { GateFinding } from '../../../src/protocol/change-gate/report.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { HostLink, LoadingIndicator, PageLink, StatusBadge, WarningBanner } from '../../components/common.tsx'
import { RequestFailure } from '../../components/poll-status.tsx'
import { SaveButton } from '../../components/save-button.tsx'
import type { FetchError } from '../../lib/api.ts'
import { getResponseWarnings } from '../../lib/api-rows.ts'
import { buildUrl } from '../../lib/router.ts'
import { formatAbsoluteTime, useTimeZone } from '../../lib/time.ts'
import { useQuery } from '../../lib/use-query.ts'

export const POLL_INTERVAL_MS = 5000
export const LEVELS = {
  open: 'warning',
  passed: 'good',
  failed: 'bad',
  unknown: 'unknown',
  expected: 'unused',
  noted: 'unused',
} as const

const toIsoTime = (seconds: number) => new Date(Math.round(1000 * seconds)).toISOString()

export function ChangeReport({ name }: { readonly name: string }) {
  const url = `${toRestPath('change-report')}?change-name=${encodeURIComponent(name)}`
  const { data, error } = useQuery<ChangeJson>(url, POLL_INTERVAL_MS, false)
  const [saveError, setSaveError] = useState<FetchError>()
  const zone = useTimeZone()
  const isUnknown = error?.code === 'unknown-change'
  const change = isUnknown ? undefined : data
  return (
    <>
      <PageLink to="/changes">All planned changes</PageLink>
      <h1>{change ? formatHeadline(change) : `Change ${name}`}</h1>
      {isUnknown ? <WarningBanner messages={[error.message]} /> : <RequestFailure error={error} />}
      <RequestFailure error={saveError} />
      {!data && !error && <LoadingIndicator />}
      {change && (
        <>
          <WarningBanner messages={getResponseWarnings(change)} />
          <div class="card">
            {listChangeFacts(change, (time) => formatAbsoluteTime(time, zone)).map((fact) => (
              <p key={fact}>{fact}</p>
            ))}
          </div>
          <p class="change-line">
            <PageLink
              to={buildUrl('/compare', {
                from: toIsoTime(change.began),
                to: change.ended ? toIsoTime(change.ended) : 'now',
              })}
            >
              Compare before and after
            </PageLink>
            <SaveButton url={`${url}&markdown=true`} fileName={`${name}.md`} onError={setSaveError}>
              Save as Markdown
            </SaveButton>
            <SaveButton url={`${url}&junit=true`} fileName={`${name}.xml`} onError={setSaveError}>
              Save as JUnit
            </SaveButton>
          </p>
          {listReportParts(change).map(({ section, title, listed, remainder }) => (
            <section key={title} aria-label={title}>
              <div class="change-line">
                <h2>{title}</h2>
                <StatusBadge level={LEVELS[section.verdict]}>{section.verdict}</StatusBadge>
                {listed.length > 0 && <span class="muted">{formatSectionCounts(section)}</span>}
              </div>
              {listed.length > 0 && (
                <ul class="change-rows">
                  {listed.map((finding, i) => (
                    <FindingRow key={i} finding={finding} />
                  ))}
                </ul>
              )}
              {remainder && <p class="muted">{remainder}</p>}
            </section>
          ))}
        </>
      )}
    </>
  )
}

function FindingRow({ finding }: { readonly finding: GateFinding }) {
  const { status, hostname, kind, what } = finding
  return (
    <li>
      <StatusBadge level={LEVELS[status]}>{status}</StatusBadge>
      <p>
        {hostname && <HostLink name={hostname} />} <span class="muted">{kind}</span> {what}
      </p>
      <p>{formatFindingDetail(finding)}</p>
    </li>
  )
}
