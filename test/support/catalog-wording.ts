import { expect } from 'vitest'
import { type AnyCatalog, createSample, FULL_VARIANT, listCodeSchemas, type Variant } from './catalogs.ts'

/*
 * Pins the wording of a message catalog in one readable file, so that other tests can assert codes instead of
 * text. To accept new wording, run the test with `-u` and review the diff.
 */

const MAX_ENUM_VALUES = 10
const VARIANTS: readonly Variant[] = [
  FULL_VARIANT,
  { ...FULL_VARIANT, isPlural: false },
  { ...FULL_VARIANT, hasOptionalFacts: false },
  ...Array.from({ length: MAX_ENUM_VALUES }, (_, enumIndex) => ({ ...FULL_VARIANT, enumIndex })),
]

/** Compares the catalog's messages with a snapshot file. The path is relative to the test file. */
export async function expectCatalogWording(catalog: AnyCatalog, snapshotPath: string): Promise<void> {
  const wording = renderCatalogWording(catalog)
  expect(wording).not.toMatch(/undefined|\bNaN\b|\[object /)
  await expect(wording).toMatchFileSnapshot(snapshotPath)
}

/** Lists each code, followed by its distinct messages for the sample facts. */
function renderCatalogWording(catalog: AnyCatalog): string {
  const entries = listCodeSchemas(catalog).map((option) => {
    const messages = VARIANTS.map((variant) => catalog.format(createSample(option, '', variant) as never))
    const lines = [...new Set(messages)].map((message) => `  ${message.replaceAll('\n', '\\n')}\n`)
    return `${option.shape.code.value}\n${lines.join('')}`
  })
  return entries.join('')
}
