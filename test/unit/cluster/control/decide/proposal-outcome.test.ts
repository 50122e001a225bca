import { expect, test } from 'vitest'
import {
  findProposalOutcome,
  listJoiningServers,
  listProposedServers,
} from '../../../../../src/cluster/control/decide/proposal-outcome.ts'
import type {
  ClusterChangeProposal,
  ServerReport,
} from '../../../../../src/protocol/cluster/server-report.ts'
import { controllerReasons } from '../../../../../src/protocol/messages/controller-reasons.ts'
import {
  A,
  asMaster,
  B,
  C,
  configuredServer,
  D,
  healthy,
  member,
  ORDER,
} from '../../../../support/server/model/reports.ts'

const HOUR = 3_600_000
const replaced = [A, B, D]
const pending: ClusterChangeProposal = { id: 'p', order: replaced, base: 1, at: 0 }
const reports = healthy(A, { [B]: { proposal: pending } })(A)
const { desired } = reports[0]

test('a proposed server is contacted, and counts as joining once it has been given the same list', () => {
  expect(listProposedServers(reports)).toEqual(replaced)
  expect(listJoiningServers(reports, ORDER)).toEqual([])
  expect(listJoiningServers([...reports, configuredServer(D, replaced)], ORDER)).toEqual([D])
  expect(listJoiningServers([...reports, configuredServer(D, [D, B, C])], ORDER)).toEqual([])
  // A proposal on a server that is not yet a member does not count.
  expect(listProposedServers([configuredServer(D, replaced, { proposal: pending })])).toEqual([])
})

test('a proposal is pending until it is applied, rejected, superseded or an hour old', () => {
  const outcome = (list = desired, observed: readonly ServerReport[] = reports, now = HOUR) =>
    findProposalOutcome(pending, list, observed, now)
  expect(outcome()).toBeUndefined()
  expect(outcome({ ...desired!, order: replaced, generation: 2 })).toBe('made')
  const refusal = { id: 'p', reason: controllerReasons.create('several-new') }
  const refused = healthy(A, { [A]: { refusal } })(A)
  expect(outcome(desired, refused)).toEqual(refusal.reason)
  const other = { ...desired!, order: [B, A, C], generation: 2 }
  expect(outcome(other)).toEqual(controllerReasons.create('overtaken', { order: [B, A, C] }))
  expect(outcome(desired, reports, HOUR + 1)).toEqual(controllerReasons.create('given-up'))
})

test('a restore on a standalone server is complete once its store has it', () => {
  const restore: ClusterChangeProposal = { ...pending, order: [A], base: 0, restore: 'a backup' }
  const alone = (overrides = {}) => [
    member(A, { desired: undefined, redis: asMaster({ replicas: [], ...overrides }) }),
  ]
  expect(findProposalOutcome(restore, undefined, alone(), 0)).toBeUndefined()
  const restored = { id: 'p', name: 'a backup', time: 1 }
  expect(findProposalOutcome(restore, undefined, alone({ restored }), 0)).toBe('made')
})
