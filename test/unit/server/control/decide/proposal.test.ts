import { expect, test } from 'vitest'
import type { Proposal, ServerReport } from '../../../../../src/model/cluster/report.ts'
import { controllerReasons } from '../../../../../src/model/messages/controller-reasons.ts'
import {
  findProposalOutcome,
  listJoiningServers,
  listProposedServers,
} from '../../../../../src/server/control/decide/proposal.ts'
import {
  A,
  asMaster,
  B,
  C,
  D,
  healthy,
  member,
  ORDER,
  told,
} from '../../../../support/server/model/reports.ts'

const HOUR = 3_600_000
const replaced = [A, B, D]
const asked: Proposal = { id: 'p', order: replaced, base: 1, at: 0 }
const reports = healthy(A, { [B]: { proposal: asked } })(A)
const { desired } = reports[0]

test('a server that a change takes in is spoken with, and is known once its own operator has told it', () => {
  expect(listProposedServers(reports)).toEqual(replaced)
  expect(listJoiningServers(reports, ORDER)).toEqual([])
  expect(listJoiningServers([...reports, told(D, replaced)], ORDER)).toEqual([D])
  expect(listJoiningServers([...reports, told(D, [D, B, C])], ORDER)).toEqual([])
  // One that waits for its own cluster asks for nothing.
  expect(listProposedServers([told(D, replaced, { proposal: asked })])).toEqual([])
})

test('a change goes on until it is made, refused, overtaken, or an hour old', () => {
  const outcome = (list = desired, seen: readonly ServerReport[] = reports, now = HOUR) =>
    findProposalOutcome(asked, list, seen, now)
  expect(outcome()).toBeUndefined()
  expect(outcome({ ...desired!, order: replaced, generation: 2 })).toBe('made')
  const refusal = { id: 'p', reason: controllerReasons.create('several-new') }
  const refused = healthy(A, { [A]: { refusal } })(A)
  expect(outcome(desired, refused)).toEqual(refusal.reason)
  const other = { ...desired!, order: [B, A, C], generation: 2 }
  expect(outcome(other)).toEqual(controllerReasons.create('overtaken', { order: [B, A, C] }))
  expect(outcome(desired, reports, HOUR + 1)).toEqual(controllerReasons.create('given-up'))
})

test('a restore is made once a single server has it', () => {
  const restore: Proposal = { ...asked, order: [A], base: 0, restore: 'a backup' }
  const alone = (parts = {}) => [
    member(A, { desired: undefined, redis: asMaster({ replicas: [], ...parts }) }),
  ]
  expect(findProposalOutcome(restore, undefined, alone(), 0)).toBeUndefined()
  const restored = { id: 'p', name: 'a backup', time: 1 }
  expect(findProposalOutcome(restore, undefined, alone({ restored }), 0)).toBe('made')
})
