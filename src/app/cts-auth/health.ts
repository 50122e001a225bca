import type { AgentHealthSummary } from '../../admin/status/show-servers.ts'
import { errorMessage } from '../../base/platform/log.ts'
import { listenOnServerAddress } from '../../base/platform/net/server-addresses.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { VERSION } from '../../base/version.ts'
import { createHealthServer } from '../../cluster/health/http.ts'
import { StoreStatsReader } from '../../cluster/health/store-stats.ts'
import type { HealthSnapshot } from '../../cluster/health/types.ts'
import { callRoute } from '../../http/client/call-route.ts'
import { logThrottledClients } from '../../http/connection-limiter.ts'
import { evaluateLiveness } from '../../network/state/agent-liveness.ts'
import { HEALTH_PORT } from '../../protocol/cluster/local-api.ts'
import { historyStatsSchema } from '../../protocol/history/history-stats.ts'
import { historyStatsRoute } from '../../protocol/history/routes.ts'
import { queryLatenciesSchema } from '../../protocol/query/query-latency.ts'
import { queryLatencyRoute } from '../../protocol/query/routes.ts'
import type { ControlLoop } from './control-loop.ts'
import { buildHealthSnapshot } from './health-snapshot.ts'
import type { ClusterDaemonDeps, LocalServer } from './local-server.ts'
import type { RateLimits } from './rate-limits.ts'

/** Longest time that a metrics request waits for netq-history. */
const HISTORY_STATS_TIMEOUT_MS = 900
const QUERY_LATENCY_TIMEOUT_MS = 1000

/** The inputs of the health endpoints, `show server` and `netq config ts check`. */
export interface HealthSources {
  readonly store: StoreStatsReader
  snapshot(needsServers?: boolean): Promise<HealthSnapshot>
}

export function createHealthSources(
  { paths, shutdownHooks }: ClusterDaemonDeps,
  { controller, observer }: ControlLoop,
  { connectionLimiter }: RateLimits,
): HealthSources {
  const store = new StoreStatsReader({ paths, secrets: () => controller.secrets }, evaluateLiveness)
  shutdownHooks.add('Redis health connection', () => store.close())
  const snapshot = async (needsServers = true) => {
    if (needsServers) await controller.renewObservation()
    return buildHealthSnapshot(observer, controller, connectionLimiter.stats)
  }
  return { store, snapshot }
}

export async function readAgentSummary(store: StoreStatsReader): Promise<AgentHealthSummary | undefined> {
  const stats = await store.readStats().catch(() => undefined)
  if (!stats) return undefined
  const { fresh, waiting, rotten } = stats.agents
  return {
    description: `${fresh} fresh, ${waiting} waiting, ${rotten} rotten; ${pluralize(stats.spooledSum, 'batch', 'batches')} spooled`,
    reporting: stats.reporting,
  }
}

/** Starts the health and metrics server. It is optional, so a port in use only causes a warning. */
export async function serveHealth(
  { paths, log, shutdownHooks }: ClusterDaemonDeps,
  { addresses }: LocalServer,
  { store, snapshot }: HealthSources,
  { throttled }: RateLimits,
): Promise<void> {
  const readHistoryStats = () =>
    callRoute(paths.historySocket, historyStatsRoute, {}, HISTORY_STATS_TIMEOUT_MS, {
      schema: historyStatsSchema,
    })
  const readQueryLatencies = () =>
    callRoute(paths.netqdSocket, queryLatencyRoute, {}, QUERY_LATENCY_TIMEOUT_MS, {
      schema: queryLatenciesSchema,
    })
  const server = createHealthServer({
    version: VERSION,
    log,
    store,
    snapshot,
    readHistoryStats,
    readQueryLatencies,
  })
  logThrottledClients(server.server, `port ${HEALTH_PORT}`, log, throttled.add)
  shutdownHooks.add('health server', () => server.close())
  try {
    await listenOnServerAddress(addresses, (host) => server.listen({ host, port: HEALTH_PORT }))
  } catch (error) {
    log.warning(
      `cannot open the health and metrics port (other functions are not affected): ${errorMessage(error)}`,
    )
  }
}
