import { describe, expect, test } from 'vitest'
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
  watcher.noteRun('bgp', report, [], new AcceptanceMatcher(acceptances, 'bgp', {}), acceptances, 1)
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

describe('a stored loss of two victims', () => {
  const LOSS = { testId: 'reachability\tForwarding', hostname: 'leaf01', subject: 'drop' }
  const findings = [{ ...LOSS, victims: ['from a', 'from b', 'to z'], pairs: 2 }]
  const record = { ...UNBOUND, selector: { kind: 'pattern', check: 'reachability' }, findings }

  /** Plays a run every 150 s, each with the senders that lose traffic. Returns the findings to store then. */
  function play(runs: string[], reported = {}) {
    const acceptances = new ActiveAcceptances([record], [], 1)
    const matcher = new AcceptanceMatcher(acceptances, 'reachability', {})
    const report = { id: LOSS.testId, conditions: [], unknownHosts: [], undecided: [], ...reported }
    const watcher = new SuppressionWatcher()
    for (const [i, [...from]] of runs.entries()) {
      const failure = {
        test: 'Forwarding',
        hostname: 'leaf01',
        about: { pairs: String(from.length) },
        listParts: () => [{ subject: 'drop', diagnosis: { loss: { from, to: ['z'] } } }],
      }
      watcher.noteRun('reachability', report, [failure], matcher, acceptances, i * 150_000)
    }
    return watcher.listEdits(acceptances, () => [], 3_600_000).map(({ text }) => JSON.parse(text).findings)
  }

  test('no longer covers one that has recovered for five minutes', () => {
    expect(play(['a', 'a', 'a'])).toEqual([[{ ...LOSS, victims: ['from a', 'to z'], pairs: 1 }]])
  })

  test('gains no victim by that', () => {
    expect(play(['ac', 'ac', 'ac'])).toEqual([[{ ...LOSS, victims: ['from a', 'to z'], pairs: 2 }]])
  })

  test.each([
    ['both still fail', ['ab', 'ab', 'ab'], {}],
    ['one has only just recovered', ['ab', 'a', 'a'], {}],
    ['one failed again in between', ['a', 'ab', 'a', 'a'], {}],
    ['one is unknown', ['a', 'a', 'a'], { unknownHosts: ['b'] }],
    ['the test runs out of time', ['a', 'a', 'a'], { isPartial: true }],
  ])('stays as it is if %s', (_, runs, reported) => {
    expect(play(runs, reported)).toEqual([])
  })
})
