import { Agent } from 'node:http'
import { Agent as SecureAgent } from 'node:https'
import { urlToHttpOptions } from 'node:url'
import { trustSystemCas } from '../../base/platform/net/trusted-cas.ts'
import type { Destination } from './request.ts'

export interface UrlPoolOptions {
  /** Opens a CONNECT tunnel for https, and forwards http. */
  readonly proxy: URL | undefined
  /** PEM certificates to trust in place of the system's CAs. */
  readonly ca: string | undefined
  readonly keepAlive: boolean
  /** Closes idle connections and abandoned tunnels. It must exceed the timeout of a request. */
  readonly idleMs: number
}

/** Connections to a third party's URL. Its certificate must be signed by a trusted CA, for its name. */
export class UrlPool {
  /** The URL's path and query. */
  readonly path: string
  readonly proxy: URL | undefined
  private readonly url: URL
  private readonly agent: Agent
  private readonly needsSystemCas: boolean

  constructor(url: URL, { proxy, ca, keepAlive, idleMs }: UrlPoolOptions) {
    const isSecure = url.protocol === 'https:'
    const options = { timeout: idleMs, proxyEnv: { HTTP_PROXY: proxy?.href, HTTPS_PROXY: proxy?.href } }
    this.path = url.pathname + url.search
    this.proxy = proxy
    this.url = url
    // tinyproxy closes the connection after each forwarded request, without announcing it.
    this.agent = isSecure
      ? new SecureAgent({ ...options, keepAlive, ca })
      : new Agent({ ...options, keepAlive: keepAlive && !proxy })
    if (isSecure && proxy) limitTunnelSetup(this.agent, idleMs)
    this.needsSystemCas = (isSecure && ca === undefined) || proxy?.protocol === 'https:'
  }

  /** Call it for each request, so that a CA that was installed or removed in the meantime takes effect. */
  getDestination(): Destination {
    if (this.needsSystemCas) trustSystemCas()
    const { protocol, hostname, port, auth } = urlToHttpOptions(this.url)
    return { protocol, hostname, port, auth, agent: this.agent }
  }

  close(): void {
    this.agent.destroy()
  }
}

/**
 * A request that gives up cannot close a tunnel that it has not been handed yet. Node's own timeout covers
 * neither a proxy that trickles, nor the TLS handshake inside the tunnel.
 */
function limitTunnelSetup(agent: Agent, timeoutMs: number): void {
  const createConnection = agent.createConnection.bind(agent)
  agent.createConnection = (options, done) => {
    const socket = createConnection(options, (error, tunnel) => {
      clearTimeout(timer)
      done?.(error, tunnel)
    })
    const timer = setTimeout(() => socket?.destroy(new Error('the tunnel timed out')), timeoutMs).unref()
    // Node adds its reader again whenever it runs, so each piece of a response would double their number.
    socket?.on('newListener', (event, listener) => event === 'readable' && socket.off(event, listener))
    return socket
  }
}
