import { compileAddressGlob } from './typed-address.ts'

const COMPARISON_PATTERN = /^(<=|>=|<|>)\s*(-?\d+(?:\.\d+)?)$/

/** Returns a phrase that describes the syntax error, or undefined if the condition is valid. */
export function validateFilterCondition(condition: string): string | undefined {
  if (condition === '' || condition === 'not') return 'is empty'
  return /^[<>]/.test(condition) && !COMPARISON_PATTERN.test(condition)
    ? 'needs a number after the comparison operator'
    : undefined
}

/**
 * Compiles a condition into a predicate. `<`, `<=`, `>` and `>=` compare numbers (`>= 9000`). Anything else
 * is a case-sensitive glob, which a leading `not` negates. A list matches if any of its items does. The
 * predicate returns undefined if the value is unknown, or is not a number in a comparison.
 */
export function compileFilterCondition(condition: string): (value: unknown) => boolean | undefined {
  const [, operator, limit] = COMPARISON_PATTERN.exec(condition) ?? []
  if (operator !== undefined) {
    return (value) => (typeof value === 'number' ? compare(value, operator, Number(limit)) : undefined)
  }
  const isNegated = condition.startsWith('not ')
  const matches = compileAddressGlob(isNegated ? condition.slice(4).trim() : condition)
  return (value) => {
    if (value === null || value === undefined) return undefined
    const items = Array.isArray(value) ? value : [value]
    return items.some((item) => matches(formatConditionValue(item))) !== isNegated
  }
}

function compare(value: number, operator: string, limit: number): boolean {
  if (value === limit) return operator.endsWith('=')
  return value < limit === operator.startsWith('<')
}

/** Formats a value as it appears in text output, where booleans are `yes` and `no`. */
export const formatConditionValue = (value: unknown) =>
  value === true ? 'yes' : value === false ? 'no' : String(value)
