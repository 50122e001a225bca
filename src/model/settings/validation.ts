import { checkNames } from '../queries/check-specs.ts'

/** A check that the master runs on a schedule. */
export interface Validation {
  readonly name: string
  /** In epoch milliseconds, by the clock of the server that created it. */
  readonly created: number
  /** The user and server that created it: `alice on 10.0.0.5`. */
  readonly by: string
  /** The name of the check, such as `bgp`. */
  readonly check: string
  /** The interval in milliseconds. */
  readonly every: number
  /** Additional arguments for the check, such as `include` and `tests`. */
  readonly args: Readonly<Record<string, string | true>>
}

/** The result of one run of a validation. */
export interface ValidationResult extends Pick<Validation, 'check' | 'every'> {
  readonly verdict: 'passed' | 'failed' | 'unknown'
  /** The time of the run, in epoch milliseconds by the master's clock. */
  readonly at: number
  /** The number of items checked, such as sessions, and how many of them failed or were unknown. */
  readonly judged: number
  readonly failed: number
  readonly unknown: number
  /** A description of the first failed or unknown item. */
  readonly what?: string
  /** The start of the current failure, in epoch milliseconds. */
  readonly since?: number
  /** True if the result produces no events. */
  readonly quiet?: true
}

/** A scheduled validation with its latest result, which is absent until it has run. */
export interface ValidationStatus extends Pick<Validation, 'name' | 'check' | 'every'> {
  readonly result?: ValidationResult
}

/** A check of 1,000 nodes takes seconds of CPU time, so it must not run more often than this. */
export const MIN_VALIDATION_INTERVAL_MS = 60_000

const BUILTIN_DEFAULTS = { created: 0, by: 'netq', every: 3_600_000 } as const

/** Covers the cluster tests that have no events of their own: certificates, backups and clocks. */
const upkeep: Validation = {
  ...BUILTIN_DEFAULTS,
  name: 'upkeep',
  check: 'cluster',
  args: { include: true, tests: '2-4' },
}

/** True for the built-in validations that produce no events, which is all of them but `upkeep`. */
export const isQuietValidation = ({ by, name }: Pick<Validation, 'by' | 'name'>) =>
  by === BUILTIN_DEFAULTS.by && name !== upkeep.name

/**
 * Adds the built-in validations to the user-defined ones. A user-defined validation overrides a built-in one
 * of the same name.
 */
export function withBuiltinValidations(custom: readonly Validation[]): Validation[] {
  const builtIn = [
    ...checkNames.map((name) => ({ ...BUILTIN_DEFAULTS, name, check: name, args: {} })),
    upkeep,
  ]
  return [...custom, ...builtIn.filter(({ name }) => custom.every((validation) => validation.name !== name))]
}

/**
 * Checks whether a validation should run now. Its time slots are fixed from its creation, so that no slot
 * runs twice across a failover.
 * @param last the time of the last run in epoch milliseconds, if any
 */
export function isValidationDue(
  { created, every }: Validation,
  last: number | undefined,
  now: number,
): boolean {
  const slot = (time: number) => Math.floor((time - created) / every)
  // A last run in the future means that the clock was ahead. Do not wait for it.
  return last === undefined || slot(now) > slot(last) || last - now > every
}
