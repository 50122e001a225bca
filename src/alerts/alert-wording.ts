/** The summary and the headline of an alert, and when they may change after it has fired. */

import type { StoredAlert } from '../protocol/alerts/alert.ts'
import type { AlertCondition } from '../protocol/alerts/condition.ts'
import { isFlapping } from '../protocol/alerts/resolution-wait.ts'
import { createHeadline, describeLoss } from './headline.ts'
import type { Impact } from './impact.ts'
import type { StepContext } from './step-context.ts'
import { type AlertSubject, formatTitle } from './titles.ts'
import { getDiagnosis, type TrackedCondition } from './tracked-condition.ts'

/** What the wording of an alert is made of. */
export interface WordingParts {
  readonly subject: AlertSubject
  /** See `listOwnFaults`. */
  readonly faults: readonly (readonly AlertCondition[])[]
  /** The members that count toward the impact. */
  readonly current: readonly TrackedCondition[]
  readonly impact: Impact
}

export function withWording(alert: StoredAlert, parts: WordingParts, context: StepContext): StoredAlert {
  const { subject, faults, current, impact } = parts
  const isSilent = faults.length === 1 && getDiagnosis(faults[0]![0]!).kind === 'silent'
  const title = subject.title + (isSilent && context.isSeen(alert.hostname) ? ', but its links are up' : '')
  const headline = createHeadline({ ...subject, title }, faults.flat(), isFlapping(alert.recurrence))
  const loss = describeLoss(current, impact, headline.fault, context.graph)
  return {
    ...alert,
    summary: formatTitle(title, impact, isFlapping(alert.recurrence)),
    headline: { ...headline, ...(loss && { loss }) },
  }
}

/** A link has paged as `went down briefly`. The check then finds that it is flapping. */
export function needsCorrection(
  { headline, summary, firedAt = Infinity }: StoredAlert,
  members: readonly TrackedCondition[],
  subject: AlertSubject,
): boolean {
  if ((headline?.fault ?? summary).startsWith(subject.title)) return false
  return members.some(({ isOriginal, detectedAt, condition }) => {
    const { kind, hasPolledWitness, isLimitReached } = getDiagnosis(condition)
    const tellsMore = kind === 'link-flaps' || hasPolledWitness || isLimitReached
    return isOriginal && detectedAt > firedAt && tellsMore
  })
}

/** Updates the wording of an alert for its new page. */
export function withPageWording(
  alert: StoredAlert,
  hasSpread: boolean,
  parts: WordingParts,
  context: StepContext,
): StoredAlert {
  if (!alert.headline) return alert
  // A cable that paged for a share of its packets now loses all of them.
  if (hasSpread && parts.faults.flat().some((view) => getDiagnosis(view).isSevered))
    return withWording(alert, parts, context)
  // Each page names those who are affected by then.
  const { hasSpread: _, ...headline } = alert.headline
  const loss = describeLoss(parts.current, parts.impact, headline.fault, context.graph)
  return { ...alert, headline: { ...headline, ...(loss && { loss }), ...(hasSpread && { hasSpread }) } }
}
