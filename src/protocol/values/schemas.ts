import { z } from 'zod'
import { toPrintable } from '../../base/text/format/table.ts'

/** Building blocks and validation helpers for wire schemas. */

/** A server-side counter, bounded well below the point where an increment loses precision. */
export const counterSchema = z
  .int()
  .min(0)
  .max(2 ** 48)
export const ipSchema = z.union([z.ipv4(), z.ipv6()], 'Invalid IP address')
export const idSchema = z.string().regex(/^[!-~]{1,100}$/)
export const serverListSchema = z.array(ipSchema).max(3)
export const serverOrderSchema = serverListSchema.min(1)

/** Schemas for message facts and peer data. Strings are sanitized, since they are printed on terminals. */
export const safeTextSchema = z.string().max(2000).transform(toPrintable)
export const safeNameSchema = z.string().max(100).transform(toPrintable)
export const nameListSchema = z.array(safeNameSchema).max(10).readonly()
export const numberFactSchema = z.number()
export const optionalField = <T extends z.ZodType>(schema: T) => z.exactOptional(schema)
export const booleanFactSchema = z.boolean()
export const textListSchema = z.array(safeTextSchema).max(1000).readonly()
/** The mistakes in one object of the configuration that concern a single field. */
export const fieldMistakesSchema = z
  .array(z.object({ field: safeTextSchema, problem: safeTextSchema }))
  .max(1000)
  .readonly()

/** A field that is validated separately, so that a value of another release does not fail the whole. */
export const uncheckedField = z.unknown().optional()

/** An enum that maps unknown values to undefined, so that newer versions can add values. */
export const lenientEnum = <T extends string>(...values: readonly T[]) =>
  z.unknown().transform((value) => values.find((candidate) => candidate === value))

/** Requires a schema for every field of T. A field without one would be dropped silently. */
export type SchemaShape<T> = Record<keyof T, z.ZodType>

type DeepReadonly<T> = { readonly [K in keyof T]: DeepReadonly<T[K]> }
/** The immutable type of the values that a schema produces. */
export type SchemaOutput<S extends z.ZodType> = DeepReadonly<z.infer<S>>

/** Parses and validates untrusted JSON. An error has `description` and the first invalid field. */
export function parseJsonWithSchema<T>(schema: z.ZodType<T>, text: string, description: string): T {
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch {
    throw new Error(`${description} (not JSON)`)
  }
  return validateWithSchema(schema, value, description)
}

/** Like parseJsonWithSchema, for a value that is already parsed. */
export function validateWithSchema<T>(schema: z.ZodType<T>, value: unknown, description: string): T {
  const result = schema.safeParse(value)
  if (result.success) return result.data
  const [issue] = result.error.issues
  const location = issue?.path.join('.') || 'top level'
  throw new Error(toPrintable(`${description} (${location}: ${issue?.message})`).slice(0, 300))
}

export const SETTING_NAME_PATTERN = /^[A-Za-z0-9][\w.-]{0,63}$/
