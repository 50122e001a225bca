import type { IncomingMessage } from 'node:http'
import type { FastifyInstance } from 'fastify'
import { serveRoute } from '../../../http/serve-route.ts'
import type { SsoFinishResponse, SsoStartResponse } from '../../../protocol/access/login.ts'
import { finishSsoRoute, loginMethodsRoute, startSsoRoute } from '../../../protocol/access/routes.ts'
import { type ConsoleLoginMethods, SSO_CALLBACK_PATH } from '../../../protocol/console/console-api.ts'
import type { RouteInput } from '../../../protocol/core/route.ts'
import type { SsoSetting } from '../../../settings/sso/schema.ts'
import type { AuditRecorder } from '../../audit/recorder.ts'
import type { SessionManager } from '../sessions.ts'
import { identifyUser } from './identity.ts'
import { createPendingLogin, deriveSealKey, sealLogin, unsealLogin } from './pending-login.ts'
import { buildLoginUrl, fetchClaims } from './provider.ts'
import { listRedirectUris } from './redirect-uris.ts'
import { SsoRefusal } from './refusal.ts'

/**
 * Steps of each kind that wait for the provider's API, per server. Any client can send starts, so they must
 * not take the slots of users who return from the provider.
 */
const MAX_CONCURRENT_STEPS = 16
/** Beyond this many, and on the other servers, a replay fails because the provider redeems a code once. */
const MAX_USED_STATES = 10_000
const MAX_LOGINS_PER_BROWSER = 10

export interface SsoLoginDeps {
  readonly sessions: SessionManager
  readonly audit: Pick<AuditRecorder, 'record'>
  fetchSetting(): Promise<SsoSetting | undefined>
  getClusterKey(): string
  listServers(): readonly string[]
  resolveAddress(request: IncomingMessage): string | undefined
}

/** Adds the routes through which the console logs users in at the identity provider. */
export function registerSsoLoginRoutes(server: FastifyInstance, deps: SsoLoginDeps): void {
  const logins = new SsoLoginHandler(deps)
  serveRoute(
    server,
    loginMethodsRoute,
    async (): Promise<ConsoleLoginMethods> => ({ sso: (await deps.fetchSetting()) !== undefined }),
  )
  serveRoute(server, startSsoRoute, ({ input, raw }) => logins.start(input, deps.resolveAddress(raw)))
  serveRoute(server, finishSsoRoute, ({ input, raw }) => logins.finish(input, deps.resolveAddress(raw)))
}

const LOGIN_EVENT = { source: 'console', action: 'console login' } as const

class SsoLoginHandler {
  private readonly deps: SsoLoginDeps
  /** Oldest first. */
  private readonly usedStates = new Set<string>()
  private readonly activeSteps = { start: 0, finish: 0 }

  constructor(deps: SsoLoginDeps) {
    this.deps = deps
  }

  start(
    { origin, returnTo }: RouteInput<typeof startSsoRoute>,
    address: string | undefined,
  ): Promise<SsoStartResponse> {
    return this.runStep('start', address, async (setting, key) => {
      const allowed = listRedirectUris(setting, this.deps.listServers())
      const redirectUri = allowed.find((uri) => uri === origin + SSO_CALLBACK_PATH)
      if (redirectUri === undefined) {
        const why = `single sign-on is not set up for this address. Open ${new URL(allowed[0]!).origin}, or have this address added to the setting's url`
        throw new SsoRefusal('sso-invalid', why)
      }
      const login = createPendingLogin(redirectUri, returnTo, Date.now())
      return { ok: true, url: await buildLoginUrl(setting, login), pending: sealLogin(login, key) }
    })
  }

  finish(
    { pending, query }: RouteInput<typeof finishSsoRoute>,
    address: string | undefined,
  ): Promise<SsoFinishResponse> {
    return this.runStep('finish', address, async (setting, key) => {
      const login = pending
        .split('.', MAX_LOGINS_PER_BROWSER)
        .map((sealed) => unsealLogin(sealed, key, Date.now()))
        .find((one) => one?.state === new URLSearchParams(query).get('state'))
      if (!login || !this.useState(login.state)) {
        const why = 'this login has expired, was already used, or did not start in this browser. Start again'
        throw new SsoRefusal('sso-invalid', why)
      }
      const { user, subject, role } = identifyUser(await fetchClaims(setting, login, query), setting)
      const { issuer, revision, lifetimeMs } = setting
      const session = this.deps.sessions.createForSso(user, Date.now() + lifetimeMs, {
        role,
        subject,
        revision,
      })
      const administers = role === 'administrator'
      const details = { administrator: administers, role, issuer, subject }
      this.deps.audit.record({ ...LOGIN_EVENT, user, address, arguments: details, result: 'succeeded' })
      return { ok: true, user, role, administers, session, returnTo: login.returnTo }
    })
  }

  /** Applies the limit on concurrent steps, and turns a refusal into a response and an audit entry. */
  private async runStep<const T>(
    kind: 'start' | 'finish',
    address: string | undefined,
    step: (setting: SsoSetting, sealKey: Buffer) => Promise<T>,
  ): Promise<T | { ok: false; why: string }> {
    const setting = await this.deps.fetchSetting()
    if (!setting) return { ok: false, why: 'single sign-on is not set up' }
    if (this.activeSteps[kind] >= MAX_CONCURRENT_STEPS)
      return { ok: false, why: 'too many concurrent logins: try again in a few seconds' }
    this.activeSteps[kind] += 1
    try {
      return await step(setting, deriveSealKey(this.deps.getClusterKey(), setting.revision))
    } catch (error) {
      if (!(error instanceof SsoRefusal)) throw error
      const { person = { user: '(unknown)' }, code, message } = error
      const reason = code === 'sso-provider' && { arguments: { reason: message } }
      this.deps.audit.record({ ...LOGIN_EVENT, ...reason, ...person, address, result: 'denied', code })
      return { ok: false, why: message }
    } finally {
      this.activeSteps[kind] -= 1
    }
  }

  /** Returns false if the state was used before. */
  private useState(state: string): boolean {
    if (this.usedStates.has(state)) return false
    const [oldest] = this.usedStates.add(state)
    if (this.usedStates.size > MAX_USED_STATES) this.usedStates.delete(oldest!)
    return true
  }
}
