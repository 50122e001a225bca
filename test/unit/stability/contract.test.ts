import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import { listCodeFacts } from './codes.ts'
import { listCommandFacts } from './commands.ts'
import { listConfigFacts } from './config-output.ts'
import { describeJson } from './describe.ts'
import { listMetricFacts } from './metrics.ts'
import { listQueryFacts } from './queries.ts'
import { findProblems, parseRemovals } from './removals.ts'
import { listRouteFacts } from './routes.ts'

/*
 * contract.txt lists the interfaces of the last release, one fact per line. A fact is small enough that an
 * addition never alters it, so any removal or change shows up as a missing line.
 */
const read = (path: string) => readFileSync(join(import.meta.dirname, path), 'utf8')
const recorded = read('contract.txt').split('\n').filter(Boolean)
const [, newestChanges = ''] = read('../../../CHANGELOG.md').split(/^## /m)
const isUnreleased = /^\S+ \(unreleased\)/.test(newestChanges)

const INSTRUCTIONS = `This build lacks facts of the last release. Do not edit contract.txt; -u does not help.
Restore each fact, or account for it in test/unit/stability/removed.txt:

- If the manual of the last release does not show it (git grep <name> <release> -- README.md docs):
    not in the manual: <why it goes>
      <the fact, or the first words of several>

- If that manual shows it, remove it only if users gain. Write the upgrade step in the unreleased section
  of CHANGELOG.md, and quote a few words of it:
    changelog: <words of the step>
      <the fact, or the first words of several>

For a rename, write the indented line as: <old words> => <new words>

Problems`

describe('the public contract', () => {
  let current: Set<string>

  beforeAll(async () => {
    current = new Set([
      ...listCommandFacts(),
      ...listCodeFacts(),
      ...(await listQueryFacts()),
      ...(await listConfigFacts()),
      ...(await listRouteFacts()),
      ...(await listMetricFacts()),
    ])
  })

  if (isUnreleased)
    it('has lost only what removed.txt accounts for', () => {
      const removals = parseRemovals(read('removed.txt'))
      expect(findProblems(recorded, current, removals, newestChanges), INSTRUCTIONS).toEqual([])
    })
  else
    it('is recorded for this release, as docs/development/releasing.md describes', async () => {
      await expect(`${[...current].sort().join('\n')}\n`).toMatchFileSnapshot('contract.txt')
      expect(parseRemovals(read('removed.txt')), 'Delete the entries of removed.txt').toEqual([])
    })
})

describe('the account of lost facts', () => {
  const lost = ['code error old', 'code error old .name: string']
  const changelog = '- Match on `new` instead\n  of `old`.'

  it.each([
    ['not in the manual: unused\n  code error old', []],
    ['changelog: `new` instead of `old`\n  code error old', []],
    ['changelog: `newer`\n  code error old', [/no step with the words "`newer`"/]],
    ['not in the manual: unused\n  code error old .name', [/not accounted for: code error old$/]],
    ['not in the manual: unused\n  code error old\n  code error ol', [/"code error ol" matches no lost/]],
    ['not in the manual: renamed\n  error old => error new', [/not accounted for: code error old .name/]],
    ['unused\n  code error old', [/"unused" must start with/]],
  ])('%j', (text, problems) => {
    expect(findProblems(lost, new Set(['code error new']), parseRemovals(text), changelog)).toEqual(
      problems.map((problem) => expect.stringMatching(problem)),
    )
  })
})

describe('the facts of a JSON value', () => {
  const original = { changes: [{ time: 1_795_446_000, gap: 420_000, to: 'ts01' }] }
  const findBroken = (change: object) => {
    const facts = describeJson('x', { changes: [{ ...original.changes[0], ...change }] })
    return describeJson('x', original).filter((fact) => !facts.includes(fact))
  }

  it.each([
    ['a removed key', { to: undefined }, ['x .changes[].to: string']],
    ['another type', { to: ['ts01'] }, ['x .changes[].to: string']],
    [
      'another unit of a timestamp',
      { time: 1_795_446_000_000 },
      ['x .changes[].time: number, epoch seconds'],
    ],
    ['another unit of a duration', { gap: 420 }, ['x .changes[].gap: number, milliseconds']],
    ['an added key', { from: 'ts02' }, []],
  ])('after %s', (_, change, broken) => {
    expect(findBroken(change)).toEqual(broken)
  })
})
