import { expect } from 'vitest'
import type { z } from 'zod'

/*
 * Pins the wording of a message catalog in one readable file, so that other tests can assert codes instead of
 * text. To accept new wording, run the test with `-u` and review the diff.
 */

interface AnyCatalog {
  readonly schema: z.ZodType
  format(value: never): string
}

/** The choices that generate one set of sample facts. */
interface Variant {
  readonly hasOptionalFacts: boolean
  /** Selects several items and true flags, or else one item and false flags. */
  readonly isPlural: boolean
  readonly enumIndex: number
}

const FULL: Variant = { hasOptionalFacts: true, isPlural: true, enumIndex: 0 }
const MAX_ENUM_VALUES = 10
const VARIANTS: readonly Variant[] = [
  FULL,
  { ...FULL, isPlural: false },
  { ...FULL, hasOptionalFacts: false },
  ...Array.from({ length: MAX_ENUM_VALUES }, (_, enumIndex) => ({ ...FULL, enumIndex })),
]

/** Compares the catalog's messages with a snapshot file. The path is relative to the test file. */
export async function expectCatalogWording(catalog: AnyCatalog, snapshotPath: string): Promise<void> {
  const wording = renderCatalogWording(catalog)
  expect(wording).not.toMatch(/undefined|\bNaN\b|\[object /)
  await expect(wording).toMatchFileSnapshot(snapshotPath)
}

/** Lists each code, followed by its distinct messages for the sample facts. */
function renderCatalogWording(catalog: AnyCatalog): string {
  const { options } = catalog.schema as z.ZodDiscriminatedUnion<z.ZodObject[]>
  const entries = options.map((option) => {
    const messages = VARIANTS.map((variant) => catalog.format(createSample(option, '', variant) as never))
    const lines = [...new Set(messages)].map((message) => `  ${message.replaceAll('\n', '\\n')}\n`)
    return `${option.shape.code.value}\n${lines.join('')}`
  })
  return entries.join('')
}

/** Generates a value for a schema. A string is the name of its fact in angle brackets. */
function createSample(schema: z.core.$ZodType, name: string, variant: Variant): unknown {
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
    case 'union':
      // A nested catalog has its own snapshot, so one of its codes is enough here.
      return createSample(def.options[0]!, name, FULL)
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
