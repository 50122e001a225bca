import { setTimeout as delay } from 'node:timers/promises'
import { monotonicMs } from '../../verify/agent-journal.ts'
import type { PortFailure } from '../testbed/lab-switch.ts'
import type { Testbed } from '../testbed/testbed.ts'
import type { RoundChecker } from './checker.ts'
import {
  DELIVERY_DEADLINE_MS,
  findDeliveryViolation,
  listPageTimes,
  SECOND_PAGE_WAIT_MS,
} from './delivery.ts'
import { findDetectionViolation } from './detection.ts'
import { isReached } from './is-reached.ts'
import { type CheckTally, PROMISE_MS } from './tally.ts'

interface CanaryDeps {
  readonly testbed: Testbed
  readonly checker: RoundChecker
  readonly tally: CheckTally
  print(line: string): void
}

/** Times the pages for the ports of the canary, which must be running. */
export class CanaryChecker {
  private readonly deps: CanaryDeps

  constructor(deps: CanaryDeps) {
    this.deps = deps
  }

  /**
   * Takes a port down, which must page if the agents can write. Some server always reaches the pager.
   * @returns false if they cannot
   */
  async checkDelivery(kind: string): Promise<boolean> {
    const { testbed, checker, tally } = this.deps
    const faultTime = monotonicMs()
    const failure = testbed.canary.failPorts()
    const canWrite = await checker.waitForWrites(faultTime, PROMISE_MS)
    if (canWrite) {
      const pages = await this.collectPages(failure, faultTime, DELIVERY_DEADLINE_MS)
      tally.record('delivery', findDeliveryViolation(kind, pages))
    }
    failure.repair()
    return canWrite
  }

  /** Requires a page for a port that went down with a server. Call it when writes have resumed. */
  async checkDetection(failure: PortFailure, faultTime: number): Promise<void> {
    const pages = await this.collectPages(failure, faultTime, PROMISE_MS)
    this.deps.tally.record('detection', findDetectionViolation(pages))
  }

  /** @returns the arrival of each distinct page for the port, in ms after this call */
  private async collectPages({ ports }: PortFailure, faultTime: number, ms: number): Promise<number[]> {
    const { testbed, print } = this.deps
    const startedAt = monotonicMs()
    const listTimes = () => listPageTimes(testbed.receivers!.pager.events, ports[0]!, faultTime)
    if (await isReached(() => listTimes().length > 0, ms)) {
      print(`${ports[0]} went down, and paged after ${((listTimes()[0]! - faultTime) / 1000).toFixed(1)} s`)
      await delay(SECOND_PAGE_WAIT_MS)
    }
    return listTimes().map((time) => time - startedAt)
  }
}
