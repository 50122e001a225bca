/**
 * A reader of what is almost JSON, for programs that do not quite print it. It bears, each seen from iproute2
 * or FRR: control characters in texts; a text without a key in an object (`{"unicast","dst":...`, iproute2
 * before 5.0), which gets the key ''; a comma too few or too many; a value that is missing, or a word such as
 * `nan`, which are null. Of a key that occurs twice the first value is kept, and the second as `key#2`:
 * iproute2 before 6.3 prints `dst` of a route's encapsulation after the route's own. What ends early is
 * refused: a part of a list, taken for all of it, would be news of everything that it lacks. Throws an Error
 * if the text is something else.
 */
export function parseLenientJson(text: string): unknown {
  const reader = new Reader(text)
  const value = reader.value(0)
  reader.end()
  return value
}

/** Deeper than any program's output; what is deeper is not worth the stack. */
const DEEPEST = 64
/**
 * A text, a word or number, or a sign. What lies between, white space and control characters, is passed over.
 */
const TOKEN = /"((?:[^"\\]|\\[\s\S])*)"|[^\s\0-\x1f"[\]{}:,]+|[[\]{}:,]/y
const GAP = /[\s\0-\x1f]*/y

class Reader {
  private readonly text: string
  private at = 0

  constructor(text: string) {
    this.text = text
  }

  end(): void {
    if (this.peek() !== undefined) throw new Error('unexpected data after the JSON value')
  }

  value(depth: number): unknown {
    if (depth > DEEPEST) throw new Error('JSON nesting is too deep')
    const token = this.take()
    if (token === '{') return this.object(depth)
    if (token === '[') return this.list(depth)
    return scalarOf(token)
  }

  private object(depth: number): unknown {
    // Without a prototype, `__proto__` is a key like others.
    const object: Record<string, unknown> = Object.create(null) as Record<string, unknown>
    for (let token = this.take(); token !== '}'; token = this.take()) {
      if (token === ',') continue
      if (!token.startsWith('"')) throw new Error('expected an object key')
      const [key, value] = this.peek() === ':' ? [stringIn(token), this.member(depth)] : ['', stringIn(token)]
      const own = key in object ? `${key}#2` : key
      if (!(own in object)) object[own] = value
    }
    return object
  }

  private member(depth: number): unknown {
    this.take()
    const missing = this.peek() === ',' || this.peek() === '}'
    return missing ? null : this.value(depth + 1)
  }

  private list(depth: number): unknown[] {
    const list: unknown[] = []
    for (let next = this.peek(); next !== ']'; next = this.peek()) {
      if (next === ',') this.take()
      else list.push(this.value(depth + 1))
    }
    this.take()
    return list
  }

  private peek(): string | undefined {
    const { at } = this
    const token = this.next()
    this.at = at
    return token
  }

  private take(): string {
    const token = this.next()
    if (token === undefined) throw new Error('unexpected end of JSON input')
    return token
  }

  private next(): string | undefined {
    GAP.lastIndex = this.at
    GAP.test(this.text)
    TOKEN.lastIndex = GAP.lastIndex
    const token = TOKEN.exec(this.text)?.[0]
    if (token !== undefined) this.at = TOKEN.lastIndex
    else if (GAP.lastIndex < this.text.length) throw new Error('unexpected end of JSON input')
    return token
  }
}

function scalarOf(token: string): unknown {
  if (token.startsWith('"')) return stringIn(token)
  if (/^[:,\]}]$/.test(token)) throw new Error(`unexpected token "${token}"`)
  try {
    return JSON.parse(token)
  } catch {
    if (/^-?(nan|inf(inity)?)$/i.test(token)) return null
    throw new Error(`invalid JSON value "${token.slice(0, 20)}"`)
  }
}

function stringIn(token: string): string {
  const escaped = token.replace(
    /[\0-\x1f]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
  try {
    return JSON.parse(escaped) as string
  } catch {
    // An escape that JSON does not have, such as \x41: the text as it stands.
    return token.slice(1, -1)
  }
}
