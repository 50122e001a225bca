/** The OpenAPI extensions that tell a client, such as the console, how the CLI presents a list. */

import type { FieldFormat } from '../../tables/core/table.ts'

/** A column of the CLI's output, and the JSON field that holds its value. */
export interface ResultColumn {
  readonly title: string
  readonly field: string
  /** The fields that the cell combines, in order and including `field`: a state and its reason. */
  readonly parts?: readonly string[]
  /** A field that only repeats the cell as text. */
  readonly duplicate?: string
  /** What an empty value means. */
  readonly placeholder?: string
  /** The cell shows the time between these two timestamp fields. */
  readonly span?: readonly [from: string, to: string]
}

/** On the schema of a list. */
export interface ListAnnotations {
  readonly 'x-columns'?: readonly ResultColumn[]
  /** Other column sets, by the boolean parameter that selects them. The first one that applies wins. */
  readonly 'x-views'?: Readonly<Record<string, readonly ResultColumn[]>>
}

/** On the schema of a field. */
export interface FieldAnnotations {
  readonly 'x-format'?: FieldFormat
  /** The heading of a field that has no column, if its name would be mistaken for another. */
  readonly 'x-title'?: string
}
