import { Age } from '../../components/age.tsx'
import { PageLink, StatusIcon, type StatusLevel } from '../../components/common.tsx'
import { AcknowledgeForm } from './acknowledge.tsx'
import { type ApiAlert, isOpen, isSevere } from './alert-data.ts'

export const getAlertLevel = (alert: ApiAlert): StatusLevel =>
  !isOpen(alert) ? 'unused' : isSevere(alert) ? 'bad' : 'warning'

/** Shows an alert's severity, state and age in one line. */
export function AlertFacts({ alert }: { readonly alert: ApiAlert }) {
  const { severity, state, since, resolvedAt, acknowledgment, silenced } = alert
  return (
    <p class="alert-facts">
      <span class={`alert-severity ${getAlertLevel(alert)}`}>{severity.toLowerCase()}</span>
      <span>
        {state}
        {state === 'acknowledged' && acknowledgment && ` by ${acknowledgment.user}`}
        {resolvedAt !== null && ' '}
        {resolvedAt !== null && <Age time={1000 * resolvedAt} />}
      </span>
      {silenced && <span>silenced</span>}
      <span>
        began <Age time={1000 * since} />
      </span>
    </p>
  )
}

interface AlertListProps {
  readonly label: string
  readonly alerts: readonly ApiAlert[]
}

export function AlertList({ label, alerts }: AlertListProps) {
  return (
    <ul class="alert-list" aria-label={label}>
      {alerts.map((alert) => (
        <li key={alert.id}>
          <StatusIcon level={getAlertLevel(alert)} />
          <div>
            <PageLink to={`/alerts/${alert.id}`} class="alert-summary">
              {alert.summary}
            </PageLink>
            {alert.cause && (
              <p>
                <span class="muted">Probable cause:</span> {alert.cause.hostname} {alert.cause.text}
              </p>
            )}
            <AlertFacts alert={alert} />
          </div>
          <AcknowledgeForm alert={alert} />
        </li>
      ))}
    </ul>
  )
}

/** Explains an empty list, without claiming more than is known. */
export const describeNoAlerts = (isPast: boolean, isCertain: boolean): string =>
  isPast
    ? 'No alert was open at this time.'
    : isCertain
      ? 'No open alerts.'
      : 'No alerts are listed, but faults may be going unnoticed.'
