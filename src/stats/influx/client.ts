import { type OutgoingHttpHeaders, request } from 'node:http'
import { INFLUX_ADMIN_USER } from './constants.ts'
import { type InfluxEndpoint, readInfluxPassword } from './credentials.ts'

/** How long InfluxDB may take, in milliseconds: on a slow disk a write waits for its fsync. */
const REQUEST_TIMEOUT_MS = 20_000

/** InfluxDB took the request and refuses it for what is in it: the same again would be refused again. */
export class InfluxBadRequestError extends Error {}

/** One series of an answer; the values are in the order of the columns, times in ms since the epoch. */
export interface InfluxSeries {
  readonly tags?: Readonly<Record<string, string>>
  readonly columns: readonly string[]
  readonly values: readonly (readonly unknown[])[]
}

/**
 * The HTTP interface of InfluxDB 1.x: `/write` takes line protocol, `/query` InfluxQL. Everything rejects
 * with one sentence that names the InfluxDB; Refused is the only error that trying again does not help.
 */
export class InfluxClient {
  private readonly endpoint: InfluxEndpoint

  constructor(endpoint: InfluxEndpoint) {
    this.endpoint = endpoint
  }

  /** Writes lines with times in ms. It is on the disk when this resolves. */
  async write(database: string, policy: string, lines: readonly string[]): Promise<void> {
    const query = new URLSearchParams({ db: database, rp: policy, precision: 'ms' })
    await this.post(`/write?${query}`, lines.join('\n'))
  }

  /** The series of the answer to each statement. */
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

  /** The answer to one statement as CSV: JSON would round what is above 2^53. */
  queryCsv(statement: string): Promise<string> {
    return this.postQuery(statement, 'application/csv')
  }

  private postQuery(statements: string, accept: string): Promise<string> {
    // Statements that change something have to be POSTed, and the others may be.
    const body = new URLSearchParams({ q: statements, epoch: 'ms' }).toString()
    return this.post('/query', body, { accept, 'content-type': 'application/x-www-form-urlencoded' })
  }

  private async post(path: string, body: string, headers: OutgoingHttpHeaders = {}): Promise<string> {
    const { socket, passwordFile } = this.endpoint
    const password = readInfluxPassword(passwordFile)
    const authorization =
      password === undefined ? {} : { authorization: formatBasicAuth(INFLUX_ADMIN_USER, password) }
    let response: InfluxResponse
    try {
      response = await postToInflux(socket, path, body, { ...headers, ...authorization })
    } catch (error) {
      throw new Error(`InfluxDB (${socket}) ${describeConnectionError(error)}`)
    }
    const { status, text } = response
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
  readonly type: string | undefined
  readonly text: string
}

/** POSTs to the InfluxDB of this socket. Rejects with what the system says. */
export function postToInflux(
  socketPath: string,
  path: string,
  body: string,
  headers: OutgoingHttpHeaders,
): Promise<InfluxResponse> {
  return new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS)
    const outgoing = request({ socketPath, path, method: 'POST', headers, signal }, (response) => {
      const chunks: Buffer[] = []
      response.on('error', reject)
      response.on('data', (chunk: Buffer) => chunks.push(chunk))
      response.on('end', () => {
        const { statusCode: status = 0, headers } = response
        resolve({ status, type: headers['content-type'], text: Buffer.concat(chunks).toString() })
      })
    })
    outgoing.on('error', reject)
    outgoing.end(body)
  })
}

function parseErrorBody(text: string): string | undefined {
  try {
    return (JSON.parse(text) as { error?: string }).error
  } catch {
    return undefined
  }
}

/** What went wrong with a connection, in an operator's words. */
function describeConnectionError(error: unknown): string {
  const { name, message, code } = error as NodeJS.ErrnoException
  if (name === 'AbortError' || name === 'TimeoutError')
    return `did not respond within ${REQUEST_TIMEOUT_MS / 1000} s`
  if (code === 'ECONNREFUSED' || code === 'ENOENT') return 'is not running'
  return `is unreachable: ${message}`
}
