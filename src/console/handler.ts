import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import { errorMessage, type Logger } from '../base/platform/log.ts'
import { readBodyText } from '../base/platform/net/body.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { toSafeJson } from '../base/text/format/json.ts'
import { ensurePeriod } from '../base/text/format/plurals-and-periods.ts'
import { normalizeIp } from '../base/text/net/ip.ts'
import { parseJsonObject } from '../base/text/parse/json.ts'
import { VERSION } from '../base/version.ts'
import { ClientRateLimit } from '../http/client-rate-limit.ts'
import { getRemoteAddress } from '../http/connection-limiter.ts'
import { requireShallowJson } from '../http/json-depth.ts'
import { sendReply, toErrorReply } from '../http/reply.ts'
import { isUnexpectedError, reportUnexpectedError } from '../http/unexpected-error.ts'
import {
  type ConsoleAccount,
  type SessionLookupResponse,
  SSO_LOGIN_TIMEOUT_MS,
} from '../protocol/access/login.ts'
import { DOWNLOAD_PATH } from '../protocol/access/node-setup.ts'
import { type logInRoute, loginMethodsRoute } from '../protocol/access/routes.ts'
import { consoleOverviewRoute, failoverHistoryRoute } from '../protocol/cluster/routes.ts'
import {
  type ConsoleCompletion,
  type ConsoleSession,
  type LoginDialog,
  SESSION_END_MESSAGES,
  type SsoSession,
} from '../protocol/console/console-api.ts'
import { LOGOUT_COOKIE } from '../protocol/console/logout.ts'
import {
  CONSOLE_API_PREFIX,
  consoleActionRoute,
  consoleClusterRoute,
  consoleCommandRoute,
  consoleCompletionRoute,
  consoleConfigurationRoute,
  consoleLoginMethodsRoute,
  consoleMasterChangesRoute,
  consoleSchemaRoute,
  consoleSessionRoute,
  consoleSsoFinishRoute,
  consoleSsoStartRoute,
} from '../protocol/console/routes.ts'
import type { AdminRoute, RouteBody } from '../protocol/core/route.ts'
import { createProblem, PROBLEM_CONTENT_TYPE } from '../protocol/messages/problem.ts'
import { REST_ROOT } from '../protocol/query/routes.ts'
import { applyConfigurationRoute, exportConfigurationRoute } from '../settings/framework/routes.ts'
import { proxyToNetqd } from './api-proxy.ts'
import { callCtsAuth, relayToCtsAuth } from './auth-client.ts'
import { ConsoleCommandRunner, type ConsoleRequestKind } from './command-runner.ts'
import { DownloadHandler } from './downloads.ts'
import { isManualPath, serveManual } from './manual.ts'
import type { ConsoleSessionCache } from './sessions.ts'
import type { StaticFiles } from './static-files.ts'
import { abortWhenSessionEnds } from './stream-guard.ts'

/** Rate limit on login attempts and answers to prompts, per client address. */
const LOGIN_RATE = { burst: 10, perSecond: 0.1 }
const MAX_LOGIN_BYTES = 4096
/** For each step of single sign-on, so that starts use up neither completions nor password logins. */
const SSO_RATE = { burst: 60, perSecond: 1 }
/** Some providers have codes of several kilobytes. */
const MAX_SSO_BYTES = 16_384
/** Browsers drop a cookie of more than 4 kB. */
const MAX_SSO_COOKIE_CHARS = 3900
const MAX_OBJECT_BYTES = 200_000
/** The `__Host-` prefix restricts the cookie to this server, and HttpOnly hides it from scripts. */
const SESSION_COOKIE = '__Host-netq'
/** Binds a login at the identity provider to the browser that started it. */
const SSO_COOKIE = '__Host-netq-sso'
const COOKIE_ATTRIBUTES = 'Path=/; Secure; HttpOnly; SameSite=Strict'

/**
 * Sent with every response. Only same-origin scripts and styles may load. HSTS is omitted, because it would
 * prevent users from accepting a self-signed certificate.
 */
const SECURITY_HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
}

export interface ConsoleHandlerDeps {
  /** This server's announced address, if it is configured. */
  readonly address?: string | undefined
  /** A line of text above every page, with which the recorded demo marks its data. */
  readonly notice?: string | undefined
  readonly paths: InstallPaths
  readonly sessions: Pick<ConsoleSessionCache, 'logIn' | 'startSso' | 'finishSso' | 'fetchAccount' | 'logOut'>
  readonly staticFiles: StaticFiles
  /** The built manual, which may be absent. */
  readonly manualDirectory: string
  readonly log: Logger
}

/**
 * Creates the console's HTTP handler: static files, sessions, cluster status, commands, and netqd's REST API
 * under /api/, authenticated by the session. The console has no privileges of its own; cts-auth authorizes
 * each administrative action by the session that it issued.
 */
export function createConsoleListener(deps: ConsoleHandlerDeps): RequestListener {
  const handler = new ConsoleHandler(deps)
  return (request, response) => {
    for (const [name, value] of Object.entries(SECURITY_HEADERS)) response.setHeader(name, value)
    handler.handle(request, response).catch((error: unknown) => {
      if (!response.headersSent && !response.destroyed)
        return void sendReply(response, toErrorReply(error, deps.log)).catch(() => {})
      if (isUnexpectedError(error)) reportUnexpectedError(error, deps.log)
      // A client disconnect is not an error.
      else if (!response.destroyed) deps.log.warning(errorMessage(error))
      response.destroy()
    })
  }
}

/** Status responses are cached this long, so that one cts-auth request serves all polling browsers. */
const STATUS_CACHE_TTL_MS = 900

type RouteHandler = (request: IncomingMessage, response: ServerResponse) => Promise<void>

class ConsoleHandler {
  private readonly deps: ConsoleHandlerDeps
  private readonly statusCache = new Map<string, { fetchedAt: number; result: Promise<object> }>()
  private readonly loginRate = new ClientRateLimit(LOGIN_RATE.burst, LOGIN_RATE.perSecond)
  private readonly ssoStartRate = new ClientRateLimit(SSO_RATE.burst, SSO_RATE.perSecond)
  private readonly ssoFinishRate = new ClientRateLimit(SSO_RATE.burst, SSO_RATE.perSecond)
  private readonly commands = new ConsoleCommandRunner()
  private readonly downloads: DownloadHandler

  constructor(deps: ConsoleHandlerDeps) {
    this.deps = deps
    this.downloads = new DownloadHandler(deps.paths)
  }

  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { paths, staticFiles, manualDirectory } = this.deps
    const [path = '', query = ''] = (request.url ?? '').split('?')
    if (path.startsWith(DOWNLOAD_PATH))
      return this.downloads.respond(path.slice(DOWNLOAD_PATH.length), request, response)
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      const route = this.mutatingRoutes[`${request.method} ${path}`]
      if (!route) return sendError(response, 405, 'only-get', 'This resource is read-only.')
      if (!isSameOrigin(request))
        return sendError(response, 403, 'other-page', 'Cross-origin requests are not allowed.')
      return route(request, response)
    }
    if (isManualPath(path)) return serveManual(manualDirectory, path, request, response)
    const isRest = path.startsWith(REST_ROOT)
    if (!isRest && !path.startsWith(CONSOLE_API_PREFIX)) {
      const file = staticFiles.respondTo(path, request.headers)
      if (!file) return sendError(response, 404, 'no-page', 'Page not found.')
      response.writeHead(file.status, file.headers).end(file.body)
      return
    }
    if (path === consoleLoginMethodsRoute.path)
      return sendJson(response, await this.fetchStatus(loginMethodsRoute))
    const login = await this.requireSession(request, response)
    if (!login) return
    const { session, account } = login
    if (isRest) return proxyToNetqd(paths, account, request, response)
    switch (path) {
      case consoleSessionRoute.path:
        return sendJson(response, toSessionInfo(account, request, this.deps))
      case consoleCompletionRoute.path: {
        const words = new URLSearchParams(query).getAll('word')
        const candidates = await this.commands.complete(words, {
          root: paths.root,
          session,
          address: getClientAddress(request),
        })
        return sendJson(response, { candidates } satisfies ConsoleCompletion)
      }
      case consoleConfigurationRoute.path:
      case consoleSchemaRoute.path: {
        const caller = { session, address: getClientAddress(request) }
        return sendReply(
          response,
          await relayToCtsAuth(
            paths,
            exportConfigurationRoute,
            { schema: path !== consoleConfigurationRoute.path },
            caller,
          ),
        )
      }
      case consoleClusterRoute.path:
        return sendJson(response, await this.fetchStatus(consoleOverviewRoute))
      case consoleMasterChangesRoute.path:
        return sendJson(response, await this.fetchStatus(failoverHistoryRoute))
      default:
        return sendError(response, 404, 'no-page', 'Page not found.')
    }
  }

  private readonly mutatingRoutes: Readonly<Record<string, RouteHandler>> = {
    [`POST ${consoleSessionRoute.path}`]: (request, response) => this.logIn(request, response),
    [`DELETE ${consoleSessionRoute.path}`]: (request, response) => this.logOut(request, response),
    [`POST ${consoleSsoStartRoute.path}`]: (request, response) => this.startSso(request, response),
    [`POST ${consoleSsoFinishRoute.path}`]: (request, response) => this.finishSso(request, response),
    [`POST ${consoleCommandRoute.path}`]: (...args) => this.runCommand('command', ...args),
    [`POST ${consoleActionRoute.path}`]: (...args) => this.runCommand('action', ...args),
    [`POST ${consoleConfigurationRoute.path}`]: (request, response) => this.configure(request, response),
  }

  private async configure(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const login = await this.requireSession(request, response)
    if (!login) return
    const body = await readJsonBody(request, MAX_OBJECT_BYTES)
    const caller = { session: login.session, address: getClientAddress(request) }
    return sendReply(response, await relayToCtsAuth(this.deps.paths, applyConfigurationRoute, body, caller))
  }

  private async runCommand(kind: ConsoleRequestKind, request: IncomingMessage, response: ServerResponse) {
    const { paths } = this.deps
    const login = await this.requireSession(request, response)
    if (!login) return
    const { session, account } = login
    const caller = {
      root: paths.root,
      session,
      address: getClientAddress(request),
      administers: account.administers,
    }
    const rejection = await this.commands.run(kind, caller, account.user, request, response)
    if (rejection !== undefined) sendError(response, 400, 'no-command', rejection)
  }

  /** Sends an error and returns undefined without a valid session. Otherwise ties the response to it. */
  private async requireSession(request: IncomingMessage, response: ServerResponse) {
    const isLoggedOut = await this.finishPendingLogout(request, response)
    const session = isLoggedOut ? '' : (getCookie(request, SESSION_COOKIE) ?? '')
    const address = getClientAddress(request)
    const lookUp = () => this.deps.sessions.fetchAccount(session, address)
    const account: SessionLookupResponse = session === '' ? {} : await lookUp()
    if (account.user !== undefined) {
      abortWhenSessionEnds(response, async () => (await lookUp()).user !== undefined)
      return { session, account }
    }
    const { ended } = account
    if (ended === undefined) sendError(response, 401, 'no-session', 'You are not logged in.')
    else sendError(response, 401, 'no-session', SESSION_END_MESSAGES[ended], { ended })
    return undefined
  }

  /** Fetches a public status document from cts-auth, through the cache. */
  private fetchStatus(route: AdminRoute): Promise<object> {
    const now = performance.now()
    const cached = this.statusCache.get(route.path)
    if (cached && now - cached.fetchedAt < STATUS_CACHE_TTL_MS) return cached.result
    const result = callCtsAuth<object>(this.deps.paths, route, { json: true })
    this.statusCache.set(route.path, { fetchedAt: now, result })
    return result
  }

  private async logIn(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { sessions, log } = this.deps
    const address = getClientAddress(request)
    if (!this.loginRate.tryTake(address, performance.now())) return sendRateLimited(response, LOGIN_RATE)
    await this.finishPendingLogout(request, response)
    const result = await sessions.logIn(parseLogin(await readBodyText(request, MAX_LOGIN_BYTES)), address)
    const dialog: LoginDialog | undefined = result.messages && { messages: result.messages }
    if (!result.ok) {
      const { prompt } = result
      // Not a 2xx status, which a client that knows only passwords would take for a login.
      if (prompt)
        return sendError(response, 403, 'login-prompt', ensurePeriod(result.why), { ...dialog, prompt })
      // The username is not logged, because users sometimes type their password into that field.
      log.warning(`login failed from ${address}: ${result.why}`)
      return sendError(response, 403, 'wrong', ensurePeriod(result.why), dialog)
    }
    log.info(`${result.user} logged in from ${address}`)
    response.appendHeader('set-cookie', `${SESSION_COOKIE}=${result.session}; ${COOKIE_ATTRIBUTES}`)
    sendJson(response, { ...toSessionInfo(result, request, this.deps), ...dialog })
  }

  private async startSso(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const address = getClientAddress(request)
    if (!this.ssoStartRate.tryTake(address, performance.now())) return sendRateLimited(response, SSO_RATE)
    const { origin, returnTo } = await readJsonBody(request, MAX_SSO_BYTES)
    const result = await this.deps.sessions.startSso({ origin, returnTo }, address)
    if (!result.ok) return this.refuseSso(response, address, result.why)
    const maxAge = `Max-Age=${SSO_LOGIN_TIMEOUT_MS / 1000}`
    // Other tabs may be waiting for their own logins. One that is cut off is no longer valid.
    const logins = [result.pending, getCookie(request, SSO_COOKIE)].filter(Boolean).join('.')
    response.setHeader(
      'set-cookie',
      `${SSO_COOKIE}=${logins.slice(0, MAX_SSO_COOKIE_CHARS)}; ${maxAge}; ${COOKIE_ATTRIBUTES}`,
    )
    sendJson(response, { url: result.url })
  }

  private async finishSso(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const address = getClientAddress(request)
    if (!this.ssoFinishRate.tryTake(address, performance.now())) return sendRateLimited(response, SSO_RATE)
    const { query } = await readJsonBody(request, MAX_SSO_BYTES)
    await this.finishPendingLogout(request, response)
    const pending = getCookie(request, SSO_COOKIE)
    const result = await this.deps.sessions.finishSso({ pending, query }, address)
    // The cookie stays after a failure: it may belong to a later login in another tab.
    if (!result.ok) return this.refuseSso(response, address, result.why)
    this.deps.log.info(`${result.user} logged in from ${address}`)
    response.appendHeader('set-cookie', [
      `${SESSION_COOKIE}=${result.session}; ${COOKIE_ATTRIBUTES}`,
      `${SSO_COOKIE}=; Max-Age=0; ${COOKIE_ATTRIBUTES}`,
    ])
    const session = toSessionInfo(result, request, this.deps)
    sendJson(response, { ...session, returnTo: result.returnTo } satisfies SsoSession)
  }

  private refuseSso(response: ServerResponse, address: string, why: string): void {
    this.deps.log.warning(`single sign-on failed from ${address}: ${why}`)
    sendError(response, 403, 'sso-failed', `Single sign-on failed: ${ensurePeriod(why)}`)
  }

  private async logOut(request: IncomingMessage, response: ServerResponse): Promise<void> {
    await this.endSession(request, response)
    sendJson(response, {})
  }

  /** Ends the session if its user has logged out in the browser. Returns true in that case. */
  private async finishPendingLogout(request: IncomingMessage, response: ServerResponse): Promise<boolean> {
    if (getCookie(request, LOGOUT_COOKIE) === undefined) return false
    await this.endSession(request, response)
    return true
  }

  /** After a failure the cookies stay, so that the browser can repeat the logout if this process restarts. */
  private async endSession(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const session = getCookie(request, SESSION_COOKIE)
    if (session !== undefined) await this.deps.sessions.logOut(session, getClientAddress(request))
    for (const name of [SESSION_COOKIE, LOGOUT_COOKIE])
      response.appendHeader('set-cookie', `${name}=; Max-Age=0; ${COOKIE_ATTRIBUTES}`)
  }
}

function toSessionInfo(
  { user, administers, role = administers ? 'administrator' : 'reader' }: ConsoleAccount,
  { socket }: IncomingMessage,
  { address, notice }: ConsoleHandlerDeps,
): ConsoleSession {
  return {
    user,
    administers,
    role,
    version: VERSION,
    server: address ?? normalizeIp(socket.localAddress ?? ''),
    ...(notice && { notice }),
  }
}

const getClientAddress = ({ socket }: IncomingMessage): string => getRemoteAddress(socket)

/** CSRF check. Browsers set these headers themselves, and pages cannot forge them. */
function isSameOrigin({ headers }: IncomingMessage): boolean {
  return headers['sec-fetch-site'] === 'same-origin' || headers.origin === `https://${headers.host}`
}

function getCookie({ headers }: IncomingMessage, cookie: string): string | undefined {
  const pairs = (headers.cookie ?? '').split('; ').map((pair) => pair.split('='))
  return pairs.find(([name]) => name === cookie)?.[1] || undefined
}

/** Returns empty credentials if the body is invalid; cts-auth then rejects the login. */
function parseLogin(text = ''): RouteBody<typeof logInRoute> {
  try {
    const { user, password, conversation, answer } = JSON.parse(text) as Record<string, unknown>
    if (typeof conversation === 'string' && typeof answer === 'string') return { conversation, answer }
    if (typeof user === 'string' && typeof password === 'string') return { user, password }
  } catch {
    // Discard the parser's error message, which could quote the password.
  }
  return { user: '', password: '' }
}

const readJsonBody = async (request: IncomingMessage, maxBytes: number) =>
  requireShallowJson(parseJsonObject((await readBodyText(request, maxBytes)) ?? '') ?? {})

function sendRateLimited(response: ServerResponse, { perSecond }: typeof LOGIN_RATE): void {
  const retryAfterS = String(1 / perSecond)
  response.setHeader('retry-after', retryAfterS)
  sendError(
    response,
    429,
    'too-many',
    `Too many login attempts from this address. Try again in ${retryAfterS} s.`,
  )
}

function sendJson(response: ServerResponse, value: object): void {
  response.writeHead(200, { 'content-type': 'application/json', 'cache-control': 'no-store' })
  response.end(`${toSafeJson(value)}\n`)
}

function sendError(
  response: ServerResponse,
  status: number,
  code: string,
  sentence: string,
  facts?: object,
): void {
  response.writeHead(status, { 'content-type': PROBLEM_CONTENT_TYPE, 'cache-control': 'no-store' })
  response.end(`${toSafeJson(createProblem(status, code, sentence, facts))}\n`)
}
