/** Enumerates the product's codes and generates their facts, for the tests and for scripts/docs. */

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { z } from 'zod'

export interface AnyCatalog {
  readonly schema: z.ZodType
  format(value: never): string
}

/** The choices that generate one set of sample facts. */
export interface Variant {
  readonly hasOptionalFacts: boolean
  /** Selects several items and true flags, or else one item and false flags. */
  readonly isPlural: boolean
  readonly enumIndex: number
}

export const FULL_VARIANT: Variant = { hasOptionalFacts: true, isPlural: true, enumIndex: 0 }

/** Lists the schema of each code of a catalog: an object with `code` and `facts`. */
export const listCodeSchemas = ({ schema }: Pick<AnyCatalog, 'schema'>) =>
  (schema as z.ZodLazy<z.ZodDiscriminatedUnion<z.ZodObject[]>>)._zod.innerType.options

/** Generates a value for a schema. A string is the name of its fact in angle brackets. */
export function createSample(schema: z.core.$ZodType, name: string, variant: Variant): unknown {
  const { def } = (schema as z.core.$ZodTypes)._zod
  switch (def.type) {
    case 'optional':
      return variant.hasOptionalFacts ? createSample(def.innerType, name, variant) : undefined
    case 'nullable':
      return variant.hasOptionalFacts ? createSample(def.innerType, name, variant) : null
    case 'readonly':
      return createSample(def.innerType, name, variant)
    case 'pipe':
      return createSample(def.in, name, variant)
    case 'lazy':
      return createSample((schema as z.ZodLazy)._zod.innerType, name, variant)
    case 'union':
      // A nested catalog has its own snapshot, so one of its codes is enough here.
      return createSample(def.options[0]!, name, FULL_VARIANT)
    case 'object':
      return Object.fromEntries(
        Object.entries(def.shape)
          .map(([key, field]) => [key, createSample(field, key, variant)])
          .filter(([, value]) => value !== undefined),
      )
    case 'array':
      return (variant.isPlural ? [1, 2] : [1]).map((n) => createSample(def.element, `${name}${n}`, variant))
    case 'enum':
      return Object.values(def.entries)[variant.enumIndex] ?? Object.values(def.entries)[0]
    case 'literal':
      return def.values[0]
    case 'boolean':
      return variant.isPlural
    case 'number':
      // `more` counts the items omitted from a list, so a single item needs it to be 0.
      return variant.isPlural ? 90 : name === 'more' ? 0 : 1
    case 'string':
      return `<${name}>`
    default:
      throw new Error(`Cannot generate a sample of type ${def.type} for the fact ${name}`)
  }
}

/** Returns the text of all TypeScript files in src. */
export function readProductSource(): string {
  const directory = join(import.meta.dirname, '../../src')
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' })
  return files
    .flatMap((file) => (file.endsWith('.ts') ? readFileSync(join(directory, file), 'utf8') : []))
    .join('\n')
}

/** The HTTP listeners have codes outside the catalogs, always written as `404, 'no-page', <message>`. */
export function listListenerCodes(source: string): { status: number; code: string }[] {
  const matches = [...source.matchAll(/\b([45]\d\d),\s+'([a-z-]+)',/g)]
  return matches.map(([, status, code]) => ({ status: Number(status), code: code! }))
}
