import { connect, type Socket } from 'node:net'
import { errorMessage } from '../../base/platform/log.ts'

/** Limit on a response head or a chunk header. The value is that of node:http. */
const MAX_HEAD_BYTES = 16 * 1024

export interface UnixHttpRequest {
  readonly path: string
  /** Header names must be lowercase. */
  readonly headers?: Readonly<Record<string, string>>
  /** The method is POST with a body, and GET without. */
  readonly body?: string
  /** Time allowed for the response head or a `102 Processing`. */
  readonly firstByteTimeoutMs?: number
  /** Time allowed for the response head after the first `102 Processing`. */
  readonly processingTimeoutMs?: number
}

export interface UnixHttpResponse {
  readonly status: number
  /** Takes a lowercase name. */
  getHeader(name: string): string | undefined
  /** False if only the end of the connection marks the end of the body, so truncation cannot be detected. */
  readonly delimited: boolean
  /** Throws TruncatedResponseError if it ends early. To close the connection, iterate it. */
  readonly body: AsyncIterable<Buffer>
}

/** The response started but did not complete. */
export class TruncatedResponseError extends Error {}

/**
 * Sends one HTTP request to a unix socket. HTTP is implemented by hand, because loading node:http would
 * double the startup time of the CLI.
 *
 * Rejects with an errno error: the system's own, ETIMEDOUT for a timeout, or ECONNRESET if the connection
 * closes before the response head.
 */
export async function requestUnixSocket(path: string, request: UnixHttpRequest): Promise<UnixHttpResponse> {
  const { firstByteTimeoutMs, processingTimeoutMs } = request
  const message = serializeRequest(request)
  const socket = connect({ path })
  const reader = new SocketReader(socket)
  const timeOut = (ms: number) => socket.destroy(errnoError('ETIMEDOUT', `no response within ${ms / 1000} s`))
  const startTimer = (ms?: number) => (ms === undefined ? undefined : setTimeout(timeOut, ms, ms))
  let timer = startTimer(firstByteTimeoutMs)
  socket.write(message)
  try {
    let head = await reader.readUntil('\r\n\r\n')
    if (parseStatus(head) < 200) {
      clearTimeout(timer)
      timer = startTimer(processingTimeoutMs)
    }
    while (parseStatus(head) < 200) head = await reader.readUntil('\r\n\r\n')
    return toResponse(head, socket, reader)
  } catch (error) {
    socket.destroy()
    if (!(error instanceof TruncatedResponseError)) throw error
    throw errnoError('ECONNRESET', 'connection closed without a response')
  } finally {
    clearTimeout(timer)
  }
}

const errnoError = (code: string, message: string) => Object.assign(new Error(message), { code })

function serializeRequest({ path, headers, body }: UnixHttpRequest): Buffer {
  const content = Buffer.from(body ?? '')
  const length = body === undefined ? {} : { 'content-length': content.length }
  const fields = Object.entries({ host: 'localhost', ...headers, ...length, connection: 'close' })
  const lines = [
    `${body === undefined ? 'GET' : 'POST'} ${path} HTTP/1.1`,
    ...fields.map(([name, value]) => `${name}: ${value}`),
  ]
  // Some paths and header values come from remote clients, and must not be able to add lines.
  if (/[^\t -~\x80-\xff]/.test(lines.join(''))) throw new Error('invalid character in an HTTP request head')
  return Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), content])
}

function parseStatus(head: string): number {
  const status = /^HTTP\/1\.[01] (\d{3})/.exec(head)?.[1]
  if (status === undefined) throw new Error('invalid HTTP response')
  return Number(status)
}

function toResponse(head: string, socket: Socket, reader: SocketReader): UnixHttpResponse {
  const status = parseStatus(head)
  const getHeader = (name: string) => new RegExp(`^${name}: *(.*?) *$`, 'im').exec(head)?.[1]
  const contentLength = status === 204 ? '0' : getHeader('content-length')
  if (!/^\d+$/.test(contentLength ?? '0')) throw new Error('invalid HTTP response')
  const length = contentLength === undefined ? undefined : Number(contentLength)
  const chunked = /chunked/i.test(getHeader('transfer-encoding') ?? '')
  const body = readBodyAndClose(socket, chunked ? reader.readChunks() : reader.readBytes(length))
  return { status, getHeader, delimited: chunked || length !== undefined, body }
}

/** Yields the body, then closes the socket. Any failure becomes a TruncatedResponseError. */
async function* readBodyAndClose(socket: Socket, chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  try {
    yield* chunks
  } catch (error) {
    if (error instanceof TruncatedResponseError) throw error
    throw new TruncatedResponseError(`the response was interrupted (${errorMessage(error)})`, {
      cause: error,
    })
  } finally {
    socket.destroy()
  }
}

/** A buffered, pull-based reader for a socket. */
class SocketReader {
  private readonly socket: Socket
  private buffered: Buffer = Buffer.alloc(0)
  private failure: Error | undefined
  private ended = false
  private wake: () => void = () => {}

  constructor(socket: Socket) {
    this.socket = socket
    socket.on('readable', () => this.wake())
    socket.on('end', () => this.end())
    socket.on('error', (error) => this.end(error))
    socket.on('close', () => this.end())
  }

  /** Reads up to a delimiter, which is consumed but not returned. */
  async readUntil(delimiter: string): Promise<string> {
    for (;;) {
      const end = this.buffered.indexOf(delimiter)
      if ((end < 0 ? this.buffered.length : end) > MAX_HEAD_BYTES) throw new Error('invalid HTTP response')
      if (end >= 0) {
        const text = this.buffered.toString('latin1', 0, end)
        this.buffered = this.buffered.subarray(end + delimiter.length)
        return text
      }
      if (!(await this.fill())) throw new TruncatedResponseError('the response was interrupted')
    }
  }

  /** Yields `length` bytes as they arrive, or everything until the socket closes if it is undefined. */
  async *readBytes(length: number | undefined): AsyncGenerator<Buffer> {
    let remaining = length ?? Number.POSITIVE_INFINITY
    while (remaining > 0) {
      if (this.buffered.length === 0 && !(await this.fill())) {
        if (length === undefined) return
        throw new TruncatedResponseError('the response was interrupted')
      }
      const chunk = this.buffered.subarray(0, remaining)
      this.buffered = this.buffered.subarray(chunk.length)
      remaining -= chunk.length
      yield chunk
    }
  }

  /** Decodes a body with chunked transfer encoding. */
  async *readChunks(): AsyncGenerator<Buffer> {
    for (;;) {
      const size = Number.parseInt(await this.readUntil('\r\n'), 16)
      if (!(size >= 0)) throw new TruncatedResponseError('the response is malformed')
      if (size === 0) return
      yield* this.readBytes(size)
      await this.readUntil('\r\n')
    }
  }

  /** Buffers more data; false at the end. The socket's async iterator would add 10% to the startup time. */
  private async fill(): Promise<boolean> {
    for (;;) {
      const next = this.socket.read() as Buffer | null
      if (next) {
        this.buffered = this.buffered.length === 0 ? next : Buffer.concat([this.buffered, next])
        return true
      }
      if (this.failure) throw this.failure
      if (this.ended) return false
      await new Promise<void>((resolve) => {
        this.wake = resolve
      })
    }
  }

  private end(failure?: Error): void {
    this.failure ??= failure
    this.ended = true
    this.wake()
  }
}
