/**
 * What a daemon says in the place of an answer: a problem document (RFC 9457), or of a former version the
 * sentence alone, which has the code `said` then.
 */
export interface ParsedProblem {
  readonly code: string
  readonly facts: object
  /** Empty where nothing was said. */
  readonly sentence: string
}

export function parseProblem(text: string): ParsedProblem {
  const plainText = { code: 'said', facts: {}, sentence: text.trim() }
  try {
    const { code = plainText.code, facts, detail, message } = JSON.parse(text) as Record<string, unknown>
    const sentence = detail ?? message
    if (typeof sentence !== 'string') return plainText
    return { code: String(code), facts: typeof facts === 'object' && facts ? facts : {}, sentence }
  } catch {
    return plainText
  }
}
