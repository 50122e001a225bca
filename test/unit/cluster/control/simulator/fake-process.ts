import type { Clock } from '../../../../../src/base/platform/clock.ts'
import type { ModelServer } from './server.ts'

const KILLED = new Error('the process was killed')

/**
 * The life and the clock of one cts-auth process. JavaScript cannot stop running code, so after a kill its
 * timers never fire and every fake throws before it has an effect.
 */
export class FakeProcess implements Clock {
  readonly server: ModelServer
  isAlive = true

  constructor(server: ModelServer) {
    this.server = server
  }

  now(): number {
    return this.server.world.now
  }

  monotonicNow(): number {
    return this.server.world.now
  }

  setTimer(ms: number, callback: () => void): () => void {
    return this.server.world.timeline.setTimer(ms, () => this.isAlive && callback())
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve, reject) =>
      this.server.world.timeline.setTimer(ms, () => (this.isAlive ? resolve() : reject(KILLED))),
    )
  }

  /** Waits for a round trip. Most are fast; a slow one lets the cluster change between two steps. */
  waitForRoundTrip(): Promise<void> {
    const { random } = this.server.world
    return this.sleep(random() < 0.9 ? 2 : Math.ceil(random() * 100))
  }

  requireAlive(): void {
    if (!this.isAlive) throw KILLED
  }

  /** Reports a side effect that has just happened, which is where a test may interrupt. */
  completeStep(name: string): void {
    this.server.world.onStep(this.server, name)
    this.requireAlive()
  }

  /** Runs a synchronous side effect as one step. */
  runStep<T>(name: string, effect: () => T): T {
    this.requireAlive()
    const result = effect()
    this.completeStep(name)
    return result
  }
}
