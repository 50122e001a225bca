import { BackgroundLoop } from '../../base/platform/daemon/background-loop.ts'
import { startLoop } from '../../base/platform/daemon/daemon.ts'
import { ChangeSignal } from '../../base/platform/daemon/trigger.ts'
import { listLocalAddresses } from '../../cluster/peers/local-address.ts'
import { PeerSources } from '../../cluster/peers/peer-sources.ts'
import { ConnectionLimiter } from '../../cluster/ratelimit/connection-limiter.ts'
import { EnrolledAgentCounter } from '../../cluster/ratelimit/enrolled-agent-counter.ts'
import { NftablesRateLimiter } from '../../cluster/ratelimit/nftables-rate-limiter.ts'
import { ThrottledClients } from '../../cluster/ratelimit/throttled-clients.ts'
import { MAX_REDIS_CONNECTIONS } from '../../cluster/redis/config.ts'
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
  { self, state, addresses, local, keys, handover, addReportFields, onInfo }: ControlLoop,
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
  onInfo((program, info, responseMs) => connectionLimiter.observe(program, info, responseMs))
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

/** Starts the limiters, each of which wakes the next. The nftables rules last until shutdown. */
export function startRateLimits(
  deps: ClusterDaemonDeps,
  { controller }: ControlLoop,
  { connectionLimiter, policer, agentCounter }: RateLimits,
): void {
  const { log, shutdownHooks } = deps
  const limited = new ChangeSignal()
  const policed = new ChangeSignal()
  startLoop(deps, 'connection limiter', () => connectionLimiter.poll(), {
    triggers: [connectionLimiter.loaded, controller.changed],
    minPauseMs: 250,
    afterStep: () => limited.notify(),
  })
  startLoop(deps, 'agent counter', () => agentCounter.poll(), { triggers: [policed] })
  const policingLoop = new BackgroundLoop('policing', log, () => policer.poll(), {
    triggers: [limited],
    afterStep: () => policed.notify(),
  })
  shutdownHooks.add('nftables rules', async () => {
    await policingLoop.stop()
    policer.stop()
  })
}
