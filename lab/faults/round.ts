import { setTimeout as delay } from 'node:timers/promises'
import { errorMessage } from '../../src/base/platform/log.ts'
import { until } from '../util/until.ts'
import { monotonicMs } from '../verify/agent-journal.ts'
import { CanaryChecker } from './checkers/canary.ts'
import type { CheckResult, RoundChecker } from './checkers/checker.ts'
import { CONVERGENCE_TIMEOUT_MS } from './checkers/convergence.ts'
import type { LivenessChecker } from './checkers/liveness.ts'
import type { OperatorWatch } from './checkers/operator-watch.ts'
import type { ReceiverWatch } from './checkers/receiver-watch.ts'
import { type CheckTally, PROMISE_MS } from './checkers/tally.ts'
import { runExternalEpisode } from './external-episode.ts'
import { externalFaults } from './kinds/external/index.ts'
import type { ActiveFault, Fault } from './kinds/fault.ts'
import type { Episode, ExternalEpisode, HeldEpisode, Injection, RoundPlan } from './plan.ts'
import { Random } from './random.ts'
import type { Testbed } from './testbed/testbed.ts'

/** Convergence slower than this is reported with its cause. */
const SLOW_CONVERGENCE_MS = 8000
/** Time allowed for a pending operator request, which may wait for TILT mode to end. */
const PROPOSAL_TIMEOUT_MS = 60_000
/** How long after an injection the status may take to say `in order`: TILT mode, and a margin. */
const ORDER_PATIENCE_MS = 35_000

export interface RoundResult extends CheckResult {
  readonly faultsDone: number
  readonly convergenceMs: number
}

export interface RoundDeps {
  readonly testbed: Testbed
  readonly checker: RoundChecker
  readonly liveness: LivenessChecker
  readonly watch: OperatorWatch
  readonly receiverWatch: ReceiverWatch
  readonly tally: CheckTally
  readonly faults: readonly Fault[]
  print(line: string): void
}

/** Runs one plan, heals all faults and verifies the result. The tally gets the operator's checks. */
export class Round {
  private readonly deps: RoundDeps
  private readonly canaryChecker: CanaryChecker
  private readonly done: Pick<Fault, 'restores' | 'fillsAgents'>[] = []
  private readonly problems: string[] = []
  private convergenceMs = 0

  constructor(deps: RoundDeps) {
    this.deps = deps
    this.canaryChecker = new CanaryChecker(deps)
  }

  /**
   * Rejects if verification is impossible.
   * @param isLast called after the faults; true if no round follows
   */
  async run({ episodes, external, held }: RoundPlan, isLast: () => boolean): Promise<RoundResult> {
    const { testbed, checker, watch, receiverWatch } = this.deps
    checker.begin()
    watch.start()
    testbed.deviceChecker?.toggleLinks()
    for (const episode of episodes) await this.runEpisode(episode)
    let healedTime = await this.heal()
    if (external) {
      await this.runExternal(external)
      healedTime = await this.heal()
    }
    if (held) {
      await testbed.startSwitch(testbed.canary)
      const isRedundancyChecked = await this.runHeldEpisode(held)
      healedTime = await this.heal()
      // What a healed fault leaves behind can be a latent fault too.
      if (!isRedundancyChecked && (await this.checkHealedRedundancy(healedTime, held)))
        healedTime = await this.heal()
    }
    await watch.checkRecovery(healedTime)
    const recoveredTime = monotonicMs()
    await checker.waitForWrites(recoveredTime, CONVERGENCE_TIMEOUT_MS)
    await (isLast() ? receiverWatch.checkFinally() : receiverWatch.check())
    await watch.stop()
    return await this.verify()
  }

  private async runEpisode({ quietMs, injections }: Episode): Promise<void> {
    await delay(quietMs)
    // Wait for all injections even if one fails, or the other would continue into the next round.
    for (const settled of await Promise.allSettled(injections.map((one) => this.runInjection(one))))
      if (settled.status === 'rejected') throw settled.reason
  }

  private async runInjection({ kind, at, hold, choice }: Injection): Promise<void> {
    await delay(at)
    await this.inject(kind, choice, `for ${(hold / 1000).toFixed(1)} s`, () => delay(hold))
  }

  private async runExternal(episode: ExternalEpisode): Promise<void> {
    const fault = externalFaults.find(({ kind }) => kind === episode.kind)!
    const overlap = async (injection: Injection) => {
      await this.runInjection(injection)
      await this.heal()
    }
    await runExternalEpisode(fault, episode, { ...this.deps, overlap })
    this.done.push(fault)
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
      await Promise.all([delay(PROMISE_MS), canStore && this.canaryChecker.checkDelivery(kind)])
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
    const canPage = testbed.members.some((ip) => ip !== server.address && testbed.receivers!.admits(ip))
    const failure = witness !== undefined && canPage ? testbed.canary.failPorts() : undefined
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
    if (failure && hasResumed) await this.canaryChecker.checkDetection(failure, faultTime)
    failure?.repair()
    await watch.waitForPagingCheck()
    return () => powerOn(server)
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
