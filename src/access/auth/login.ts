import type { IncomingMessage } from 'node:http'
import type { FastifyInstance } from 'fastify'
import { isLocalAccount } from '../../base/platform/accounts.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { serveRoute } from '../../http/serve-route.ts'
import { CLIENT_ADDRESS_HEADER, type LoginResponse } from '../../protocol/access/login.ts'
import { logInRoute, logOutRoute, lookUpSessionRoute } from '../../protocol/access/routes.ts'
import { isSsoUser } from '../../protocol/values/roles.ts'
import type { AuditRecorder } from '../audit/recorder.ts'
import { PamProcess } from './pam-helper.ts'
import { type LoginAttempt, PendingLogins } from './pending-logins.ts'
import type { SessionMonitor } from './session-monitor.ts'
import type { SessionManager } from './sessions.ts'

/** Each login runs a process for a few seconds; PAM delays a wrong password by two. */
const MAX_CONCURRENT_LOGINS = 4
/** A directory account's login that takes longer is waiting for its directory. */
const STALLED_AFTER_MS = 5000

export interface LoginRoutesDeps {
  readonly paths: InstallPaths
  readonly sessions: SessionManager
  readonly monitor: SessionMonitor
  readonly audit: Pick<AuditRecorder, 'record'>
  readonly resolveAddress: (request: IncomingMessage) => string | undefined
}

/** Adds the routes through which the unprivileged console authenticates this server's accounts. */
export function registerLoginRoutes(server: FastifyInstance, deps: LoginRoutesDeps): void {
  const { paths, sessions, monitor, resolveAddress, audit } = deps
  const event = { source: 'console', action: 'console login' } as const
  /** People type passwords into the name field, so only the name of an existing account is recorded. */
  const recordFailure = ({ user, address, isKnownAccount }: LoginAttempt, code: string) =>
    audit.record({ ...event, user: isKnownAccount ? user : '(unknown)', address, result: 'denied', code })
  const pending = new PendingLogins((attempt) => recordFailure(attempt, 'login-abandoned'))
  server.addHook('onClose', async () => pending.close())
  /** When each login began its current wait for PAM. */
  const activeLogins = new Map<LoginAttempt, number>()

  /** Stalled logins do not keep out a local account. Until one stalls, this reveals no account's kind. */
  function isAtLimit(user: string): boolean {
    const stalled = [...activeLogins].filter(
      ([other, since]) => performance.now() - since >= STALLED_AFTER_MS && !isLocalAccount(other.user),
    )
    const ignored = stalled.length > 0 && isLocalAccount(user) ? stalled.length : 0
    return activeLogins.size - ignored >= MAX_CONCURRENT_LOGINS
  }

  /** Waits for PAM's verdict or its next prompt. */
  async function advance(attempt: LoginAttempt): Promise<LoginResponse> {
    const { user, address, helper } = attempt
    activeLogins.set(attempt, performance.now())
    const step = await helper
      .receive()
      .catch((error: unknown) => {
        recordFailure(attempt, 'login-error')
        throw error
      })
      .finally(() => activeLogins.delete(attempt))
    const messages = step.messages.length > 0 ? { messages: step.messages } : {}
    if ('why' in step) {
      const code = step.lacksGroup ? 'login-no-role' : 'login-failed'
      recordFailure({ ...attempt, isKnownAccount: step.isKnownAccount }, code)
      return { ok: false, why: step.why, ...messages }
    }
    if ('prompt' in step) {
      const conversation = pending.add({ ...attempt, isKnownAccount: step.isKnownAccount })
      const prompt = { ...step.prompt, conversation }
      return { ok: false, why: 'the login needs an answer to another prompt', prompt, ...messages }
    }
    const session = monitor.open(user, address, step.baseline)
    const { role } = step
    const administers = role === 'administrator'
    sessions.grantRole(session, role)
    audit.record({
      ...event,
      user,
      address,
      arguments: { administrator: administers, role },
      result: 'succeeded',
    })
    return { ok: true, user, administers, role, session, ...messages }
  }

  serveRoute(server, logInRoute, async (request): Promise<LoginResponse> => {
    const { user, password, conversation, answer } = request.input
    const address = resolveAddress(request.raw)
    // Without an address, pam_access would apply its rules for local logins.
    if (address === undefined && CLIENT_ADDRESS_HEADER in request.headers)
      return { ok: false, why: "the client's address is not valid" }
    if (typeof conversation === 'string' && typeof answer === 'string') {
      const attempt = pending.take(conversation, address)
      if (!attempt) return { ok: false, why: 'the login has timed out: start again' }
      attempt.helper.send(answer)
      return advance(attempt)
    }
    if (typeof user !== 'string' || typeof password !== 'string' || user === '' || password === '')
      return { ok: false, why: 'the user name or password is missing' }
    // PAM modules such as RADIUS accept names that no Unix account could have.
    if (isSsoUser(user)) return { ok: false, why: 'this user logs in with single sign-on' }
    if (isAtLimit(user)) return { ok: false, why: 'too many concurrent logins: try again in a few seconds' }
    return advance({ user, address, helper: new PamProcess({ login: { user, password, address } }, paths) })
  })
  serveRoute(server, lookUpSessionRoute, (request) =>
    monitor.lookUp(request.input.session, resolveAddress(request.raw)),
  )
  serveRoute(server, logOutRoute, async (request) => {
    const session = request.input.session
    const user = sessions.findUser(session, Date.now())
    monitor.end(session)
    if (user !== undefined) {
      const address = resolveAddress(request.raw)
      const subject = sessions.verify(session)?.sso?.subject
      const person = { user, ...(subject !== undefined && { arguments: { subject } }) }
      audit.record({ ...person, source: 'console', address, action: 'console logout', result: 'succeeded' })
    }
    return {}
  })
}
