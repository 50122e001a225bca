import type { FastifyInstance } from 'fastify'
import { waitForTrigger } from '../../base/platform/daemon/trigger.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { collectReports } from '../../cluster/control/decide/cluster-facts.ts'
import type { ControlDecisionInput } from '../../cluster/control/decide/types.ts'
import { readLastMasterChange } from '../../cluster/control/observe/failover-history.ts'
import { buildServerStatusRows } from '../../cluster/control/observe/server-status-table.ts'
import { findReachableAddress } from '../../cluster/peers/reachable-address.ts'
import { parseCertificateValidity } from '../../cluster/pki/x509.ts'
import { serveRoute } from '../../http/serve-route.ts'
import { MAX_VIEW_WAIT_MS } from '../../protocol/cluster/cluster-view-schema.ts'
import type { ClusterView } from '../../protocol/cluster/local-api.ts'
import { clusterViewRoute, viewChangeRoute } from '../../protocol/cluster/routes.ts'
import { encodeServerStatus } from '../../protocol/messages/server-status.ts'
import { pollCluster } from '../core/cluster-poll.ts'
import type { AdminCommandDeps } from '../core/deps.ts'

type ViewDeps = Pick<AdminCommandDeps, 'self' | 'controller' | 'local'>

/** Registers the routes through which the other daemons on this server follow the cluster. */
export function registerClusterViewRoutes(
  server: FastifyInstance,
  deps: ViewDeps & { readonly address: string | undefined; readonly paths: InstallPaths },
): void {
  const { controller, address, paths } = deps
  serveRoute(server, clusterViewRoute, async ({ input }) => {
    const shared = input.acceptsResting ? controller.restingView : undefined
    const reachableAt = address === undefined ? findReachableAddress(paths) : undefined
    return serializeClusterView({
      ...(await fetchClusterView(deps, shared)),
      ...(reachableAt && { reachableAt }),
      ...(shared && { isResting: true }),
    })
  })
  serveRoute(server, viewChangeRoute, async () => ({
    hasChanged: !controller.restingView || (await waitForTrigger(controller.changed, MAX_VIEW_WAIT_MS)),
  }))
}

/**
 * Builds the cluster status that the other daemons on this server consume.
 * @param observed the reports to use; by default the servers are polled
 */
export async function fetchClusterView(
  deps: ViewDeps,
  observed?: Pick<ControlDecisionInput, 'mine' | 'peers'>,
): Promise<ClusterView> {
  const { controller, local, self } = deps
  const { mine: localReport, peers } = observed ?? (await pollCluster({ controller }))
  const reports = [...collectReports({ mine: localReport, peers }).values()]
  const rows = buildServerStatusRows({ mine: localReport, peers, roles: new Map() })
  const { prefix } = controller.secrets
  // The view matters most when Redis is down or hangs, so it neither needs nor waits for it.
  const readLastChange = async () =>
    localReport.redis ? readLastMasterChange(await local.redis(), prefix) : undefined
  const lastChange = await readLastChange().catch(() => undefined)
  const proposed = reports.find(({ proposal }) => proposal && !proposal.cancelled)?.proposal?.order
  return {
    self,
    formed: localReport.desired?.formed === true,
    servers: rows.map(({ server, role, status }) => {
      const report = reports.find(({ ip }) => ip === server)
      const { redis, clock, certificate, backups, policed, notifierSilentSeconds } = report ?? {}
      const dates = certificate === undefined ? undefined : parseCertificateValidity(certificate)
      return {
        server,
        role,
        status,
        ...(redis?.load ? { room: redis.load } : {}),
        ...(clock === undefined ? {} : { clock }),
        ...(dates ? { certificateEnd: dates.until } : {}),
        ...(report?.installedCertificate ? { installedCertificate: report.installedCertificate } : {}),
        ...(redis?.isDrill && { isDrill: true }),
        ...(backups ? { backups } : {}),
        ...(policed ? { held: policed.held } : {}),
        ...(notifierSilentSeconds === undefined ? {} : { notifierSilentSeconds }),
        ...(report?.checksColdSeconds && { checksColdSeconds: report.checksColdSeconds }),
        ...(report?.searchingAgents ? { searchingAgents: report.searchingAgents } : {}),
        ...(report?.auditBacklog === undefined ? {} : { auditBacklog: report.auditBacklog }),
      }
    }),
    ...(lastChange ? { lastChange } : {}),
    ...(proposed ? { proposed } : {}),
    ...(localReport.duties?.length && { duties: localReport.duties }),
  }
}

/** Converts a view to its wire format. */
function serializeClusterView({ servers, ...rest }: ClusterView): object {
  return {
    ...rest,
    servers: servers.map(({ status, ...server }) => ({ ...server, ...encodeServerStatus(status) })),
  }
}
