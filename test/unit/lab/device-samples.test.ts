import { expect, it } from 'vitest'
import { type DeviceSample, judgeSamples } from '../../../lab/faults/checkers/devices.ts'

const A = '10.0.0.5'
const B = '10.0.0.6'
const createSample = (assignment: string, poller: string, seq: number, more = {}): DeviceSample => ({
  assignment,
  seq,
  status: { driver: 'snmp', address: '10.0.0.9', poller, state: 'ok', since: 1, configured: 1, ...more },
})

it('accepts a move, with a last write of the old poller before it', () => {
  const moved = createSample(`2 ${B}`, A, 8)
  expect(judgeSamples(createSample(`1 ${A}`, A, 7), moved)).toBeUndefined()
  expect(judgeSamples(moved, moved)).toBeUndefined()
  expect(judgeSamples(moved, createSample(`2 ${B}`, B, 9))).toBeUndefined()
})

it('finds a batch or a heartbeat of the old poller after a move', () => {
  const moved = createSample(`2 ${B}`, A, 8)
  expect(judgeSamples(moved, createSample(`2 ${B}`, A, 9))).toContain('two writers')
  expect(judgeSamples(createSample(`2 ${B}`, B, 8), moved)).toContain('two writers')
})

it('finds a healthy device that is reported as failed', () => {
  const failed = createSample(`1 ${A}`, A, 7, { state: 'unreachable', reason: 'no answer' })
  expect(judgeSamples(failed, failed)).toContain('unreachable')
})
