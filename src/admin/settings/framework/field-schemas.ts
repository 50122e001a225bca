import { z } from 'zod'
import { findPlaceholderType } from '../../../protocol/grammar/placeholder-types.ts'
import { SETTING_NAME_PATTERN } from '../../../protocol/values/schemas.ts'
import { refuse } from './section.ts'

export const objectNameSchema = z
  .string()
  .regex(SETTING_NAME_PATTERN, 'a name must be 1 to 64 letters, digits, dots, dashes or underscores')

/** The description is both the hint in a form and the rule in an error. */
export const describeText = (key: string, description: string): z.ZodString =>
  z.string(`\`${key}\` must be ${description}`).describe(description)

export const describeChoice = <const V extends string>(key: string, values: readonly V[]): z.ZodLiteral<V> =>
  z.literal(values, `\`${key}\` must be one of ${values.join(', ')}`)

/** Checks a value as the CLI checks the argument `<placeholder>`, and returns its usual spelling. */
export function parseArgument(key: string, placeholder: string, text: string): string {
  const type = findPlaceholderType(placeholder)
  if (type && !type.accepts(text)) refuse(`\`${key}\` must be ${type.expected}`)
  return type?.normalize?.(text) ?? text
}

/** Like parseArgument for `<tests>`, but allows a space after each comma. */
export const parseTestNumbers = (key: string, text: string): string =>
  parseArgument(key, 'tests', text.replace(/, +/g, ','))
