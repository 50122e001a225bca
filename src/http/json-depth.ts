import { HttpError } from './reply.ts'

/** No request needs more levels, and JSON.stringify overflows the stack at a few thousand. */
const MAX_JSON_LEVELS = 32

/** Returns a parsed request body. Throws HttpError if it is nested too deeply to be passed on. */
export function requireShallowJson<T>(body: T): T {
  if (!exceedsLevels(body, MAX_JSON_LEVELS)) return body
  const detail = `The body has more than ${MAX_JSON_LEVELS} levels of nested lists and objects. Nothing was changed.`
  throw new HttpError(400, 'bad-parameter', detail)
}

function exceedsLevels(value: unknown, levels: number): boolean {
  if (typeof value !== 'object' || value === null) return false
  return levels === 0 || Object.values(value).some((item) => exceedsLevels(item, levels - 1))
}
