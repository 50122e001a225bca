import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import { sendReply, toErrorReply } from '../http/reply.ts'
import { TokenBucket } from '../http/token-bucket.ts'
import { createProblem, PROBLEM_CONTENT_TYPE } from '../model/messages/problem.ts'
import type { ConsoleCompletion, ConsoleSession } from '../model/protocol/console.ts'
import { errorMessage, type Log } from '../platform/log.ts'
import { readBodyText } from '../platform/net/body.ts'
import type { Paths } from '../platform/paths.ts'
import { ensurePeriod } from '../text/format/punctuate.ts'
import { toSafeJson } from '../text/format/safe-json.ts'
import { VERSION } from '../version.ts'
import { answerFrom } from './api-proxy.ts'
import { askCtsAuth } from './auth-client.ts'
import { Commands } from './command-runner.ts'
import type { Accounts, Person } from './sessions.ts'
import type { Pages } from './static-files.ts'

/** Log-ins that an address may try at once, and then a second. */
const TRIES = { burst: 10, perSecond: 0.1 }
const LOG_IN_BYTES = 4096
/** Of a browser, which shows it to this server alone, and to no script. */
const COOKIE = '__Host-netq'
const COOKIE_RULES = 'Path=/; Secure; HttpOnly; SameSite=Strict'

/**
 * Of every answer. Scripts and styles are the server's own files, and nothing else is loaded. There is no
 * HSTS: a browser that has it lets nobody past a self-made certificate.
 */
const RULES = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
}

export interface ConsoleParts {
  readonly paths: Paths
  readonly accounts: Pick<Accounts, 'logIn' | 'personOf' | 'logOut'>
  readonly pages: Pages
  readonly log: Log
}

/**
 * The console: its pages, who is logged in, how the servers are, and below /api/ the REST API of netqd, for
 * which the session is the token. It can do nothing that netqd and cts-auth do not let everybody do; what an
 * administrator asks for cts-auth does by the session, which it has made.
 */
export function consoleListener(parts: ConsoleParts): RequestListener {
  const door = new Door(parts)
  return (call, response) => {
    for (const [name, value] of Object.entries(RULES)) response.setHeader(name, value)
    door.answer(call, response).catch((error: unknown) => {
      // A browser that has hung up is no trouble.
      if (response.destroyed) return
      if (!response.headersSent)
        return void sendReply(response, toErrorReply(error, parts.log)).catch(() => {})
      parts.log.warning(errorMessage(error))
      response.destroy()
    })
  }
}

/** So long an answer is good for everybody who looks, in milliseconds: one question serves them all. */
const SHARED_MS = 900

type Act = (call: IncomingMessage, response: ServerResponse, session: string | undefined) => Promise<void>

const NO_SESSION = [401, 'no-session', 'You are not logged in.'] as const

class Door {
  private readonly parts: ConsoleParts
  private readonly shared = new Map<string, { readonly at: number; readonly answer: Promise<object> }>()
  private readonly tries = new TokenBucket(TRIES.burst, TRIES.perSecond)
  private readonly commands = new Commands()

  constructor(parts: ConsoleParts) {
    this.parts = parts
  }

  async answer(call: IncomingMessage, response: ServerResponse): Promise<void> {
    const { paths, accounts, pages } = this.parts
    const session = sessionIn(call)
    const [path = '', query = ''] = (call.url ?? '').split('?')
    if (call.method !== 'GET' && call.method !== 'HEAD') {
      const act = this.acts[`${call.method} ${path}`]
      if (!act) return refuse(response, 405, 'only-get', 'This can only be looked at.')
      if (!isOwnPage(call)) return refuse(response, 403, 'other-page', 'That came from a page of others.')
      return act(call, response, session)
    }
    const isRest = path.startsWith('/api/')
    if (!isRest && !path.startsWith('/console/')) {
      const file = pages.of(path, call.headers)
      if (!file) return refuse(response, 404, 'no-page', 'There is no such page.')
      response.writeHead(file.status, file.headers).end(file.body)
      return
    }
    const person = session === undefined ? undefined : await accounts.personOf(session, addressOf(call))
    if (!person || session === undefined) return refuse(response, ...NO_SESSION)
    if (isRest) return answerFrom(paths, person.user, call, response)
    switch (path) {
      case '/console/session':
        return json(response, sessionOf(person, call))
      case '/console/completion': {
        const words = new URLSearchParams(query).getAll('word')
        const candidates = await this.commands.complete(words, { root: paths.root, session })
        return json(response, { candidates } satisfies ConsoleCompletion)
      }
      case '/console/cluster':
        return json(response, await this.seen('/v1/console'))
      case '/console/changes':
        return json(response, await this.seen('/v1/history'))
      default:
        return refuse(response, 404, 'no-page', 'There is no such page.')
    }
  }

  /** What is more than to look. */
  private readonly acts: Readonly<Record<string, Act>> = {
    'POST /console/session': (call, response) => this.logIn(call, response),
    'DELETE /console/session': (call, response, session) => this.logOut(call, response, session),
    'POST /console/command': async (call, response, session) => {
      const { accounts, paths } = this.parts
      const person = session !== undefined && (await accounts.personOf(session, addressOf(call)))
      if (!person) return refuse(response, ...NO_SESSION)
      const why = await this.commands.run({ root: paths.root, session }, person.user, call, response)
      if (why !== undefined) refuse(response, 400, 'no-command', why)
    },
  }

  /** What cts-auth says to everybody. Rejects with a sentence if it does not answer. */
  private seen(path: string): Promise<object> {
    const now = performance.now()
    const before = this.shared.get(path)
    if (before && now - before.at < SHARED_MS) return before.answer
    const answer = askCtsAuth<object>(this.parts.paths, path, { json: true })
    this.shared.set(path, { at: now, answer })
    return answer
  }

  private async logIn(call: IncomingMessage, response: ServerResponse): Promise<void> {
    const { accounts, log } = this.parts
    const from = addressOf(call)
    if (!this.tries.tryTake(from, performance.now())) {
      const wait = String(1 / TRIES.perSecond)
      response.setHeader('retry-after', wait)
      return refuse(response, 429, 'too-many', `There were too many log-ins from here: wait ${wait} s.`)
    }
    const { user, password } = accountIn(await readBodyText(call, LOG_IN_BYTES))
    const answer = await accounts.logIn(user, password)
    if (!answer.ok) {
      // Without the name: people type their passwords there.
      log.warning(`refused a log-in from ${from}: ${answer.why}`)
      return refuse(response, 403, 'wrong', ensurePeriod(answer.why))
    }
    log.info(`${user} logged in from ${from}`)
    response.setHeader('set-cookie', `${COOKIE}=${answer.session}; ${COOKIE_RULES}`)
    json(response, sessionOf(answer, call))
  }

  private async logOut(
    call: IncomingMessage,
    response: ServerResponse,
    session: string | undefined,
  ): Promise<void> {
    // The browser forgets it in any case.
    response.setHeader('set-cookie', `${COOKIE}=; Max-Age=0; ${COOKIE_RULES}`)
    if (session !== undefined) await this.parts.accounts.logOut(session, addressOf(call))
    json(response, {})
  }
}

const sessionOf = ({ user, administers }: Person, { socket }: IncomingMessage): ConsoleSession => ({
  ...{ user, administers, version: VERSION },
  server: socket.localAddress ?? '',
})

const addressOf = ({ socket }: IncomingMessage): string => socket.remoteAddress ?? ''

/** Whether a page of this server sent it: browsers say so of themselves, and no page can say otherwise. */
function isOwnPage({ headers }: IncomingMessage): boolean {
  return headers['sec-fetch-site'] === 'same-origin' || headers.origin === `https://${headers.host}`
}

function sessionIn({ headers }: IncomingMessage): string | undefined {
  const pairs = (headers.cookie ?? '').split('; ').map((pair) => pair.split('='))
  return pairs.find(([name]) => name === COOKIE)?.[1] || undefined
}

/** Empty where they are missing: cts-auth says so. */
function accountIn(text = ''): { user: string; password: string } {
  try {
    const { user, password } = JSON.parse(text) as Record<string, unknown>
    if (typeof user === 'string' && typeof password === 'string') return { user, password }
  } catch {
    // The parser's own message would quote the password.
  }
  return { user: '', password: '' }
}

function json(response: ServerResponse, value: object): void {
  response.writeHead(200, { 'content-type': 'application/json', 'cache-control': 'no-store' })
  response.end(`${toSafeJson(value)}\n`)
}

function refuse(response: ServerResponse, status: number, code: string, sentence: string): void {
  response.writeHead(status, { 'content-type': PROBLEM_CONTENT_TYPE, 'cache-control': 'no-store' })
  response.end(`${toSafeJson(createProblem(status, code, sentence))}\n`)
}
