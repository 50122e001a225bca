import { z } from 'zod'
import { formatAge } from '../../base/text/format/duration.ts'
import { toPrintable } from '../../base/text/format/table.ts'
import { compileAddressGlob } from '../../base/text/net/typed-address.ts'
import { isFullRegexMatch, validateRegex } from '../../base/text/parse/regex.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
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
import { suppressionRoutes } from '../record-routes.ts'

/** A rule that makes a check ignore matching failures. */
export interface CheckSuppression extends NamedSettingRecord {
  /** The name of the check, such as `bgp`. */
  readonly check: string
  /** Test numbers, such as `0,2-4`. Absent means all tests. */
  readonly tests?: string
  /** A hostname, glob or label selector. Absent means all hosts. */
  readonly hostname?: string
  /** A pattern for the failing object or the reason (see compileFailureMatcher). Absent matches all. */
  readonly about?: string
  /** The expiry in epoch milliseconds. If absent, the suppression lasts until the failure changes. */
  readonly until?: number
}

/**
 * Compiles a glob (`swp5*`) or a regular expression (`/swp5[12]/`) that matches any column of a failure. A
 * prefix such as `peerName=` restricts it to one column. Throws if the expression is invalid.
 */
export function compileFailureMatcher(about: string): (columns: Readonly<Record<string, string>>) => boolean {
  const [, column, pattern = about] = /^(\w+)=(.*)$/s.exec(about) ?? []
  const [, expression] = /^\/(.+)\/$/s.exec(pattern) ?? []
  const problem = expression && validateRegex(expression)
  if (problem) throw new Error(`${pattern} ${problem}`)
  const matches = expression
    ? (text: string) => isFullRegexMatch(expression, text)
    : compileAddressGlob(pattern)
  return (columns) =>
    column === undefined ? Object.values(columns).some(matches) : matches(columns[column] ?? '')
}

interface SuppressionRequest extends Pick<CheckSuppression, 'check' | 'tests' | 'hostname' | 'about'> {
  /** The duration. If absent, the suppression lasts until the failure changes. */
  readonly forMs?: number
}

const MAX_PATTERN_CHARS = 253
const patternSchema = z.string().max(MAX_PATTERN_CHARS)

function findRequestProblem(patterns: Readonly<Record<string, unknown>>, forMs?: number): string | undefined {
  for (const [field, text] of Object.entries(patterns)) {
    if (text !== undefined && !patternSchema.safeParse(text).success)
      return `The value of \`${field}\` must be text of at most ${MAX_PATTERN_CHARS} characters`
  }
  if (forMs === undefined || (Number.isSafeInteger(forMs) && forMs > 0)) return undefined
  return 'The duration of a suppression must be a positive whole number of milliseconds'
}

const formatExpiry = ({ until }: CheckSuppression) =>
  until === undefined ? 'the failure changes' : formatIsoSeconds(until)

export const suppressionSetting: NamedSettingDefinition<CheckSuppression> = {
  noun: 'suppression',
  key: 'suppressions',
  restore: 'adopt',
  schema: namedRecordSchema.extend({
    check: z.string().max(40),
    tests: z.exactOptional(patternSchema),
    hostname: z.exactOptional(patternSchema),
    about: z.exactOptional(patternSchema),
    until: z.exactOptional(z.int()),
  }),
  maxRecords: 100,
  routes: suppressionRoutes,
  listHostPatterns: ({ hostname }) => (hostname === undefined ? [] : [hostname]),
  codes: {
    taken: 'suppression-taken',
    full: 'many-suppressions',
    unknown: 'no-suppression',
    deleted: 'suppression-deleted',
  },
  parseRequest(base, { check, tests, hostname, about, forMs }: SuppressionRequest) {
    if (!checkNames.some((name) => name === check))
      throw new ApiError(apiErrors.create('no-check', { check: String(check), known: checkNames }))
    if (!SETTING_NAME_PATTERN.test(base.name)) throw new ApiError(apiErrors.create('bad-suppression'))
    const problem = findRequestProblem({ tests, hostname, about }, forMs)
    if (problem) throw new ApiError(apiErrors.create('bad-suppression', { problem }))
    try {
      compileFailureMatcher(about ?? '')
    } catch (error) {
      const problem = `${toPrintable((error as Error).message)}. Nothing was changed.`
      throw withField(new ApiError(apiErrors.create('bad-argument', { problem }), { cause: error }), 'about')
    }
    return {
      ...base,
      check,
      ...(tests === undefined ? {} : { tests }),
      ...(hostname === undefined ? {} : { hostname }),
      ...(about === undefined ? {} : { about }),
      ...(forMs === undefined ? {} : { until: base.created + forMs }),
    }
  },
  describeAdded(rule) {
    const { name, check } = rule
    return commandResults.create('suppression-added', { name, check, end: formatExpiry(rule) })
  },
  compare: (a, b) => a.created - b.created,
  toJson: ({ name, check, tests = null, hostname = null, about = null, by, created, until }) => ({
    name,
    check,
    tests,
    hostname,
    about,
    by,
    created: created / 1000,
    until: until === undefined ? null : until / 1000,
  }),
  columns: [
    { header: 'Name', cell: ({ name }) => name },
    { header: 'Check', cell: ({ check }) => check },
    { header: 'Tests', cell: ({ tests }) => tests ?? '*' },
    { header: 'Hostname', cell: ({ hostname }) => hostname ?? '*' },
    { header: 'About', cell: ({ about }) => about ?? '*' },
    {
      header: 'Until',
      cell: (rule, now) => ((rule.until ?? Infinity) <= now ? 'expired' : formatExpiry(rule)),
    },
    { header: 'Made', cell: ({ created }, now) => `${formatAge(now - created)} ago` },
    { header: 'By', cell: ({ by }) => by },
  ],
  emptyText: 'No suppressions exist: checks report all failures.',
}
