/** Derives the fields of a form from the JSON Schema of the configuration file, and the declared labels. */

import type { FormSchema } from '../../../src/settings/framework/configuration.ts'
import type { FieldForm } from '../../../src/settings/framework/section-form.ts'
import {
  type Configuration,
  labelChoice,
  listObjects,
  listUnusedNames,
  type SettingsSection,
} from './section-model.ts'

type Fields = Readonly<Record<string, unknown>>
/** What the user has entered, by the key of each field. The server converts text to numbers and booleans. */
export type Draft = Readonly<Record<string, string>>

interface SchemaField {
  /** `rule.hostname` for a nested one, and empty for a value that has no fields. */
  readonly key: string
  readonly schema: FormSchema
  readonly isRequired: boolean
}

export interface FormField extends SchemaField {
  readonly form: FieldForm
  /** Undefined for free text. */
  readonly choices: ReadonlyMap<string, string> | undefined
  /** What applies while the field is empty. */
  readonly defaultText: string
}

/** The object that a form edits. */
export interface EditedObject {
  readonly section: SettingsSection
  readonly name: string
  readonly stored: unknown
  readonly draft: Draft
}

const selectObjectSchema = (section: FormSchema, name: string): FormSchema =>
  section.items ?? section.properties?.[name] ?? (section.additionalProperties || {})

/** Takes the first of several ways to write a value. */
const simplify = (schema: FormSchema): FormSchema => ({ ...schema.anyOf?.[0], ...schema })

/** Lists the values of `type`, for a section whose objects have one. */
export const listTypes = (section: FormSchema): string[] =>
  selectObjectSchema(section, '').oneOf?.map((variant) => variant.properties!.type!.const!) ?? []

function flattenSchema(schema: FormSchema, prefix = ''): SchemaField[] {
  const { properties, required = [] } = schema
  if (!properties) return [{ key: '', schema, isRequired: true }]
  return Object.entries(properties).flatMap(([key, written]): SchemaField | SchemaField[] => {
    const field = simplify(written)
    if (field.properties) return flattenSchema(field, `${key}.`)
    return key === 'name' ? [] : { key: prefix + key, schema: field, isRequired: required.includes(key) }
  })
}

export function listSchemaFields(section: FormSchema, name: string, type: string | undefined): SchemaField[] {
  const schema = selectObjectSchema(section, name)
  return flattenSchema(schema.oneOf?.find(({ properties }) => properties!.type!.const === type) ?? schema)
}

function toFormField(field: SchemaField, form: FieldForm, configuration: Configuration): FormField {
  const names = listObjects(form.choicesFrom && configuration[form.choicesFrom]).map(([name]) => name)
  const choices = new Map([
    ...(form.choices
      ? Object.entries(form.choices)
      : (field.schema.enum ?? []).map((value) => [value, labelChoice(value, form)] as const)),
    ...names.map((name) => [name, name] as const),
  ])
  return {
    ...field,
    form,
    isRequired: field.isRequired || form.isRequired === true,
    choices: choices.size > 0 || form.choicesFrom ? choices : undefined,
    defaultText: String(
      form.default ?? field.schema.default ?? (field.schema.type === 'boolean' ? false : ''),
    ),
  }
}

export function describeNameField(section: SettingsSection): FormField {
  const unused = listUnusedNames(section).map(([name, { label }]) => [name, label])
  const form = {
    label: 'Name',
    ...section.form.name,
    ...(section.fixedFields && { choices: Object.fromEntries(unused) }),
  }
  return toFormField({ key: 'name', schema: {}, isRequired: true }, form, {})
}

/** Lists the fields that apply to the current values, in their declared order. */
export function listFields(object: EditedObject, configuration: Configuration): FormField[] {
  const { section, name, stored, draft } = object
  const readText = (key: string) => draft[key] ?? formatValue(readField(stored, key))
  const fields = listSchemaFields(section.schema, name, readText('type'))
  if (section.fixedFields) {
    const form = section.fixedFields.get(name)
    // The name of a rare one is in the title or in the field above.
    return form ? [toFormField(fields[0]!, form.isRare ? { label: 'Value' } : form, configuration)] : []
  }
  const keys = fields.map(({ key }) => key)
  const values = Object.fromEntries(keys.map((key) => [key, readText(key)]))
  return Object.entries(section.form.describeFields(values, keys))
    .filter(([key, form]) => !form.isExcluded && !(form.isFileOnly && readField(stored, key) === undefined))
    .map(([key, form]) => toFormField(fields[keys.indexOf(key)]!, form, configuration))
}

/** True for a list of mappings, which is edited as JSON. */
export const isStructured = ({ items }: FormSchema): boolean => items?.type === 'object'

/** Returns a stored value as the text of its field. */
export function formatValue(value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value ?? '')
  if (!Array.isArray(value))
    return Object.entries(value)
      .map(([key, item]) => `${key}=${item}`)
      .join(' ')
  return typeof value[0] === 'object' ? JSON.stringify(value, null, 2) : value.join(', ')
}

export const readField = (value: unknown, key: string): unknown =>
  key === '' ? value : key.split('.').reduce((parent, name) => (parent as Fields | undefined)?.[name], value)

const splitWords = (text: string): string[] => text.split(/[\s,]+/).filter(Boolean)

/** Splits the text of a field with several choices. A regular expression among them stays whole. */
export function splitChoices(text: string, { separator }: FieldForm): string[] {
  if (separator === undefined) return splitWords(text)
  const items = text.split(separator)
  const isPattern = (item: string, i: number) => /\W/.test(item) || items[i - 1]?.endsWith('\\')
  const first = items.findIndex(isPattern)
  const end = items.findLastIndex(isPattern) + 1
  if (first >= 0) items.splice(first, end - first, items.slice(first, end).join(separator))
  return items.filter(Boolean)
}

function parseText(text: string, schema: FormSchema): unknown {
  const { type, anyOf } = schema
  if (isStructured(schema)) return parseJson(text)
  if (type === 'object')
    return Object.fromEntries(splitWords(text).map((word) => /^([^=]*)=?(.*)$/.exec(word)!.slice(1)))
  return type === 'array' || anyOf?.some((one) => one.type === 'array') ? splitWords(text) : text
}

/** Invalid JSON stays text, which the server refuses. */
function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return text
  }
}

/** A field that was not touched keeps its value, which for a secret is its reference. */
export function buildValue(fields: readonly FormField[], { draft, stored }: EditedObject): unknown {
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

/** True if a rare field must be visible, because it is not at its default. */
export function hasOwnValue({ key, defaultText }: FormField, stored: unknown): boolean {
  const value = readField(stored, key)
  return value !== undefined && formatValue(value) !== defaultText
}
