/** The faults that an alert is about, as opposed to their effects. A view is one condition of a fault. */

import type { ProbableCause } from '../protocol/alerts/alert.ts'
import type { AlertCondition } from '../protocol/alerts/condition.ts'
import type { FaultKind } from '../protocol/alerts/diagnosis.ts'
import { splitIntoFaults } from './grouping.ts'
import { memoizeByMembers } from './member-cache.ts'
import { listObjects } from './relations.ts'
import { compareConditions } from './titles.ts'
import { getDiagnosis, isOpen, type TrackedCondition } from './tracked-condition.ts'

const MAX_REMEMBERED_OBJECTS = 8
/** Many faults look like one of these, so a return must also have the same probable cause. */
const AMBIGUOUS_KINDS: readonly FaultKind[] = [
  'loopback-gap',
  'prefix-gap',
  'host-gap',
  'overlay-gap',
  'probe',
]

/** Returns the views of each of the alert's own faults that goes on, or else of those that have ended. */
export const listOwnFaults = memoizeByMembers(findOwnFaults)

function findOwnFaults(members: readonly TrackedCondition[]): readonly (readonly AlertCondition[])[] {
  const own = members.filter(({ isOriginal }) => isOriginal)
  const faults = splitIntoFaults(
    (own.length > 0 ? own : members).toSorted((a, b) => compareConditions(a.condition, b.condition)),
  )
  const lasting = faults.filter((views) => views.some(isOpen))
  return (lasting.length > 0 ? lasting : faults).map((views) => views.map(({ condition }) => condition))
}

/** Names the fault of an alert, for recognizing its return. */
export function identifyFault(
  members: readonly TrackedCondition[],
  cause: ProbableCause | undefined,
): string[] {
  const views = listOwnFaults(members)[0]!
  // A bridge that is shut down takes its ports with it, but is not their fault.
  const shutPort = views.find((view) => view.diagnosis?.shutPort)?.diagnosis?.shutPort
  if (shutPort) return [`port ${shutPort.hostname} ${shutPort.interface}`]
  const suffix = cause && AMBIGUOUS_KINDS.includes(getDiagnosis(views[0]!).kind) ? ` ${cause.text}` : ''
  return [...new Set(views.flatMap(listObjects))]
    .slice(0, MAX_REMEMBERED_OBJECTS)
    .map((name) => name + suffix)
}
