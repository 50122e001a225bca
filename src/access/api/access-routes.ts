import type { FastifyInstance } from 'fastify'
import type { Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { decommissionHosts } from '../../cluster/api/commands/decommission.ts'
import type { AdminCommandDeps } from '../../cluster/api/core/deps.ts'
import { isConfirmed, serveCommand } from '../../cluster/api/core/stream-steps.ts'
import { fetchClusterView } from '../../cluster/api/status/cluster-view.ts'
import { acceptAgentRoute } from '../../settings/enrollment/routes.ts'
import { acceptAgents, parseAcceptRequest } from '../../settings/enrollment/server/accept-agents.ts'
import { decommissionRoute } from '../definitions/routes.ts'

/** Registers the commands that admit and remove hosts. */
export function registerAccessRoutes(
  server: FastifyInstance,
  deps: AdminCommandDeps & { readonly paths: InstallPaths; readonly log: Logger },
): void {
  const { log } = deps
  serveCommand(server, log, acceptAgentRoute, (request) => {
    const approval = parseAcceptRequest(request.input, isConfirmed(request))
    const view = () => fetchClusterView(deps)
    return (emit) => acceptAgents({ ...deps, view }, approval, emit)
  })
  serveCommand(
    server,
    log,
    decommissionRoute,
    (request) => (emit) => decommissionHosts(deps, { ...request.input, yes: isConfirmed(request) }, emit),
  )
}
