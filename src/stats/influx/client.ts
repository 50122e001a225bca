import { attempt } from '../../base/attempt.ts'
import { readBodyText } from '../../base/platform/net/body.ts'
import { sendToUnixSocket } from '../../http/client/unix-socket.ts'
import { type InfluxEndpoint, readInfluxPassword } from './credentials.ts'
import { INFLUX_ADMIN_USER } from './names-and-ports.ts'

/** Generous, because a write waits for fsync, which can be slow. */
export const REQUEST_TIMEOUT_MS = 20_000
/** A response is held in memory. The largest that netq asks for is about 30 MB. */
const MAX_RESPONSE_BYTES = 128 * 2 ** 20

/** InfluxDB rejected the contents of a request, so retrying will not help. */
export class InfluxBadRequestError extends Error {}

/** One series of a query result. Values are in column order, and times are in epoch milliseconds. */
export interface InfluxSeries {
  readonly tags?: Readonly<Record<string, string>>
  readonly columns: readonly string[]
  readonly values: readonly (readonly unknown[])[]
}

/**
 * A client for the InfluxDB 1.x HTTP API: line protocol on `/write`, InfluxQL on `/query`. Every error names
 * the socket, and all but InfluxBadRequestError can be retried.
 */
export class InfluxClient {
  private readonly endpoint: InfluxEndpoint

  constructor(endpoint: InfluxEndpoint) {
    this.endpoint = endpoint
  }

  /** Writes lines with millisecond timestamps. They are on disk when this resolves. */
  async write(database: string, policy: string, lines: readonly string[]): Promise<void> {
    const query = new URLSearchParams({ db: database, rp: policy, precision: 'ms' })
    await this.post(`/write?${query}`, lines.join('\n'))
  }

  /** Returns the series of each statement. */
  async query(statements: string): Promise<InfluxSeries[][]> {
    const { results } = JSON.parse(await this.postQuery(statements, 'application/json')) as {
      results: { error?: string; series?: InfluxSeries[] }[]
    }
    return results.map(({ error, series }) => {
      if (error !== undefined)
        throw new Error(`InfluxDB (${this.endpoint.socket}) returned an error: ${error}`)
      return series ?? []
    })
  }

  /** Returns the rows of a statement that yields at most one series. */
  async queryRows(statement: string): Promise<InfluxSeries['values']> {
    const [[series] = []] = await this.query(statement)
    return series?.values ?? []
  }

  /** Returns the result of one statement as CSV, because parsing JSON would round integers above 2^53. */
  queryCsv(statement: string): Promise<string> {
    return this.postQuery(statement, 'application/csv')
  }

  private postQuery(statements: string, accept: string): Promise<string> {
    // POST works for all statements and is required for those that write.
    const body = new URLSearchParams({ q: statements, epoch: 'ms' }).toString()
    return this.post('/query', body, { accept, 'content-type': 'application/x-www-form-urlencoded' })
  }

  private async post(path: string, body: string, headers: Record<string, string> = {}): Promise<string> {
    const { socket, passwordFile } = this.endpoint
    const password = readInfluxPassword(passwordFile)
    const authorization =
      password === undefined ? {} : { authorization: formatBasicAuth(INFLUX_ADMIN_USER, password) }
    const { status, text } = await postToInflux(socket, path, body, { ...headers, ...authorization }).catch(
      (error: unknown) => {
        throw new Error(`InfluxDB (${socket}) ${describeConnectionError(error)}`)
      },
    )
    if (text === undefined)
      throw new Error(`InfluxDB (${socket}) returned more than ${MAX_RESPONSE_BYTES / 2 ** 20} MiB`)
    if (status >= 200 && status < 300) return text
    if (status === 401)
      throw new Error(
        `InfluxDB (${socket}) rejected the credentials of user netq. Restore the password file ${passwordFile}, or stop netq-influxdb, delete its data directory and start it again to backfill the samples from the other servers`,
      )
    const message = `InfluxDB (${socket}) returned an error: ${parseErrorBody(text) ?? `status ${status}`}`
    throw status === 400 ? new InfluxBadRequestError(message) : new Error(message)
  }
}

export const formatBasicAuth = (user: string, password: string) =>
  `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`

interface InfluxResponse {
  readonly status: number
  /** Undefined if it is too large. */
  readonly text: string | undefined
}

/** Sends a POST request to InfluxDB's unix socket. Rejects with the raw system error. */
async function postToInflux(
  socketPath: string,
  path: string,
  body: string,
  headers: Record<string, string>,
): Promise<InfluxResponse> {
  const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS)
  const response = await sendToUnixSocket(socketPath, { path, headers, body, signal })
  const text = await readBodyText(response.body, MAX_RESPONSE_BYTES).catch((error: unknown) => {
    throw signal.aborted ? signal.reason : error
  })
  return { status: response.status, text }
}

function parseErrorBody(text: string): string | undefined {
  return attempt(() => (JSON.parse(text) as { error?: string }).error, undefined)
}

function describeConnectionError(error: unknown): string {
  const { name, message, code } = error as NodeJS.ErrnoException
  if (name === 'AbortError' || name === 'TimeoutError')
    return `did not respond within ${REQUEST_TIMEOUT_MS / 1000} s`
  if (code === 'ECONNREFUSED' || code === 'ENOENT') return 'is not running'
  return `is unreachable: ${message}`
}
