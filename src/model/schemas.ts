import { z } from 'zod'
import { toPrintable } from '../text/format/table.ts'

/** What the schemas of the wires are made of, and how a text is read by one. */

/** Counted by the servers; far from where adding one more would be lost. */
export const counterSchema = z
  .int()
  .min(0)
  .max(2 ** 48)
export const ipv4Schema = z.ipv4()
export const idSchema = z.string().regex(/^[!-~]{1,100}$/)
export const serverListSchema = z.array(ipv4Schema).max(3)
export const serverOrderSchema = serverListSchema.min(1)

/** What is looked at later, if it is there: a former version does not send it. */
export const uncheckedField = z.unknown().optional()

/** A value that this version does not know is as good as none. */
export const lenientEnum = <T extends string>(...values: readonly T[]) =>
  z.unknown().transform((value) => values.find((candidate) => candidate === value))

/** What has every field of T: one that was forgotten here would not arrive. */
export type SchemaShape<T> = Record<keyof T, z.ZodType>

/**
 * The value of a text, as the schema has it. Throws `what` with where it first differs: from the network
 * comes anything.
 */
export function parseJsonWithSchema<T>(schema: z.ZodType<T>, text: string, description: string): T {
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch {
    throw new Error(`${description} (not JSON)`)
  }
  return validateWithSchema(schema, value, description)
}

/** The same of a value that was read already. */
export function validateWithSchema<T>(schema: z.ZodType<T>, value: unknown, description: string): T {
  const result = schema.safeParse(value)
  if (result.success) return result.data
  const [issue] = result.error.issues
  const location = issue?.path.join('.') || 'top level'
  throw new Error(toPrintable(`${description} (${location}: ${issue?.message})`).slice(0, 300))
}
