import { spawn } from 'node:child_process'
import { join } from 'node:path'
import type { FastifyInstance } from 'fastify'
import type {
  AccountRequest,
  AccountResponse,
  LoginRequest,
  LoginResponse,
  LoginSessionResponse,
  SessionLookupResponse,
  SessionRequest,
} from '../../model/protocol/login.ts'
import { BUNDLE_DIR } from '../../platform/daemon/supervisor.ts'
import type { Paths } from '../../platform/paths.ts'
import type { SessionManager } from './sessions.ts'

/** A directory service may be slow; whoever logs in has given up by then. Milliseconds. */
const PAM_TIMEOUT_MS = 20_000
/** Each is a process for a few seconds; PAM lets a wrong password wait for two. */
const MAX_CONCURRENT_LOGINS = 4

/**
 * Adds the log-in with the accounts of this server: for the console, which runs without rights and asks on
 * its users' behalf. PAM's calls block, so that a helper process makes them.
 */
export function registerLoginRoutes(server: FastifyInstance, paths: Paths, sessions: SessionManager): void {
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
  server.post<{ Body: SessionRequest }>(
    '/v1/log-in/session',
    async (request): Promise<SessionLookupResponse> => {
      const session = String(request.body?.session)
      const user = sessions.findUser(session, Date.now())
      return user === undefined ? {} : { user, administers: sessions.isAdmin(session) }
    },
  )
  server.post<{ Body: SessionRequest }>('/v1/log-in/end', async (request) => {
    sessions.end(String(request.body?.session), Date.now())
    return {}
  })
}

/** Whether this account may administer this server now, as root and the group `netq` may. */
export async function isLocalAdministrator(account: string, paths: Paths): Promise<boolean> {
  const request: AccountRequest = { account }
  return (await runPamHelper<AccountResponse>(request, paths)).administers
}

/**
 * One question to the program netq-pam, on its standard input. Rejects with a sentence that has no password
 * in it.
 */
function runPamHelper<Result>(request: object, paths: Paths): Promise<Result> {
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
    // A helper that ends before it has read is told of by its exit.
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
