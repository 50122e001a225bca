import { z } from 'zod'
import { toPrintable } from '../../text/format/table.ts'

/** What the schemas of the wires are made of, and how a text is read by one. */

/** Counted by the servers; far from where adding one more would be lost. */
export const counter = z
  .int()
  .min(0)
  .max(2 ** 48)
export const ip = z.ipv4()
export const id = z.string().regex(/^[!-~]{1,100}$/)
export const servers = z.array(ip).max(3)
export const order = servers.min(1)

/** What is looked at later, if it is there: a former version does not send it. */
export const anything = z.unknown().optional()

/** A value that this version does not know is as good as none. */
export const known = <T extends string>(...values: readonly T[]) =>
  z.unknown().transform((value) => values.find((one) => one === value))

/** What has every field of T: one that was forgotten here would not arrive. */
export type Every<T> = Record<keyof T, z.ZodType>

/**
 * The value of a text, as the schema has it. Throws `what` with where it first differs: from the network
 * comes anything.
 */
export function parsed<T>(schema: z.ZodType<T>, text: string, what: string): T {
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch {
    throw new Error(`${what} (not JSON)`)
  }
  return checked(schema, value, what)
}

/** The same of a value that was read already. */
export function checked<T>(schema: z.ZodType<T>, value: unknown, what: string): T {
  const result = schema.safeParse(value)
  if (result.success) return result.data
  const [first] = result.error.issues
  const where = first?.path.join('.') || 'all of it'
  throw new Error(toPrintable(`${what} (${where}: ${first?.message})`).slice(0, 300))
}
