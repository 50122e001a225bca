import { type FastifyInstance, type FastifyReply, fastify } from 'fastify'
import type { Logger } from '../base/platform/log.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { toSafeJson } from '../base/text/format/json.ts'
import { FASTIFY_NO_SCHEMA_OPTIONS } from '../http/fastify-options.ts'
import { requireDeclarations } from '../http/serve-route.ts'
import { isUnexpectedError, reportUnexpectedError } from '../http/unexpected-error.ts'
import { decommissionRoute } from '../protocol/access/routes.ts'
import { EXIT_STATUS_HEADER } from '../protocol/cluster/local-api.ts'
import { errorToOperatorProblem, problemToExitStatus } from '../protocol/messages/error-http.ts'
import { ApiError, apiErrors } from '../protocol/messages/errors.ts'
import { PROBLEM_CONTENT_TYPE } from '../protocol/messages/problem.ts'
import { acceptAgentRoute } from '../settings/enrollment/routes.ts'
import { registerSecurityReportRoute } from './access/report.ts'
import type { BackupRouteDeps } from './cluster/backup-routes.ts'
import { registerBackupRoutes } from './cluster/backup-routes.ts'
import { decommissionHosts } from './cluster/decommission.ts'
import { refuseContactDuringDrill } from './cluster/drill.ts'
import type { MembershipDeps } from './cluster/membership-routes.ts'
import { registerMembershipRoutes } from './cluster/membership-routes.ts'
import { registerRelayRoutes } from './cluster/relay-routes.ts'
import type { AdminCommandDeps } from './core/deps.ts'
import { isConfirmed, serveCommand } from './core/stream-steps.ts'
import { acceptAgents, parseAcceptRequest } from './settings/enrollment/accept-agents.ts'
import { fetchClusterView, registerClusterViewRoutes } from './status/cluster-view.ts'
import type { StatusRouteDeps } from './status/status-routes.ts'
import { registerStatusRoutes } from './status/status-routes.ts'

/** Registers the commands that admit and remove hosts. */
function registerAccessRoutes(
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

export type AdminApiDeps = MembershipDeps & BackupRouteDeps & StatusRouteDeps

/**
 * Creates the HTTP API that cts-auth serves on its Unix sockets, with the routes of the cluster itself.
 * app/cts-auth/admin-api.ts adds those of the other subsystems.
 */
export function createAdminApi(deps: AdminApiDeps): FastifyInstance {
  const server = fastify({ ...FASTIFY_NO_SCHEMA_OPTIONS, bodyLimit: 64 * 1024, forceCloseConnections: true })
  const replyWithError = (reply: FastifyReply, error: unknown) => {
    const known = errorToOperatorProblem(error)
    // Fastify rejects a malformed request with a SyntaxError or RangeError, which is not a bug.
    const problem =
      known.status >= 500 && isUnexpectedError(error) ? reportUnexpectedError(error, deps.log) : known
    const exitStatus = problemToExitStatus(problem)
    if (exitStatus !== undefined) reply.header(EXIT_STATUS_HEADER, exitStatus)
    return reply.code(problem.status).type(PROBLEM_CONTENT_TYPE).send(problem)
  }
  server.setReplySerializer((payload) => toSafeJson(payload))
  server.setErrorHandler(async (error, _request, reply) => replyWithError(reply, error))
  server.setNotFoundHandler(async ({ method, url }, reply) =>
    replyWithError(reply, new ApiError(apiErrors.create('no-question', { method, path: url }))),
  )
  // Polling peers can take seconds; 102 Processing keeps the client waiting (cli/core/http-client.ts).
  server.addHook('preHandler', async (_request, reply) => reply.raw.writeProcessing())
  requireDeclarations(server)
  refuseContactDuringDrill(server, deps)
  registerMembershipRoutes(server, deps)
  registerBackupRoutes(server, deps)
  registerStatusRoutes(server, deps)
  registerClusterViewRoutes(server, deps)
  registerRelayRoutes(server, deps)
  registerSecurityReportRoute(server, deps)
  registerAccessRoutes(server, deps)
  return server
}
