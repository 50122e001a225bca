import { hash } from 'node:crypto'
import type { AuditEvent } from '../../contracts/events/audit.ts'
import type { LoginEdit, LoginEditResult } from '../../contracts/protocol/agent-login.ts'
import { readIfRegularFile } from '../../platform/files.ts'
import type { InstallPaths } from '../../platform/paths.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { parseCertificatePins } from '../../store/ingest/cluster-info.ts'
import { formatServerAgent, readStoreAccess } from '../../store/settings/logins.ts'

const POLL_INTERVAL_MS = 1000

interface ServerAgentDeps {
  readonly paths: Pick<InstallPaths, 'agentSecret' | 'agentToken'>
  /** This server's address, and the fingerprint of its identity. */
  readonly self: string
  readonly fingerprint: string
  openStore(): Promise<StoreHandle>
  write(edit: LoginEdit): Promise<LoginEditResult>
  audit(event: AuditEvent): void
}

/**
 * A server runs an agent too, whose secret would give a former member a login. So each server records its
 * agent's credentials, and the master revokes those of a server that has left. Returns the next delay in ms.
 */
export async function tendServerAgents(deps: ServerAgentDeps): Promise<number> {
  // The control loop reports an outage of Redis.
  const observed = await observe(deps).catch(() => undefined)
  if (!observed) return POLL_INTERVAL_MS
  const { self: server, fingerprint, paths } = deps
  const { records, members, pins, isMaster, isLinked } = observed
  const audit = (action: string, args: Record<string, string>) =>
    deps.audit({ user: 'netq', source: 'system', result: 'succeeded', action, arguments: args })
  // A server that is joining waits until the store lists it, so that no master takes it for a former member.
  const hasLeft = (ip: string, theirs: string) => !members.includes(ip) || (pins.get(ip) ?? theirs) !== theirs
  const [secret, token = '-'] = [paths.agentSecret, paths.agentToken].map(hashFile)
  if (secret && (isMaster || isLinked) && !hasLeft(server, fingerprint)) {
    const agent = { server, secret, token }
    if (records[fingerprint] !== formatServerAgent(agent)) {
      const { readmitted = [] } = await deps.write({ do: 'record-server', fingerprint, ...agent })
      if (readmitted.length > 0)
        audit('agent readmission', { member: server, hostnames: readmitted.join(' ') })
    }
  }
  for (const [theirs, record] of isMaster ? Object.entries(records) : []) {
    const formerMember = record.split(' ')[0]!
    if (theirs === fingerprint || !hasLeft(formerMember, theirs)) continue
    const { revoked = [] } = await deps.write({ do: 'revoke-server', fingerprint: theirs })
    audit('agent revocation', { formerMember, hostnames: revoked.join(' ') })
  }
  return POLL_INTERVAL_MS
}

function hashFile(path: string): string | undefined {
  const text = readIfRegularFile(path)?.trim()
  return text ? hash('sha1', text) : undefined
}

async function observe({ openStore, self }: ServerAgentDeps) {
  const store = await openStore()
  if ((await readStoreAccess(store)) !== 'enrolled') return undefined
  const { redis, keys } = store
  // The records are read first: the list that follows is at least as new.
  const [records, [servers, certificates], [role, , , link]] = await Promise.all([
    redis.hgetall(keys.serverAgents),
    redis.hmget(keys.cluster, 'servers', 'certificates'),
    redis.role(),
  ])
  const members = servers ? servers.split(' ') : [self]
  const pins = parseCertificatePins(certificates ?? '')
  return { records, members, pins, isMaster: role === 'master', isLinked: link === 'connected' }
}
