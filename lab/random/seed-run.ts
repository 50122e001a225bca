import { runCleanups } from '../util/cleanup.ts'
import { ChangeChooser } from './changes/chooser.ts'
import { type LabEnvironment, LiveNetwork } from './live/live-network.ts'
import { TrialRecorder } from './live/recorder.ts'
import { createNamedRandom } from './network/named-random.ts'
import type { NetworkPlan } from './network/plan.ts'
import type { Trial } from './recording.ts'
import type { TrialScore } from './score/outcome.ts'
import { LEARNING_MS, TrialScorer } from './score/scorer.ts'
import { RealServer } from './server/real-server.ts'
import { replayTrial } from './server/replay.ts'

/** The probability that another change follows before the repair. */
const OVERLAP_SHARE = 0.25
const MAX_OVERLAPPING_CHANGES = 3
/** A network is built again if it does not recover from a trial. */
const MAX_BUILDS = 4

export interface SeedRunOptions extends LabEnvironment {
  readonly changes: number
  readonly usesRealServer?: boolean
  /** Ends the run after the current change. */
  readonly signal?: AbortSignal
  onTrial(trial: Trial, score: TrialScore): void
  /** Reports trouble in the lab, which says nothing about netq. */
  onProblem(text: string): void
}

/** Builds the network of one seed, makes random changes to it, and scores them. */
export class SeedRun {
  private readonly plan: NetworkPlan
  private readonly options: SeedRunOptions
  private chooser: ChangeChooser | undefined
  private remaining: number
  private trialCount = 0

  constructor(plan: NetworkPlan, options: SeedRunOptions) {
    this.plan = plan
    this.options = options
    this.remaining = options.changes
  }

  private get isOver(): boolean {
    return this.options.signal?.aborted === true || (this.remaining === 0 && this.trialCount > 0)
  }

  async run(): Promise<void> {
    for (let builds = 0; !this.isOver; builds++) {
      if (builds === MAX_BUILDS) throw new Error(`the network broke for good ${MAX_BUILDS} times`)
      const network = new LiveNetwork(this.plan, this.options)
      const server = this.options.usesRealServer ? new RealServer(network, this.options.signal) : undefined
      try {
        await network.start()
        await server?.start()
        await server?.wait(LEARNING_MS)
        await this.runTrials(network, server)
      } finally {
        await runCleanups(
          () => server?.stop(),
          () => network.remove(),
        )
      }
    }
  }

  /** Returns early if the network does not recover. */
  private async runTrials(network: LiveNetwork, server: RealServer | undefined): Promise<void> {
    const { plan, options } = this
    this.chooser ??= await ChangeChooser.inspect(plan.seed, network.facts, (node, script) =>
      network.read(node, script),
    )
    for (let recorder: TrialRecorder | undefined; !this.isOver; ) {
      const isFirst = this.trialCount++ === 0
      recorder = await TrialRecorder.begin(network, recorder)
      // A real server is asked while the trial goes on, and the simulated one afterward.
      const scorer = server && (await TrialScorer.begin(server, recorder.trial))
      if (isFirst) await scorer?.scoreHealthy()
      await this.makeChanges(recorder, scorer)
      const repaired = await recorder.repair()
      const { trial } = recorder
      if (trial.repaired && trial.steps.length > 0) await scorer?.scoreRepair()
      if (isFirst || trial.steps.length > 0)
        options.onTrial(trial, scorer?.score ?? (await replayTrial(trial, isFirst)))
      if (repaired) continue
      options.onProblem(`no recovery from: ${trial.steps.map(({ change }) => change.summary).join('; ')}`)
      return
    }
  }

  private async makeChanges(recorder: TrialRecorder, scorer: TrialScorer | undefined): Promise<void> {
    const random = createNamedRandom(this.plan.seed, `overlap ${this.trialCount}`)
    while (!this.isOver) {
      const change = this.chooser!.pick()
      let result: Awaited<ReturnType<TrialRecorder['change']>> | undefined
      const apply = async () => {
        result = await recorder.change(change)
        return typeof result === 'string' ? undefined : result
      }
      await (scorer ? scorer.scoreChange(change, apply) : apply())
      if (result === 'refused') return
      if (result === 'unsettled') return this.options.onProblem(`no convergence after: ${change.summary}`)
      this.remaining--
      const { facts, steps } = recorder.trial
      // netq cannot know the state that such a change leaves, so nothing could be scored on top of it.
      const isHidden = !facts.nodes.find(({ name }) => name === change.node)!.hasAgent
      if (isHidden || steps.length === MAX_OVERLAPPING_CHANGES || random.next() >= OVERLAP_SHARE) return
    }
  }
}
