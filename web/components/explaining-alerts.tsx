import { useMemo } from 'preact/hooks'
import { pluralize } from '../../src/base/text/format/plurals-and-periods.ts'
import { type ApiAlert, isOutdated } from '../../src/protocol/alerts/api-alerts.ts'
import { type AlertSubject, findExplainingAlerts } from '../lib/alert-subjects.ts'
import { useAlerts } from '../pages/alerts/use-alerts.tsx'
import { AlertDescription, getAlertLevel } from './alert-list.tsx'
import { StatusIcon } from './common.tsx'

/** More would push the page's own answer off the screen. */
const MAX_OPEN_ALERTS = 3

/**
 * Shows the alerts that explain any of the subjects and are open at the selected time, each with its probable
 * cause. Shows nothing if there is none.
 */
export function ExplainingAlerts({ subjects }: { readonly subjects: readonly AlertSubject[] }) {
  const poll = useAlerts()
  const alerts = useMemo(
    () => findExplainingAlerts(poll.data?.alerts ?? [], ...subjects),
    [poll.data, subjects],
  )
  const doubt = subjects.length > 0 && isOutdated(poll) && (
    <p class="muted" role="status">
      {poll.data ? 'The alerts may be out of date.' : 'The alerts could not be read.'}
    </p>
  )
  if (alerts.length === 0) return doubt || null
  const others = alerts.slice(MAX_OPEN_ALERTS)
  return (
    <section class="explaining-alerts" aria-label="Related alerts">
      {alerts.slice(0, MAX_OPEN_ALERTS).map((alert) => (
        <AlertCard key={alert.id} alert={alert} />
      ))}
      {others.length > 0 && (
        <details>
          <summary>{pluralize(others.length, 'more alert')}</summary>
          {others.map((alert) => (
            <AlertCard key={alert.id} alert={alert} />
          ))}
        </details>
      )}
      {doubt}
    </section>
  )
}

function AlertCard({ alert }: { readonly alert: ApiAlert }) {
  const level = getAlertLevel(alert)
  return (
    <div class={`card explaining-alert ${level}`}>
      <StatusIcon level={level} />
      <AlertDescription alert={alert} />
    </div>
  )
}
