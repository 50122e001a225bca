import type { FastifyInstance } from 'fastify'
import type { InstallPaths } from '../../base/platform/paths.ts'
import type { BackupMonitor } from '../../cluster/backup/monitor.ts'
import {
  formatFailoverHistory,
  readMasterChanges,
  toFailoverHistoryJson,
} from '../../cluster/control/observe/failover-history.ts'
import { nameStandaloneServer } from '../../cluster/peers/reachable-address.ts'
import { serveRoute } from '../../http/serve-route.ts'
import { type ClusterHealth, formatClusterHealth } from '../../protocol/cluster/health.ts'
import { type CompletionNames, EXIT_LINE_PREFIX } from '../../protocol/cluster/local-api.ts'
import {
  checkClusterRoute,
  completionNamesRoute,
  consoleOverviewRoute,
  failoverHistoryRoute,
  showServerConfigRoute,
  showServersRoute,
} from '../../protocol/cluster/routes.ts'
import { pollCluster } from '../core/cluster-poll.ts'
import { replyFromLocalStore } from '../core/forward-to-master.ts'
import { formatPendingChanges, listPendingChanges, toPendingChangesJson } from '../core/pending-changes.ts'
import { readEnrollmentStatus } from '../settings/enrollment/status.ts'
import { listSettingNames } from '../settings/framework/named-settings.ts'
import { fetchReadAccessStatus, formatReadAccessStatus } from '../settings/read-access/section.ts'
import { fetchConsoleOverview } from './console-overview.ts'
import { buildServerConfigRows, formatServerConfigTable } from './server-config-table.ts'
import { renderServerStatus, type ServerStatusDeps } from './show-servers.ts'

export interface StatusRouteDeps extends ServerStatusDeps {
  /** The address that this server is using. Undefined until it has one. */
  readonly address: string | undefined
  readonly paths: InstallPaths
  readonly backups: BackupMonitor
  /** Evaluates the overall health of the cluster. */
  check(): Promise<ClusterHealth>
}

/** Registers the commands that report the state of the cluster. */
export function registerStatusRoutes(server: FastifyInstance, deps: StatusRouteDeps): void {
  serveRoute(server, showServersRoute, async ({ input, body }, reply) => {
    const status = await renderServerStatus(deps, { address: input?.address, json: Boolean(body?.json) })
    return typeof status === 'string' ? reply.type('text/plain').send(status) : status
  })
  serveRoute(server, failoverHistoryRoute, async (request, reply) => {
    const changes = await readMasterChanges(await deps.local.redis(), deps.controller.secrets.prefix)
    const view = { json: () => toFailoverHistoryJson(changes), text: () => formatFailoverHistory(changes) }
    return replyFromLocalStore(deps, reply, request.body, view)
  })
  serveRoute(server, showServerConfigRoute, async (request, reply) => {
    const { mine: localReport, peers, reports } = await pollCluster(deps)
    const rows = buildServerConfigRows(localReport, peers)
    const pending = listPendingChanges(reports)
    const access = await fetchReadAccessStatus(deps)
    if (request.body?.json) return { servers: rows, pending: toPendingChangesJson(pending), ...access }
    const text = formatServerConfigTable(rows) + formatReadAccessStatus(access)
    return reply.type('text/plain').send(text + formatPendingChanges(pending))
  })
  serveRoute(server, checkClusterRoute, async (request, reply) => {
    const checked = await deps.check()
    const health = deps.address === undefined ? nameStandaloneServer(checked, deps.paths) : checked
    const output = formatClusterHealth(health, request.body?.json === true)
    return reply.type('text/plain').send(`${output}${EXIT_LINE_PREFIX}${health.exit}\n`)
  })
  serveRoute(server, completionNamesRoute, async (): Promise<CompletionNames> => {
    const { desired } = deps.state
    const enrollment = await readEnrollmentStatus(deps, Date.now()).catch(() => undefined)
    return {
      servers: desired?.order ?? [deps.self],
      backups: deps.backups.names,
      enrolmentTokens: (enrollment?.tokens ?? []).map(({ name }) => name),
      asking: (enrollment?.pending ?? []).map(({ hostname }) => hostname),
      ...(await listSettingNames(deps)),
    }
  })
  serveRoute(server, consoleOverviewRoute, async () => fetchConsoleOverview(deps))
}
