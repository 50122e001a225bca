import { useState } from 'preact/hooks'
import { formatIsoSeconds } from '../../../src/base/text/parse/time.ts'
import {
  type AlertsResponse,
  involvesHost,
  isOpen,
  listDoubts,
} from '../../../src/protocol/alerts/api-alerts.ts'
import { AlertList } from '../../components/alert-list.tsx'
import { LoadingIndicator, WarningBanner } from '../../components/common.tsx'
import { listNoteTexts } from '../../lib/notes.ts'
import { useAlerts } from '../alerts/use-alerts.tsx'
import { useNodeQuery, useSelectedTime } from './use-node-query.ts'

const RANGE_DAYS = 7
const DAY_MS = 86_400_000
/** The shared poll has the alerts that resolve in between. */
const HISTORY_INTERVAL_MS = 300_000
const INITIAL_ALERTS = 3
const PAGE_SIZE = 50

/** Lists the resolved alerts of a node, newest first. */
export function PastAlerts({ hostname }: { readonly hostname: string }) {
  const end = useSelectedTime()
  const range =
    end === undefined
      ? { between: `${RANGE_DAYS}d`, and: 'now' }
      : { between: formatIsoSeconds(end - RANGE_DAYS * DAY_MS), and: formatIsoSeconds(end) }
  const { data, error } = useNodeQuery('alerts', { hostname, ...range }, HISTORY_INTERVAL_MS)
  const recent = useAlerts().data?.alerts.filter((alert) => involvesHost(alert, hostname)) ?? []
  const [limit, setLimit] = useState(INITIAL_ALERTS)
  const resolved = [...((data as AlertsResponse | undefined)?.alerts ?? []), ...recent].filter(
    (alert) => !isOpen(alert),
  )
  const alerts = [...new Map(resolved.map((alert) => [alert.id, alert])).values()].sort(
    (a, b) => b.since - a.since,
  )
  return (
    <section class="card">
      <h2>
        Past alerts <span class="muted">{RANGE_DAYS} days</span>
      </h2>
      <WarningBanner
        messages={error ? [`Older alerts are missing. ${error.message}`] : listNoteTexts(listDoubts(data))}
      />
      {!data && !error && <LoadingIndicator />}
      {data && alerts.length === 0 && <p class="muted">None in the history.</p>}
      {alerts.length > 0 && <AlertList label="Resolved" alerts={alerts.slice(0, limit)} />}
      {alerts.length > limit && (
        <button type="button" onClick={() => setLimit(limit + PAGE_SIZE)}>
          Show more ({alerts.length - limit} left)
        </button>
      )}
    </section>
  )
}
