import { checkNames } from '../queries/check-specs.ts'

/** A check that the servers make again and again, as the store keeps it. */
export interface Validation {
  readonly name: string
  /** When it was scheduled, ms since the epoch by the clock of the server where that was. */
  readonly created: number
  /** By whom, and on which server: `alice on 10.0.0.5`. */
  readonly by: string
  /** The name of the check, such as `bgp`. */
  readonly check: string
  /** So many milliseconds pass from one time to the next. */
  readonly every: number
  /** What else the check is asked, such as `include` and `tests`. */
  readonly args: Readonly<Record<string, string | true>>
}

/** What came of it the last time. */
export interface ValidationResult extends Pick<Validation, 'check' | 'every'> {
  readonly verdict: 'passed' | 'failed' | 'unknown'
  /** When it was made, ms since the epoch by the clock of the master of then. */
  readonly at: number
  /** How many things it judged, such as sessions, and of how many of them it failed or could not say. */
  readonly judged: number
  readonly failed: number
  readonly unknown: number
  /** The first of what failed, or of what could not be judged. */
  readonly what?: string
  /** When it failed first, ms since the epoch, unless it has passed since. */
  readonly since?: number
  /** Nobody is told of it. */
  readonly quiet?: true
}

/** What is to be made, and what came of it the last time; absent: it was not made yet. */
export interface ValidationStatus extends Pick<Validation, 'name' | 'check' | 'every'> {
  readonly result?: ValidationResult
}

/** No check is made more often, in milliseconds: one of 1,000 nodes takes seconds of a core. */
export const MIN_VALIDATION_INTERVAL_MS = 60_000

const BUILTIN_DEFAULTS = { created: 0, by: 'netq', every: 3_600_000 } as const

/** What is told by no event as it happens, by the numbers of the tests: certificates, backups, clocks. */
const upkeep: Validation = {
  ...BUILTIN_DEFAULTS,
  name: 'upkeep',
  check: 'cluster',
  args: { include: true, tests: '2-4' },
}

/** Whether it is one of those that nobody asked for, and of which nobody is told. */
export const isQuietValidation = ({ by, name }: Pick<Validation, 'by' | 'name'>) =>
  by === BUILTIN_DEFAULTS.by && name !== upkeep.name

/**
 * All that are to be made: those of the operators, and those that nobody asked for. Of the same name that of
 * an operator counts.
 */
export function withBuiltinValidations(custom: readonly Validation[]): Validation[] {
  const builtIn = [
    ...checkNames.map((name) => ({ ...BUILTIN_DEFAULTS, name, check: name, args: {} })),
    upkeep,
  ]
  return [...custom, ...builtIn.filter(({ name }) => custom.every((validation) => validation.name !== name))]
}

/**
 * Whether it is to be made now. Its times are fixed ones from its beginning on: whoever is the master, and
 * whenever it became that, none comes twice.
 * @param last when it was made last, ms since the epoch; undefined: never
 */
export function isValidationDue(
  { created, every }: Validation,
  last: number | undefined,
  now: number,
): boolean {
  const slot = (time: number) => Math.floor((time - created) / every)
  // One that is to come was made while the clock was ahead: it would be the last one for as long.
  return last === undefined || slot(now) > slot(last) || last - now > every
}
