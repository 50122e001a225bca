import { isAboutWrites, type ReceivedEvent } from '../testbed/receiver.ts'
import { type CheckTally, PROMISE_MS } from './tally.ts'

/** The state of the testbed at one monotonic time. */
export interface OutageSample {
  readonly time: number
  /** When any agent last received an acknowledgment. */
  readonly lastAckTime: number
  /** The process IDs of the members' notifiers that run, are not paused, and reach the receiver. */
  readonly notifiers: readonly number[]
  /** The agents cannot write for a reason of their own, so missing acknowledgments prove no outage. */
  readonly areAgentsBlocked: boolean
}

/** Requires a page for each write outage during which one notifier has run for 30 s. */
export class PagingChecker {
  private readonly tally: CheckTally
  private readonly events: readonly ReceivedEvent[]
  private runningSince = new Map<number, number>()
  private blockedTime = Number.NEGATIVE_INFINITY
  private judgedAckTime: number | undefined

  /** @param events what the pager gets; it grows */
  constructor(tally: CheckTally, events: readonly ReceivedEvent[]) {
    this.tally = tally
    this.events = events
  }

  /** True if the outage after this acknowledgment has been checked. */
  hasJudged(lastAckTime: number): boolean {
    return this.judgedAckTime === lastAckTime
  }

  observe({ time, lastAckTime, notifiers, areAgentsBlocked }: OutageSample): void {
    this.runningSince = new Map(notifiers.map((pid) => [pid, this.runningSince.get(pid) ?? time]))
    if (areAgentsBlocked) this.blockedTime = time
    const since = Math.max(lastAckTime, this.blockedTime, Math.min(...this.runningSince.values()))
    if (time - since < PROMISE_MS || this.hasJudged(lastAckTime)) return
    this.judgedAckTime = lastAckTime
    // A page that comes with its recovery is about an earlier outage.
    const pages = this.events.filter((event) => isAboutWrites(event) && !event.isWithRecovery)
    // An incident that is still open from an outage just before needs no second page.
    const wasOpen = pages.findLast((page) => page.processedTime <= lastAckTime)?.recovers === false
    const newPages = pages.filter((page) => page.processedTime > lastAckTime)
    const isPaged = newPages.length === 0 ? wasOpen : newPages.some(({ recovers }) => !recovers)
    const seconds = Math.round((time - lastAckTime) / 1000)
    this.tally.record(
      'paging',
      isPaged ? undefined : `no write for ${seconds} s and no page, although a notifier runs`,
    )
  }
}
