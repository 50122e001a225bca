import { formatAge } from '../../src/base/text/format/duration.ts'
import { type ApiAlert, isOpen, isSevere } from '../../src/protocol/alerts/api-alerts.ts'
import { describeVictims } from '../lib/alert-victims.ts'
import { useReferenceTime } from '../lib/time.ts'
import { AcknowledgeForm } from '../pages/alerts/acknowledge.tsx'
import { Age } from './age.tsx'
import { PageLink, StatusIcon, type StatusLevel } from './common.tsx'

export const getAlertLevel = (alert: ApiAlert): StatusLevel =>
  !isOpen(alert) ? 'unused' : isSevere(alert) ? 'bad' : 'warning'

/** Shows an alert's severity, state and age in one line. */
export function AlertFacts({ alert }: { readonly alert: ApiAlert }) {
  const {
    severity,
    state,
    since,
    resolvedAt,
    acknowledgment,
    silenced,
    accepted,
    flapping,
    returns,
    clearedAt,
  } = alert
  return (
    <p class="alert-facts">
      <span class={`alert-severity ${getAlertLevel(alert)} ${severity.toLowerCase()}-severity`}>
        {severity.toLowerCase()}
      </span>
      <span>
        {accepted ? 'accepted' : state}
        {(accepted || state === 'acknowledged') && acknowledgment && ` by ${acknowledgment.user}`}
        {resolvedAt !== null && ' '}
        {resolvedAt !== null && <Age time={1000 * resolvedAt} />}
      </span>
      {silenced && <strong>silenced</strong>}
      {flapping && <strong>flapping, returned {returns} times</strong>}
      <span>
        began <Age time={1000 * since} />
      </span>
      {isOpen(alert) && alert.update && <strong>{alert.update}</strong>}
      {isOpen(alert) && typeof clearedAt === 'number' && <Absence resolvesAt={alert.resolvesAt} />}
    </p>
  )
}

/** Says why an alert is open although its fault is over. */
function Absence({ resolvesAt }: Pick<ApiAlert, 'resolvesAt'>) {
  const now = useReferenceTime(1)
  if (resolvesAt === null) return <span>the fault is absent now, but effects remain</span>
  const wait = formatAge(Math.max(0, 1000 * resolvesAt - now))
  return <span>the fault is absent now; resolves in {wait} unless it returns</span>
}

interface AlertListProps {
  readonly label: string
  readonly alerts: readonly ApiAlert[]
}

export function AlertList({ label, alerts }: AlertListProps) {
  return (
    <ul class="alert-list" aria-label={label}>
      {alerts.map((alert) => (
        <AlertEntry key={alert.id} alert={alert} />
      ))}
    </ul>
  )
}

function AlertEntry({ alert }: { readonly alert: ApiAlert }) {
  return (
    <li>
      <StatusIcon level={getAlertLevel(alert)} />
      <AlertDescription alert={alert} />
      <AcknowledgeForm alert={alert} />
    </li>
  )
}

/** Says who lost what, what failed, and why, in that order. */
export function AlertDescription({ alert }: { readonly alert: ApiAlert }) {
  const victims = describeVictims(alert)
  return (
    <div>
      <PageLink to={`/alerts/${alert.id}`} class="alert-summary">
        {victims ?? alert.summary}
      </PageLink>
      {victims !== undefined && <p>{alert.fault}</p>}
      {alert.cause && (
        <p>
          <span class="muted">Probable cause:</span> {alert.cause.hostname} {alert.cause.text}
        </p>
      )}
      <AlertFacts alert={alert} />
    </div>
  )
}

/** Explains an empty list, without claiming more than is known. */
export const describeNoAlerts = (isPast: boolean, isCertain: boolean): string =>
  isPast
    ? 'No alert was open at this time.'
    : isCertain
      ? 'No open alerts.'
      : 'No alerts are listed, but faults may be going unnoticed.'
