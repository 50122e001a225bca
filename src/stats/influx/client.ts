import { type OutgoingHttpHeaders, request } from 'node:http'
import { INFLUX_ADMIN } from './constants.ts'
import { type InfluxPlace, passwordIn } from './credentials.ts'

/** How long InfluxDB may take, in milliseconds: on a slow disk a write waits for its fsync. */
const ANSWER_MS = 20_000

/** InfluxDB took the request and refuses it for what is in it: the same again would be refused again. */
export class Refused extends Error {}

/** One series of an answer; the values are in the order of the columns, times in ms since the epoch. */
export interface Series {
  readonly tags?: Readonly<Record<string, string>>
  readonly columns: readonly string[]
  readonly values: readonly (readonly unknown[])[]
}

/**
 * The HTTP interface of InfluxDB 1.x: `/write` takes line protocol, `/query` InfluxQL. Everything rejects
 * with one sentence that names the InfluxDB; Refused is the only error that trying again does not help.
 */
export class Influx {
  private readonly place: InfluxPlace

  constructor(place: InfluxPlace) {
    this.place = place
  }

  /** Writes lines with times in ms. It is on the disk when this resolves. */
  async write(database: string, policy: string, lines: readonly string[]): Promise<void> {
    const query = new URLSearchParams({ db: database, rp: policy, precision: 'ms' })
    await this.call(`/write?${query}`, lines.join('\n'))
  }

  /** The series of the answer to each statement. */
  async query(statements: string): Promise<Series[][]> {
    const { results } = JSON.parse(await this.ask(statements, 'application/json')) as {
      results: { error?: string; series?: Series[] }[]
    }
    return results.map(({ error, series }) => {
      if (error !== undefined) throw new Error(`InfluxDB (${this.place.socket}) answers: ${error}`)
      return series ?? []
    })
  }

  /** The answer to one statement as CSV: JSON would round what is above 2^53. */
  csv(statement: string): Promise<string> {
    return this.ask(statement, 'application/csv')
  }

  private ask(statements: string, accept: string): Promise<string> {
    // Statements that change something have to be POSTed, and the others may be.
    const body = new URLSearchParams({ q: statements, epoch: 'ms' }).toString()
    return this.call('/query', body, { accept, 'content-type': 'application/x-www-form-urlencoded' })
  }

  private async call(path: string, body: string, headers: OutgoingHttpHeaders = {}): Promise<string> {
    const { socket, passwordFile } = this.place
    const password = passwordIn(passwordFile)
    const authorization = password === undefined ? {} : { authorization: basic(INFLUX_ADMIN, password) }
    let answer: InfluxAnswer
    try {
      answer = await askInflux(socket, path, body, { ...headers, ...authorization })
    } catch (error) {
      throw new Error(`InfluxDB (${socket}) ${influxProblem(error)}`)
    }
    const { status, text } = answer
    if (status >= 200 && status < 300) return text
    if (status === 401)
      throw new Error(
        `InfluxDB (${socket}) refuses the log-in of netq, whose password was in ${passwordFile}: put the file back; or stop netq-influxdb, remove the folder and start it, and the samples come from the other servers`,
      )
    const sentence = `InfluxDB (${socket}) answers: ${reasonIn(text) ?? `status ${status}`}`
    throw status === 400 ? new Refused(sentence) : new Error(sentence)
  }
}

export const basic = (user: string, password: string) =>
  `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`

interface InfluxAnswer {
  readonly status: number
  readonly type: string | undefined
  readonly text: string
}

/** POSTs to the InfluxDB of this socket. Rejects with what the system says. */
export function askInflux(
  socketPath: string,
  path: string,
  body: string,
  headers: OutgoingHttpHeaders,
): Promise<InfluxAnswer> {
  return new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(ANSWER_MS)
    const call = request({ socketPath, path, method: 'POST', headers, signal }, (response) => {
      const parts: Buffer[] = []
      response.on('error', reject)
      response.on('data', (part: Buffer) => parts.push(part))
      response.on('end', () => {
        const { statusCode: status = 0, headers } = response
        resolve({ status, type: headers['content-type'], text: Buffer.concat(parts).toString() })
      })
    })
    call.on('error', reject)
    call.end(body)
  })
}

function reasonIn(text: string): string | undefined {
  try {
    return (JSON.parse(text) as { error?: string }).error
  } catch {
    return undefined
  }
}

/** What went wrong with a connection, in an operator's words. */
function influxProblem(error: unknown): string {
  const { name, message, code } = error as NodeJS.ErrnoException
  if (name === 'AbortError' || name === 'TimeoutError') return `did not answer within ${ANSWER_MS / 1000} s`
  if (code === 'ECONNREFUSED' || code === 'ENOENT') return 'is not running'
  return `cannot be asked: ${message}`
}
