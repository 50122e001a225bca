import { EPOCH_SECONDS_DESCRIPTION } from '../../protocol/console/console-api.ts'
import type { ResultColumn } from '../../protocol/query/column-annotations.ts'

/** A JSON Schema fragment in the dialect of OpenAPI 3.1. */
export type JsonSchema = Readonly<Record<string, unknown>>

/** Describes the query-specific part of a JSON result. */
export interface ResultSchema {
  /** The key that holds the list of records. */
  readonly name: string
  /** The fields of each record. */
  readonly fields: Readonly<Record<string, JsonSchema>>
  /** The columns of the text output. Empty only if they depend on the request, as in SQL. */
  readonly columns: readonly ResultColumn[]
  /** Other column sets, by the keyword that selects them. The first one that applies wins. */
  readonly views?: Readonly<Record<string, readonly ResultColumn[]>>
  /** The type of a record's further fields, if their names depend on the data. */
  readonly otherFields?: JsonSchema
  /** Additional top-level fields. */
  readonly extraFields?: Readonly<Record<string, JsonSchema>>
}

export const stringSchema: JsonSchema = { type: 'string' }
export const nullableStringSchema: JsonSchema = { type: ['string', 'null'] }
export const numberSchema: JsonSchema = { type: 'number' }
export const booleanSchema: JsonSchema = { type: 'boolean' }
export const nullableNumberSchema: JsonSchema = { type: ['number', 'null'] }
export const timestampSchema: JsonSchema = { type: 'number', description: EPOCH_SECONDS_DESCRIPTION }
export const nullableTimestampSchema: JsonSchema = {
  type: ['number', 'null'],
  description: `${EPOCH_SECONDS_DESCRIPTION}; null if unknown`,
}
export const createEnumSchema = (...values: string[]): JsonSchema => ({ type: 'string', enum: values })
export const createObjectSchema = (properties: object): JsonSchema => ({ type: 'object', properties })
export const createArraySchema = (items: JsonSchema): JsonSchema => ({ type: 'array', items })
/** An object whose keys depend on its context. Generators type a bare `object` as empty. */
export const openObjectSchema: JsonSchema = { type: 'object', additionalProperties: true }
/** A catalog message (see protocol/messages/catalog.ts): its code, details and text. */
export const messageJsonSchema: JsonSchema = {
  type: 'object',
  properties: { code: stringSchema, facts: openObjectSchema, sentence: stringSchema },
}
/** The labels of a node, by key. */
export const labelsSchema: JsonSchema = { type: 'object', additionalProperties: stringSchema }
export const orNull = (schema: JsonSchema): JsonSchema => ({ ...schema, type: [schema.type, 'null'] })
/** The arguments of a trace. A ping has no protocol and port. */
export const examplePathSchema = createObjectSchema(
  Object.fromEntries(['from', 'to', 'vrf', 'protocol', 'port', 'vlan'].map((key) => [key, stringSchema])),
)
