import type { Trial } from '../recording.ts'
import type { TrialScore } from '../score/outcome.ts'
import { LEARNING_MS, TrialScorer } from '../score/scorer.ts'
import { SimulatedServer } from './simulated-server.ts'
import { declareFlows, reportFakeSockets } from './trial-flows.ts'

/** Scores a recorded trial on a new simulated server, so that no trial affects another. */
export async function replayTrial(trial: Trial, scoresHealthy = true): Promise<TrialScore> {
  const server = await SimulatedServer.start(trial)
  try {
    const used = trial.hasFlows ? await reportFakeSockets(server, trial) : []
    await server.wait(LEARNING_MS)
    const declared = trial.hasFlows ? await declareFlows(server, trial) : []
    if (declared.length > 0) await server.wait(1)
    const scorer = await TrialScorer.begin(server, { ...trial, flows: [...used, ...declared] })
    if (scoresHealthy) await scorer.scoreHealthy()
    for (const { change, effect } of trial.steps)
      await scorer.scoreChange(change, async () => {
        if (effect.firstReport) await server.receive({ [change.node]: effect.firstReport })
        await server.receive(effect.reports)
        return effect
      })
    if (trial.repaired && trial.steps.length > 0) {
      await server.receive(trial.repaired.reports)
      await scorer.scoreRepair()
    }
    return scorer.score
  } finally {
    await server.stop()
  }
}
