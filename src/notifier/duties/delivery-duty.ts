import type { DutyRecord } from '../../protocol/alerts/duties.ts'
import { NotifierStore } from '../store/notifier-store.ts'
import type { Duty, Term } from './duty.ts'
import type { DutyRoster } from './roster.ts'
import { findFailure, omit, type Seat, withFailure, withOffer, withoutFailures } from './rules.ts'

/** What a step of a receiver's queue has shown about the path to the receiver. */
export type DeliveryOutcome =
  /** `refused` is the permanent rejection of one plain event. `idle` means that nothing is due. */
  | { readonly kind: 'delivered' | 'refused' | 'idle' }
  | {
      readonly kind: 'failed'
      readonly problem: string
      readonly retryAfterMs?: number | undefined
      /** The receiver accepted some notifications first. */
      readonly hasProgress?: boolean
      /** When the alert that has waited longest first failed. The delivery of others does not end that. */
      readonly since?: number | undefined
      /** A backlog paces its own retries, but starts anew on each server, so each gets only one turn. */
      readonly isBacklog?: true
    }

/** The duty to deliver to one receiver. Its holder offers it to the others after each failed attempt. */
export class DeliveryDuty {
  private readonly roster: DutyRoster
  private readonly duty: Duty
  private attemptBeganAt = 0

  /** @param isFit returns false while this server's queue is backing off */
  constructor(roster: DutyRoster, receiver: string, isFit: () => boolean) {
    this.roster = roster
    this.duty = roster.enlist(receiver)
    this.duty.isFit = isFit
    this.duty.voidWait()
  }

  /** True while the receiver's Retry-After lasts, whichever server got it. */
  get isWaiting(): boolean {
    return this.roster.getTime() < this.duty.waitUntil
  }

  /** Returns what remains of the receiver's Retry-After. */
  getWaitMs(): number {
    return this.duty.waitUntil - this.roster.getTime()
  }

  /** True if the latest attempt failed, on whichever server. */
  get isFailing(): boolean {
    return this.duty.record?.failingSince !== undefined
  }

  /** True if the duty is open to the other servers, or not this one's. */
  get isSuspended(): boolean {
    return this.isWaiting || !this.duty.term || this.duty.record?.offer !== undefined
  }

  /** True if another server has yet to try. A proxy or a filter can reject the messages of one server. */
  get hasUntriedServer(): boolean {
    const { self, members = [] } = this.roster.seat ?? {}
    const tried = this.duty.record?.tried ?? []
    return !tried.includes(self!) && members.some((server) => server !== self && !tried.includes(server))
  }

  /** Returns this notifier's term, if it has the duty. Call it between attempts. */
  async findTerm(): Promise<Term | undefined> {
    await this.roster.refresh()
    if (!this.isFailing) await this.roster.handBackIfWanted(this.duty)
    this.attemptBeganAt = this.roster.getTime()
    return this.duty.term
  }

  /** Rejects if the term has ended, as it can while this process is paused. */
  async requireTerm({ signal }: Term): Promise<void> {
    await this.roster.refresh()
    if (signal.aborted) throw new Error('another server has taken over')
  }

  /** Opens the master's store. It rejects this receiver's cursor once the term has ended. */
  async openStore({ id }: Term): Promise<NotifierStore> {
    return new NotifierStore(await this.roster.openMaster('delivery'), id)
  }

  async report(outcome: DeliveryOutcome): Promise<void> {
    if (outcome.kind === 'failed' && outcome.retryAfterMs && !outcome.isBacklog)
      this.duty.beginWait(outcome.retryAfterMs, this.roster.getTime())
    const attemptMs = Math.round(this.roster.getTime() - this.attemptBeganAt)
    await this.roster.update(this.duty, (record, seat) => applyOutcome(record, seat, outcome, attemptMs))
  }
}

function applyOutcome(
  record: DutyRecord,
  seat: Seat,
  outcome: DeliveryOutcome,
  attemptMs: number,
): DutyRecord {
  const { self, members } = seat
  if (outcome.kind !== 'failed') return endFailures(record, self, outcome.kind)
  const { problem, retryAfterMs, hasProgress, isBacklog, since = Infinity } = outcome
  const before = hasProgress ? endFailures(record, self, 'delivered') : record
  const now = Date.now()
  // In a cluster the first attempt does not count, so that two can time out before a third server succeeds.
  const beganAt = members.length === 1 && !hasProgress ? now - attemptMs : now
  const failed = {
    ...withFailure(before, self, problem, now),
    tried: [...new Set([...before.tried, self])],
    failingSince: Math.min(before.failingSince ?? beganAt, since),
  }
  const keepsDuty = members.length === 1 || (isBacklog && (retryAfterMs || before.tried.includes(self)))
  return keepsDuty ? failed : withOffer(failed, 'failed')
}

function endFailures(record: DutyRecord, self: string, kind: 'delivered' | 'refused' | 'idle'): DutyRecord {
  if (record.tried.length === 0 && (kind === 'idle' || !findFailure(record, self))) return record
  // A failure that this server shared with the others was the receiver's, and says nothing about their paths.
  const isShared = kind === 'refused' || record.tried.includes(self)
  const cleared = kind === 'idle' ? [] : [self, ...(isShared ? record.tried : [])]
  return { ...omit(withoutFailures(record, cleared), 'failingSince'), tried: [] }
}
