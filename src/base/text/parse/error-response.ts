/**
 * An error response from a daemon: an RFC 9457 problem document, or the plain-text message that older
 * releases send, which gets the code `said`.
 */
export interface ParsedErrorResponse {
  readonly code: string
  readonly facts: object
  /** Empty if the response had no body. */
  readonly sentence: string
}

export function parseErrorResponse(text: string): ParsedErrorResponse {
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
