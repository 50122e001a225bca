import { type ChildProcessByStdio, spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'
import type {
  AccountCheck,
  AccountCheckResponse,
  AccountLookupResponse,
  AccountStatus,
  PamRequest,
} from '../../contracts/protocol/pam-helper.ts'
import type { UserRole } from '../../contracts/protocol/roles.ts'
import { BUNDLE_DIR } from '../../platform/daemon/supervisor.ts'
import type { InstallPaths } from '../../platform/paths.ts'

/** A directory service may be slow, but the user has given up by this time. */
const PAM_TIMEOUT_MS = 20_000
/** For all accounts of one round. Part of the minute within which a lock must take effect. */
const RECHECK_TIMEOUT_MS = 15_000

/** One run of netq-pam, which makes the blocking PAM and NSS calls. Errors never contain a password. */
export class PamProcess {
  private readonly child: ChildProcessByStdio<Writable, Readable, null>
  private readonly lines: AsyncIterator<string>

  constructor(request: PamRequest, paths: InstallPaths) {
    this.child = spawn(process.execPath, [join(BUNDLE_DIR, 'netq-pam.js')], {
      env: { ...process.env, NETQ_ROOT: paths.root },
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    // A failure shows as the end of the output.
    this.child.on('error', () => {})
    this.child.stdin.on('error', () => {})
    this.lines = createInterface({ input: this.child.stdout })[Symbol.asyncIterator]()
    this.send(request)
  }

  send(value: PamRequest | string): void {
    this.child.stdin.write(`${JSON.stringify(value)}\n`)
  }

  /** Returns the next response. Kills the process and rejects if there is none in time. */
  async receive<T>(timeoutMs = PAM_TIMEOUT_MS): Promise<T> {
    let timer: NodeJS.Timeout | undefined
    // The end of the output is not enough: a module's child process may keep the pipe open.
    const timeout = new Promise<{ value?: undefined }>((resolve) => {
      timer = setTimeout(resolve, timeoutMs, {})
    })
    try {
      const { value } = await Promise.race([this.lines.next(), timeout])
      return JSON.parse(value) as T
    } catch {
      this.kill()
      throw new Error('cannot verify the account: see the cts-auth log')
    } finally {
      clearTimeout(timer)
    }
  }

  /** Fails the open prompt, so that PAM logs and counts the attempt, and waits for the process to finish. */
  async abort(): Promise<void> {
    this.child.stdin.end()
    await this.receive().catch(() => {})
  }

  kill(): void {
    this.child.kill('SIGKILL')
  }
}

/** Returns the role that the account's groups currently give it. */
export async function fetchAccountRole(account: string, paths: InstallPaths): Promise<UserRole> {
  return (await new PamProcess({ account }, paths).receive<AccountLookupResponse>()).role
}

/** Returns the status of each account; `unknown` for those that were not checked in time. Never rejects. */
export async function checkAccounts(
  checks: readonly AccountCheck[],
  paths: InstallPaths,
  signal?: AbortSignal,
): Promise<AccountStatus[]> {
  const statuses = checks.map((): AccountStatus => 'unknown')
  if (checks.length === 0) return statuses
  const deadline = performance.now() + RECHECK_TIMEOUT_MS
  let helper: PamProcess | undefined
  const kill = () => helper?.kill()
  signal?.addEventListener('abort', kill)
  try {
    helper = new PamProcess({ recheck: checks }, paths)
    for (const _ of checks) {
      const timeoutMs = Math.max(1, deadline - performance.now())
      const { index, status } = await helper.receive<AccountCheckResponse>(timeoutMs)
      statuses[index] = status
    }
  } catch {
    // The helper has logged the reason, or was too slow.
  }
  signal?.removeEventListener('abort', kill)
  return statuses
}
