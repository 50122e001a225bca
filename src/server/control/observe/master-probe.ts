import { createConnection } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import type { RedisReport } from '../../../model/cluster/report.ts'
import { REDIS_PORT } from '../../../store/client/constants.ts'

/** How long a connection to the master may take until nothing answers there, in milliseconds. */
const CONNECT_TIMEOUT_MS = 250
/** For how long nothing must have answered until the master's machine is held for lost, in milliseconds. */
const LOST_AFTER_MS = 600
/**
 * A report waits this long for an answer that is on its way, in milliseconds: a refusal takes one round trip.
 */
const RESULT_WAIT_MS = 20

/**
 * Whether the master that the Redis here follows is lost, which can be known sooner than Sentinel may say so.
 * Sentinel sees pings without an answer, and cannot tell a process that stands still for two seconds from one
 * that is gone. Who connects can: the kernel accepts for a process that is stopped or starved, it refuses
 * where none listens, and where there is no machine nothing answers.
 */
export class MasterProbe {
  private readonly localAddress: string | undefined
  private master: string | undefined
  private inFlight: Promise<void> | undefined
  private refused = false
  private silentSince: number | undefined

  constructor(localAddress: string | undefined) {
    this.localAddress = localAddress
  }

  /**
   * @param redis what the Redis here says.
   * @returns how its master was lost; undefined while it is not, or is not known to be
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
    // A link that is up is to a Redis that lives: what refuses is then something before it.
    if (this.refused) return redis!.linkUp ? undefined : 'refuses'
    return this.silentSince !== undefined && performance.now() - this.silentSince >= LOST_AFTER_MS
      ? 'silent'
      : undefined
  }

  /** Whether something is wrong with the master, so that to look again is urgent. */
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
      const finish = (outcome: 'answers' | 'refuses' | 'silent') => {
        socket.destroy()
        clearTimeout(timer)
        if (master === this.master) {
          this.refused = outcome === 'refuses'
          this.silentSince = outcome === 'silent' ? (this.silentSince ?? startedAt) : undefined
        }
        resolve()
      }
      const timer = setTimeout(() => finish('silent'), CONNECT_TIMEOUT_MS)
      socket.once('connect', () => finish('answers'))
      socket.once('error', ({ code }: NodeJS.ErrnoException) =>
        finish(code === 'ECONNREFUSED' || code === 'ECONNRESET' ? 'refuses' : 'silent'),
      )
    })
  }
}
