/** Collects the facts that `page-policy.ts` decides by, and writes its decision into the alert's row. */

import { formatAge } from '../base/text/format/duration.ts'
import { formatNames } from '../base/text/format/names.ts'
import type { StoredAlert } from '../protocol/alerts/alert.ts'
import type { AlertCondition } from '../protocol/alerts/condition.ts'
import { FLAPPING_PAUSE_MS } from '../protocol/alerts/timing.ts'
import type { UnsentReason } from '../protocol/alerts/unsent-reasons.ts'
import { FilterDrops } from './filter-drops.ts'
import { hasLastingReturn } from './flapping.ts'
import type { Impact } from './impact.ts'
import { followLossSpread, isInOnset } from './loss-spread.ts'
import { decidePage, getLastPage, getPageSeverity } from './page-policy.ts'
import type { StepContext } from './step-context.ts'
import { isOpen, type TrackedCondition } from './tracked-condition.ts'

const MAX_NAMES_IN_UPDATE = 3

/** What a step has found out about one alert. */
export interface Assessment {
  readonly members: readonly TrackedCondition[]
  /** See `listOwnFaults`. */
  readonly faults: readonly (readonly AlertCondition[])[]
  readonly impact: Impact
  /** See `countLostEnds`. */
  readonly lostEndCount: number
  readonly silence: UnsentReason | undefined
}

export interface PagingResult {
  readonly row: StoredAlert
  /** True if the row has a new page that says that the loss has spread. */
  readonly hasSpread: boolean
}

export function applyPagePolicy(
  alert: StoredAlert,
  assessment: Assessment,
  context: StepContext,
): PagingResult {
  const { members, faults, impact, lostEndCount, silence } = assessment
  const { now, graph } = context
  const { acknowledgedSeverity: earlier = alert.severity, furtherDropsAt: _, ...rest } = alert
  const acknowledgedSeverity = context.isAcknowledged(alert.id) ? earlier : undefined
  const open = members.filter(isOpen).map(({ condition }) => condition)
  const isOnset = isInOnset(alert, faults, open, context)
  const { hasSpread, lostNodeCount: newCount } = followLossSpread(alert, lostEndCount, isOnset)
  // A loss that spreads during a silence is still news when the silence ends.
  const lostNodeCount = hasSpread && silence ? (alert.lostNodeCount ?? newCount) : newCount
  const drops = new FilterDrops(alert, members, graph)
  const describeWorsening = (): string | undefined => {
    if (hasSpread) return `now affects ${formatNames(impact.affected, MAX_NAMES_IN_UPDATE)}`
    const furtherDrops = isOnset ? undefined : drops.findUpdate(now)
    if (furtherDrops !== undefined) return furtherDrops
    if (hasLastingReturn(alert, members, now)) return `has now lasted for ${formatAge(FLAPPING_PAUSE_MS)}`
    return undefined
  }
  const followed = { ...rest, lostNodeCount, ...(acknowledgedSeverity && { acknowledgedSeverity }) }
  // Once the fault has ended, the row keeps the last decision about it.
  const decided =
    open.length === 0
      ? followed
      : withDecision(followed, assessment, { open, worsening: describeWorsening() }, context)
  const page = decided.notification === alert.notification ? undefined : decided.notification
  // A page to a further channel leaves the others unaware of what is dropped by now.
  const isPageToAll =
    page !== undefined && Object.keys(page.informed).every((name) => name in page.recipients)
  return {
    row: { ...decided, ...drops.toRowFields(isOnset || isPageToAll, now) },
    hasSpread: hasSpread && page?.update !== undefined,
  }
}

function withDecision(
  alert: StoredAlert,
  { faults, impact, silence }: Assessment,
  { open, worsening }: { readonly open: readonly AlertCondition[]; readonly worsening: string | undefined },
  { now, router }: StepContext,
): StoredAlert {
  const { routes, skipped } = router.routeAlert({
    open,
    faults,
    severity: getPageSeverity(alert),
    conditionSeverity: impact.conditionSeverity,
    isSilenced: silence !== undefined,
  })
  const { notification, hold } = decidePage(alert, {
    open,
    routes,
    silence,
    acknowledgedSeverity: alert.acknowledgedSeverity,
    worsening,
    now,
  })
  const { unsent: _, ...row } = { ...alert, ...(notification && { notification }) }
  const { informed = {} } = getLastPage(row) ?? {}
  const isUninformed = ({ channel }: UnsentReason) =>
    channel === undefined || !Object.hasOwn(informed, channel)
  // The filters route such an event by its own type and message.
  const ofChannels = hold?.code === 'sent-as-event' ? [] : skipped.filter(isUninformed)
  const unsent = hold ? [hold, ...ofChannels] : ofChannels
  return { ...row, ...(unsent.length > 0 && { unsent }) }
}
