import { type IncomingMessage, request } from 'node:http'
import { Agent, request as secureRequest } from 'node:https'
import type { CustomFetch } from 'openid-client'
import { selectProxy } from '../../../http/client/proxy.ts'
import { readBodyText } from '../../../platform/net/body.ts'
import { trustSystemCas } from '../../../platform/net/trusted-cas.ts'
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
    const signal = AbortSignal.timeout(PROVIDER_TIMEOUT_MS)
    const proxy = selectProxy(url, undefined, process.env)
    const agent = url.protocol === 'https:' && createAgent(ca, proxy)
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        // A request that waits for a proxy's tunnel reports the abort only when the proxy responds.
        signal.addEventListener('abort', () => reject(signal.reason))
        const outgoing = (agent ? secureRequest : request)(url, { method, headers, agent, signal }, resolve)
        outgoing.on('error', reject).end(body?.toString())
      })
      const text = await readBodyText(response, MAX_RESPONSE_BYTES)
      if (text === undefined) throw refuse(`sent more than ${MAX_RESPONSE_BYTES / 1024} KiB`)
      // A `WWW-Authenticate` header would make the library ignore the error in the body.
      const type = response.headers['content-type'] ?? ''
      return new Response(text || null, { status: response.statusCode!, headers: { 'content-type': type } })
    } catch (error) {
      if (error instanceof SsoRefusal) throw error
      if (signal.aborted) throw refuse(`did not respond within ${PROVIDER_TIMEOUT_MS / 1000} s`)
      const { code = 'invalid response' } = error as NodeJS.ErrnoException
      if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
        throw refuse(`has a certificate for another name; use that name in the issuer (${code})`)
      throw /SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)/.test(code)
        ? refuse(`has a certificate that no trusted CA has signed (${code})`)
        : refuse(`cannot be reached${proxy ? ' through the proxy' : ''} (${code})`)
    } finally {
      if (agent) agent.destroy()
    }
  }
}

function createAgent(ca: string | undefined, proxy: URL | undefined): Agent {
  trustSystemCas()
  // The timeout closes an abandoned tunnel.
  return new Agent({ ca, timeout: 2 * PROVIDER_TIMEOUT_MS, proxyEnv: { HTTPS_PROXY: proxy?.href } })
}
