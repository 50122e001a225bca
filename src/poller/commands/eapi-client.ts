import { createSecureContext, type TLSSocket } from 'node:tls'
import { readBodyText } from '../../base/platform/net/body.ts'
import { connectTls, getPeerFingerprint } from '../../base/platform/net/tls-connect.ts'
import { trustSystemCas } from '../../base/platform/net/trusted-cas.ts'
import { DeviceUnreachableError, LoginRefusedError } from '../../collect/driver.ts'
import { createAgent } from '../../http/client/pinned-pool.ts'
import { sendRequest } from '../../http/client/request.ts'
import type { PasswordLogin } from '../../settings/devices/credential.ts'
import { describeLargeAnswer, describeSlowAnswer } from './limits.ts'
import { type TransportOptions, toUnreachableError } from './transport.ts'

const HTTP_UNAUTHORIZED = 401
/** The share of `silenceMs` after which a second connection tells a slow command from a dead device. */
const PROBE_AFTER_SHARE = 0.4

type Headers = Readonly<Record<string, string>>

interface Post {
  readonly path: string
  readonly body: object
  readonly headers?: Headers
  readonly timeoutMs: number
  readonly signal?: AbortSignal
  /** In place of a kept connection. */
  readonly socket?: TLSSocket
}

interface Reply {
  readonly status: number
  readonly text: string
  readonly cookies: readonly string[]
}

/** The response was too slow or too large. The message is a lowercase clause. */
export class AnswerLimitError extends Error {}

export const buildRunCmds = (cmds: readonly (string | object)[], format: 'json' | 'text'): object => ({
  jsonrpc: '2.0',
  method: 'runCmds',
  // Upgrades keep the first revision of each command.
  params: { version: 1, cmds, format },
  id: 'netq',
})

/**
 * Posts to eAPI on kept connections. It logs in for a cookie, because the device queries its TACACS server
 * about each request that has a password.
 */
export class EapiClient {
  private readonly options: TransportOptions
  private readonly login: PasswordLogin
  private readonly agent = createAgent(() => this.connect(), { keepAlive: true })
  /** The headers that authenticate a request. */
  private session: Promise<Headers> | undefined
  private hasCookies = true
  private isClosed = false
  /** The logout is over. A connection opened now would stay in the agent for good. */
  private hasEnded = false

  constructor(options: TransportOptions, login: PasswordLogin) {
    this.options = options
    this.login = login
  }

  /** Rejects with AnswerLimitError, DeviceUnreachableError or LoginRefusedError. */
  async call(body: object, timeoutMs: number, signal: AbortSignal): Promise<Reply> {
    for (let isRetry = false; ; isRetry = true) {
      const isNew = this.session === undefined
      this.session ??= this.logIn()
      const { session } = this
      const forget = () => {
        if (this.session === session) this.session = undefined
      }
      const headers = await session.catch((error: unknown) => {
        forget()
        throw error
      })
      // Without a cookie, each request is a login.
      if (!isNew && !headers.cookie && !(await this.options.logins.mayResend())) {
        forget()
        return this.call(body, timeoutMs, signal)
      }
      const reply = await this.post({ path: '/command-api', body, headers, timeoutMs, signal })
      if (reply.status !== HTTP_UNAUTHORIZED) return reply
      forget()
      // The device takes no cookie if it refuses a new one. An older one has expired.
      if (isNew && headers.cookie) this.hasCookies = false
      if (headers.cookie && !isRetry) continue
      this.options.logins.recordRefusal()
      throw this.createRefusal()
    }
  }

  close(): void {
    if (this.isClosed) return
    this.isClosed = true
    const end = () => {
      this.hasEnded = true
      this.agent.destroy()
    }
    // The device would keep the session for a day.
    const logOut = async (headers: Headers) =>
      headers.cookie && this.post({ path: '/logout', body: {}, headers, timeoutMs: 1000 })
    Promise.resolve(this.session?.then(logOut)).then(end, end)
  }

  /** Connects first, so that a dead or untrusted device takes no turn from the others. */
  private async logIn(): Promise<Headers> {
    const socket = await this.connect()
    try {
      return await this.options.logins.attempt(() => this.sendCredential(socket))
    } catch (error) {
      if (!(error instanceof AnswerLimitError)) throw error
      throw new DeviceUnreachableError(`the login failed: ${error.message}; check the device's AAA servers`)
    } finally {
      socket.destroy()
    }
  }

  private async sendCredential(socket: TLSSocket): Promise<Headers> {
    if (this.isClosed) throw new Error('the session was closed')
    const { user: username, password } = this.login
    const timeoutMs = this.options.limits.loginMs
    if (this.hasCookies) {
      const post = { path: '/login', body: { username, password }, timeoutMs }
      const { status, cookies } = await this.post(socket.destroyed ? post : { ...post, socket })
      const cookie = cookies.map((line) => line.split(';')[0]!).find((pair) => pair.startsWith('Session='))
      if (status === 200 && cookie) return { cookie }
      // These statuses mean that the device has no such page, and has not checked the password.
      if (status >= 400 && status !== 404 && status !== 405) throw this.explainStatus(status)
      this.hasCookies = false
    }
    const headers = { authorization: `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}` }
    const body = buildRunCmds(['show version'], 'json')
    const { status } = await this.post({ path: '/command-api', body, headers, timeoutMs })
    if (status !== 200) throw this.explainStatus(status)
    return headers
  }

  private explainStatus(status: number): Error {
    if ([400, HTTP_UNAUTHORIZED, 403].includes(status)) return this.createRefusal()
    return new DeviceUnreachableError(
      `port ${this.options.port} answers with HTTP status ${status}; check that eAPI is enabled`,
    )
  }

  private createRefusal(): Error {
    return new LoginRefusedError(`eAPI rejects the user ${this.login.user} or the password`)
  }

  private async connect(connectMs = this.options.limits.silenceMs): Promise<TLSSocket> {
    const { address: host, port, identity } = this.options
    trustSystemCas()
    const socket = await connectTls(
      { host, port },
      { connectMs, secureContext: createSecureContext() },
    ).catch((error: unknown) => Promise.reject(toUnreachableError('eAPI', port, error)))
    try {
      if (this.hasEnded) throw new Error('the session was closed')
      const fingerprint = getPeerFingerprint(socket)
      if (!fingerprint) throw toUnreachableError('eAPI', port, {})
      identity.verify('certificate', fingerprint, socket.authorized)
      return socket.setNoDelay()
    } catch (error) {
      socket.destroy()
      throw error
    }
  }

  private async post(post: Post): Promise<Reply> {
    const { address: host, port, limits } = this.options
    const { path, body, headers = {}, socket, signal, timeoutMs } = post
    const connection = socket ? { createConnection: () => socket } : { agent: this.agent }
    const deviceLoss = new AbortController()
    let isConnected = false
    let mayRepeat = false
    const probe = () => {
      if (!isConnected) return
      this.connect(limits.silenceMs * (1 - PROBE_AFTER_SHARE)).then(
        (other) => other.destroy(),
        (error: unknown) => deviceLoss.abort(error),
      )
    }
    const probeTimer = setTimeout(probe, limits.silenceMs * PROBE_AFTER_SHARE)
    try {
      const response = await sendRequest(
        { host, port, ...connection },
        {
          path,
          headers,
          json: body,
          timeouts: { totalMs: timeoutMs },
          createTimeoutError: () => new AnswerLimitError(describeSlowAnswer(timeoutMs)),
          signal: signal ? AbortSignal.any([signal, deviceLoss.signal]) : deviceLoss.signal,
          onConnected: (isReused) => {
            isConnected = true
            // The device may close a kept connection just as it is used again.
            mayRepeat = isReused
          },
        },
      )
      mayRepeat = false
      const text = await readBodyText(response, limits.maxAnswerBytes)
      if (text === undefined) throw new AnswerLimitError(describeLargeAnswer(limits.maxAnswerBytes))
      return { status: response.statusCode ?? 0, text, cookies: response.headers['set-cookie'] ?? [] }
    } catch (error) {
      const isExplained = [AnswerLimitError, DeviceUnreachableError, LoginRefusedError].some(
        (kind) => error instanceof kind,
      )
      if (isExplained || signal?.aborted) throw error
      if (!mayRepeat) throw toUnreachableError('eAPI', port, error)
    } finally {
      clearTimeout(probeTimer)
    }
    return this.post(post)
  }
}
