import { type ClientRequest, type IncomingMessage, request } from 'node:http'
import { request as secureRequest } from 'node:https'
import { BlockList, isIP, type Socket } from 'node:net'
import { unescape as percentDecode } from 'node:querystring'
import { connect } from 'node:tls'
import type { z } from 'zod'
import { stripBrackets } from '../../text/net/endpoint.ts'
import { singleLineTextSchema } from './integration-type.ts'

/** The `proxy` setting: an HTTP proxy URL, or `none` to connect directly. */
export function proxySchema(zod: typeof z) {
  return singleLineTextSchema(zod, 'proxy').refine((value) => value === 'none' || isProxyUrl(value), {
    error: '`proxy` must be an HTTP proxy URL such as http://10.0.0.1:3128, or none',
  })
}

function isProxyUrl(value: string): boolean {
  const url = URL.parse(value)
  return url?.protocol === 'http:' && url.hostname !== '' && ['', '/'].includes(url.pathname)
}

/**
 * Returns the proxy for a URL, or undefined to connect directly. The netq.yml setting takes precedence over
 * HTTPS_PROXY, HTTP_PROXY and NO_PROXY, which may be uppercase or lowercase.
 */
export function selectProxy(url: URL, setting: string | undefined, env = process.env): URL | undefined {
  if (setting !== undefined) return setting === 'none' ? undefined : new URL(setting)
  const getVariable = (name: string) => env[name.toLowerCase()] || env[name] || undefined
  const proxy = url.protocol === 'https:' ? getVariable('HTTPS_PROXY') : getVariable('HTTP_PROXY')
  if (proxy === undefined || isProxyBypassed(url, getVariable('NO_PROXY') ?? '')) return undefined
  const address = proxy.includes('://') ? proxy : `http://${proxy}`
  return isProxyUrl(address) ? new URL(address) : undefined
}

/** NO_PROXY lists domains (with subdomains), addresses and networks, each with an optional port, or `*`. */
function isProxyBypassed({ hostname, port, protocol }: URL, noProxy: string): boolean {
  const host = hostname.replace(/^\[|\]$/g, '').toLowerCase()
  if (host === 'localhost' || isInSubnet(host, '127.0.0.0/8') || host === '::1') return true
  const targetPort = port || (protocol === 'https:' ? '443' : '80')
  return noProxy
    .toLowerCase()
    .split(/[\s,]+/)
    .filter((entry) => entry !== '')
    .some((entry) => {
      if (entry === '*') return true
      const [, name = '', entryPort] =
        /^\[?(.*?)\]?(?::(\d+))?$/.exec(isIP(entry) === 6 ? `[${entry}]` : entry) ?? []
      if (entryPort !== undefined && entryPort !== targetPort) return false
      if (name.includes('/')) return isInSubnet(host, name)
      const suffix = name.replace(/^\*?\.?/, '')
      return host === suffix || host.endsWith(`.${suffix}`)
    })
}

function isInSubnet(host: string, network: string): boolean {
  const version = isIP(host)
  const [address = '', length] = network.split('/')
  if (version === 0 || isIP(address) !== version) return false
  const family = version === 4 ? 'ipv4' : 'ipv6'
  const list = new BlockList()
  try {
    list.addSubnet(address, Number(length), family)
  } catch {
    return false
  }
  return list.check(host, family)
}

export interface ProxiedRequest {
  readonly url: URL
  readonly proxy: URL
  readonly body: string
  readonly headers: Readonly<Record<string, string>>
  readonly signal: AbortSignal
}

/** A proxy failure, with a message that is safe to show to operators. */
export class ProxyError extends Error {}

/**
 * Posts through an HTTP proxy: a CONNECT tunnel for https, plain forwarding for http. The proxy resolves the
 * receiver's hostname. Rejects with ProxyError or a network error.
 */
export async function postViaProxy(post: ProxiedRequest): Promise<IncomingMessage> {
  const { url, proxy, body, headers, signal } = post
  const allHeaders = { ...headers, 'content-length': String(Buffer.byteLength(body)) }
  if (url.protocol === 'http:') {
    const outgoing = requestFromProxy(post, 'POST', url.href, { ...allHeaders, host: url.host })
    return awaitResponse(outgoing, body).catch((error: NodeJS.ErrnoException) => {
      throw unreachableError(proxy, error)
    })
  }
  const socket = await openTunnel(post)
  const host = stripBrackets(url.hostname)
  const servername = isIP(host) ? '' : host
  return awaitResponse(
    secureRequest(url, {
      method: 'POST',
      headers: { ...allHeaders, host: url.host },
      signal,
      // Do not set `agent`, not even to `false`, or Node opens its own connection.
      createConnection: () => connect({ socket, servername, host }),
    }),
    body,
  )
}

function openTunnel(post: ProxiedRequest): Promise<Socket> {
  const { url, proxy } = post
  const authority = `${url.hostname}:${url.port || 443}`
  const outgoing = requestFromProxy(post, 'CONNECT', authority, { host: authority })
  return new Promise((resolve, reject) => {
    outgoing.on('connect', ({ statusCode }, socket: Socket) => {
      if (statusCode === 200) return resolve(socket)
      socket.destroy()
      reject(connectRejectedError(proxy, statusCode))
    })
    outgoing.on('response', ({ statusCode }) => {
      outgoing.destroy()
      reject(connectRejectedError(proxy, statusCode))
    })
    outgoing.on('error', (error: NodeJS.ErrnoException) => reject(unreachableError(proxy, error)))
    outgoing.end()
  })
}

function connectRejectedError(proxy: URL, status: number | undefined): ProxyError {
  const hint = status === 407 ? ': authentication is required; use http://USER:PASSWORD@HOST:PORT' : ''
  return new ProxyError(`proxy ${proxy.host} returned HTTP ${status} to CONNECT${hint}`)
}

function unreachableError(proxy: URL, cause: NodeJS.ErrnoException): ProxyError {
  return new ProxyError(`cannot connect to proxy ${proxy.host} (${cause.code ?? 'network error'})`, { cause })
}

function awaitResponse(outgoing: ClientRequest, body: string): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    outgoing.on('response', resolve)
    outgoing.on('error', reject)
    outgoing.end(body)
  })
}

function requestFromProxy({ proxy, signal }: ProxiedRequest, method: string, path: string, headers: object) {
  const address = { host: stripBrackets(proxy.hostname), port: Number(proxy.port || 80) }
  const allHeaders = { ...headers, ...toAuthHeaders(proxy) }
  return request({ ...address, method, path, headers: allHeaders, agent: false, signal })
}

function toAuthHeaders({ username, password }: URL): Record<string, string> {
  if (username === '') return {}
  const credentials = `${percentDecode(username)}:${percentDecode(password)}`
  return { 'proxy-authorization': `Basic ${Buffer.from(credentials).toString('base64')}` }
}
