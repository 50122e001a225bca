import { ALERTS_DUTY } from '../../protocol/alerts/duties.ts'
import type { Duty } from './duty.ts'
import type { DutyRoster } from './roster.ts'
import { findFailure, withFailure, withOffer, withoutFailures } from './rules.ts'

/** Longer than a restart of netqd. */
export const PROBLEM_GRACE_MS = 5000

/**
 * The duty to evaluate alerts, observe agents and servers, and record the verdicts. A holder without
 * check results offers it, but goes on with the events until a server that has results takes over.
 */
export class AlertsDuty {
  private readonly roster: DutyRoster
  private readonly duty: Duty
  private readonly findProblem: () => string | undefined
  private problemSince: number | undefined

  /** @param findProblem returns why this server cannot evaluate everything at present */
  constructor(roster: DutyRoster, findProblem: () => string | undefined) {
    this.roster = roster
    this.findProblem = findProblem
    this.duty = roster.enlist(ALERTS_DUTY)
    this.duty.isFit = () => findProblem() === undefined
  }

  /** As of the latest reading. */
  get wasHeld(): boolean {
    return this.duty.term !== undefined
  }

  /** True while a problem of this server may make it pass the duty on. */
  get isInDoubt(): boolean {
    return this.problemSince !== undefined
  }

  /** Rejects if the local Redis does not respond. */
  async isHeld(): Promise<boolean> {
    await this.roster.refresh()
    return this.duty.term !== undefined
  }

  /** Like `isHeld`, but first passes the duty on if that is due. Call it between the steps of the engine. */
  async review(): Promise<boolean> {
    const { roster, duty } = this
    await roster.refresh()
    const problem = this.findProblem()
    const now = roster.getTime()
    this.problemSince = problem === undefined ? undefined : (this.problemSince ?? now)
    const isLasting = now - (this.problemSince ?? now) >= PROBLEM_GRACE_MS
    await roster.handBackIfWanted(duty)
    await roster
      .update(duty, (record, { self, members }) => {
        if (problem === undefined) return findFailure(record, self) ? withoutFailures(record, [self]) : record
        if (!isLasting || record.offer || members.length === 1) return record
        return withOffer(withFailure(record, self, problem, Date.now()), 'failed')
      })
      // In a write outage the engine goes on, and reports that.
      .catch(() => {})
    return duty.term !== undefined
  }
}
