import { createConnection } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import type { RedisReport } from '../../../model/cluster/server-report.ts'
import { REDIS_PORT } from '../../../store/client/constants.ts'

const CONNECT_TIMEOUT_MS = 250
/** The master's machine is considered lost once connection attempts have gone unanswered for this long. */
const LOST_AFTER_MS = 600
/** Time that a report waits for a probe in flight. A refusal takes only one round trip. */
const RESULT_WAIT_MS = 20

/**
 * Detects the loss of the local replica's master sooner than Sentinel can. Sentinel only sees unanswered
 * pings, so it cannot distinguish a stalled process from a dead one. A TCP connect can: the kernel accepts
 * for a stalled process, refuses if nothing listens, and stays silent if the machine is gone.
 */
export class MasterLossDetector {
  private readonly localAddress: string | undefined
  private master: string | undefined
  private inFlight: Promise<void> | undefined
  private refused = false
  private silentSince: number | undefined

  constructor(localAddress: string | undefined) {
    this.localAddress = localAddress
  }

  /**
   * @param redis the local Redis's report
   * @returns how the master was lost, or undefined if it is not known to be lost
   */
  async check(redis: RedisReport | undefined): Promise<RedisReport['lost']> {
    const master = redis?.follows
    const isLinkActive = redis?.linkUp === true && redis.silentSeconds === 0
    if (master !== this.master || isLinkActive) this.reset()
    this.master = master
    if (master === undefined || isLinkActive) return undefined
    this.inFlight ??= this.connect(master).finally(() => {
      this.inFlight = undefined
    })
    await Promise.race([this.inFlight, delay(RESULT_WAIT_MS)])
    // If the replication link is up, Redis is alive and the refusal comes from something in between.
    if (this.refused) return redis!.linkUp ? undefined : 'refuses'
    return this.silentSince !== undefined && performance.now() - this.silentSince >= LOST_AFTER_MS
      ? 'silent'
      : undefined
  }

  /** True if the last probe failed, so the control loop should poll faster. */
  get isSuspect(): boolean {
    return this.refused || this.silentSince !== undefined
  }

  private reset(): void {
    this.refused = false
    this.silentSince = undefined
  }

  private connect(master: string): Promise<void> {
    const startedAt = performance.now()
    return new Promise((resolve) => {
      const local = this.localAddress === undefined ? {} : { localAddress: this.localAddress }
      const socket = createConnection({ host: master, port: REDIS_PORT, ...local })
      const finish = (outcome: 'accepts' | 'refuses' | 'silent') => {
        socket.destroy()
        clearTimeout(timer)
        if (master === this.master) {
          this.refused = outcome === 'refuses'
          this.silentSince = outcome === 'silent' ? (this.silentSince ?? startedAt) : undefined
        }
        resolve()
      }
      const timer = setTimeout(() => finish('silent'), CONNECT_TIMEOUT_MS)
      socket.once('connect', () => finish('accepts'))
      socket.once('error', ({ code }: NodeJS.ErrnoException) =>
        finish(code === 'ECONNREFUSED' || code === 'ECONNRESET' ? 'refuses' : 'silent'),
      )
    })
  }
}
