/** How the console presents a section. The types of its fields, and which are required, are in its schema. */

/** The groups of the console's settings, by the last part of their URL, which must be no section's key. */
export const SETTING_GROUPS = {
  general: 'General',
  notifications: 'Notifications',
  checks: 'Checks',
  inventory: 'Inventory',
} as const

export type SettingGroup = keyof typeof SETTING_GROUPS

/** The label of each value. */
export type Choices = Readonly<Record<string, string>>

export interface FieldForm {
  readonly label: string
  readonly help?: string
  /** A sample value, shown while the field is empty. */
  readonly example?: string
  /** What applies without a value, if the schema does not say it. */
  readonly default?: string | number | boolean
  /** They replace the schema's `enum`. The label of '' says what no value means. */
  readonly choices?: Choices
  /** The key of a section whose objects are choices too. */
  readonly choicesFrom?: string
  /** Set if several choices are stored as one text. */
  readonly separator?: string
  /** Set if the form needs a value, although the schema cannot require one. */
  readonly isRequired?: boolean
  /** Folded away until it has a value. */
  readonly isRare?: true
  /** Offered only if a file or a command has set it. */
  readonly isFileOnly?: true
  /** Set if the other values rule it out. It is then neither shown nor saved. */
  readonly isExcluded?: boolean
}

/** In the order of the form. A nested key is written `rule.hostname`, and a value without fields has ''. */
export type FieldForms = Readonly<Record<string, FieldForm>>

/** The form's current values, as text. */
export type FormValues = Readonly<Record<string, string | undefined>>

export interface SectionForm<T = never> {
  readonly key: string
  readonly group: SettingGroup
  readonly title: string
  /** Replaces the section's noun, as in `Add labels`. */
  readonly noun?: string
  /** The field for the name of a new object. */
  readonly name?: FieldForm
  /**
   * In a section with fixed names, such as the limits, each name is a field.
   * @param keys those of the schema
   */
  describeFields(values: FormValues, keys: readonly string[]): FieldForms
  /** Replaces a name that netq has generated. */
  titleRow?(name: string, value: T): string
  /** Returns an object's row as a sentence. A section with fixed names shows each value instead. */
  describeRow?(value: T): string
  /** A command that each row offers. */
  readonly action?: {
    readonly label: string
    toTitle(name: string): string
    toWords(name: string): string[]
  }
}

export const toChoices = (values: readonly string[], toLabel = (value: string) => value): Choices =>
  Object.fromEntries(values.map((value) => [value, toLabel(value)]))

export const capitalize = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)

export const formatItems = (items: string | readonly string[]): string => [items].flat().join(', ')

/** Joins the parts that apply into a sentence. */
export const joinSentence = (...parts: readonly (string | false | undefined)[]): string =>
  `${parts.filter(Boolean).join(' ').replaceAll(' , ', ', ')}.`
