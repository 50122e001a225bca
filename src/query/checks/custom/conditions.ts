import { hasTypographicSyntax, TYPOGRAPHIC_SYNTAX_PROBLEM } from '../../../base/config/typography.ts'
import {
  compileFilterCondition,
  formatConditionValue,
  validateFilterCondition,
} from '../../../base/text/net/filter-condition.ts'
import { parseBooleanWord } from '../../../base/text/parse/boolean-word.ts'
import { isGlobPattern } from '../../../base/text/parse/glob.ts'
import type { CustomTableCheck } from '../../../settings/custom-checks/schema.ts'
import type { FieldType, Row } from '../../../tables/core/table.ts'

/** Splits at separators outside a glob's brackets. */
const LIST_SEPARATOR = /\s*,\s*(?![^[]*\])/
const HOST_SEPARATOR = /[\s,;]+(?![^[]*\])/
const OPERATOR_PATTERN = /^(not\s|[<>])/

type ParsedCondition = { conditions: string[] } | { problem: string }

/** Splits the `hosts` of a check into hostnames and globs. */
export function splitHostPatterns(hosts: string): string[] {
  return hosts
    .split(HOST_SEPARATOR)
    .filter((pattern) => pattern !== '')
    .map(stripQuotes)
}

/**
 * Translates a condition as people write it to the stored form (base/text/net/filter-condition.ts), which
 * every release evaluates. Any one of the resulting conditions must match.
 */
export function parseWrittenCondition(written: string, type: FieldType): ParsedCondition {
  const text = written.trim()
  if (hasTypographicSyntax(text)) return { problem: TYPOGRAPHIC_SYNTAX_PROBLEM }
  if (/^[=!]?~\s|^[=!]~/.test(text))
    return { problem: 'uses a regular expression: write a glob, such as swp*' }
  const condition = normalizeOperator(text)
  if (type === 'integer' && /^[1-9]\d{0,2}(,\d{3})+$/.test(text))
    return {
      problem: `could be one number or several: write ${text.replaceAll(',', '')} or [${text.replaceAll(',', ', ')}]`,
    }
  const items = text.split(LIST_SEPARATOR).map(normalizeOperator)
  if (items.length > 1 && items.some((item) => OPERATOR_PATTERN.test(item)) && !isNegatedPhrase(items))
    return {
      problem: 'has a comma and an operator: write [a, b] if any one must hold, or two checks if both must',
    }
  if (/^not\s+[<>]=?\s*-?\d/.test(condition))
    return { problem: 'negates a comparison: write the opposite comparison' }
  const problem = validateFilterCondition(condition)
  if (problem) return { problem }
  const isList = items.length > 1 && items.every((item) => /^\S+$/.test(item))
  const conditions = isList ? items.map(stripQuotes) : [condition]
  if (type === 'integer' || type === 'boolean') return toTypedConditions(conditions, type)
  // The whole text still matches, because a value may contain commas.
  return { conditions: isList ? [...conditions, condition] : conditions }
}

/** Spells numbers and booleans as rows show them, because conditions are matched as text. */
function toTypedConditions(written: readonly string[], type: 'integer' | 'boolean'): ParsedCondition {
  const conditions = written.map((condition) => {
    if (/^[<>]/.test(condition) || isGlobPattern(condition)) return condition
    const [, negation = '', operand = ''] = /^(not )?(.*)$/s.exec(condition)!
    const value = type === 'boolean' ? parseBooleanWord(operand) : Number(operand)
    return value === undefined || Number.isNaN(value) ? undefined : negation + formatConditionValue(value)
  })
  if (conditions.every((condition) => condition !== undefined)) return { conditions }
  return { problem: `needs ${type === 'boolean' ? 'true or false' : 'a number'} for this column` }
}

/** As in `not to spine01, port 1`, which excludes one description. */
const isNegatedPhrase = ([first, ...others]: readonly string[]) =>
  first!.startsWith('not ') &&
  !others.some((item) => OPERATOR_PATTERN.test(item)) &&
  [first!.slice(4), ...others].some((item) => item.includes(' '))

/** Leaves decorations such as `== uplink ==` and `!!! reserved` alone: descriptions have them. */
function normalizeOperator(text: string): string {
  const negated = /^(?:!==?|!(?!!)|<>|≠|not\s|NOT\s)\s*(.*)$/s.exec(text)?.[1]
  if (negated !== undefined) return `not ${stripQuotes(negated)}`.trim()
  const equal = /^==?\s*([^=<>*\s](?:.*[^=])?)$/s.exec(text)?.[1]
  if (equal !== undefined && !/^=[a-z]/i.test(text)) return stripQuotes(equal)
  return text
    .replace(/^(≥|=>)(?=\s*-?\d)/, '>=')
    .replace(/^(≤|=<)(?=\s*-?\d)/, '<=')
    .replace(/^([<>]=?\s*)["'](.*)["']$/, '$1$2')
}

const stripQuotes = (text: string) => text.replace(/^["'](.+)["']$/s, '$1')

/** `verdict` is undefined if a condition cannot be evaluated. */
interface ConditionResult {
  readonly verdict: boolean | undefined
  /** The first field whose condition failed or could not be evaluated. */
  readonly field?: string
}

const ALL_CONDITIONS_MET: ConditionResult = { verdict: true }

/** Every column must match at least one of its conditions. */
export function compileConditions(conditions: CustomTableCheck['where']): (row: Row) => ConditionResult {
  const columns = Object.entries(conditions).map(
    ([field, texts]) => [field, texts.map(compileFilterCondition)] as const,
  )
  return (row) => {
    let result = ALL_CONDITIONS_MET
    for (const [field, predicates] of columns) {
      const outcomes = predicates.map((predicate) => predicate(row[field]))
      if (outcomes.includes(true)) continue
      if (!outcomes.includes(undefined)) return { field, verdict: false }
      if (result.verdict) result = { field, verdict: undefined }
    }
    return result
  }
}
