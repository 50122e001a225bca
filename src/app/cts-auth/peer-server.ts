import { createConnection } from 'node:net'
import { editBaselineLocally } from '../../admin/alerts/baseline.ts'
import { removeHostsLocally } from '../../admin/cluster/decommission.ts'
import { handleRestoreStagingRequest } from '../../admin/cluster/remote-restore-staging.ts'
import { writeSettingLocally } from '../../admin/core/forward-to-master.ts'
import { listenOnServerAddress } from '../../base/platform/net/server-addresses.ts'
import { evaluateProbe } from '../../cluster/health/probes.ts'
import { createPeerServer } from '../../cluster/peers/server.ts'
import { callRoute } from '../../http/client/call-route.ts'
import { logThrottledClients } from '../../http/connection-limiter.ts'
import { handleNotifierRequest } from '../../notifier/store/master-proxy.ts'
import { MAX_HISTORY_BODY_BYTES, PEER_PORT } from '../../protocol/cluster/peer.ts'
import { readHistoryRoute } from '../../protocol/history/routes.ts'
import { openStatsStore } from '../../stats/backend.ts'
import { handleStatsPeerRequest } from '../../stats/peer-client.ts'
import { REDIS_PORT } from '../../store/client/constants.ts'
import type { ControlLoop } from './control-loop.ts'
import type { HealthSources } from './health.ts'
import type { ClusterDaemonDeps } from './local-server.ts'
import type { NotifierSettings } from './notifier.ts'
import type { RateLimits } from './rate-limits.ts'

/** Opens the port on which the other servers reach this one. */
export async function servePeers(
  { paths, log, shutdownHooks }: ClusterDaemonDeps,
  control: ControlLoop,
  { peerSources, throttled }: RateLimits,
  notifier: NotifierSettings,
  health: HealthSources,
): Promise<void> {
  const { self, identity, addresses, state, controller, executor, keys, local, flusher } = control
  const statsStore = openStatsStore(paths)
  const server = createPeerServer(identity, state, {
    log,
    report: () => controller.report(),
    readHealth: async () => {
      const snapshot = await health.snapshot()
      return {
        isLoaded: evaluateProbe('health', snapshot).ok,
        acceptsWrites: evaluateProbe('primary', snapshot).ok,
      }
    },
    clusterKey: (ip) => {
      state.requireMember()
      const sharedKeys = keys.share()
      log.info(`sent the cluster secrets to ${ip}`)
      return sharedKeys
    },
    vote: (ip, epoch) => state.voteFor(epoch, ip),
    follow: (ip, epoch) => executor.followElected(ip, epoch),
    failover: (ip, epoch) => executor.failover(ip, epoch),
    cancel: (id, ip) => controller.cancel(id, ip),
    promote: (ip, offset, isAwaited) => executor.switchover.promote(ip, offset, isAwaited),
    wakeUp: () => controller.wakeUp(),
    restartSentinel: (master, epoch) => executor.restartSentinel(master, epoch),
    trust: (server, fingerprint, ip) => {
      if (server === self || (state.pin(server) === fingerprint && !state.needsJoinLine(server))) return
      state.trust(server, fingerprint)
      log.info(`trusting certificate ${fingerprint} of ${server}, as requested by an operator on ${ip}`)
      controller.wakeUp()
    },
    connectToRedis: () =>
      createConnection({ host: local.boundAddress ?? '127.0.0.1', port: REDIS_PORT, noDelay: true }),
    candidates: () => controller.candidates(),
    sources: peerSources,
    flush: (position) => flusher.flushLocal(position),
    acceptDataLoss: () => {
      state.requireMember()
      return control.dataGuard.acceptLoss()
    },
    stage: async (request) => {
      state.requireMember()
      await handleRestoreStagingRequest(request, local, controller.secrets.prefix)
    },
    notifier: async (request) => {
      state.requireMember()
      return handleNotifierRequest(request, await notifier.openLocalStore())
    },
    decommission: async (removal) => {
      state.requireMember()
      return removeHostsLocally({ local, controller, flusher }, removal)
    },
    writeSetting: async (kind, edit) => {
      state.requireMember()
      return writeSettingLocally({ local, controller, flusher }, kind, edit)
    },
    editBaseline: async (command) => {
      state.requireMember()
      return editBaselineLocally({ paths, log, local, controller, flusher }, command)
    },
    stats: (request) => handleStatsPeerRequest(statsStore, request),
    readHistory: (request) =>
      callRoute(paths.historySocket, readHistoryRoute, request, undefined, {
        maxBytes: MAX_HISTORY_BODY_BYTES,
      }),
  })
  logThrottledClients(server.server, `port ${PEER_PORT}`, log, throttled.add)
  // Listen even without an address, so that a peer learns that this server has no server list yet.
  await listenOnServerAddress(addresses, (host) => server.listen({ host, port: PEER_PORT }))
  shutdownHooks.add('peer server', () => server.close())
}
