import { compileGlob } from './glob.ts'

const COMPARED = /^(<=|>=|<|>)\s*(-?\d+(?:\.\d+)?)$/

/** What is wrong with a condition, in a few words; undefined: nothing is. */
export function validateCondition(condition: string): string | undefined {
  if (condition === '' || condition === 'not') return 'is empty'
  return /^[<>]/.test(condition) && !COMPARED.test(condition)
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
  const [, sign, limit] = COMPARED.exec(condition) ?? []
  if (sign !== undefined) {
    return (value) => (typeof value === 'number' ? compare(value, sign, Number(limit)) : undefined)
  }
  const isNot = condition.startsWith('not ')
  const fits = compileGlob(isNot ? condition.slice(4).trim() : condition)
  return (value) => {
    if (value === null || value === undefined) return undefined
    return (Array.isArray(value) ? value : [value]).some((one) => fits(formatConditionValue(one))) !== isNot
  }
}

function compare(value: number, sign: string, limit: number): boolean {
  if (value === limit) return sign.endsWith('=')
  return value < limit === sign.startsWith('<')
}

/** As the screens have it. */
export const formatConditionValue = (value: unknown) =>
  value === true ? 'yes' : value === false ? 'no' : String(value)
