import { BackgroundLoop } from '../../platform/daemon/background-loop.ts'
import { listLocalAddresses } from '../../server/peers/local-address.ts'
import { PeerSources } from '../../server/peers/peer-sources.ts'
import { ConnectionLimiter } from '../../server/ratelimit/connection-limiter.ts'
import { EnrolledAgentCounter } from '../../server/ratelimit/enrolled-agent-counter.ts'
import { NftablesRateLimiter } from '../../server/ratelimit/nftables-rate-limiter.ts'
import { ThrottledClients } from '../../server/ratelimit/throttled-clients.ts'
import { MAX_REDIS_CONNECTIONS } from '../../server/redis/config.ts'
import type { ControlLoop } from './control-loop.ts'
import type { ClusterDaemonDeps } from './local-server.ts'

/** The limits on clients of Redis and of this server's ports. */
export interface RateLimits {
  /** The addresses from which the peers connect. They are exempt. */
  readonly peerSources: PeerSources
  readonly connectionLimiter: ConnectionLimiter
  readonly agentCounter: EnrolledAgentCounter
  readonly policer: NftablesRateLimiter
  readonly throttled: ThrottledClients
}

export function createRateLimits(
  { paths, log, configuredAddress, bindAddress }: ClusterDaemonDeps,
  { self, state, addresses, local, keys, handover, addReportFields }: ControlLoop,
): RateLimits {
  const peerSources = new PeerSources()
  const members = () => [
    ...peerSources.expand([self, ...(state.desired?.order ?? [])]),
    // Behind NAT, this server's own connections come from an address that is not in the server list.
    ...(bindAddress === undefined ? [] : listLocalAddresses()),
  ]
  const agentCounter: EnrolledAgentCounter = new EnrolledAgentCounter({
    openStore: async () => ({ redis: await local.redisWithLongTimeout(), prefix: keys.secrets.prefix }),
    isThrottling: () => policer.policed.held.length > 0,
  })
  const connectionLimiter = new ConnectionLimiter(
    local,
    log,
    MAX_REDIS_CONNECTIONS,
    () => agentCounter.counts,
  )
  const policer = new NftablesRateLimiter({
    paths,
    ...addresses,
    servesQueriesEverywhere: configuredAddress === undefined && bindAddress === undefined,
    log,
    members,
    slowPrograms: () => connectionLimiter.slowPrograms,
    countAgents: () => agentCounter.counts,
    hasSeparateRedisUser: () => handover.isComplete,
  })
  const throttled = new ThrottledClients()
  addReportFields(() => ({
    ...(connectionLimiter.refusingProgram ? { refuses: connectionLimiter.refusingProgram } : {}),
    policed: throttled.mergeInto(policer.policed),
  }))
  return { peerSources, connectionLimiter, agentCounter, policer, throttled }
}

/** Installs the nftables rules and keeps them current until shutdown. */
export function startPolicing({ log, shutdownHooks }: ClusterDaemonDeps, { policer }: RateLimits): void {
  const policingLoop = new BackgroundLoop('policing', log, () => policer.poll())
  shutdownHooks.add('nftables rules', async () => {
    await policingLoop.stop()
    policer.stop()
  })
}
