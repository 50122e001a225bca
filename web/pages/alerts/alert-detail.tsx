import { useState } from 'preact/hooks'
import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import {
  type AlertsResponse,
  type ApiAlert,
  type ApiCondition,
  isAboutNode,
  isOpen,
  isOutdated,
  isSevere,
  listDoubts,
} from '../../../src/protocol/alerts/api-alerts.ts'
import { formatWaits } from '../../../src/protocol/alerts/waits.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { Age } from '../../components/age.tsx'
import { AlertFacts, getAlertLevel } from '../../components/alert-list.tsx'
import { LoadingIndicator, PageLink, StatusIcon, WarningBanner } from '../../components/common.tsx'
import { KeyChangeList, type KeyChangesResponse } from '../../components/key-changes.tsx'
import { NodeSilences } from '../../components/node-silences.tsx'
import { LiveIndicator, RequestFailure } from '../../components/poll-status.tsx'
import { useFetch } from '../../lib/api.ts'
import { listNoteTexts } from '../../lib/notes.ts'
import { buildUrl, useLocation } from '../../lib/router.ts'
import { AcceptButton } from './accept.tsx'
import { AcknowledgeForm } from './acknowledge.tsx'
import { findConditionCheck, formatFiringTime, getOnsetRange, listAlertLinks } from './alert-links.ts'
import { Deliveries } from './deliveries.tsx'
import { useAlerts } from './use-alerts.tsx'

const ID_PATTERN = /^\d{1,15}$/
/** How far back the history is searched for an alert that is no longer listed. */
const SEARCH_DAYS = 30
const INITIAL_CONDITIONS = 12
const MAX_CHANGES = 12

export function AlertDetail({ id }: { readonly id: string }) {
  const { around } = useLocation()
  const poll = useAlerts()
  const isValid = ID_PATTERN.test(id)
  const listed = poll.data?.alerts.find((alert) => Number(alert.id) === Number(id))
  const search = { 'alert-id': id, between: `${SEARCH_DAYS}d`, and: 'now' }
  const isUnlisted = isValid && poll.data !== undefined && !listed
  const archive = useFetch<AlertsResponse>(
    isUnlisted ? buildUrl(toRestPath('alerts'), search, '') : undefined,
  )
  if (!isValid)
    return <WarningBanner messages={['Invalid alert ID. Use a number, as in /alerts/12.']} level="bad" />
  const alert = listed ?? archive.data?.alerts[0]
  const warnings = [
    ...listNoteTexts(listDoubts(poll.data)),
    ...(archive.error
      ? [`Alert ${id} is not listed, and the history is unavailable. ${archive.error.message}`]
      : []),
    ...(archive.data && !alert
      ? [`There is no alert ${id} in the history of the last ${SEARCH_DAYS} days.`]
      : []),
    ...(alert && !listed && around !== undefined
      ? ['This alert was not open at the selected time. Its latest state is shown.']
      : []),
  ]
  return (
    <>
      <div class="title">
        <h1>Alert {id}</h1>
        <LiveIndicator poll={poll} isOutdated={isOutdated(poll)} />
        <PageLink to="/alerts">All alerts</PageLink>
      </div>
      <RequestFailure error={poll.error} />
      <WarningBanner messages={warnings} />
      {!alert && (archive.loading || (!poll.data && !poll.error)) && <LoadingIndicator />}
      {alert && <AlertBody alert={alert} around={isOpen(alert) && listed ? around : getLinkTime(alert)} />}
      {alert && <Deliveries id={alert.id} around={listed ? around : formatFiringTime(alert)} />}
    </>
  )
}

/** The pages behind a resolved alert show the network as it was during the fault. */
const getLinkTime = (alert: ApiAlert) => (isOpen(alert) ? undefined : formatFiringTime(alert))

interface AlertBodyProps {
  readonly alert: ApiAlert
  /** The time that links lead to, or undefined for now. */
  readonly around: string | undefined
}

function AlertBody({ alert, around }: AlertBodyProps) {
  const { acknowledgment, waits = [] } = alert
  return (
    <>
      <div class={`card alert-head ${getAlertLevel(alert)}`}>
        <StatusIcon level={getAlertLevel(alert)} />
        <div>
          <h2>{alert.summary}</h2>
          <AlertFacts alert={alert} />
          {waits.length > 0 && <p class="muted">Waited: {formatWaits(waits)}</p>}
          {acknowledgment && (
            <p>
              <span class="muted">
                {acknowledgment.user} {alert.accepted ? 'accepted' : 'acknowledged'} it{' '}
                <Age time={1000 * acknowledgment.time} />
                {acknowledgment.comment === null ? '' : ':'}
              </span>{' '}
              {acknowledgment.comment}
            </p>
          )}
        </div>
        <AcknowledgeForm alert={alert} isDetailed />
        <div class="alert-actions">
          <AcceptButton alert={alert} />
        </div>
      </div>
      {isOpen(alert) && <NodeSilences key={alert.id} hostname={alert.hostname} />}
      <section class="card alert-cause" aria-label="Probable cause">
        <h2>Probable cause</h2>
        <Cause alert={alert} />
        <ul class="alert-links" aria-label="Related pages">
          {listAlertLinks(alert).map(({ label, path, params }) => (
            <li key={label}>
              <PageLink to={buildUrl(path, params, around ?? '')}>{label}</PageLink>
            </li>
          ))}
        </ul>
      </section>
      <Conditions alert={alert} around={around} />
      <OnsetChanges alert={alert} />
    </>
  )
}

/** Without a change to blame, the most significant condition is the best lead: causes sort before effects. */
function Cause({ alert }: { readonly alert: ApiAlert }) {
  const { cause, conditions, summary } = alert
  if (cause)
    return (
      <>
        <p class="alert-cause-text">
          {cause.hostname} {cause.text}
        </p>
        <p class="muted">
          Changed <Age time={1000 * cause.time} />. Of the changes that can explain the fault, this one ranks
          first.
        </p>
      </>
    )
  const [lead] = conditions
  return (
    <>
      <p class="alert-cause-text">{lead?.title ?? summary}</p>
      <p class="muted">
        {lead?.scope === 'node'
          ? lead.name === 'interfaces'
            ? 'Its neighbors have lost their links to it, and it has reported nothing. It has probably lost power or is restarting.'
            : 'A silent node reports no changes. The node, its agent or its management network has failed.'
          : 'No change was identified as the cause, so this is the most significant condition.'}
      </p>
    </>
  )
}

function Conditions({ alert, around }: AlertBodyProps) {
  const { conditions, omittedConditions } = alert
  const [isExpanded, setExpanded] = useState(false)
  const rows = conditions.filter(({ detail }) => !detail)
  // The details come last, so no row was omitted if one of them is listed.
  const count = rows.length + (rows.length < conditions.length ? 0 : omittedConditions)
  const shown = isExpanded ? conditions : rows.slice(0, INITIAL_CONDITIONS)
  return (
    <section class="card">
      <h2>
        Conditions <span class="muted">{isExpanded ? conditions.length + omittedConditions : count}</span>
      </h2>
      <ul class="alert-conditions" aria-label="Conditions">
        {shown.map((condition, i) => (
          <ConditionRow key={i} condition={condition} alert={alert} around={around ?? ''} />
        ))}
      </ul>
      {shown.length < conditions.length ? (
        <button type="button" onClick={() => setExpanded(true)}>
          Show {conditions.length - shown.length} {shown.length < rows.length ? 'more' : 'related'}
        </button>
      ) : (
        omittedConditions > 0 && (
          <p class="muted">
            {pluralize(omittedConditions, 'more condition')} did not fit. The checks list all.
          </p>
        )
      )}
    </section>
  )
}

interface ConditionRowProps {
  readonly condition: ApiCondition
  readonly alert: ApiAlert
  readonly around: string
}

function ConditionRow({ condition, alert, around }: ConditionRowProps) {
  const { source, name, hostname, interface: port, title, since, clearedAt } = condition
  const isActive = isOpen(alert) && clearedAt === null
  const status = isActive ? 'active' : alert.accepted && clearedAt === null ? 'accepted' : 'cleared'
  const check = findConditionCheck(condition)
  const origin = `${source} ${name}`
  return (
    <li>
      <StatusIcon level={!isActive ? 'unused' : isSevere(condition) && isSevere(alert) ? 'bad' : 'warning'} />
      <span>{title}</span>
      <span>
        {isAboutNode(condition) && (
          <PageLink to={buildUrl('/node', { hostname, interface: port ?? '' }, around)}>
            {hostname} {port}
          </PageLink>
        )}
      </span>
      <span>
        {check === undefined ? (
          origin
        ) : (
          <PageLink to={buildUrl(`/validation/${check}`, {}, around)}>{origin}</PageLink>
        )}
      </span>
      <span class="muted">
        {status}, began <Age time={1000 * since} />
      </span>
    </li>
  )
}

/** A pending alert has no range yet. */
function OnsetChanges({ alert }: { readonly alert: ApiAlert }) {
  const { from, to } = getOnsetRange(alert)
  const url = buildUrl(toRestPath('key-changes'), { between: from, and: to }, '')
  const state = useFetch<KeyChangesResponse>(alert.firedAt === null ? undefined : url)
  if (alert.firedAt === null) return null
  return (
    <section class="card">
      <h2>Changes as it began</h2>
      <KeyChangeList
        state={state}
        limit={MAX_CHANGES}
        hasEditsFirst
        emptyText="No key changes in the minute before the fault. Routes, neighbors and MAC addresses are not listed here."
      />
    </section>
  )
}
