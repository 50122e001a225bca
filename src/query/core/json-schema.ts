import { EPOCH_SECONDS_DESCRIPTION } from '../../model/protocol/console.ts'

/** A part of a JSON Schema, as OpenAPI 3.1 has them. */
export type JsonSchema = Readonly<Record<string, unknown>>

/** What the JSON of an answer has besides what all have. */
export interface ResultSchema {
  /** The key of the list. */
  readonly name: string
  /** The fields of each. */
  readonly fields: Readonly<Record<string, JsonSchema>>
  /** What stands beside the list. */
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
export const createEnumSchema = (...values: readonly string[]): JsonSchema => ({
  type: 'string',
  enum: values,
})
/** A field of a row: what the agent found. */
export const fieldValueSchema: JsonSchema = {
  type: ['string', 'number', 'boolean', 'array', 'null'],
  items: stringSchema,
}
/** What can be said as a value (model/messages/catalog.ts): its code and facts, and how it reads. */
export const messageJsonSchema: JsonSchema = {
  type: 'object',
  properties: { code: stringSchema, facts: { type: 'object' }, sentence: stringSchema },
}
