import { hash } from 'node:crypto'
import { readIfRegularFile } from '../../base/platform/files.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { parseJsonObject } from '../../base/text/parse/json.ts'
import type { LoginEdit, LoginEditResult } from '../../protocol/access/agent-login.ts'
import { REVOKED_OWNER } from '../../protocol/access/agent-login.ts'
import type { AuditEvent } from '../../protocol/access/audit-events.ts'
import { parseNodeHostname } from '../../protocol/access/read-access.ts'
import { formatServerHost, parseServerHosts, type ServerHost } from '../../protocol/cluster/server-host.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'

export interface OwnAgentDeps {
  readonly paths: Pick<InstallPaths, 'agentSecret' | 'agentToken' | 'agentStatus' | 'nodeIdentity'>
  /** This server's address, and the fingerprint of its identity. */
  readonly self: string
  readonly fingerprint: string
  write(edit: LoginEdit): Promise<LoginEditResult>
  audit(event: AuditEvent): void
}

/** The members, as the store lists them. */
export interface Membership {
  readonly members: readonly string[]
  hasLeft(server: string, fingerprint: string): boolean
}

/**
 * Gives this member's agent its hostname, whatever the enrollment mode: a member can write the whole store
 * anyway. It takes only a name that is free, or that a former member's agent has. The record makes this
 * happen once, so an operator can still revoke or decommission the host.
 */
export async function enrollOwnAgent(
  deps: OwnAgentDeps,
  { redis, keys }: StoreHandle,
  { members, hasLeft }: Membership,
): Promise<void> {
  const own = describeOwnAgent(deps, members)
  if (!own) return
  const { host, secret } = own
  const record = await redis.hget(keys.serverHosts, host)
  if (record === formatServerHost(own)) return
  const [owner, isKnown, hasDeparted] = await Promise.all([
    redis.hget(keys.owners, host),
    redis.sismember(keys.hosts, host),
    redis.hexists(keys.departed, host),
  ])
  const [previous] = parseServerHosts(record === null ? {} : { [host]: record })
  const isInherited =
    owner === REVOKED_OWNER
      ? hasDeparted === 1
      : previous?.secret === owner && hasLeft(previous.server, previous.fingerprint)
  const isFree = owner === null && isKnown === 0
  if (!isFree && !isInherited && owner !== secret) return
  const { isEnrolled } = await deps.write({ do: 'enroll-server', ...own, owner: owner ?? '' })
  if (!isEnrolled) return
  const details = { member: own.server, hostnames: host }
  deps.audit({
    user: 'netq',
    source: 'system',
    result: 'succeeded',
    action: 'agent enrollment',
    arguments: details,
  })
}

/** Returns undefined if this machine has no agent, or one that reports elsewhere. */
function describeOwnAgent(
  { paths, self, fingerprint }: OwnAgentDeps,
  members: readonly string[],
): ServerHost | undefined {
  const servers = parseJsonObject(readIfRegularFile(paths.agentStatus))?.servers
  if (!Array.isArray(servers) || !members.some((member) => servers.includes(member))) return undefined
  const host = parseNodeHostname(readIfRegularFile(paths.nodeIdentity)?.split('\n')[0] ?? '')
  const secret = hashFile(paths.agentSecret)
  return host && secret ? { host, server: self, fingerprint, secret } : undefined
}

/** Returns the SHA-1 by which the store knows the secret or the token in a file. */
export function hashFile(path: string): string | undefined {
  const text = readIfRegularFile(path)?.trim()
  return text ? hash('sha1', text) : undefined
}
