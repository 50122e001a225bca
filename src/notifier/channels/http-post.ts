import { STATUS_CODES } from 'node:http'
import { isProgrammingError } from '../../platform/log.ts'
import type { DeliveryResult } from './adaptive-batcher.ts'
import { classifyResponse } from './classify-response.ts'
import { ProxyError, postViaProxy, selectProxy } from './proxy.ts'

export interface ReceiverRequest {
  readonly url: string
  readonly body: string
  readonly headers?: Readonly<Record<string, string>>
  /** The integration's `proxy` setting; see `selectProxy`. */
  readonly proxy?: string | undefined
  readonly signal: AbortSignal
  readonly timeoutMs: number
}

/** Caps Retry-After, in case the receiver sends a wrong value. */
const MAX_RETRY_AFTER_MS = 3_600_000

/** A receiver's HTTP response. `text` is the start of the body. */
interface ReceiverResponse {
  readonly status: number
  readonly retryAfter: string | null
  readonly text: string
}

/**
 * Posts JSON to a receiver. Problems include only the host, never the full URL or the response body: URLs and
 * keys are secrets, and error pages echo them. Without a proxy, Node's fetch keeps the connection alive.
 */
export async function postToReceiver(request: ReceiverRequest): Promise<DeliveryResult> {
  const { signal, timeoutMs } = request
  const { host } = new URL(request.url)
  const timeout = AbortSignal.timeout(timeoutMs)
  try {
    return toDeliveryResult(host, await sendRequest(request, AbortSignal.any([signal, timeout])))
  } catch (error) {
    if (signal.aborted) return { outcome: 'retry', problem: `the request to ${host} was canceled` }
    if (timeout.aborted) {
      return { outcome: 'retry', problem: `${host} did not respond within ${timeoutMs / 1000} s` }
    }
    // fetch reports a network failure as a TypeError too, but with a cause.
    if (isProgrammingError(error) && !(error as Error).cause) throw error
    if (error instanceof ProxyError) return { outcome: 'retry', problem: `${host}: ${error.message}` }
    return { outcome: 'retry', problem: `cannot connect to ${host} (${getErrorCode(error)})` }
  }
}

async function sendRequest(request: ReceiverRequest, signal: AbortSignal): Promise<ReceiverResponse> {
  const { url, body, headers, proxy: setting } = request
  const address = new URL(url)
  const allHeaders = { 'content-type': 'application/json', 'user-agent': 'netq-notifier', ...headers }
  const proxy = selectProxy(address, setting)
  if (proxy) {
    const response = await postViaProxy({ url: address, proxy, body, headers: allHeaders, signal })
    const retryAfter = response.headers['retry-after'] ?? null
    return { status: response.statusCode ?? 0, retryAfter, text: await readBodyPrefix(response) }
  }
  const response = await fetch(url, { method: 'POST', body, headers: allHeaders, redirect: 'manual', signal })
  const retryAfter = response.headers.get('retry-after')
  return { status: response.status, retryAfter, text: await readBodyPrefix(response.body) }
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
async function readBodyPrefix(body: AsyncIterable<Uint8Array> | null): Promise<string> {
  const chunks: Uint8Array[] = []
  try {
    let bytes = 0
    for await (const chunk of body ?? []) {
      chunks.push(chunk)
      bytes += chunk.length
      if (bytes > 65_536) break
    }
  } catch {
    // The status has arrived, so use the part of the body that was read.
  }
  return Buffer.concat(chunks).toString()
}

/** Node's fetch puts the system error code in `cause`. */
function getErrorCode(error: unknown): string {
  const { code, cause } = error as { code?: unknown; cause?: { code?: unknown } }
  const found = cause?.code ?? code
  return typeof found === 'string' ? found : 'network error'
}
