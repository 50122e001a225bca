import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { ChildChannel } from '../../base/platform/channel/child-channel.ts'
import { BUNDLE_DIR } from '../../base/platform/daemon/supervisor.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import type {
  AccountCheck,
  AccountCheckResponse,
  AccountLookupResponse,
  AccountStatus,
  PamLoginStep,
  PamRequest,
} from '../../protocol/access/pam-helper.ts'
import type { UserRole } from '../../protocol/values/roles.ts'

/** A directory service may be slow, but the user has given up by this time. */
const PAM_TIMEOUT_MS = 20_000
/** For all accounts of one round. Part of the minute within which a lock must take effect. */
const RECHECK_TIMEOUT_MS = 15_000

/** One run of netq-pam, which makes the blocking PAM and NSS calls. Errors never contain a password. */
export class PamProcess<Response = PamLoginStep> {
  private readonly channel: ChildChannel<PamRequest | string, Response>

  constructor(request: PamRequest, paths: InstallPaths) {
    const child = spawn(process.execPath, [join(BUNDLE_DIR, 'netq-pam.js')], {
      env: { ...process.env, NETQ_ROOT: paths.root },
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    this.channel = new ChildChannel(child)
    this.channel.send(request)
  }

  /** Answers the open prompt. */
  send(answer: string): void {
    this.channel.send(answer)
  }

  /** Returns the next response. Kills the process and rejects if there is none in time. */
  async receive(timeoutMs = PAM_TIMEOUT_MS): Promise<Response> {
    try {
      return await this.channel.receive(timeoutMs)
    } catch {
      throw new Error('cannot verify the account: see the cts-auth log')
    }
  }

  /** Fails the open prompt, so that PAM logs and counts the attempt, and waits for the process to finish. */
  async abort(): Promise<void> {
    this.channel.endInput()
    await this.receive().catch(() => {})
  }

  kill(): void {
    void this.channel.close()
  }
}

/** Each holds a process while the directory hangs, so the requests of one account share it. */
const roleLookups = new Map<string, Promise<AccountLookupResponse>>()

/** Returns the role that the account's groups currently give it, if any. */
export async function fetchAccountRole(account: string, paths: InstallPaths): Promise<UserRole | undefined> {
  const key = JSON.stringify([account, paths.root])
  const lookup =
    roleLookups.get(key) ??
    new PamProcess<AccountLookupResponse>({ account }, paths).receive().finally(() => roleLookups.delete(key))
  roleLookups.set(key, lookup)
  return (await lookup).role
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
  let helper: PamProcess<AccountCheckResponse> | undefined
  const kill = () => helper?.kill()
  signal?.addEventListener('abort', kill)
  try {
    helper = new PamProcess({ recheck: checks }, paths)
    for (const _ of checks) {
      const timeoutMs = Math.max(1, deadline - performance.now())
      const { index, status } = await helper.receive(timeoutMs)
      statuses[index] = status
    }
  } catch {
    // The helper has logged the reason, or was too slow.
  }
  signal?.removeEventListener('abort', kill)
  return statuses
}
