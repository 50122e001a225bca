import type { StoreHandle } from '../../store/client/local-connection.ts'
import { parseCertificatePins } from '../../store/ingest/cluster-info.ts'
import { formatServerAgent } from '../../store/settings/logins.ts'
import { enrollOwnAgent, hashFile, type OwnAgentDeps } from './own-agent.ts'
import type { ReplacedServerSilencer } from './replaced-server.ts'

const RETRY_INTERVAL_MS = 1000

interface ServerAgentDeps extends OwnAgentDeps {
  readonly silencer: ReplacedServerSilencer
  hasMaster(): boolean
  openStore(): Promise<StoreHandle>
}

type Observation = Awaited<ReturnType<typeof observe>>

/** Lets the agents that run on the servers join and leave with them. Returns the next delay in ms. */
export async function tendServerAgents(deps: ServerAgentDeps): Promise<number> {
  // The control loop reports an outage of Redis.
  const observed = await observe(deps).catch(() => undefined)
  if (!observed) return RETRY_INTERVAL_MS
  const { store, members, isListed, isMaster } = observed
  await tendLogins(deps, observed)
  if (isListed && members.length > 1 && deps.hasMaster()) await enrollOwnAgent(deps, store, observed)
  await deps.silencer.update(store, observed, isMaster)
  return deps.silencer.getDelayMs()
}

/**
 * The secret of a server's agent would give a former member a login. So each server records its agent's
 * credentials, and the master revokes those of a server that has left.
 */
async function tendLogins(deps: ServerAgentDeps, observed: Observation): Promise<void> {
  const { self: server, fingerprint, paths } = deps
  const { records, hasLeft, isListed, isMaster } = observed
  const audit = (action: string, args: Record<string, string>) =>
    deps.audit({ user: 'netq', source: 'system', result: 'succeeded', action, arguments: args })
  const secret = hashFile(paths.agentSecret)
  const token = hashFile(paths.agentToken) ?? '-'
  if (secret && isListed) {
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
}

async function observe({ openStore, self, fingerprint }: ServerAgentDeps) {
  const store = await openStore()
  const { redis, keys } = store
  // The records are read first: the list that follows is at least as new.
  const [records, [servers, certificates], [role, , , link]] = await Promise.all([
    redis.hgetall(keys.serverAgents),
    redis.hmget(keys.cluster, 'servers', 'certificates'),
    redis.role(),
  ])
  const members = servers ? servers.split(' ') : [self]
  const pins = parseCertificatePins(certificates ?? '')
  const hasLeft = (ip: string, theirs: string) => !members.includes(ip) || (pins.get(ip) ?? theirs) !== theirs
  const isMaster = role === 'master'
  // A server that is joining waits until the store lists it, so that no master takes it for a former member.
  const isListed = (isMaster || link === 'connected') && !hasLeft(self, fingerprint)
  return { store, records, members, hasLeft, isMaster, isListed }
}
