import { expect } from 'vitest'
import { decideNextAction } from '../../../../../src/cluster/control/decide/decide.ts'
import type { ControlAction, ControlDecisionInput } from '../../../../../src/cluster/control/decide/types.ts'
import type { ControllerReason } from '../../../../../src/protocol/messages/controller-reasons.ts'
import {
  A,
  configuredServer,
  lost,
  member,
  ORDER,
  redis,
  sentinel,
} from '../../../../support/server/model/reports.ts'

/** A reason's code, or the whole reason if its facts matter. */
export type ExpectedReason = ControllerReason['code'] | ControllerReason

/** A view and the decision expected for it. */
export type DecisionCase = readonly [
  title: string,
  view: ControlDecisionInput,
  action: ControlAction,
  reason: ExpectedReason,
]

export const expectDecision = (
  _: string,
  view: ControlDecisionInput,
  action: ControlAction,
  reason: ExpectedReason,
) => {
  const decision = decideNextAction(view)
  expect(decision.action).toEqual(action)
  expect(typeof reason === 'string' ? decision.reason.code : decision.reason).toEqual(reason)
}

export const NO_ACTION: ControlAction = { do: 'nothing' }
export const heartbeatAction = (master: string): ControlAction => ({
  do: 'heartbeat',
  roles: Object.fromEntries(ORDER.map((ip) => [ip, ip === master ? 'master' : 'replica'])),
})
/** A server after a full stop: its Redis is up and fenced. */
export const fencedMember = (ip: string, overrides: Parameters<typeof redis>[0] = {}) =>
  member(ip, { redis: redis(overrides) })
/** A replica after the loss of A: its link is down, and its Sentinel still monitors A. */
export const orphanedReplica = (ip: string) =>
  member(ip, { redis: lost(A), sentinel: sentinel(A, { masterDown: true }) })
export const formingServer = (ip: string, order: readonly string[] = ORDER) => configuredServer(ip, order)
