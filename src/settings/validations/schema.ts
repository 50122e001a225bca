import { z } from 'zod'
import { formatDuration } from '../../base/text/format/duration.ts'
import { toPrintable } from '../../base/text/format/table.ts'
import type { ValidationSchedule } from '../../protocol/alerts/validation-result.ts'
import { commandResults } from '../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { checkNames } from '../../protocol/query/check-specs.ts'
import { SETTING_NAME_PATTERN } from '../../protocol/values/schemas.ts'
import { withField } from '../framework/field-errors.ts'
import {
  type NamedSettingDefinition,
  type NamedSettingRecord,
  namedRecordSchema,
} from '../framework/named-setting.ts'
import { validationRoutes } from '../record-routes.ts'
import {
  findTraceProblem,
  formatTraceArguments,
  hasTraceEndpoints,
  TRACE_ARGUMENT_NAMES,
  TRACE_CHECK,
  traceStorage,
} from './saved-trace.ts'

/** A named view of a continuous check, with one row of history for each interval. */
export interface ScheduledValidation extends NamedSettingRecord, ValidationSchedule {
  /** Additional arguments for the check, such as `include` and `tests`. */
  readonly args: Readonly<Record<string, string | true>>
}

/** Bounds the rows of a history. */
const MIN_VALIDATION_INTERVAL_MS = 60_000

const BUILTIN = { created: 0, by: 'netq', every: 3_600_000 } as const

/** The servers' certificates, backups and clocks. */
const upkeep: ScheduledValidation = {
  ...BUILTIN,
  name: 'upkeep',
  check: 'cluster',
  args: { include: true, tests: '2-4' },
}

/** Adds the built-in validations, except those that a user-defined one of the same name overrides. */
export function withBuiltinValidations(custom: readonly ScheduledValidation[]): ScheduledValidation[] {
  const builtIn = [...checkNames.map((name) => ({ ...BUILTIN, name, check: name, args: {} })), upkeep]
  return [...custom, ...builtIn.filter(({ name }) => custom.every((validation) => validation.name !== name))]
}

type ValidationRequest = Pick<ScheduledValidation, 'check' | 'every'> &
  Partial<Pick<ScheduledValidation, 'args'>>

const ARGUMENT_NAMES = ['include', 'exclude', 'tests', 'hostnames']
const MAX_VALUE_CHARS = 1000
const argumentSchema = z.union([z.literal(true), z.string().max(MAX_VALUE_CHARS)])

function findArgumentProblem(args: unknown, names: readonly string[]): string | undefined {
  if (args === null || typeof args !== 'object') return 'The arguments of a validation must be an object'
  for (const [name, value] of Object.entries(args)) {
    if (!names.includes(name))
      return `Unknown argument \`${toPrintable(name.slice(0, 40))}\`. Valid arguments: ${names.join(', ')}`
    if (!argumentSchema.safeParse(value).success)
      return `The value of \`${name}\` must be text of at most ${MAX_VALUE_CHARS} characters`
  }
  return undefined
}

/** Formats the check's arguments as they were typed: `include 0,2 hostnames leaf*`. */
export const formatValidationArguments = ({ check, args }: ScheduledValidation) =>
  check === TRACE_CHECK
    ? formatTraceArguments(args)
    : ARGUMENT_NAMES.flatMap((name) => {
        const value = args[name]
        return value === undefined
          ? []
          : value === true
            ? [name]
            : [...(name === 'tests' ? [] : [name]), value]
      }).join(' ')

export const validationSetting: NamedSettingDefinition<ScheduledValidation> = {
  noun: 'validation',
  showCommand: 'netq config ts show validation',
  key: 'validations',
  restore: 'adopt',
  schema: namedRecordSchema.extend({
    check: z.string().max(40),
    every: z.int().min(MIN_VALIDATION_INTERVAL_MS),
    args: z.record(z.string().max(40), argumentSchema),
  }),
  maxRecords: 100,
  foreign: traceStorage,
  routes: validationRoutes,
  listHostPatterns: ({ args }) => (typeof args.hostnames === 'string' ? args.hostnames.split(',') : []),
  codes: {
    taken: 'validation-taken',
    full: 'many-validations',
    unknown: 'no-validation',
    deleted: 'validation-deleted',
  },
  parseRequest(base, { check, every, args = {} }: ValidationRequest) {
    const isTrace = check === TRACE_CHECK
    const names = isTrace ? TRACE_ARGUMENT_NAMES : ARGUMENT_NAMES
    if (!isTrace && !checkNames.some((name) => name === check))
      throw new ApiError(apiErrors.create('no-check', { check: String(check), known: checkNames }))
    const problem = Number.isSafeInteger(every)
      ? findArgumentProblem(args, names)
      : 'The validation interval must be a whole number of milliseconds'
    if (!(every >= MIN_VALIDATION_INTERVAL_MS))
      throw withField(
        new ApiError(apiErrors.create('often-validation', typeof every === 'number' ? {} : { problem })),
        'every',
      )
    if (!SETTING_NAME_PATTERN.test(base.name)) throw new ApiError(apiErrors.create('bad-validation'))
    if (problem) throw new ApiError(apiErrors.create('bad-validation', { problem }))
    if (isTrace && !hasTraceEndpoints(args)) throw new ApiError(apiErrors.create('incomplete-trace'))
    const traceProblem = isTrace && findTraceProblem(args)
    if (traceProblem) throw new ApiError(apiErrors.create('bad-validation', { problem: traceProblem }))
    return { ...base, check, every, args }
  },
  describeAdded: ({ name, check, every }) =>
    commandResults.create('validation-added', { name, check, every: formatDuration(every) }),
  compare: (a, b) => a.created - b.created,
  withBuiltins: withBuiltinValidations,
  toJson(validation) {
    const { name, check, every, by, created } = validation
    const asked = formatValidationArguments(validation)
    return { name, check, every: every / 1000, asked, by, created: created === 0 ? null : created / 1000 }
  },
  columns: [
    { header: 'Name', cell: ({ name }) => name },
    { header: 'Type', cell: ({ check }) => check },
    { header: 'Every', cell: ({ every }) => formatDuration(every) },
    { header: 'Asked', cell: (validation) => formatValidationArguments(validation) || '-' },
    { header: 'By', cell: ({ by }) => by },
  ],
}
