import { quorumSize } from '../../cluster/control/decide/cluster-facts.ts'
import type { ServerStatusRow } from '../../cluster/control/observe/server-status-table.ts'
import { type ClusterHealth, listChannelProblems } from '../../protocol/cluster/health.ts'
import type { ServerReport } from '../../protocol/cluster/server-report.ts'
import type { ConsoleClusterStatus, ConsoleServerStatus } from '../../protocol/console/console-api.ts'
import { serverStatuses, toStatusSeverity } from '../../protocol/messages/server-status.ts'
import { siteSetting, withLocalSite } from '../../settings/sites/schema.ts'
import { readNamedRecords } from '../../store/settings/read.ts'
import { pollCluster } from '../core/cluster-poll.ts'
import { openLocalStore } from '../core/forward-to-master.ts'
import { type AgentHealthSummary, readServerStatusRows, type ServerStatusDeps } from './show-servers.ts'

/** Builds the console's overview: the data of `show server` and `check`, with supporting details. */
export async function fetchConsoleOverview(
  deps: ServerStatusDeps & { check(): Promise<ClusterHealth> },
): Promise<ConsoleClusterStatus> {
  const [poll, agents, sites] = await Promise.all([pollCluster(deps), deps.agents(), listSiteNames(deps)])
  const now = Date.now()
  const rows = await readServerStatusRows(deps, poll, now)
  const health = await deps.check()
  const { state, writesTaken, reasons } = health
  const channelProblems = listChannelProblems(health)
  return {
    self: deps.self,
    at: now / 1000,
    formed: poll.mine.desired?.formed === true,
    state,
    writesTaken,
    reasons: reasons.map(({ sentence }) => sentence),
    ...(channelProblems.length > 0 && { channelProblems }),
    servers: rows.map((row) => toConsoleServer(row, poll.reports, agents)),
    agents: agents?.description ?? null,
    ...(sites.length > 1 && { sites }),
    sentinels: poll.mine.desired?.formed ? summarizeSentinels(poll.reports, poll.mine.desired.order) : null,
  }
}

/** The overview must load while the store is down. */
const listSiteNames = (deps: ServerStatusDeps): Promise<string[]> =>
  openLocalStore(deps)
    .then((store) => readNamedRecords(store, siteSetting))
    .then((stored) => withLocalSite(stored).map(({ name }) => name))
    .catch(() => [])

/** Counts the Sentinels that agree on a master. An unreachable Sentinel counts as not agreeing. */
function summarizeSentinels(reports: readonly ServerReport[], { length: all }: readonly string[]) {
  const masters = reports.flatMap(({ sentinel }) => sentinel?.master ?? [])
  const agree = Math.max(0, ...masters.map((master) => masters.filter((other) => other === master).length))
  return { agree, all, needed: quorumSize(all) }
}

function toConsoleServer(
  { server, role, master, status, since }: ServerStatusRow,
  reports: readonly ServerReport[],
  agents: AgentHealthSummary | undefined,
): ConsoleServerStatus {
  const report = reports.find(({ ip }) => ip === server)
  const replica = reports.find(({ ip }) => ip === master)?.redis?.replicas.find(({ ip }) => ip === server)
  const load = report?.redis?.load
  return {
    server,
    role,
    status: serverStatuses.format(status),
    grade: toStatusSeverity(status.code) ?? null,
    since: since === undefined ? null : since / 1000,
    redis: report ? report.redis !== undefined : null,
    sentinel: report ? report.sentinel !== undefined : null,
    agents: role === 'replica' ? 0 : (agents?.reporting ?? null),
    lagSeconds: replica?.lag ?? null,
    applied: report?.redis?.applied ?? null,
    version: report?.version ?? null,
    room: load
      ? {
          memoryUsed: load.memoryUsed,
          memoryMax: load.memoryMax,
          diskFree: load.diskFree,
          diskTotal: load.diskTotal,
        }
      : null,
  }
}
