import type { CustomFetch } from 'openid-client'
import { readBodyText } from '../../../base/platform/net/body.ts'
import { selectProxy } from '../../../http/client/proxy.ts'
import { HttpTimeoutError, sendRequest } from '../../../http/client/request.ts'
import { UrlPool } from '../../../http/client/url-pool.ts'
import { isConfidentialUrl } from '../../../settings/sso/schema.ts'
import { SsoRefusal } from './refusal.ts'

/** Per request. A login makes up to four, and the console waits 25 s for it. */
const PROVIDER_TIMEOUT_MS = 5000
/** Enough for several thousand groups. */
const MAX_RESPONSE_BYTES = 512 * 1024

/**
 * Returns the HTTP client for a provider. Unlike `fetch`, it takes a CA and limits the size of a response. It
 * follows no redirects, and honors HTTPS_PROXY.
 */
export function createProviderFetch(ca: string | undefined): CustomFetch {
  return async (address, { method, headers, body }) => {
    const url = new URL(address)
    const refuse = (problem: string) => new SsoRefusal('sso-provider', `${url.host} ${problem}`)
    if (!isConfidentialUrl(url)) throw refuse('would be reached without TLS')
    const proxy = url.protocol === 'https:' ? selectProxy(url, undefined, process.env) : undefined
    const pool = new UrlPool(url, { proxy, ca, keepAlive: false, idleMs: 2 * PROVIDER_TIMEOUT_MS })
    try {
      const response = await sendRequest(pool.getDestination(), {
        path: pool.path,
        method,
        headers,
        body: body?.toString(),
        timeouts: { totalMs: PROVIDER_TIMEOUT_MS },
      })
      const text = await readBodyText(response, MAX_RESPONSE_BYTES)
      if (text === undefined) throw refuse(`sent more than ${MAX_RESPONSE_BYTES / 1024} KiB`)
      // A `WWW-Authenticate` header would make the library ignore the error in the body.
      const type = response.headers['content-type'] ?? ''
      return new Response(text || null, { status: response.statusCode!, headers: { 'content-type': type } })
    } catch (error) {
      if (error instanceof SsoRefusal) throw error
      if (error instanceof HttpTimeoutError)
        throw refuse(`did not respond within ${PROVIDER_TIMEOUT_MS / 1000} s`)
      const { code = 'invalid response' } = error as NodeJS.ErrnoException
      if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
        throw refuse(`has a certificate for another name; use that name in the issuer (${code})`)
      throw /SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)/.test(code)
        ? refuse(`has a certificate that no trusted CA has signed (${code})`)
        : refuse(`cannot be reached${proxy ? ' through the proxy' : ''} (${code})`)
    } finally {
      pool.close()
    }
  }
}
