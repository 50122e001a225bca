import { expect, test } from 'vitest'
import { Baseline } from '../../../../src/network/expectations/baseline.ts'
import {
  toDiscardKey,
  toRouteKey,
  toTransientKey,
} from '../../../../src/network/expectations/baseline-keys.ts'
import { readLimit } from '../../../support/limits.ts'

const ROUTE = toRouteKey('default', '10.1.0.0/24')
const OTHER = toRouteKey('default', '10.2.0.0/24')
const DISCARD = toDiscardKey('default', '10.1.0.128/25')

const apply = (baseline: Baseline, edit) =>
  Baseline.of(new Map([...new Map([...baseline.rows, ...edit.rows])].filter(([, text]) => text !== '')))
function learn(baseline: Baseline, keys, sources: string[]): Baseline {
  const expected = { sources: new Set(sources), origins: ['leaf09'] }
  const next = new Map([...baseline.expectations, ...keys.map((key) => [key, expected])])
  return apply(baseline, baseline.planEdit(next, true))
}
const accept = (baseline: Baseline, name: string, ...losses) =>
  apply(baseline, baseline.planAcceptance(losses, name))
const undo = (baseline: Baseline, name: string) => apply(baseline, baseline.planUndo(name))
const listSources = (baseline: Baseline, key) => [...baseline.getSources(key)].sort()

const EMPTY = Baseline.of(new Map())
const LEARNED = learn(EMPTY, [ROUTE, OTHER], ['leaf01', 'leaf02'])

test('undoing puts back what was removed, takes out what was added, and leaves no trace', () => {
  const accepted = accept(LEARNED, 'a', [ROUTE, ['leaf01', 'leaf02']], [DISCARD, ['leaf01']])
  expect([ROUTE, DISCARD].map((key) => accepted.expectations.has(key))).toEqual([false, true])
  const withoutRevision = ({ rows }: Baseline) => [...rows].filter(([key]) => key !== 'revision')
  expect(withoutRevision(undo(accepted, 'a'))).toEqual(withoutRevision(LEARNED))
})

test('undoing takes back that a host comes and goes', () => {
  const mark = toTransientKey({ hostname: 'leaf01', interface: 'swp7', mac: '02:00:00:00:00:07' })
  const accepted = accept(LEARNED, 'a', [mark, ['leaf01']])
  expect([accepted, undo(accepted, 'a')].map(({ expectations }) => expectations.has(mark))).toEqual([
    true,
    false,
  ])
})

test('undoing keeps what has been learned and accepted since', () => {
  const first = accept(LEARNED, 'a', [ROUTE, ['leaf01']])
  const second = accept(learn(first, [ROUTE], ['leaf02', 'leaf03']), 'b', [ROUTE, ['leaf02']])
  expect(listSources(undo(second, 'a'), ROUTE)).toEqual(['leaf01', 'leaf03'])
})

test('a loss that was repaired, and accepted anew, belongs to the later acceptance', () => {
  const first = accept(LEARNED, 'a', [ROUTE, ['leaf01']], [OTHER, ['leaf01']])
  const second = accept(learn(first, [ROUTE], ['leaf01', 'leaf02']), 'b', [ROUTE, ['leaf01']])
  const undone = undo(second, 'a')
  expect([listSources(undone, ROUTE), listSources(undone, OTHER)]).toEqual([['leaf02'], ['leaf01', 'leaf02']])
})

test('a node comes back under its new name', () => {
  const accepted = accept(LEARNED, 'a', [ROUTE, ['leaf01']])
  const renamed = apply(accepted, accepted.planRename('leaf01', 'tor01'))
  expect(listSources(undo(renamed, 'a'), ROUTE)).toEqual(['leaf02', 'tor01'])
})

test('the oldest entry gives way, and is known to be incomplete', () => {
  const length = readLimit('MAX_UNDO_CHARS') / 1500
  const sources = Array.from({ length: 1000 }, (_, i) => `${i}`.padEnd(length, 'x'))
  const large = learn(EMPTY, [ROUTE, OTHER], sources)
  const accepted = accept(accept(large, 'a', [ROUTE, sources]), 'b', [OTHER, sources])
  expect(['a', 'b'].map((name) => accepted.undoLog.isComplete(name))).toEqual([false, true])
  expect(undo(accepted, 'b').getSources(OTHER).size).toBe(sources.length)
})

test('the marks of incomplete entries do not pile up', () => {
  const limit = readLimit('MAX_UNDO_ENTRIES')
  const marks = Array.from({ length: limit }, (_, order) => [
    `undo old-${order}`,
    JSON.stringify({ order, before: [], after: [], isIncomplete: true }),
  ])
  const { rows } = accept(Baseline.of(new Map([...LEARNED.rows, ...marks])), 'a', [ROUTE, ['leaf01']])
  expect(['undo old-0', 'undo old-1', 'undo a'].map((key) => rows.has(key))).toEqual([false, true, true])
})
