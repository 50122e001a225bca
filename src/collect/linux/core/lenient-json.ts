/**
 * Parses the almost-JSON that iproute2 and FRR sometimes print. It tolerates:
 * - control characters in strings, and missing or extra commas;
 * - a string without a key (`{"unicast","dst":...`, iproute2 before 5.0), stored under the key '';
 * - a missing value or a word such as `nan`, which become null;
 * - a duplicate key, whose second value is stored as `key#2` (iproute2 before 6.3 prints `dst` twice).
 * Throws on anything else. Truncated input also throws, because the missing rows would look deleted.
 */
export function parseLenientJson(text: string): unknown {
  const reader = new LenientJsonReader(text)
  const value = reader.readValue(0)
  reader.expectEnd()
  return value
}

/** Deeper than any real output. Protects the stack. */
const MAX_DEPTH = 64
/** Matches a string, a bare word or number, or a punctuation mark. */
const TOKEN = /"((?:[^"\\]|\\[\s\S])*)"|[^\s\0-\x1f"[\]{}:,]+|[[\]{}:,]/y
const WHITESPACE = /[\s\0-\x1f]*/y

class LenientJsonReader {
  private readonly text: string
  private offset = 0

  constructor(text: string) {
    this.text = text
  }

  expectEnd(): void {
    if (this.peek() !== undefined) throw new Error('unexpected data after the JSON value')
  }

  readValue(depth: number): unknown {
    if (depth > MAX_DEPTH) throw new Error('JSON nesting is too deep')
    const token = this.take()
    if (token === '{') return this.readObject(depth)
    if (token === '[') return this.readArray(depth)
    return parseScalar(token)
  }

  private readObject(depth: number): unknown {
    // Without a prototype, `__proto__` is an ordinary key.
    const object: Record<string, unknown> = Object.create(null) as Record<string, unknown>
    for (let token = this.take(); token !== '}'; token = this.take()) {
      if (token === ',') continue
      if (!token.startsWith('"')) throw new Error('expected an object key')
      const hasKey = this.peek() === ':'
      const key = hasKey ? parseString(token) : ''
      const value = hasKey ? this.readMember(depth) : parseString(token)
      const uniqueKey = key in object ? `${key}#2` : key
      if (!(uniqueKey in object)) object[uniqueKey] = value
    }
    return object
  }

  private readMember(depth: number): unknown {
    this.take()
    const missing = this.peek() === ',' || this.peek() === '}'
    return missing ? null : this.readValue(depth + 1)
  }

  private readArray(depth: number): unknown[] {
    const list: unknown[] = []
    for (let next = this.peek(); next !== ']'; next = this.peek()) {
      if (next === ',') this.take()
      else list.push(this.readValue(depth + 1))
    }
    this.take()
    return list
  }

  private peek(): string | undefined {
    const { offset } = this
    const token = this.next()
    this.offset = offset
    return token
  }

  private take(): string {
    const token = this.next()
    if (token === undefined) throw new Error('unexpected end of JSON input')
    return token
  }

  private next(): string | undefined {
    WHITESPACE.lastIndex = this.offset
    WHITESPACE.test(this.text)
    TOKEN.lastIndex = WHITESPACE.lastIndex
    const token = TOKEN.exec(this.text)?.[0]
    if (token !== undefined) this.offset = TOKEN.lastIndex
    else if (WHITESPACE.lastIndex < this.text.length) throw new Error('unexpected end of JSON input')
    return token
  }
}

function parseScalar(token: string): unknown {
  if (token.startsWith('"')) return parseString(token)
  if (/^[:,\]}]$/.test(token)) throw new Error(`unexpected token "${token}"`)
  try {
    return JSON.parse(token)
  } catch {
    if (/^-?(nan|inf(inity)?)$/i.test(token)) return null
    throw new Error(`invalid JSON value "${token.slice(0, 20)}"`)
  }
}

function parseString(token: string): string {
  const escaped = token.replace(/[\0-\x1f]/g, (char) => JSON.stringify(char).slice(1, -1))
  try {
    return JSON.parse(escaped) as string
  } catch {
    // Keep a string with a non-JSON escape, such as \x41, verbatim.
    return token.slice(1, -1)
  }
}
