import { useState } from 'preact/hooks'
import {
  type ApiAlert,
  isFullyEvaluated,
  isOpen,
  isOutdated,
} from '../../../src/protocol/alerts/api-alerts.ts'
import { AlertList, describeNoAlerts } from '../../components/alert-list.tsx'
import { LoadingIndicator, WarningBanner } from '../../components/common.tsx'
import { LiveIndicator, RequestFailure } from '../../components/poll-status.tsx'
import { getResponseWarnings } from '../../lib/api-rows.ts'
import { useLocation } from '../../lib/router.ts'
import { AcceptanceList } from './acceptance-list.tsx'
import { AlertDetail } from './alert-detail.tsx'
import { SilenceList } from './silence-list.tsx'
import { useAlerts } from './use-alerts.tsx'

const PAGE_SIZE = 50

/** Shows the open and the recently resolved alerts and what keeps others quiet, or the details of one. */
export function AlertsPage() {
  const id = useLocation().path.split('/')[2]
  return id ? <AlertDetail key={id} id={id} /> : <AllAlerts />
}

function AllAlerts() {
  const { around } = useLocation()
  const poll = useAlerts()
  const { data } = poll
  const [filter, setFilter] = useState('')
  const text = filter.trim().toLowerCase()
  const matching = data?.alerts.filter((alert) => text === '' || toSearchText(alert).includes(text)) ?? []
  const isCertain = data !== undefined && !isOutdated(poll) && isFullyEvaluated(data)
  const noMatch = text === '' ? undefined : 'No alert matches the filter.'
  return (
    <>
      <div class="title">
        <h1>Alerts</h1>
        <LiveIndicator poll={poll} isOutdated={isOutdated(poll)} />
        <input
          type="search"
          class="alert-filter"
          aria-label="Filter"
          placeholder="Filter by host, port or text"
          value={filter}
          onInput={(event) => setFilter(event.currentTarget.value)}
        />
      </div>
      <RequestFailure error={poll.error} />
      {!data && !poll.error && <LoadingIndicator />}
      {data && (
        <>
          <WarningBanner messages={getResponseWarnings(data)} />
          <AlertSection
            title="Open"
            label="Alerts"
            alerts={matching.filter(isOpen)}
            emptyText={noMatch ?? describeNoAlerts(around !== undefined, isCertain)}
          />
          {/* Neither has a history. */}
          {around === undefined && (
            <div class="silences-and-acceptances">
              <SilenceList />
              <AcceptanceList />
            </div>
          )}
          <AlertSection
            title="Recently resolved"
            label="Resolved"
            alerts={matching.filter((alert) => !isOpen(alert))}
            emptyText={noMatch ?? 'None in the last 15 minutes. The Events page has earlier ones.'}
          />
        </>
      )}
    </>
  )
}

const toSearchText = ({ summary, severity, state, cause, conditions }: ApiAlert): string =>
  [summary, severity, state, cause?.hostname, cause?.text, ...conditions.map(({ message }) => message)]
    .join('\n')
    .toLowerCase()

interface AlertSectionProps {
  readonly title: string
  readonly label: string
  readonly alerts: readonly ApiAlert[]
  readonly emptyText: string
}

function AlertSection({ title, label, alerts, emptyText }: AlertSectionProps) {
  const [limit, setLimit] = useState(PAGE_SIZE)
  return (
    <section class="card">
      <h2>
        {title} {alerts.length > 0 && <span class="muted">{alerts.length}</span>}
      </h2>
      {alerts.length === 0 && <p class="muted">{emptyText}</p>}
      {alerts.length > 0 && <AlertList label={label} alerts={alerts.slice(0, limit)} />}
      {alerts.length > limit && (
        <button type="button" onClick={() => setLimit(limit + PAGE_SIZE)}>
          Show more ({alerts.length - limit} left)
        </button>
      )}
    </section>
  )
}
