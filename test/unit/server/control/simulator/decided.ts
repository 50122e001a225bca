import { expect } from 'vitest'
import { controllerReasons } from '../../../../../src/model/messages/controller-reasons.ts'
import { decideNextAction } from '../../../../../src/server/control/decide/decide.ts'
import type { ControlAction, ControlView } from '../../../../../src/server/control/decide/types.ts'
import { A, lost, member, ORDER, redis, sentinel, told } from '../../../../support/server/model/reports.ts'

/** What is seen, and what has to be decided of it. */
export type Row = readonly [situation: string, seen: ControlView, action: ControlAction, why: RegExp]

export const check = (_: string, seen: ControlView, action: ControlAction, why: RegExp) => {
  const decision = decideNextAction(seen)
  expect(decision.action).toEqual(action)
  expect(controllerReasons.format(decision.reason)).toMatch(why)
}

export const nothing: ControlAction = { do: 'nothing' }
export const marks = (master: string): ControlAction => ({
  do: 'mark',
  roles: Object.fromEntries(ORDER.map((ip) => [ip, ip === master ? 'master' : 'replica'])),
})
/** All were down; each Redis is up and follows nobody. */
export const stopped = (ip: string, parts: Parameters<typeof redis>[0] = {}) =>
  member(ip, { redis: redis(parts) })
/** The two replicas after the loss of A: their links are gone, their Sentinels still name it. */
export const orphan = (ip: string) =>
  member(ip, { redis: lost(A), sentinel: sentinel(A, { masterDown: true }) })
export const waits = (ip: string, order: readonly string[] = ORDER) => told(ip, order)
