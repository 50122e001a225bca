import { setTimeout as delay } from 'node:timers/promises'
import { errorMessage } from '../../src/base/platform/log.ts'
import { until } from '../util/until.ts'
import { monotonicMs } from '../verify/agent-journal.ts'
import type { CheckResult, RoundChecker } from './checkers/checker.ts'
import { CONVERGENCE_TIMEOUT_MS } from './checkers/convergence.ts'
import { DELIVERY_DEADLINE_MS, findDeliveryViolation } from './checkers/delivery.ts'
import { findDetectionViolation } from './checkers/detection.ts'
import { isReached } from './checkers/is-reached.ts'
import type { LivenessChecker } from './checkers/liveness.ts'
import type { OperatorWatch } from './checkers/operator-watch.ts'
import { type CheckTally, PROMISE_MS } from './checkers/tally.ts'
import type { ActiveFault, Fault } from './kinds/fault.ts'
import type { Episode, HeldEpisode, Injection, RoundPlan } from './plan.ts'
import { Random } from './random.ts'
import { CANARY_HOST } from './testbed/canary.ts'
import type { Testbed } from './testbed/testbed.ts'

/** Convergence slower than this is reported with its cause. */
const SLOW_CONVERGENCE_MS = 8000
/** Time allowed for a pending operator request, which may wait for TILT mode to end. */
const PROPOSAL_TIMEOUT_MS = 60_000
/** How long after an injection the status may take to say `in order`: TILT mode, and a margin. */
const ORDER_PATIENCE_MS = 35_000
/** A second page for one fault would follow the first within this time. */
const SECOND_PAGE_WAIT_MS = 10_000

export interface RoundResult extends CheckResult {
  readonly faultsDone: number
  readonly convergenceMs: number
}

export interface RoundDeps {
  readonly testbed: Testbed
  readonly checker: RoundChecker
  readonly liveness: LivenessChecker
  readonly watch: OperatorWatch
  readonly tally: CheckTally
  readonly faults: readonly Fault[]
  print(line: string): void
}

/** Runs one plan, heals all faults and verifies the result. The tally gets the operator's checks. */
export class Round {
  private readonly deps: RoundDeps
  private readonly done: Fault[] = []
  private readonly problems: string[] = []
  private convergenceMs = 0

  constructor(deps: RoundDeps) {
    this.deps = deps
  }

  /** Rejects if verification is impossible. */
  async run({ episodes, held }: RoundPlan): Promise<RoundResult> {
    const { testbed, checker, watch } = this.deps
    checker.begin()
    watch.start()
    testbed.deviceChecker?.toggleLinks()
    for (const episode of episodes) await this.runEpisode(episode)
    let healedTime = await this.heal()
    if (held) {
      await this.startCanary()
      const isRedundancyChecked = await this.runHeldEpisode(held)
      healedTime = await this.heal()
      // What a healed fault leaves behind can be a latent fault too.
      if (!isRedundancyChecked && (await this.checkHealedRedundancy(healedTime, held)))
        healedTime = await this.heal()
    }
    await watch.checkRecovery(healedTime)
    const recoveredTime = monotonicMs()
    await checker.waitForWrites(recoveredTime, CONVERGENCE_TIMEOUT_MS)
    await watch.stop()
    return await this.verify()
  }

  /** A port can go down only once it is known to be up. */
  private async startCanary(): Promise<void> {
    const { testbed } = this.deps
    testbed.canary.start()
    await until('the ports of the canary are stored', async () => {
      const { out } = await testbed.runNetq(testbed.members[0]!, CANARY_HOST, 'show', 'interfaces', 'swp0')
      return /swp0 .* up /.test(out)
    })
  }

  private async runEpisode({ quietMs, injections }: Episode): Promise<void> {
    await delay(quietMs)
    const inject = async ({ kind, at, hold, choice }: Injection) => {
      await delay(at)
      await this.inject(kind, choice, `for ${(hold / 1000).toFixed(1)} s`, () => delay(hold))
    }
    // Wait for all injections even if one fails, or the other would continue into the next round.
    for (const settled of await Promise.allSettled(injections.map(inject)))
      if (settled.status === 'rejected') throw settled.reason
  }

  /**
   * Holds one fault, alone, until the checks that need 30 s have applied.
   * @returns true if the redundancy check was among them
   */
  private async runHeldEpisode({ kind, choice, victimChoice }: HeldEpisode): Promise<boolean> {
    const { watch } = this.deps
    let witness: string | undefined
    let powerOn: (() => Promise<void>) | undefined
    await this.inject(kind, choice, 'held', async (fault, active) => {
      const injectedTime = monotonicMs()
      const canStore = fault.held !== 'outage' && !fault.blocksAgents
      await Promise.all([delay(PROMISE_MS), canStore && this.checkDelivery(kind)])
      if (active.findImpairments) await watch.checkNaming(kind, active.findImpairments)
      await watch.waitForPagingCheck()
      // `in order` promises nothing about the paths of agents.
      if (fault.blocksAgents) return
      witness = await watch.waitForLastingOrder(injectedTime, ORDER_PATIENCE_MS)
      // A latent fault that is reported gets its second fault too: writes may stop, but must page.
      if (witness !== undefined || fault.held === 'latent')
        powerOn = await this.loseServer(victimChoice, witness)
    })
    await powerOn?.()
    return witness !== undefined
  }

  /** @returns true if a server was lost */
  private async checkHealedRedundancy(healedTime: number, { victimChoice }: HeldEpisode): Promise<boolean> {
    const { watch } = this.deps
    if (!(await watch.checkRecovery(healedTime))) return false
    const witness = await watch.waitForLastingOrder(healedTime, monotonicMs() - healedTime + PROMISE_MS)
    if (witness === undefined) return false
    const powerOn = await this.loseServer(victimChoice, witness)
    await powerOn()
    return true
  }

  /**
   * Cuts the power of one server, and waits for writes to resume.
   * @param witness the server that has said `in order` for 30 s, if any. Then they must resume
   * @returns a function that starts the server again
   */
  private async loseServer(choice: number, witness: string | undefined): Promise<() => Promise<void>> {
    const { testbed, checker, watch, tally, print } = this.deps
    const { server, label } = await testbed.pickVictim(new Random(choice), 2 / 3)
    const faultTime = monotonicMs()
    const canPage = testbed.members.some((ip) => ip !== server.address && testbed.pager!.admits(ip))
    if (witness !== undefined && canPage) testbed.canary.pause()
    const powerOn = await testbed.powerOff([server])
    const lostTime = monotonicMs()
    const premise =
      witness === undefined ? 'the status was not in order' : `${witness} said in order for 30 s`
    print(`${label} is lost; ${premise}`)
    const hasResumed = await checker.waitForWrites(lostTime, PROMISE_MS)
    print(`writes ${hasResumed ? 'resumed' : 'have not resumed'} after ${formatSecondsSince(lostTime)}`)
    if (witness !== undefined)
      tally.record(
        'redundancy',
        hasResumed ? undefined : `${premise}, but writes stopped when ${label} was lost`,
      )
    if (witness !== undefined && hasResumed && canPage) await this.checkDetection(faultTime)
    testbed.canary.resume()
    await watch.waitForPagingCheck()
    return () => powerOn(server)
  }

  /** Takes a port down, which must page if the agents can write. Some server always reaches the pager. */
  private async checkDelivery(kind: string): Promise<void> {
    const { testbed, checker, tally, print } = this.deps
    const faultTime = monotonicMs()
    testbed.canary.pause()
    if (await checker.waitForWrites(faultTime, PROMISE_MS)) {
      const storedTime = monotonicMs()
      const listPages = () => this.listCanaryPages(faultTime)
      if (await isReached(() => listPages().length > 0, DELIVERY_DEADLINE_MS)) {
        print(`a port that went down meanwhile paged after ${formatSecondsSince(faultTime)}`)
        await delay(SECOND_PAGE_WAIT_MS)
      }
      const pages = listPages().map((time) => time - storedTime)
      tally.record('delivery', findDeliveryViolation(kind, pages))
    }
    testbed.canary.resume()
  }

  /** Lists the arrival of each distinct page for the canary since a time. */
  private listCanaryPages(since: number): number[] {
    return [...this.deps.testbed.pager!.canaryPages.values()].filter((time) => time >= since)
  }

  private async checkDetection(faultTime: number): Promise<void> {
    const { tally, print } = this.deps
    const resumedTime = monotonicMs()
    const listPages = () => this.listCanaryPages(faultTime)
    if (await isReached(() => listPages().length > 0, PROMISE_MS)) {
      print(
        `the port that went down with it paged after ${((listPages()[0]! - faultTime) / 1000).toFixed(1)} s`,
      )
      await delay(SECOND_PAGE_WAIT_MS)
    }
    tally.record('detection', findDetectionViolation(listPages().map((time) => time - resumedTime)))
  }

  /** Injects, holds and heals one fault. If another active fault prevents it, it is reported and skipped. */
  private async inject(
    kind: string,
    choice: number,
    duration: string,
    hold: (fault: Fault, active: ActiveFault) => Promise<void>,
  ): Promise<void> {
    const { testbed, watch, faults, print } = this.deps
    const fault = faults.find((one) => one.kind === kind)!
    let active: ActiveFault
    try {
      active = await fault.begin(testbed, new Random(choice))
    } catch (error) {
      return print(`${kind}: skipped: ${errorMessage(error)}`)
    }
    const startedAt = monotonicMs()
    print(`${kind}: ${active.target}, ${duration}`)
    if (fault.blocksAgents) watch.agentBlocks += 1
    try {
      await hold(fault, active)
    } finally {
      const outcome = await active.heal()
      if (outcome !== undefined) print(`${kind}: after ${formatSecondsSince(startedAt)}: ${outcome}`)
      if (fault.blocksAgents) watch.agentBlocks -= 1
    }
    this.done.push(fault)
  }

  /** Removes all faults, and waits for the servers to converge. @returns the time of the removal */
  private async heal(): Promise<number> {
    const { testbed, print } = this.deps
    await testbed.healAll()
    const healedTime = monotonicMs()
    let missing = ''
    const onPending = (message: string) => {
      missing = message
    }
    // Verify after late convergence too: data loss and slow recovery are separate violations.
    await testbed.waitForConvergence(CONVERGENCE_TIMEOUT_MS, onPending).catch((error: unknown) => {
      this.problems.push(errorMessage(error))
      print(`the servers have not converged yet: ${errorMessage(error)}`)
      return testbed.waitForConvergence(2 * CONVERGENCE_TIMEOUT_MS)
    })
    const convergenceMs = Math.round(monotonicMs() - healedTime)
    this.convergenceMs = Math.max(this.convergenceMs, convergenceMs)
    if (convergenceMs > SLOW_CONVERGENCE_MS)
      print(`converged after ${formatSecondsSince(healedTime)}; last disagreement: ${missing}`)
    await until(
      'pending operator requests are complete',
      async () => {
        const { waiting } = await testbed.waitForConvergence(CONVERGENCE_TIMEOUT_MS)
        if (waiting !== undefined) throw new Error(`${waiting} still has a pending request`)
        return true
      },
      PROPOSAL_TIMEOUT_MS,
    )
    return healedTime
  }

  private async verify(): Promise<RoundResult> {
    const { testbed, checker, liveness, watch } = this.deps
    const { done, problems, convergenceMs } = this
    const restored = done.some((fault) => fault.restores)
    problems.push(...((await testbed.deviceChecker?.findViolations(restored)) ?? []))
    await watch.checkSettings()
    const result = await checker.check(
      { ...(restored ? { restored: monotonicMs() } : {}), diskFull: done.some((fault) => fault.fillsAgents) },
      liveness,
      (change) => watch.checkTrueTime(change),
    )
    checker.resume()
    return { ...result, faults: [...problems, ...result.faults], faultsDone: done.length, convergenceMs }
  }
}

function formatSecondsSince(time: number): string {
  return `${((monotonicMs() - time) / 1000).toFixed(1)} s`
}
