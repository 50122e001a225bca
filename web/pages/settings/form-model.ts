/** Derives the fields of a form from the JSON Schema of the configuration file. */

import { type FormSchema, isSecretReference } from '../../../src/settings/framework/configuration.ts'

type Fields = Readonly<Record<string, unknown>>
/** What the user has typed, by the key of each field. The server converts it to numbers and lists. */
export type Draft = Readonly<Record<string, string>>

export interface FormField {
  /** `rule.hostname` for a nested one, and empty for a value that has no fields. */
  readonly key: string
  readonly schema: FormSchema
  readonly isRequired: boolean
}

export const listObjects = (section: unknown): [name: string, value: unknown][] =>
  Array.isArray(section)
    ? section.map(({ name, ...fields }: Fields) => [String(name), fields])
    : Object.entries(section ?? {})

export const selectObjectSchema = (section: FormSchema, name: string): FormSchema =>
  section.items ?? section.properties?.[name] ?? (section.additionalProperties || {})

/** Takes the first of several ways to write a value. */
const simplify = (schema: FormSchema): FormSchema => ({ ...schema.anyOf?.[0], ...schema })

export function listFields(schema: FormSchema, type: string | undefined, prefix = ''): FormField[] {
  const types = schema.oneOf?.map((variant) => variant.properties!.type!.const!)
  const { properties, required = [] } = schema.oneOf?.[Math.max(0, types!.indexOf(type ?? ''))] ?? schema
  if (!properties) return [{ key: '', schema, isRequired: true }]
  return Object.entries(properties).flatMap(([key, written]): FormField | FormField[] => {
    const field = key === 'type' && types ? { enum: types } : simplify(written)
    if (field.properties) return listFields(field, undefined, `${key}.`)
    return key === 'name' ? [] : { key: prefix + key, schema: field, isRequired: required.includes(key) }
  })
}

export function formatValue(value: unknown): string {
  if (isSecretReference(value)) return '(hidden)'
  if (typeof value !== 'object' || value === null) return String(value ?? '')
  if (Array.isArray(value)) return value.join(', ')
  return Object.entries(value)
    .map(([key, item]) => `${key}=${formatValue(item).split('\n')[0]}`)
    .join(' ')
}

export const readField = (value: unknown, key: string): unknown =>
  key === '' ? value : key.split('.').reduce((parent, name) => (parent as Fields | undefined)?.[name], value)

function parseText(text: string, { type, anyOf }: FormSchema): unknown {
  const words = text.split(/[\s,]+/).filter(Boolean)
  if (type === 'object')
    return Object.fromEntries(words.map((word) => /^([^=]*)=?(.*)$/.exec(word)!.slice(1)))
  return type === 'array' || anyOf?.some((one) => one.type === 'array') ? words : text
}

/** A field that was not touched keeps its value, which for a secret is its reference. */
export function buildValue(fields: readonly FormField[], draft: Draft, stored: unknown): unknown {
  const value: Record<string, unknown> = {}
  for (const { key, schema } of fields) {
    const text = draft[key]
    const item =
      text === undefined ? readField(stored, key) : text === '' ? undefined : parseText(text, schema)
    const [outer = '', inner] = key.split('.')
    if (item !== undefined) value[outer] = inner ? { ...(value[outer] as Fields), [inner]: item } : item
  }
  return fields[0]?.key === '' ? value[''] : value
}
