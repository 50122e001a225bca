import { globSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect, test } from 'vitest'
import { KNOWN_FAILURES } from '../../../../lab/random/known-failures.ts'
import { readCase } from '../../../../lab/random/saved-case.ts'
import { formatSignature } from '../../../../lab/random/score/outcome.ts'
import { replayTrial } from '../../../../lab/random/server/replay.ts'

const readCases = (folder) =>
  globSync(join(import.meta.dirname, '../../../fixtures/random', folder, '*.json')).map((path) => ({
    ...readCase(path),
    name: basename(path, '.json'),
    isFixed: folder === 'fixed',
  }))
const known = readCases('known')
const fixed = readCases('fixed')

const replays = new Map()

async function listFailures({ trial }) {
  if (!replays.has(trial)) replays.set(trial, replayTrial(trial, trial.steps.length === 0))
  return (await replays.get(trial)).outcomes.flatMap(({ failure }) => failure ?? [])
}

test.each([...known, ...fixed])('$name fails unless it is among the fixed cases', async (saved) => {
  const failures = await listFailures(saved)
  if (saved.isFixed) expect(failures.filter(({ kind }) => kind === saved.failure.kind)).toEqual([])
  else expect(failures.map(formatSignature)).toContain(formatSignature(saved.failure))
})

test('the known kinds of failure are exactly those that the known cases show', async () => {
  const failures = (await Promise.all(known.map(listFailures))).flat()
  expect(new Set(failures.map(({ kind }) => kind))).toEqual(KNOWN_FAILURES)
})

test('the list of known failures has not grown', () => {
  // Lower this number with the list, and never raise it.
  expect(KNOWN_FAILURES.size).toBe(15)
})
