import { EPOCH_SECONDS } from '../../model/protocol/console.ts'

/** A part of a JSON Schema, as OpenAPI 3.1 has them. */
export type Schema = Readonly<Record<string, unknown>>

/** What the JSON of an answer has besides what all have. */
export interface Records {
  /** The key of the list. */
  readonly name: string
  /** The fields of each. */
  readonly fields: Readonly<Record<string, Schema>>
  /** What stands beside the list. */
  readonly beside?: Readonly<Record<string, Schema>>
}

export const text: Schema = { type: 'string' }
export const textOrNull: Schema = { type: ['string', 'null'] }
export const number: Schema = { type: 'number' }
export const flag: Schema = { type: 'boolean' }
export const numberOrNull: Schema = { type: ['number', 'null'] }
export const seconds: Schema = { type: 'number', description: EPOCH_SECONDS }
export const secondsOrNull: Schema = {
  type: ['number', 'null'],
  description: `${EPOCH_SECONDS}; null: not known`,
}
export const oneOf = (...values: readonly string[]): Schema => ({ type: 'string', enum: values })
/** A field of a row: what the agent found. */
export const value: Schema = {
  type: ['string', 'number', 'boolean', 'array', 'null'],
  items: text,
}
/** What can be said as a value (model/messages/catalog.ts): its code and facts, and how it reads. */
export const said: Schema = {
  type: 'object',
  properties: { code: text, facts: { type: 'object' }, sentence: text },
}
