/** Alerts for the expected and declared paths that are neither delivered nor dropped for certain. */

import type { TrafficLoss } from '../../contracts/alerts/diagnosis.ts'
import type { PathStop } from '../../network/forwarding/path.ts'
import { getTraits, isMissingData } from '../../network/forwarding/stop-traits.ts'
import type { FindingPart } from '../engine/types.ts'

/** True if a silent agent, an unreadable table or a limit ends the path, which have alerts of their own. */
export const isAwaitingData = (stop: PathStop | undefined): boolean =>
  stop !== undefined && (isMissingData(stop) || getTraits(stop).awaitsPoll === true)

/**
 * @param what the paths or the rule, and the reason
 * @param doubt absent if no traffic is expected, as for a `never` rule
 */
export function toUnverifiedPart(subject: string, what: string, doubt?: TrafficLoss): FindingPart {
  return {
    subject: `unverified ${subject}`,
    diagnosis: { kind: 'unverified', title: `cannot verify ${what}`, ...(doubt && { doubt }) },
  }
}
