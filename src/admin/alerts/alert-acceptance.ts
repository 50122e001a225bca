import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessage } from '../../base/platform/log.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { type Alert, foldConditions } from '../../protocol/alerts/alert.ts'
import { type CommandResult, commandResults } from '../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { type Acceptance, toAcknowledgment } from '../../settings/acceptances/schema.ts'
import { readAlerts } from '../../store/read/alerts.ts'
import { type MasterForwardDeps, openLocalStore } from '../core/forward-to-master.ts'
import { addAcceptance } from '../settings/acceptances/edits.ts'
import { type BaselineRouteDeps, editBaseline } from './baseline.ts'

const RESOLUTION_TIMEOUT_MS = 3000
const POLL_INTERVAL_MS = 100
const MAX_LISTED_ITEMS = 10

export interface AlertRequest {
  readonly id: string
  readonly comment?: string
  readonly forMs?: number
}

type AcceptanceDeps = BaselineRouteDeps & MasterForwardDeps

/** Stores the acceptance of a firing alert. If it throws ApiError, nothing was changed. */
export async function acceptAlert(deps: AcceptanceDeps, { id, comment, forMs }: AlertRequest, user: string) {
  const alert = (await readAlerts(await openLocalStore(deps))).find((one) => one.id === id)
  if (!alert) throw new ApiError(apiErrors.create('no-alert', { id }))
  if (alert.state === 'pending' || alert.state === 'resolved')
    throw new ApiError(apiErrors.create(`alert-${alert.state}`, { id }))
  const created = Date.now()
  const acceptance = await addAcceptance(deps, {
    name: `alert-${id}`,
    created,
    by: `${user} on ${deps.self}`,
    ...(comment !== undefined && { comment }),
    ...(forMs !== undefined && { until: created + forMs }),
    selector: { kind: 'alert', id, firedAt: alert.firedAt!, summary: alert.summary },
  })
  const outcome = await completeAcceptance(deps, id, acceptance, user)
  return { id, acknowledgment: toAcknowledgment(acceptance), ...outcome }
}

/**
 * Takes the alert's losses out of the baseline, unless the acceptance has an end, and says what was accepted.
 * It never rejects, because the alert closes whatever happens here.
 */
async function completeAcceptance(
  deps: BaselineRouteDeps,
  id: string,
  { name, until }: Acceptance,
  user: string,
): Promise<{ readonly isResolved: boolean; readonly results: readonly CommandResult[] }> {
  const alert = await waitForResolution(deps, id).catch(() => undefined)
  const isResolved = alert?.state === 'resolved'
  const open = alert?.conditions.filter(({ clearedAt }) => clearedAt === undefined) ?? []
  const mayHaveLosses =
    !isResolved || alert.omitted || open.some(({ lossId, scope }) => lossId || scope === 'path')
  const silentNodes = new Set(open.flatMap(({ scope, hostname }) => (scope === 'node' ? hostname : [])))
  const results = [
    ...(alert ? describeConditions(alert) : []),
    ...(mayHaveLosses && until === undefined ? await acceptLosses(deps, id, name) : []),
    isResolved
      ? commandResults.create('alert-accepted', { id, user })
      : commandResults.create('alert-closing', { id }),
    ...(until === undefined
      ? []
      : [commandResults.create('acceptance-ends', { end: formatIsoSeconds(until) })]),
    ...[...silentNodes].map((hostname) => commandResults.create('accepted-node-kept', { hostname })),
  ]
  return { isResolved, results }
}

/** Once this server shows the alert as resolved, its checks also show the failures as accepted. */
async function waitForResolution(deps: BaselineRouteDeps, id: string): Promise<Alert | undefined> {
  const deadline = performance.now() + RESOLUTION_TIMEOUT_MS
  for (;;) {
    const alert = (await readAlerts(await openLocalStore(deps))).find((one) => one.id === id)
    if (alert?.state === 'resolved' || performance.now() > deadline) return alert
    await sleep(POLL_INTERVAL_MS)
  }
}

function describeConditions(alert: Alert): CommandResult[] {
  const { rows, omitted } = foldConditions(alert)
  const open = rows.filter(({ clearedAt }) => clearedAt === undefined)
  const listed = open.slice(0, MAX_LISTED_ITEMS)
  const count = open.length - listed.length + omitted
  return [
    ...listed.map(({ message }) => commandResults.create('condition-accepted', { condition: message })),
    ...(count > 0 ? [commandResults.create('more-conditions-accepted', { id: alert.id, count })] : []),
  ]
}

async function acceptLosses(deps: BaselineRouteDeps, id: string, name: string): Promise<CommandResult[]> {
  try {
    const { accepted, acceptedCount: count } = await editBaseline(deps, { alert: id, name })
    if (count === 0) return []
    const listed = accepted.slice(0, MAX_LISTED_ITEMS)
    return [
      ...listed.map((loss) => commandResults.create('loss-accepted', loss)),
      commandResults.create('losses-accepted', { count, unlisted: count - listed.length }),
    ]
  } catch (error) {
    return [commandResults.create('alert-losses-kept', { problem: describeFailure(error) })]
  }
}

/** The text of an ApiError would claim that nothing was changed. */
function describeFailure(error: unknown): string {
  if (!(error instanceof ApiError)) return errorMessage(error)
  const { reason } = error
  return reason.code === 'baseline-not-edited' ? reason.facts.problem : 'no master can edit it'
}
