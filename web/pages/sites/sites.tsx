import { isOutdated } from '../../../src/protocol/alerts/api-alerts.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { LoadingIndicator, PageLink, StatusIcon } from '../../components/common.tsx'
import { LiveIndicator, RequestFailure } from '../../components/poll-status.tsx'
import { useLocation } from '../../lib/router.ts'
import { getConsoleOrigin, type SitesResponse } from '../../lib/sites.ts'
import { useQuery } from '../../lib/use-query.ts'
import { type SiteSummary, summarizeSites } from './site-summary.ts'

const POLL_INTERVAL_MS = 10_000

/** One tile per site, always for the present. */
export function SitesPage() {
  const { around } = useLocation()
  const agents = useQuery<SitesResponse>(`${toRestPath('agents')}?site=all`, POLL_INTERVAL_MS, false)
  const alerts = useQuery<SitesResponse>(`${toRestPath('alerts')}?site=all`, POLL_INTERVAL_MS, false)
  const worstPoll = [agents, alerts].find(isOutdated) ?? alerts
  const sites = summarizeSites(agents, alerts)
  return (
    <>
      <div class="sites-title">
        <h1>Sites</h1>
        <LiveIndicator poll={worstPoll} isOutdated={isOutdated(worstPoll)} />
        <PageLink to="/search?site=all">Search all sites</PageLink>
      </div>
      {around !== undefined && <p class="muted">This page shows the present, not the selected time.</p>}
      <RequestFailure error={worstPoll.error} />
      {sites.length === 0 && !worstPoll.error && <LoadingIndicator />}
      <ul class="sites" aria-label="Sites">
        {sites.map((summary) => (
          <SiteTile key={summary.status.site} summary={summary} />
        ))}
      </ul>
      {sites.length === 1 && (
        <p class="muted">
          No other site is configured. To add one, run: <code>netq add site</code>
        </p>
      )}
    </>
  )
}

function SiteTile({ summary }: { readonly summary: SiteSummary }) {
  const { status, level, headline, findings, doubts, isAnswering, figures } = summary
  const origin = getConsoleOrigin(status)
  return (
    <li class={`card site-tile ${level}${isAnswering ? '' : ' silent'}`}>
      <h2>{status.site}</h2>
      <p class="site-verdict">
        <StatusIcon level={level} />
        {headline}
      </p>
      <dl>
        {figures.map(({ label, value }) => (
          <div key={label}>
            <dt>{label}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      <div class="site-details">
        {level !== 'good' && findings.map((finding) => <p key={finding}>{finding}</p>)}
        {doubts.map((doubt) => (
          <p key={doubt} class="muted">
            {doubt}
          </p>
        ))}
      </div>
      <p class="site-footer">
        <span class="muted">
          {status.local ? 'This cluster' : isAnswering ? `Answers from ${status.server}` : 'Not answering'}
        </span>
        {origin ? (
          <a href={`${origin}/overview`}>Open its console</a>
        ) : (
          <PageLink to="/overview" isLive>
            Overview
          </PageLink>
        )}
      </p>
    </li>
  )
}
