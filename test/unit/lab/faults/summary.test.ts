import { expect, it } from 'vitest'
import { OPERATOR_CHECKS } from '../../../../lab/faults/checkers/tally.ts'
import { type FaultRunOptions, parseOptions } from '../../../../lab/faults/options.ts'
import { RunSummary } from '../../../../lab/faults/summary.ts'

const cleanRound = {
  ...{ acknowledged: 1, lost: 0, duplicated: 0, rolledBack: 0, gap: 0 },
  ...{ faults: [], faultsDone: 1, convergenceMs: 0 },
}

/** Summarizes a round without data loss in which the checks had these results. */
function summarize(words: string[], results: Record<string, string | undefined>) {
  let out = ''
  const summary = new RunSummary(parseOptions(words) as FaultRunOptions, { write: (text) => (out += text) })
  summary.begin(3)
  for (const check of OPERATOR_CHECKS) if (check in results) summary.tally.record(check, results[check])
  summary.add(cleanRound)
  return { status: summary.end('/kept'), out }
}
const allPassed = Object.fromEntries(OPERATOR_CHECKS.map((check) => [check, undefined]))
const { paging: _, ...withoutPaging } = allPassed

it('passes a run in which every check applied', () => {
  const { status, out } = summarize([], allPassed)
  expect(out).toContain(
    'Checks applied: redundancy 1, naming 1, paging 1, recovery 1, true time 1, settings 1, detection 1, delivery 1, receivers 1, false alarm 1, external 1.',
  )
  expect(status).toBe(0)
})

it.each([[[]], [['--rounds', '4']]])('fails a run in which a check never applied: %j', (words) => {
  const { status, out } = summarize(words, withoutPaging)
  expect(out).toContain('The run failed, because these checks never applied: paging.')
  expect(status).toBe(1)
})

it.each([
  ['--rounds', '1'],
  ['--episodes', 'short'],
  ['--episodes', 'external'],
  ['--kinds', 'switchover'],
])('only reports the counts with %s %s', (...words) => {
  const { status, out } = summarize(words, withoutPaging)
  expect(out).toContain('paging 0')
  expect(status).toBe(0)
})

it('requires all but the checks of the external episode with --episodes held', () => {
  const { external: _, ...withoutExternal } = withoutPaging
  const { out } = summarize(['--episodes', 'held'], withoutExternal)
  expect(out).toContain('never applied: paging.')
})

it('fails the round of a violation, and prints the command that repeats it', () => {
  const words = ['--seed', '7', '--episodes', 'held', '--kinds', 'clock jump', '--release', 'abc']
  const { status, out } = summarize(words, { ...allPassed, naming: 'nothing names it' })
  expect(out).toMatch(/VIOLATION naming: nothing names it\n.*CHECK FAILED/)
  expect(out).toContain(
    "Rerun: npm run faults -- --seed 7 --round 3 --rounds 1 --episodes held --kinds 'clock jump' --release abc\n",
  )
  expect(status).toBe(1)
})
