import { type AlertsResponse, isOutdated } from '../../../src/protocol/alerts/api-alerts.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { Age } from '../../components/age.tsx'
import { LoadingIndicator } from '../../components/common.tsx'
import { buildUrl } from '../../lib/router.ts'
import { useQuery } from '../../lib/use-query.ts'

const POLL_INTERVAL_MS = 5000

interface DeliveriesProps {
  readonly id: string
  /** A time at which the alert was listed, or undefined for now. */
  readonly around: string | undefined
}

/** Only the query for one alert has its deliveries. */
export function Deliveries({ id, around }: DeliveriesProps) {
  const url = buildUrl(toRestPath('alerts'), { 'alert-id': id }, around ?? '')
  const poll = useQuery<AlertsResponse>(url, POLL_INTERVAL_MS, around !== undefined)
  const deliveries = poll.data?.alerts[0]?.deliveries ?? []
  const isLoading = !poll.data && !poll.error
  return (
    <section class="card" aria-label="Delivery">
      <h2>Delivery</h2>
      {isLoading && <LoadingIndicator />}
      {!isLoading && deliveries.length === 0 && <p class="muted">Not known.</p>}
      {deliveries.length > 0 && isOutdated(poll) && <p class="muted">This may be outdated.</p>}
      {deliveries.map(({ channel, status, text, time }) => (
        <p key={`${channel} ${status}`}>
          {channel !== null && <strong>{channel}: </strong>}
          {text} {time !== null && <Age time={1000 * time} />}
        </p>
      ))}
    </section>
  )
}
