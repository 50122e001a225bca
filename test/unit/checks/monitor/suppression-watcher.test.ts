import { expect, test } from 'vitest'
import { AcceptanceMatcher, ActiveAcceptances } from '../../../../src/checks/monitor/acceptance-matcher.ts'
import { SuppressionWatcher } from '../../../../src/checks/monitor/suppression-watcher.ts'

const ITEM = { testId: 'bgp\tSessions', hostname: 'leaf01', subject: 'swp51' }
const MEMBER = { alertId: '', condition: { key: 'bgp\tSessions\tleaf01\tswp51' } }
const UNBOUND = { name: 'known', created: 0, by: 'alice', selector: { kind: 'pattern', check: 'bgp' } }

/** Returns a function that lists the new findings at a time, after a run that found no failure. */
function watch(record, reported = {}, members = []) {
  const acceptances = new ActiveAcceptances([record], members, 1)
  const report = { id: ITEM.testId, conditions: [], unknownHosts: [], undecided: [], ...reported }
  const watcher = new SuppressionWatcher()
  watcher.noteRun('bgp', report, [], new AcceptanceMatcher(acceptances, 'bgp', {}), acceptances)
  return (at = 1) =>
    watcher.listEdits(acceptances, () => [ITEM.testId], at).map(({ text }) => JSON.parse(text).findings)
}

test('drops a finding that has cleared', () => {
  expect(watch({ ...UNBOUND, findings: [ITEM] }, { unknownHosts: ['leaf02'] })()).toEqual([[]])
})

test.each([
  ['its host is unknown', { unknownHosts: ['leaf01'] }, []],
  ['its item is undecided', { undecided: [['leaf01', ['swp51']]] }, []],
  ['its test ran out of time', { isPartial: true }, []],
  ['its test has not run', { id: 'bgp\tRouter ID' }, []],
  ['its condition is still open', {}, [MEMBER]],
])('keeps a finding while %s', (_, reported, members) => {
  expect(watch({ ...UNBOUND, findings: [ITEM] }, reported, members)()).toEqual([])
})

test('binds a suppression once the agents have reported, or have had two minutes to', () => {
  expect(watch(UNBOUND)()).toEqual([[]])
  const listEdits = watch(UNBOUND, { unknownHosts: ['leaf01'] })
  expect([listEdits(1), listEdits(120_001)]).toEqual([[], [[]]])
})
