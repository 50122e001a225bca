import { spawn } from 'node:child_process'
import { join } from 'node:path'
import type { FastifyInstance } from 'fastify'
import type {
  AccountLookupRequest,
  AccountLookupResponse,
  LoginRequest,
  LoginResponse,
  LoginSessionResponse,
  SessionLookupResponse,
  SessionRequest,
} from '../../model/protocol/login.ts'
import { BUNDLE_DIR } from '../../platform/daemon/supervisor.ts'
import type { InstallPaths } from '../../platform/paths.ts'
import type { SessionManager } from './sessions.ts'

/** A directory service may be slow, but the user has given up by this time. */
const PAM_TIMEOUT_MS = 20_000
/** Each login runs a process for a few seconds; PAM delays a wrong password by two. */
const MAX_CONCURRENT_LOGINS = 4

/**
 * Adds the routes through which the unprivileged console authenticates users against this server's accounts.
 * PAM calls block, so a helper process makes them.
 */
export function registerLoginRoutes(
  server: FastifyInstance,
  paths: InstallPaths,
  sessions: SessionManager,
): void {
  let activeLogins = 0
  server.post<{ Body: LoginRequest }>('/v1/log-in', async (request): Promise<LoginSessionResponse> => {
    const { user, password } = request.body ?? {}
    if (typeof user !== 'string' || typeof password !== 'string' || user === '' || password === '')
      return { ok: false, why: 'the user name or password is missing' }
    if (activeLogins >= MAX_CONCURRENT_LOGINS)
      return { ok: false, why: 'too many concurrent logins: try again in a few seconds' }
    activeLogins += 1
    try {
      const result = await runPamHelper<LoginResponse>({ user, password } satisfies LoginRequest, paths)
      if (!result.ok) return result
      const session = sessions.create(user, Date.now())
      if (result.administers) sessions.grantAdmin(session)
      return { ...result, session }
    } finally {
      activeLogins -= 1
    }
  })
  server.post<{ Body: SessionRequest }>('/v1/log-in/session', async (request) => {
    const session = String(request.body?.session)
    const user = sessions.findUser(session, Date.now())
    const response: SessionLookupResponse =
      user === undefined ? {} : { user, administers: sessions.isAdmin(session) }
    return response
  })
  server.post<{ Body: SessionRequest }>('/v1/log-in/end', async (request) => {
    sessions.end(String(request.body?.session), Date.now())
    return {}
  })
}

/** Returns true if the account is currently root or in the `netq` group. */
export async function isLocalAdministrator(account: string, paths: InstallPaths): Promise<boolean> {
  const request: AccountLookupRequest = { account }
  return (await runPamHelper<AccountLookupResponse>(request, paths)).administers
}

/** Sends one request to netq-pam on its standard input. Error messages never contain the password. */
function runPamHelper<Result>(request: object, paths: InstallPaths): Promise<Result> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [join(BUNDLE_DIR, 'netq-pam.js')], {
      env: { ...process.env, NETQ_ROOT: paths.root },
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    const timer = setTimeout(() => child.kill('SIGKILL'), PAM_TIMEOUT_MS)
    let text = ''
    child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
      text += chunk
    })
    // If the helper exits before reading, its exit status reports the failure.
    child.stdin.on('error', () => {})
    child.stdin.end(JSON.stringify(request))
    child.on('error', () => {})
    child.on('close', (code) => {
      clearTimeout(timer)
      if (code === 0) resolve(JSON.parse(text) as Result)
      else reject(new Error('cannot verify the account: see the cts-auth log'))
    })
  })
}
