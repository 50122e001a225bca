import { compileGlob } from './glob.ts'

const COMPARISON_PATTERN = /^(<=|>=|<|>)\s*(-?\d+(?:\.\d+)?)$/

/** What is wrong with a condition, in a few words; undefined: nothing is. */
export function validateCondition(condition: string): string | undefined {
  if (condition === '' || condition === 'not') return 'is empty'
  return /^[<>]/.test(condition) && !COMPARISON_PATTERN.test(condition)
    ? 'needs a number after the comparison operator'
    : undefined
}

/**
 * What a condition says of a value; undefined: that cannot be said, as the value is not known, or is no
 * number where one is compared. `>= 9000`, `<`, `<=` and `>` compare numbers. All else is a text, or a
 * pattern as a shell has it, in the same case; `not` before it turns it round. Of a list one value has to
 * fit.
 */
export function compileCondition(condition: string): (value: unknown) => boolean | undefined {
  const [, operator, limit] = COMPARISON_PATTERN.exec(condition) ?? []
  if (operator !== undefined) {
    return (value) => (typeof value === 'number' ? compare(value, operator, Number(limit)) : undefined)
  }
  const isNegated = condition.startsWith('not ')
  const matches = compileGlob(isNegated ? condition.slice(4).trim() : condition)
  return (value) => {
    if (value === null || value === undefined) return undefined
    return (
      (Array.isArray(value) ? value : [value]).some((item) => matches(formatConditionValue(item))) !==
      isNegated
    )
  }
}

function compare(value: number, operator: string, limit: number): boolean {
  if (value === limit) return operator.endsWith('=')
  return value < limit === operator.startsWith('<')
}

/** As the screens have it. */
export const formatConditionValue = (value: unknown) =>
  value === true ? 'yes' : value === false ? 'no' : String(value)
