import { createConnection, type Socket } from 'node:net'
import type { Redis } from 'ioredis'

/** The reply to HKEYS, HVALS, HMGET or HGETALL. */
export type StringList = (string | null)[]

interface PendingCall {
  readonly replies: StringList[]
  readonly count: number
  readonly resolve: (replies: StringList[]) => void
  readonly reject: (error: Error) => void
}

/**
 * A second connection to the local Redis, for scans of millions of rows. ioredis allocates a Buffer for each
 * element of a reply, which costs more than parsing the row. This reader decodes replies as lines of text
 * instead: stored keys and rows contain no line feed. After any error it rejects every call, and the caller
 * continues on the ioredis connection, which reports errors properly.
 */
export class ListReader {
  private readonly socket: Socket
  private readonly pending: PendingCall[] = []
  private failure: Error | undefined
  private partialLine = ''
  private isAuthenticated: boolean
  /** The reply that is being decoded, and the number of elements that it still lacks. */
  private list: StringList = []
  private missing = 0
  /** The announced size of the next line, or -1 if that is not a value. */
  private valueBytes = -1

  /** Connects like `redis` did. Returns undefined unless that is through a unix socket. */
  static open({ options }: Redis): ListReader | undefined {
    return options.path ? new ListReader(options) : undefined
  }

  private constructor({ path, username, password, commandTimeout }: Redis['options']) {
    this.socket = createConnection(path!).setEncoding('utf8')
    this.socket.on('data', (text: string) => this.decode(text))
    this.socket.on('error', (error) => this.fail(error))
    this.socket.on('close', () => this.close())
    this.socket.setTimeout(commandTimeout ?? 0, () => this.close())
    this.isAuthenticated = !password
    if (password) this.socket.write(encodeCommand(['AUTH', username ?? 'default', password]))
  }

  /** Pipelines at least one command, each of which must reply with a list of strings. */
  call(commands: readonly (readonly string[])[]): Promise<StringList[]> {
    if (this.failure) return Promise.reject(this.failure)
    this.socket.write(commands.map(encodeCommand).join(''))
    return new Promise((resolve, reject) => {
      this.pending.push({ replies: [], count: commands.length, resolve, reject })
    })
  }

  close(): void {
    this.fail(new Error('the connection is closed'))
  }

  private fail(error: Error): void {
    this.failure ??= error
    this.socket.destroy()
    for (const { reject } of this.pending.splice(0)) reject(error)
  }

  private decode(chunk: string): void {
    const first = chunk.indexOf('\n') + 1
    if (first === 0) {
      this.partialLine += chunk
      return
    }
    // Joining the whole chunk to the partial line would copy it.
    this.decodeLines(this.partialLine + chunk.slice(0, first), 0)
    this.partialLine = chunk.slice(this.decodeLines(chunk, first))
  }

  /** Returns the position after the last whole line. */
  private decodeLines(text: string, from: number): number {
    let start = from
    for (let end = text.indexOf('\n', start); end >= 0 && !this.failure; end = text.indexOf('\n', start)) {
      if (this.valueBytes >= 0) this.addValue(text.slice(start, end - 1))
      else if (this.missing === 0 || text[start] !== '$') this.startReply(text.slice(start, end - 1))
      else if (text[start + 1] === '-') this.addElement(null)
      else this.valueBytes = parseDigits(text, start + 1, end - 1)
      start = end + 1
    }
    return start
  }

  private startReply(line: string): void {
    if (!this.isAuthenticated && line === '+OK') this.isAuthenticated = true
    else if (this.missing > 0 || this.pending.length === 0 || !/^\*\d+$/.test(line))
      this.fail(new Error(`unexpected reply: ${line.slice(0, 100)}`))
    else {
      this.list = []
      this.missing = Number(line.slice(1))
      if (this.missing === 0) this.endReply()
    }
  }

  private addValue(value: string): void {
    const bytes = this.valueBytes
    this.valueBytes = -1
    if (value.length === bytes || Buffer.byteLength(value) === bytes) this.addElement(value)
    else this.fail(new Error('a value is not one line of text'))
  }

  private addElement(value: string | null): void {
    this.list.push(value)
    if (--this.missing === 0) this.endReply()
  }

  private endReply(): void {
    const { replies, count } = this.pending[0]!
    if (replies.push(this.list) === count) this.pending.shift()!.resolve(replies)
  }
}

function parseDigits(text: string, start: number, end: number): number {
  let value = 0
  for (let i = start; i < end; i++) value = 10 * value + text.charCodeAt(i) - 48
  return value
}

function encodeCommand(words: readonly string[]): string {
  const parts = words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`)
  return `*${words.length}\r\n${parts.join('')}`
}
