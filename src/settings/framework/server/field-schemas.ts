import { z } from 'zod'
import { SETTING_NAME_PATTERN } from '../named-setting.ts'

export const objectNameSchema = z
  .string()
  .regex(SETTING_NAME_PATTERN, 'a name must be 1 to 64 letters, digits, dots, dashes or underscores')

/** The description is both the hint in a form and the rule in an error. */
export const describeText = (key: string, description: string): z.ZodString =>
  z.string(`\`${key}\` must be ${description}`).describe(description)

export const describeChoice = <const V extends string>(key: string, values: readonly V[]): z.ZodLiteral<V> =>
  z.literal(values, `\`${key}\` must be one of ${values.join(', ')}`)
