import { VALIDATION } from '../../model/events/validation-events.ts'
import {
  type Scheduled,
  type Validation,
  type ValidationResult,
  withBuiltIn,
} from '../../model/settings/validation.ts'
import type { Opened } from '../client/local-connection.ts'

/** The field of what the servers have observed last that has what came of this one. */
export const resultField = (name: string) => `cluster\tcluster\t${VALIDATION}${name}`

/** Those of the operators, the oldest first. Rejects if Redis does not answer. */
export async function validationsIn({ redis, keys }: Opened): Promise<Validation[]> {
  const all = (await redis.hvals(keys.validations)).map((text) => JSON.parse(text) as Validation)
  return all.sort((a, b) => a.created - b.created)
}

/** All that are made, with what came of them the last time. Rejects like `validationsIn`. */
export async function scheduledIn(opened: Opened): Promise<Scheduled[]> {
  const all = withBuiltIn(await validationsIn(opened))
  const { redis, keys } = opened
  const texts = await redis.hmget(keys.observed, ...all.map(({ name }) => resultField(name)))
  return all.map(({ name, check, every }, i) => ({
    ...{ name, check, every },
    ...(texts[i] ? { result: JSON.parse(texts[i]) as ValidationResult } : {}),
  }))
}
