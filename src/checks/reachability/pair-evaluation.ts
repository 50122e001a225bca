import { evaluateRoundTrips } from '../../network/evaluate/round-trip.ts'
import { LearnedPairEvaluator } from './learned-pairs.ts'
import type { PairContext } from './pair-context.ts'
import { listPairExpectations } from './pair-expectations.ts'
import type { PairGroup, PairTrip } from './pair-groups.ts'
import { RequiredPairEvaluator } from './required-pairs.ts'
import { hasProtocolRules, listTunnelExpectations } from './router-expectations.ts'

/**
 * Evaluates the round trips from some groups to the targets of others, and adds the results to the context.
 */
export function evaluateGroups(
  context: PairContext,
  senders: readonly PairGroup[],
  destinations: readonly PairGroup[],
): void {
  for (const to of destinations) {
    const followsTunnels = to.targets[0]?.requirement?.why === 'routers' && hasProtocolRules(context)
    const expectations = [
      ...listPairExpectations(context, senders, to),
      ...(followsTunnels ? listTunnelExpectations(context, to) : []),
    ]
    const trips = evaluateRoundTrips(context.evaluation, expectations).filter(isEvaluated)
    const required = trips.filter(({ expectation }) => expectation.requirement)
    const requiredEvaluator = new RequiredPairEvaluator(context, to, followsTunnels)
    for (const trip of required) requiredEvaluator.evaluateRequests(trip)
    for (const trip of required) requiredEvaluator.conclude(trip)
    for (const trip of trips.filter(({ expectation }) => expectation.learnable)) {
      const evaluator = new LearnedPairEvaluator(context, trip)
      evaluator.evaluateRequests()
      evaluator.evaluateReplies()
      evaluator.conclude()
    }
  }
}

/** The tally knows that its time has run out, and says so for the whole test. */
const isEvaluated = ({ requests, replies }: PairTrip): boolean =>
  [requests, replies].every((paths) => paths.every(({ verdict }) => verdict !== 'not-evaluated'))
