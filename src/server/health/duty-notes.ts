import {
  ALERTS_DUTY,
  type DutyStatus,
  describeFailures,
  describeHandover,
  isUnreachable,
} from '../../contracts/alerts/duties.ts'
import { type HealthReason, healthReasons } from '../../contracts/messages/health-reasons.ts'

/** Lists the channels that no server reaches, and the duties that the master cannot do. */
export function listDutyNotes(
  duties: readonly DutyStatus[],
  master: string | undefined,
  now: number,
): HealthReason[] {
  return duties.flatMap((duty): HealthReason[] => {
    const { name, server, cause, failures, failingSince } = duty
    if (name === ALERTS_DUTY)
      return cause
        ? [healthReasons.create('alerts-handed-over', { server, why: describeHandover(duty, master) })]
        : []
    if (isUnreachable(duty, now)) {
      const seconds = Math.round(Math.abs(now - failingSince!) / 1000)
      return [healthReasons.create('channel-unreachable', { name, seconds, problem: describeFailures(duty) })]
    }
    const failure = failures.find((one) => one.server === master)
    if (!failure || failingSince !== undefined) return []
    const facts = { name, problem: failure.problem, ...(cause && { server }) }
    return [healthReasons.create('channel-fails-on-master', facts)]
  })
}
