import type { IncomingMessage } from 'node:http'
import { fastify } from 'fastify'
import { onTestFinished } from 'vitest'
import { CallerResolver } from '../../src/access/auth/caller-resolver.ts'
import { registerLoginRoutes } from '../../src/access/auth/login.ts'
import { SessionMonitor } from '../../src/access/auth/session-monitor.ts'
import { SessionManager } from '../../src/access/auth/sessions.ts'
import { registerSsoLoginRoutes } from '../../src/access/auth/sso/login.ts'
import type { InstallPaths } from '../../src/base/platform/paths.ts'
import type { AuditEvent } from '../../src/protocol/access/audit-events.ts'
import { CLIENT_ADDRESS_HEADER } from '../../src/protocol/access/login.ts'
import type { UserRole } from '../../src/protocol/values/roles.ts'
import type { SsoSetting } from '../../src/settings/sso/schema.ts'

const BROWSER_ADDRESS = '192.0.2.7'

/** The login routes of one cts-auth, until the test ends. The test drives rechecks and reports. */
export function startLoginServer(
  paths: InstallPaths,
  fetchSetting = async (): Promise<SsoSetting | undefined> => undefined,
) {
  const events: AuditEvent[] = []
  const warnings: string[] = []
  const audit = { record: (event: AuditEvent) => void events.push(event) }
  const log = { debug() {}, info() {}, warning: (text: string) => void warnings.push(text), error() {} }
  const sessions = new SessionManager(
    () => 'key',
    async () => (await fetchSetting())?.revision,
  )
  const monitor = new SessionMonitor({ paths, sessions, audit, log })
  const callers = new CallerResolver({
    paths,
    sessions,
    log,
    peerOf: () => ({ uid: callers.serviceUid, pid: 1 }),
  })
  const resolveAddress = callers.resolveClientAddress.bind(callers)
  const server = fastify()
  const loginEvents: AuditEvent[] = []
  const loginAudit = { record: (event: AuditEvent) => void loginEvents.push(event) }
  registerLoginRoutes(server, { paths, sessions, monitor, resolveAddress, audit: loginAudit })
  registerSsoLoginRoutes(server, {
    ...{ sessions, resolveAddress, fetchSetting, audit: loginAudit },
    getClusterKey: () => 'key',
    listServers: () => ['192.0.2.1'],
  })
  onTestFinished(() => server.close())
  const post = async (url: string, body: object, address = BROWSER_ADDRESS) =>
    (await server.inject({ method: 'POST', url, body, headers: { [CLIENT_ADDRESS_HEADER]: address } })).json()
  let clock = 0
  return {
    server,
    sessions,
    monitor,
    events,
    loginEvents,
    warnings,
    post,
    logIn: (user: string, password: string, address?: string) =>
      post('/v1/log-in', { user, password }, address),
    answer: ({ prompt }: { prompt: { conversation: string } }, answer: string, address?: string) =>
      post('/v1/log-in', { conversation: prompt.conversation, answer }, address),
    lookUp: (session: string) => post('/v1/log-in/session', { session }),
    logOut: (session: string) => post('/v1/log-in/end', { session }),
    authorizeChange: (session: string, role: UserRole = 'administrator') =>
      callers.requireConsoleRole(
        { headers: { authorization: `Bearer ${session}` } } as IncomingMessage,
        'a change',
        role,
      ),
    buildReport: () => ({ ...monitor.exchangeReports([]), clock: ++clock }),
  }
}
