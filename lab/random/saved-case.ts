import { readFileSync, writeFileSync } from 'node:fs'
import { errorMessage } from '../../src/base/platform/log.ts'
import { describePlan } from './network/plan.ts'
import type { Trial } from './recording.ts'
import { type Failure, formatSignature, type Outcome } from './score/outcome.ts'

/** A trial in which netq was wrong. */
export interface SavedCase {
  readonly failure: Failure
  readonly trial: Trial
}

/** Cuts a trial after the change that failed. */
export function toSavedCase(trial: Trial, { aspect, step, failure }: Outcome): SavedCase {
  const shortened = { ...trial, steps: trial.steps.slice(0, step), repaired: undefined }
  return { failure: failure!, trial: aspect === 'repair' ? trial : shortened }
}

export const toCaseName = (failure: Failure): string =>
  formatSignature(failure).replace(/\W+/g, '-').replace(/-$/, '').toLowerCase()

export function writeCase(path: string, saved: SavedCase): void {
  writeFileSync(path, `${JSON.stringify(saved, null, 1)}\n`)
}

export function readCase(path: string): SavedCase {
  try {
    const saved = JSON.parse(readFileSync(path, 'utf8')) as SavedCase
    if (!saved?.failure?.kind || !Array.isArray(saved.trial?.steps)) throw new Error('it has no trial')
    return saved
  } catch (error) {
    throw new Error(`${path} is not a saved case: ${errorMessage(error)}`)
  }
}

export function describeCase({ failure, trial: { plan, steps } }: SavedCase): string[] {
  return [
    `seed ${plan.seed}: ${describePlan(plan)}`,
    ...steps.map(({ change }) => `on ${change.node}: ${change.summary}`),
    failure.text,
  ]
}
