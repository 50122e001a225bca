import { setTimeout as delay } from 'node:timers/promises'
import type { ClusterInfo } from '../../store/ingest/cluster-info.ts'
import type { DialOptions } from '../../store/ingest/dial.ts'
import {
  type IngestSession,
  LoginRequiredError,
  RenamePendingError,
  RequestRefusedError,
} from '../../store/ingest/session.ts'
import type { PersistentAgentState } from '../identity/agent-state.ts'
import { requestLogin } from './login-request.ts'
import type { StallWatch } from './stall-watch.ts'

const RETRY_MS = 250
/** A server creates the user for a login within this time of storing it, or of starting its Redis. */
const LOGIN_SYNC_MS = 3000

interface GreeterDeps {
  readonly state: PersistentAgentState
  readonly stallWatch: StallWatch
  readonly route: DialOptions
  readonly signal: AbortSignal
}

/** Opens a session: says hello, waits for a rename, and asks for a login if the master requires one. */
export class Greeter {
  private readonly deps: GreeterDeps
  /** True if the last hello was accepted, so that the master probably just has no user for the login yet. */
  private wasAccepted = false

  constructor(deps: GreeterDeps) {
    this.deps = deps
  }

  async sayHello(session: IngestSession): Promise<ClusterInfo> {
    // Waiting first keeps a whole fabric from asking for logins after Redis has restarted.
    const info = await this.repeatHello(session, this.wasAccepted ? LOGIN_SYNC_MS : 0)
    if (info) return info
    this.wasAccepted = false
    await this.obtainLogin(session)
    const granted = await this.repeatHello(session, LOGIN_SYNC_MS)
    if (!granted) throw new RequestRefusedError("the master refuses this agent's login")
    return granted
  }

  /** Returns undefined if the master still requires a login after this time. */
  private async repeatHello(session: IngestSession, patienceMs: number): Promise<ClusterInfo | undefined> {
    const { state, stallWatch } = this.deps
    const deadline = performance.now() + patienceMs
    for (;;) {
      try {
        const credentials = state.credentials()
        const hello = session.hello(Date.now(), credentials, state.formerNames)
        const info = await stallWatch.waitForReply(hello, session.ip)
        if (session.acceptsLogins) state.completeRotation(credentials)
        this.wasAccepted = true
        return info
      } catch (error) {
        if (!(error instanceof LoginRequiredError || error instanceof RenamePendingError)) throw error
        if (error instanceof LoginRequiredError && performance.now() >= deadline) return undefined
      }
      await this.pause()
    }
  }

  private async obtainLogin(session: IngestSession): Promise<void> {
    const { state, route, signal } = this.deps
    const credentials = state.secret.credentials()
    if (credentials.secret === undefined)
      throw new RequestRefusedError('the servers require a login, and this agent cannot store its secret')
    if (!session.secure)
      throw new RequestRefusedError(
        'the servers require a login, and this agent cannot reach the master over TLS',
      )
    const servers = [...new Set([session.ip, ...state.servers])]
    for (;;) {
      try {
        const hello = session.listHelloArguments(Date.now(), credentials, state.formerNames)
        await requestLogin({ servers, pins: state.certificates, route, hello, signal })
        return state.recordLogin()
      } catch (error) {
        if (!(error instanceof RenamePendingError)) throw error
      }
      // A server accepts two requests per second from one address.
      await this.pause(2 * RETRY_MS)
    }
  }

  /** Rejects when the agent stops. */
  private pause(ms = RETRY_MS): Promise<void> {
    return delay(ms, undefined, { signal: this.deps.signal })
  }
}
