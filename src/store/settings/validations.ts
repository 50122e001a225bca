import { VALIDATION_KEY_PREFIX } from '../../model/events/system-events.ts'
import {
  type Validation,
  type ValidationResult,
  type ValidationStatus,
  withBuiltinValidations,
} from '../../model/settings/validation.ts'
import type { StoreHandle } from '../client/local-connection.ts'

/** Returns the field of the `observed` hash that holds a validation's latest result. */
export const formatValidationResultField = (name: string) =>
  `cluster\tcluster\t${VALIDATION_KEY_PREFIX}${name}`

/** Reads the user-defined validations, oldest first. */
export async function readValidations({ redis, keys }: StoreHandle): Promise<Validation[]> {
  const all = (await redis.hvals(keys.validations)).map((text) => JSON.parse(text) as Validation)
  return all.sort((a, b) => a.created - b.created)
}

/** Reads all validations, including the built-in ones, each with its latest result. */
export async function readValidationResults(store: StoreHandle): Promise<ValidationStatus[]> {
  const all = withBuiltinValidations(await readValidations(store))
  const { redis, keys } = store
  const texts = await redis.hmget(keys.observed, ...all.map(({ name }) => formatValidationResultField(name)))
  return all.map(({ name, check, every }, i) => ({
    ...{ name, check, every },
    ...(texts[i] ? { result: JSON.parse(texts[i]) as ValidationResult } : {}),
  }))
}
