import { connect, type Socket } from 'node:net'
import { PROBLEM_CONTENT_TYPE } from '../../model/messages/problem.ts'
import { EXIT_HEADER, WARNING_HEADER } from '../../model/protocol/local-api.ts'
import { errorMessage } from '../../platform/log.ts'

/** A streamed HTTP response from a local daemon. */
export interface DaemonResponse {
  readonly status: number
  readonly contentType: string
  /** A warning to print along with the response. */
  readonly warning?: string
  /** The exit status of the command, if nonzero. */
  readonly exit?: number
  /**
   * Whether HTTP framing marks the end of the body. Otherwise only the exit trailer shows that it is
   * complete.
   */
  readonly delimited: boolean
  /** Throws TruncatedResponseError if the body ends early. */
  readonly body: AsyncIterable<Buffer>
}

/** The daemon sent no response. The message is a fragment that follows `ts01: `. */
export class DaemonConnectError extends Error {
  /** The socket does not exist, or this user may not open it. */
  readonly inaccessible: boolean
  /** No process is listening, so the request cannot have been received. */
  readonly notRunning: boolean

  constructor(message: string, { closed: inaccessible = false, idle: notRunning = false } = {}) {
    super(message)
    this.inaccessible = inaccessible
    this.notRunning = notRunning
  }
}

/** The response started but did not complete. */
export class TruncatedResponseError extends Error {}

/** Timeout after a `102 Processing` response. 100,000 routes take netqd 5 s on a busy machine. */
const PROCESSING_TIMEOUT_MS = 60_000

/**
 * POSTs JSON to a daemon's unix socket. HTTP is implemented by hand, because loading node:http would double
 * the startup time of the CLI.
 * @param firstByteTimeoutMs time allowed for the response header or a `102 Processing`
 * @param session console session token, if the request is made for a console user
 * @throws DaemonConnectError if no response header arrives
 */
export async function postToDaemon(
  socketPath: string,
  path: string,
  json: unknown,
  firstByteTimeoutMs: number,
  session?: string,
): Promise<DaemonResponse> {
  const body = Buffer.from(JSON.stringify(json))
  const socket = connect(socketPath)
  const requestHead = [
    `POST ${path} HTTP/1.1`,
    'Host: localhost',
    'Content-Type: application/json',
    `Accept: ${PROBLEM_CONTENT_TYPE}`,
    `Content-Length: ${body.length}`,
    'Connection: close',
    ...(session === undefined ? [] : [`Authorization: Bearer ${session}`]),
  ]
  const startTimeout = (ms: number) =>
    setTimeout(() => socket.destroy(new DaemonConnectError(`no response within ${ms / 1000} s`)), ms)
  let timer = startTimeout(firstByteTimeoutMs)
  socket.write(Buffer.concat([Buffer.from(`${requestHead.join('\r\n')}\r\n\r\n`), body]))
  const reader = new SocketReader(socket)
  try {
    let responseHead = await reader.readUntil('\r\n\r\n')
    if (/^HTTP\/1\.1 102 /.test(responseHead)) {
      clearTimeout(timer)
      timer = startTimeout(PROCESSING_TIMEOUT_MS)
      responseHead = await reader.readUntil('\r\n\r\n')
    }
    const status = Number(/^HTTP\/1\.[01] (\d{3})/.exec(responseHead)?.[1] ?? Number.NaN)
    if (Number.isNaN(status)) throw new DaemonConnectError('invalid HTTP response')
    const getHeader = (name: string) => new RegExp(`^${name}: *(.*?) *$`, 'im').exec(responseHead)?.[1]
    const contentLength = getHeader('content-length')
    const length = contentLength === undefined ? undefined : Number(contentLength)
    const warning = getHeader(WARNING_HEADER)
    const exit = getHeader(EXIT_HEADER)
    const chunked = /chunked/i.test(getHeader('transfer-encoding') ?? '')
    return {
      status,
      contentType: getHeader('content-type') ?? '',
      ...(warning === undefined ? {} : { warning: decodeURIComponent(warning) }),
      ...(exit === undefined ? {} : { exit: Number(exit) }),
      delimited: chunked || length !== undefined,
      body: readBodyAndClose(socket, chunked ? reader.readChunks() : reader.readBytes(length)),
    }
  } catch (error) {
    socket.destroy()
    throw error instanceof DaemonConnectError ? error : toConnectError(error, socketPath)
  } finally {
    clearTimeout(timer)
  }
}

function toConnectError(error: unknown, socketPath: string): DaemonConnectError {
  const { code = '' } = error as NodeJS.ErrnoException
  return new DaemonConnectError(describeSocketError(error, socketPath), {
    closed: ['EACCES', 'EPERM', 'ENOENT'].includes(code),
    idle: ['ENOENT', 'ECONNREFUSED'].includes(code),
  })
}

function describeSocketError(error: unknown, socketPath: string): string {
  const { code, message } = error as NodeJS.ErrnoException
  if (code === 'ENOENT') return `not running: ${socketPath} does not exist`
  if (code === 'ECONNREFUSED') return `not running: connection refused on ${socketPath}`
  if (code === 'EACCES' || code === 'EPERM') return `permission denied on ${socketPath}; try again with sudo`
  if (code === 'EAGAIN') return `too many pending connections on ${socketPath}`
  if (code === 'ECONNRESET' || code === 'EPIPE' || error instanceof TruncatedResponseError)
    return 'connection closed without a response'
  return message
}

/** Yields the body, then closes the socket. Any failure becomes a TruncatedResponseError. */
async function* readBodyAndClose(socket: Socket, chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  try {
    yield* chunks
  } catch (error) {
    throw error instanceof TruncatedResponseError
      ? error
      : new TruncatedResponseError(`the response was interrupted (${errorMessage(error)})`)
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
      if (Number.isNaN(size)) throw new TruncatedResponseError('the response is malformed')
      if (size === 0) return
      yield* this.readBytes(size)
      await this.readUntil('\r\n')
    }
  }

  /**
   * Buffers more data; returns false at the end of the stream. The socket's async iterator would add a tenth
   * to the startup time.
   */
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
