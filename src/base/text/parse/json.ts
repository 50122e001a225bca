import { attempt } from '../../attempt.ts'

/** Returns true for an object that is neither null nor an array, such as a mapping of JSON or YAML. */
export const isJsonObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** Returns undefined unless the text is a JSON object. */
export function parseJsonObject(text: string | undefined): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(text ?? '')
    return isJsonObject(value) ? value : undefined
  } catch {
    return undefined
  }
}

/** Returns undefined for invalid JSON, because the parser's message could quote a secret. */
export function parsePythonJson(text: string): unknown {
  // Python writes these numbers, which JSON lacks. No string ends a line without its quote.
  return attempt(() => JSON.parse(text.replace(/(NaN|-?Infinity)(?=,?$)/gm, 'null')), undefined)
}
