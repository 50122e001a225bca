import type { RedisReport } from '../../protocol/cluster/server-report.ts'

/** The part of the control view that the observer reads. It stores and returns the whole view. */
interface ObservedView {
  readonly self: string
  readonly mine: {
    readonly redis?: Pick<RedisReport, 'role' | 'follows' | 'clusterId' | 'marker' | 'markerTime'>
  }
}

/** A master heartbeat: its counter, its time in Unix milliseconds, its cluster and its writer. */
interface Heartbeat {
  readonly n: number
  readonly time: number
  readonly clusterId: string
  readonly by: string
}

/** A server that missed more of the new master's heartbeats than this cannot measure the write gap. */
const MAX_MISSED_HEARTBEATS = 3

/**
 * Records the control loop's last observation and its progress, without any I/O. Ages use a monotonic clock,
 * so that a clock adjustment does not look like a stalled loop.
 */
export class ControlLoopObserver<View extends ObservedView> {
  private seen: { view: View; at: number } | undefined
  private roundEndedAt = performance.now()
  private heartbeat: Heartbeat | undefined
  rounds = 0
  /**
   * Upper bound on the write outage at the last master change: the time from the old master's last heartbeat
   * to the first one seen from the new master. The real outage may be up to two seconds shorter. Undefined if
   * this server did not observe the change.
   */
  gapMs: number | undefined

  /** @param at the start of the observation, from performance.now() */
  onObserved(view: View, at: number): void {
    this.seen = { view, at }
    this.onRested(view.self, view.mine)
  }

  /** Follows the master's heartbeats, also in the rounds that read only this server. */
  onRested(self: string, { redis }: ObservedView['mine']): void {
    const by = redis?.role === 'master' ? self : redis?.follows
    if (!redis || by === undefined) return
    const heartbeat = { n: redis.marker, time: redis.markerTime, clusterId: redis.clusterId, by }
    const previous = this.heartbeat
    if (previous?.clusterId === heartbeat.clusterId && previous.by !== by) {
      // The store still holds the old master's heartbeat.
      if (heartbeat.n <= previous.n) return
      this.gapMs =
        heartbeat.n - previous.n <= MAX_MISSED_HEARTBEATS ? heartbeat.time - previous.time : undefined
    }
    this.heartbeat = heartbeat
  }

  /** Called after every round, whether or not it succeeded. */
  onRoundEnd(): void {
    this.rounds += 1
    this.roundEndedAt = performance.now()
  }

  /** Time since the last round ended, or since startup. */
  get roundAgeMs(): number {
    return performance.now() - this.roundEndedAt
  }

  /** The last observation and its age; undefined before the first. */
  get last(): { view: View; ageMs: number } | undefined {
    return this.seen && { view: this.seen.view, ageMs: performance.now() - this.seen.at }
  }
}
