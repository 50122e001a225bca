/** Joins the schema, the declared form and the stored objects of each section. */

import { type FormSchema, isSecretReference } from '../../../src/settings/framework/configuration.ts'
import {
  capitalize,
  type FieldForm,
  SETTING_GROUPS,
  type SectionForm,
  type SettingGroup,
} from '../../../src/settings/framework/section-form.ts'
import { SECTION_FORMS } from '../../../src/settings/section-forms.ts'

/** The exported configuration, by section. */
export type Configuration = Readonly<Record<string, unknown>>

export interface SettingsSection {
  readonly form: SectionForm
  readonly schema: FormSchema
  readonly noun: string
  readonly objects: ReadonlyMap<string, unknown>
  /** Only if its names are fixed, as those of the limits are. */
  readonly fixedFields: ReadonlyMap<string, FieldForm> | undefined
}

export interface SectionRow {
  readonly name: string
  readonly title: string
  readonly text: string | undefined
  /** Only for a fixed name. */
  readonly value?: string
  readonly removal: 'Delete' | 'Reset' | undefined
}

export const listObjects = (section: unknown): [name: string, value: unknown][] =>
  Array.isArray(section)
    ? section.map(({ name, ...fields }: Configuration) => [String(name), fields])
    : Object.entries(section ?? {})

export function listSections(document: FormSchema, configuration: Configuration): SettingsSection[] {
  return SECTION_FORMS.map((form) => {
    const schema = document.properties![form.key]!
    const names = schema.properties && Object.keys(schema.properties)
    return {
      form,
      schema,
      noun: form.noun ?? schema.title!,
      objects: new Map(listObjects(configuration[form.key])),
      fixedFields: names && new Map(Object.entries(form.describeFields({}, names))),
    }
  })
}

/** Returns the group that a URL names by itself or by one of its sections. */
export const findGroup = (name: string): SettingGroup | undefined =>
  Object.hasOwn(SETTING_GROUPS, name)
    ? (name as SettingGroup)
    : SECTION_FORMS.find(({ key }) => key === name)?.group

/** Lists the fixed names that have no row yet. */
export const listUnusedNames = ({ fixedFields, objects }: SettingsSection): [string, FieldForm][] =>
  [...(fixedFields ?? [])].filter(([name, { isRare }]) => isRare && !objects.has(name))

export function listRows({ form, schema, objects, fixedFields }: SettingsSection): SectionRow[] {
  if (!fixedFields)
    return [...objects].map(([name, value]) => ({
      name,
      title: form.titleRow?.(name, value as never) ?? name,
      text: form.describeRow!(value as never),
      removal: 'Delete',
    }))
  return [...fixedFields]
    .filter(([name, { isRare }]) => !isRare || objects.has(name))
    .map(([name, field]) => {
      const isChoice = schema.properties![name]!.enum !== undefined
      const value = objects.get(name) ?? field.default
      const text = isChoice ? labelChoice(String(value), field) : formatFixedValue(value)
      const isDefault = !objects.has(name) && value !== undefined
      return {
        name,
        title: field.label,
        text: field.help,
        value: isDefault ? `${text} (default)` : text,
        // The form of a choice offers its default.
        removal: objects.has(name) && !isChoice ? 'Reset' : undefined,
      }
    })
}

export const labelChoice = (value: string, { choices }: FieldForm): string =>
  choices?.[value] ?? capitalize(value)

function formatFixedValue(value: unknown): string {
  if (isSecretReference(value)) return 'Hidden'
  return typeof value === 'number' ? value.toLocaleString('en-US') : String(value ?? 'Not set')
}

/** Returns the name, with a number if it is taken. */
export function suggestName({ objects }: SettingsSection, name: string): string {
  let suggestion = name
  for (let number = 2; objects.has(suggestion); number++) suggestion = `${name}-${number}`
  return suggestion
}
