import { collectOrderedMembers, evaluateClusterKey } from '../../cluster/control/decide/key-rotation.ts'
import type { ControllerReason } from '../../protocol/messages/controller-reasons.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { type EmitProgress, progressSteps } from '../../protocol/messages/progress.ts'
import { type ClusterPollResult, createDeadlineCheck, pollClusterFor } from '../core/cluster-poll.ts'
import { findNonConvergenceReason } from '../core/convergence.ts'
import type { AdminCommandDeps } from '../core/deps.ts'
import { emitFinalSteps, ProgressReporter } from '../core/progress.ts'

/** A rotation takes about a second. After this time a command leaves it to the servers. */
const ROTATION_TIMEOUT_MS = 20_000
/** How long to wait for something that usually needs an operator, because a server may be restarting. */
const OPERATOR_GRACE_MS = 3000
const OPERATOR_REASON_CODES: ReadonlySet<ControllerReason['code'] | undefined> = new Set([
  'waiting-for-server',
  'key-step-failed',
])

/** Runs `netq config ts rotate key`. The request is stored first, so the servers finish it in any case. */
export async function rotateClusterKey(deps: AdminCommandDeps, output: EmitProgress): Promise<number> {
  const replacedSerial = deps.controller.requestKeyRotation()
  const { emit } = new ProgressReporter(output)
  emit(progressSteps.create('key-requested'))
  let isInGracePeriod = createDeadlineCheck(OPERATOR_GRACE_MS)
  let reason: ControllerReason | undefined
  for await (const poll of pollClusterFor(deps, ROTATION_TIMEOUT_MS)) {
    const { state, key, waitsFor } = evaluateClusterKey(poll)
    const { order, members } = collectOrderedMembers(poll)
    const keys = members.map(({ clusterKey }) => clusterKey)
    const isComplete = members.length === order.length
    if (isComplete && keys.every(({ next, serial }) => (next?.serial ?? serial) > replacedSerial))
      emit(progressSteps.create('key-accepted', { servers: order }))
    if (isComplete && keys.every(({ serial }) => serial > replacedSerial)) {
      emit(progressSteps.create('key-used', { servers: order }))
      // The last step closes the servers' connections, so wait until they are back.
      if (state === 'current' && (order.length === 1 || !findNonConvergenceReason(poll.reports, order)))
        return emitFinalSteps(emit, EXIT_STATUS.success, progressSteps.create('key-rotated', { id: key.id }))
    }
    reason = waitsFor ?? (order.length === 1 ? undefined : findNonConvergenceReason(poll.reports, order))
    if (!OPERATOR_REASON_CODES.has(waitsFor?.code)) isInGracePeriod = createDeadlineCheck(OPERATOR_GRACE_MS)
    else if (!isInGracePeriod()) break
  }
  emit(progressSteps.create('key-pending', reason ? { reason } : {}))
  return EXIT_STATUS.indeterminate
}

/**
 * Follows the rotation that a replacement triggers. Returns a function for each poll of the otherwise
 * finished change, which is true once the rotation is done or has been reported as pending.
 */
export function followAutomaticRotation(emit: EmitProgress): (poll: ClusterPollResult) => boolean {
  let shouldWait: (() => boolean) | undefined
  return (poll) => {
    const status = evaluateClusterKey(poll)
    if (!status || status.state === 'current') return true
    const { waitsFor: reason } = status
    shouldWait ??= createDeadlineCheck(ROTATION_TIMEOUT_MS)
    if (shouldWait() && !OPERATOR_REASON_CODES.has(reason?.code)) {
      emit(progressSteps.create('key-rotating'))
      return false
    }
    emit(progressSteps.create('key-pending', reason ? { reason } : {}))
    return true
  }
}
