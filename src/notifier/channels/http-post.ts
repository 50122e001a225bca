import { STATUS_CODES } from 'node:http'
import { isProgrammingError } from '../../base/platform/log.ts'
import { selectProxy } from '../../http/client/proxy.ts'
import { HttpTimeoutError, sendRequest } from '../../http/client/request.ts'
import { UrlPool } from '../../http/client/url-pool.ts'
import type { DeliveryResult } from './adaptive-batcher.ts'
import { adviseOnUnknownCa } from './ca.ts'
import { classifyResponse } from './classify-response.ts'
import type { ChannelContext } from './integration-type.ts'

/** The keys of an integration that determine how it connects. */
interface ConnectionSettings {
  readonly proxy?: string | undefined
  readonly ca?: string | undefined
}

type RequestHeaders = Readonly<Record<string, string>>

/** Caps Retry-After, in case the receiver sends a wrong value. */
const MAX_RETRY_AFTER_MS = 3_600_000

/** A receiver's HTTP response. `text` is the start of the body. */
interface ReceiverResponse {
  readonly status: number
  readonly retryAfter: string | null
  readonly text: string
}

/**
 * Posts JSON to one URL over a persistent connection. Problems include only the host, never the full URL or
 * the response body: URLs and keys are secrets, and error pages echo them.
 */
export class HttpPoster {
  private readonly url: URL
  private readonly settings: ConnectionSettings
  private readonly context: ChannelContext
  private pool: UrlPool | undefined

  constructor(url: string, settings: ConnectionSettings, context: ChannelContext) {
    this.url = new URL(url)
    this.settings = settings
    this.context = context
  }

  async post(body: string, signal: AbortSignal, headers: RequestHeaders = {}): Promise<DeliveryResult> {
    const { host } = this.url
    const { timeoutMs } = this.context
    try {
      this.pool ??= this.createPool()
      const response = await sendRequest(this.pool.getDestination(), {
        path: this.pool.path,
        headers: { 'content-type': 'application/json', 'user-agent': 'netq-notifier', ...headers },
        body,
        timeouts: { totalMs: timeoutMs },
        signal,
      })
      const retryAfter = response.headers['retry-after'] ?? null
      const text = await readBodyPrefix(response)
      return toDeliveryResult(host, { status: response.statusCode ?? 0, retryAfter, text })
    } catch (error) {
      if (signal.aborted) return { outcome: 'retry', problem: `the request to ${host} was canceled` }
      if (error instanceof HttpTimeoutError) {
        return { outcome: 'retry', problem: `${host} did not respond within ${timeoutMs / 1000} s` }
      }
      if (isProgrammingError(error)) throw error
      return { outcome: 'retry', problem: describeFailure(error as ConnectionError, host, this.pool?.proxy) }
    }
  }

  async close(): Promise<void> {
    this.pool?.close()
  }

  private createPool(): UrlPool {
    const { timeoutMs, proxyEnvironment = process.env } = this.context
    const proxy = selectProxy(this.url, this.settings.proxy, proxyEnvironment)
    return new UrlPool(this.url, { proxy, ca: this.settings.ca, keepAlive: true, idleMs: timeoutMs + 1000 })
  }
}

type ConnectionError = NodeJS.ErrnoException & { readonly statusCode?: number }

function describeFailure(error: ConnectionError, host: string, proxy: URL | undefined): string {
  const { code = 'network error', syscall, statusCode } = error
  if (!proxy) return `cannot connect to ${host} (${code})${adviseOnUnknownCa(code)}`
  if (statusCode) {
    const hint = statusCode === 407 ? ': authentication is required; use http://USER:PASSWORD@HOST:PORT' : ''
    return `${host}: proxy ${proxy.host} returned HTTP ${statusCode} to CONNECT${hint}`
  }
  if (syscall === 'connect' || syscall === 'getaddrinfo' || error instanceof AggregateError)
    return `${host}: cannot connect to proxy ${proxy.host} (${code})`
  return `cannot connect to ${host} through proxy ${proxy.host} (${code})${adviseOnUnknownCa(code)}`
}

function toDeliveryResult(host: string, { status, retryAfter, text }: ReceiverResponse): DeliveryResult {
  const statusText = STATUS_CODES[status]
  const summary = `${host} returned HTTP ${status}${statusText === undefined ? '' : ` (${statusText})`}`
  const responseClass = classifyResponse(status, text)
  if (responseClass === 'accepted') return { outcome: 'accepted' }
  const retry = (detail: string) => ({ outcome: 'retry', problem: summary + detail }) as const
  if (status >= 300 && status < 400)
    return retry(': redirects are not followed; set the final URL in netq.yml')
  const isOk = status < 300
  if (responseClass === 'bad-message') {
    const detail = isOk ? ', but the response body reports an invalid message' : ''
    return { outcome: 'refused', problem: summary + detail }
  }
  const result =
    responseClass === 'bad-credentials'
      ? retry(': the key or URL in netq.yml was rejected')
      : retry(isOk ? ', but the response body reports an error' : '')
  const retryAfterMs = parseRetryAfter(retryAfter)
  return retryAfterMs === undefined ? result : { ...result, retryAfterMs }
}

/** Converts Retry-After, in seconds or as a date, to a delay in milliseconds. */
function parseRetryAfter(header: string | null): number | undefined {
  if (header === null) return undefined
  const wait = /^\d+$/.test(header.trim()) ? Number(header) * 1000 : Date.parse(header) - Date.now()
  return Number.isNaN(wait) ? undefined : Math.min(MAX_RETRY_AFTER_MS, Math.max(0, wait))
}

/** Reads the body, so that the connection can be reused, but stops after about 64 KiB. */
async function readBodyPrefix(body: AsyncIterable<Uint8Array>): Promise<string> {
  const chunks: Uint8Array[] = []
  try {
    let bytes = 0
    for await (const chunk of body) {
      chunks.push(chunk)
      bytes += chunk.length
      if (bytes > 65_536) break
    }
  } catch {
    // The status has arrived, so use the part of the body that was read.
  }
  return Buffer.concat(chunks).toString()
}
