import type { FastifyInstance } from 'fastify'
import { decommissionRoute, hardenRoute } from '../../../contracts/access/routes.ts'
import type { Logger } from '../../../platform/log.ts'
import type { InstallPaths } from '../../../platform/paths.ts'
import { acceptAgentRoute } from '../../../settings/enrollment/routes.ts'
import type { AdminCommandDeps } from '../core/deps.ts'
import { isConfirmed, serveCommand } from '../core/stream-steps.ts'
import { decommissionHosts } from '../settings/decommission.ts'
import { acceptAgents, parseAcceptRequest } from '../settings/enrollment.ts'
import { hardenCluster } from './harden.ts'

/** Registers the commands that admit hosts, remove them, and lock out the rest. */
export function registerAccessRoutes(
  server: FastifyInstance,
  deps: AdminCommandDeps & { readonly paths: InstallPaths; readonly log: Logger },
): void {
  const { log } = deps
  serveCommand(server, log, acceptAgentRoute, (request) => {
    const approval = parseAcceptRequest(request.input, isConfirmed(request))
    return (emit) => acceptAgents(deps, approval, emit)
  })
  serveCommand(
    server,
    log,
    decommissionRoute,
    (request) => (emit) => decommissionHosts(deps, { ...request.input, yes: isConfirmed(request) }, emit),
  )
  serveCommand(
    server,
    log,
    hardenRoute,
    ({ body }) =>
      (emit) =>
        hardenCluster(deps, body ?? {}, emit),
  )
}
