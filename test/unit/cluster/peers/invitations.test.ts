import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'
import { verifyPeerCertificate } from '../../../../src/cluster/peers/certificate-pinning.ts'
import { ClusterState, toInvitations } from '../../../../src/cluster/peers/cluster-state.ts'
import { listIssuedInvitations, updateInvitations } from '../../../../src/cluster/peers/invitations.ts'
import type { ServerReport } from '../../../../src/protocol/cluster/server-report.ts'
import { A, B, C, configuredServer, D, member, ORDER, view } from '../../../support/server/model/reports.ts'

const UNTIL = 1000
const PENDING = { order: ORDER, clusterId: '', generation: 0, formed: false }
const FORMED = member(A).desired!
const REPLACEMENT = { id: 'p', order: [A, B, D], base: 1, at: 0 }
const NEEDS_LINE = 'a join line is pending'
let paths: InstallPaths
let state: ClusterState

beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'invitations-')))
  state = new ClusterState(paths)
  return () => rmSync(paths.root, { recursive: true })
})

const contact = (ip: string) => () => verifyPeerCertificate(state, ip, `certificate of ${ip}`, () => [D])

function poll(now: number, reports: readonly ServerReport[] = [], away: readonly string[] = []): void {
  const { peers } = view([member(B), ...reports], { away })
  updateInvitations({ state, clock: { now: () => now }, log: { warning() {} } }, peers)
}

test('an address with a line is refused until its token has vouched for it, also after a restart', () => {
  state.setDesired(PENDING, toInvitations([B], UNTIL))
  state = new ClusterState(paths)
  state.load()
  state.setDesired(PENDING)
  expect(contact(B)).toThrow(NEEDS_LINE)
  expect(contact(C)).not.toThrow()
  expect([state.pin(B), listIssuedInvitations(state)]).toEqual([undefined, [B]])
  state.trust(B, `certificate of ${B}`)
  poll(UNTIL)
  expect(contact(B)).not.toThrow()
})

test('a former member needs its line too', () => {
  state.setPin(D, `certificate of ${D}`)
  state.setDesired(FORMED)
  state.propose(REPLACEMENT, toInvitations([D], UNTIL))
  expect(contact(D)).toThrow(NEEDS_LINE)
})

test('a new list expires with its line, and add server then trusts the first contact', () => {
  state.setDesired(PENDING, toInvitations([B, C], UNTIL))
  poll(UNTIL - 1)
  expect(state.desired).toEqual(PENDING)
  poll(UNTIL)
  expect(state.desired).toBeUndefined()
  expect(contact(B)).toThrow('does not include')
  state.setDesired(PENDING)
  expect(contact(B)).not.toThrow()
})

test('a replacement expires with its line, and the cluster stays', () => {
  state.setDesired(FORMED)
  state.propose(REPLACEMENT, toInvitations([D], UNTIL))
  poll(UNTIL)
  expect([state.desired, state.proposal, state.invited]).toEqual([FORMED, undefined, {}])
})

test('a line for a member neither locks it out nor withdraws anything', () => {
  state.setDesired(FORMED)
  state.propose(REPLACEMENT)
  state.invite(toInvitations([B], UNTIL))
  expect(contact(B)).not.toThrow()
  poll(UNTIL)
  expect(state.proposal).toEqual(REPLACEMENT)
})

test('a different list ends the lines of the previous one', () => {
  state.setDesired(PENDING, toInvitations([B, C], UNTIL))
  state.setDesired({ ...PENDING, order: [B, A, C] })
  expect(contact(B)).not.toThrow()
})

test("a member refuses the address of another member's line, also while that one is silent", () => {
  state.setDesired(FORMED)
  poll(0, [member(A, { invited: [D] })], [C])
  poll(0, [], [A, C])
  expect(contact(D)).toThrow(NEEDS_LINE)
  poll(0, [member(A)], [C])
  expect(contact(D)).not.toThrow()
})

test('a server that has joined by a line refuses the third until the issuer has admitted it', () => {
  state.invite(toInvitations([C]))
  state.setDesired(PENDING)
  poll(UNTIL, [], [A, C])
  poll(UNTIL, [configuredServer(A, ORDER, { invited: [C] })], [C])
  expect(contact(C)).toThrow(NEEDS_LINE)
  expect(listIssuedInvitations(state)).toEqual([])
  poll(UNTIL, [configuredServer(A, ORDER)], [C])
  expect(contact(C)).not.toThrow()
})
