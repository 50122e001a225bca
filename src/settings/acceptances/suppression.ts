/** A suppression is an acceptance by pattern. */

import { z } from 'zod'
import { toPrintable } from '../../base/text/format/table.ts'
import { compileAddressGlob } from '../../base/text/net/typed-address.ts'
import { isFullRegexMatch, validateRegex } from '../../base/text/parse/regex.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { checkNames } from '../../protocol/query/check-specs.ts'
import { SETTING_NAME_PATTERN } from '../../protocol/values/schemas.ts'
import { withField } from '../framework/field-errors.ts'
import type { NamedSettingRecord } from '../framework/named-setting.ts'
import { type Acceptance, type BoundFinding, MAX_PATTERN_CHARS, type PatternSelector } from './schema.ts'

export const MAX_SUPPRESSIONS = 100
/** Every check reads the record. This holds thousands of failed sessions. */
const MAX_BOUND_CHARS = 500_000

export type Suppression = Acceptance & { readonly selector: PatternSelector }

export const isSuppression = (acceptance: Acceptance): acceptance is Suppression =>
  acceptance.selector.kind === 'pattern'

/** True for a suppression without an end whose findings have yet to be stored, as after an upgrade. */
export const isUnbound = (acceptance: Acceptance): acceptance is Suppression =>
  isSuppression(acceptance) && acceptance.until === undefined && acceptance.findings === undefined

/** Returns the first findings, as many as a record holds. */
export function limitFindings(findings: readonly BoundFinding[]): BoundFinding[] {
  let chars = 0
  return findings.filter((finding) => {
    chars += JSON.stringify(finding).length
    return chars <= MAX_BOUND_CHARS
  })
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

export interface SuppressionRequest {
  readonly check?: unknown
  readonly tests?: string | undefined
  readonly hostname?: string | undefined
  readonly about?: string | undefined
  readonly forMs?: number
}

function findRequestProblem(patterns: Readonly<Record<string, unknown>>, forMs?: number): string | undefined {
  for (const [field, text] of Object.entries(patterns)) {
    if (text !== undefined && !z.string().max(MAX_PATTERN_CHARS).safeParse(text).success)
      return `The value of \`${field}\` must be text of at most ${MAX_PATTERN_CHARS} characters`
  }
  if (forMs === undefined || (Number.isSafeInteger(forMs) && forMs > 0)) return undefined
  return 'The duration of a suppression must be a positive whole number of milliseconds'
}

/** Builds the record, without its findings. Throws ApiError if the request is invalid. */
export function parseSuppression(base: NamedSettingRecord, request: SuppressionRequest): Suppression {
  const { tests, hostname, about, forMs } = request
  const check = checkNames.find((name) => name === request.check)
  if (check === undefined)
    throw new ApiError(apiErrors.create('no-check', { check: String(request.check), known: checkNames }))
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
    selector: {
      kind: 'pattern',
      check,
      ...(tests !== undefined && { tests }),
      ...(hostname !== undefined && { hostname }),
      ...(about !== undefined && { about }),
    },
    ...(forMs !== undefined && { until: base.created + forMs }),
  }
}
