import type { Logger } from '../../base/platform/log.ts'
import { formatAge } from '../../base/text/format/duration.ts'
import type { Batch } from '../../protocol/core/batch.ts'
import { BatchTimestamper } from '../identity/clock-tracking.ts'
import { Spool } from './spool.ts'

/**
 * The handoff between the diff and push stages: the spool, its timestamps, and the signals for the pusher.
 */
export class BatchOutbox {
  readonly spool: Spool
  readonly clock: BatchTimestamper
  /** The spool has lost batches. Cleared by the writer when it starts a full sync. */
  hasLostBatches = false
  /** Send a heartbeat as soon as the store has caught up. Cleared by the pusher. */
  isHeartbeatRequested = false
  /** Send a heartbeat with the new time before any further batch. Cleared by the pusher. */
  hasClockStepped = false
  /** Ends the current `waitUntil`, if any. */
  wake: () => void = () => {}

  /** Throws if the spool cannot be opened. */
  constructor(directory: string, capBytes: number, log: Logger, segmentBytes?: number) {
    this.clock = new BatchTimestamper((stepMs) => {
      const step = `${formatAge(Math.abs(stepMs))} ${stepMs > 0 ? 'forward' : 'back'}`
      log.warning(`the system clock was stepped ${step}; adjusting the timestamps of spooled batches`)
      this.hasClockStepped = true
      this.wake()
    })
    const onLoss = () => {
      this.hasLostBatches = true
    }
    this.spool = Spool.open(directory, { capBytes, segmentBytes, onLoss }, log)
  }

  /** @param ageMs time since the change was observed */
  append(payload: string, ageMs = 0): Batch {
    const batch = this.spool.append(Math.max(0, this.clock.next() - ageMs), payload)
    this.wake()
    return batch
  }

  requestHeartbeat(): void {
    this.isHeartbeatRequested = true
    this.wake()
  }

  /** Resolves at `deadline`, in performance.now() time, or earlier if there is new work. */
  waitUntil(deadline: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, Math.max(0, deadline - performance.now()))
      this.wake = () => {
        clearTimeout(timer)
        resolve()
      }
    })
  }
}
