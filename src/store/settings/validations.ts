import { VALIDATION_KEY_PREFIX } from '../../model/events/system-events.ts'
import {
  type Validation,
  type ValidationResult,
  type ValidationStatus,
  withBuiltinValidations,
} from '../../model/settings/validation.ts'
import type { StoreHandle } from '../client/local-connection.ts'

/** The field of what the servers have observed last that has what came of this one. */
export const formatValidationResultField = (name: string) =>
  `cluster\tcluster\t${VALIDATION_KEY_PREFIX}${name}`

/** Those of the operators, the oldest first. Rejects if Redis does not answer. */
export async function readValidations({ redis, keys }: StoreHandle): Promise<Validation[]> {
  const all = (await redis.hvals(keys.validations)).map((text) => JSON.parse(text) as Validation)
  return all.sort((a, b) => a.created - b.created)
}

/** All that are made, with what came of them the last time. Rejects like `validationsIn`. */
export async function readValidationResults(store: StoreHandle): Promise<ValidationStatus[]> {
  const all = withBuiltinValidations(await readValidations(store))
  const { redis, keys } = store
  const texts = await redis.hmget(keys.observed, ...all.map(({ name }) => formatValidationResultField(name)))
  return all.map(({ name, check, every }, i) => ({
    ...{ name, check, every },
    ...(texts[i] ? { result: JSON.parse(texts[i]) as ValidationResult } : {}),
  }))
}
