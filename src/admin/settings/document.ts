/** The format of the configuration file. */

import { z } from 'zod'
import { formatYaml } from '../../base/config/yaml/writer.ts'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { isJsonObject } from '../../base/text/parse/json.ts'
import type { FormSchema } from '../../settings/framework/configuration.ts'
import type { Fields, Section, StoredConfiguration } from './framework/section.ts'
import { SECTIONS } from './sections.ts'

const FORMAT_VERSION = 1

export const versionSchema = z
  .literal(FORMAT_VERSION, `this release reads only \`version: ${FORMAT_VERSION}\``)
  .optional()

export const documentSchema = z.strictObject({
  version: versionSchema,
  ...Object.fromEntries(
    SECTIONS.map(({ key, schema, noun, summary }) => [
      key,
      schema.optional().meta({ title: noun, description: summary }),
    ]),
  ),
})

export const isList = ({ schema }: Section): boolean => schema.def.type === 'array'

/** A value without fields counts as one with an empty key. */
export const toFields = (value: unknown): Fields => (isJsonObject(value) ? value : { '': value })

export const listSecretFields = (section: Section, value: unknown): string[] =>
  Object.keys(toFields(value)).filter((key) => value !== null && section.isSecret?.(key, value))

export function replaceSecrets(
  section: Section,
  value: unknown,
  replace: (key: string, secret: unknown) => unknown,
): unknown {
  const fields = { ...toFields(value) }
  for (const key of listSecretFields(section, value)) fields[key] = replace(key, fields[key])
  return isJsonObject(value) ? fields : fields['']
}

/** Returns the stored configuration, with a reference in place of each secret. */
export function exportDocument(stored: StoredConfiguration, isAdministrator: boolean = true): Fields {
  const variables = new Set<string>()
  const createReference = (...words: string[]) => {
    let variable = ['netq', ...words.filter(Boolean)].join('_').toUpperCase().replace(/\W/g, '_')
    // `a-b` and `a.b` are different objects.
    while (variables.has(variable)) variable += '_'
    variables.add(variable)
    return `\${env:${variable}}`
  }
  const visible = SECTIONS.filter(({ isForAdministrators }) => isAdministrator || !isForAdministrators)
  const sections = visible.map((section) => {
    const objects = [...section.read(stored[section.hash]!, stored)]
    if (!section.isOrdered) objects.sort(([a], [b]) => naturalCompare(a, b) || (a < b ? -1 : 1))
    const entries = objects.map(([name, value]) => [
      name,
      replaceSecrets(section, value, (key) => createReference(section.noun, name, key)),
    ])
    return [section.key, isList(section) ? entries.map(([, value]) => value) : Object.fromEntries(entries)]
  })
  return { version: FORMAT_VERSION, ...Object.fromEntries(sections) }
}

const HEADER = `# The configuration of netq. To apply it, run: netq apply <file>
# It has no access control, sites or silences.
`

export async function formatDocument(document: Fields): Promise<string> {
  return HEADER + (await formatYaml(document))
}

/** Marks the secrets as `writeOnly`, so that a form hides them. */
export function buildJsonSchema(): object {
  const schema = z.toJSONSchema(documentSchema, { io: 'input' }) as FormSchema
  for (const section of SECTIONS) {
    const { items, additionalProperties } = schema.properties![section.key]!
    for (const { properties = {} } of (items ?? (additionalProperties || {})).oneOf ?? [])
      for (const [key, field] of Object.entries(properties))
        if (section.isSecret?.(key, { type: properties.type!.const }))
          Object.assign(field, { writeOnly: true })
  }
  return { title: 'netq configuration', ...schema, patternProperties: { '^x-': {} } }
}
