import { callRoute } from '../../base/http/client/call-route.ts'
import { errorMessage } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import type { ClusterPollResult } from '../../cluster/api/core/cluster-poll.ts'
import type { AdminCommandDeps } from '../../cluster/api/core/deps.ts'
import { anonymousReadersRoute } from '../../query/definitions/routes.ts'
import { listClearTextClients } from '../../settings/clear-text/section.ts'
import { listMembers } from '../../settings/read-access/section.ts'
import {
  anonymousReadersSchema,
  MAX_CLEAR_TEXT_CLIENTS,
  type ServerClients,
} from '../definitions/read-access.ts'

type LocalClientsDeps = Pick<AdminCommandDeps, 'self' | 'local' | 'controller'> & {
  readonly paths: InstallPaths
}

/** Lists this server's clients that hardening affects. */
export async function listLocalClients(deps: LocalClientsDeps): Promise<ServerClients> {
  const report = await deps.controller.report()
  const options = { schema: anonymousReadersSchema }
  const parts = await Promise.all([
    listClearTextClients(deps, report).then(
      (addresses) => ({ clearText: addresses.slice(0, MAX_CLEAR_TEXT_CLIENTS) }),
      (error: unknown) => ({ clearTextProblem: errorMessage(error) }),
    ),
    callRoute(deps.paths.netqdSocket, anonymousReadersRoute, {}, undefined, options).then(
      (anonymous) => ({ anonymous }),
      (error: unknown) => ({ anonymousProblem: `netqd is not responding (${errorMessage(error)})` }),
    ),
  ])
  return { ...parts[0], ...parts[1] }
}

/** Asks every member for its clients. A member that cannot tell is returned with the reason. */
export function fetchClusterClients(
  deps: LocalClientsDeps & Pick<AdminCommandDeps, 'peers'>,
  poll: ClusterPollResult,
): Promise<(ServerClients & { readonly server: string })[]> {
  const fetchClients = async (server: string) =>
    server === deps.self || !deps.peers ? listLocalClients(deps) : deps.peers.listClients(server)
  const toProblems = (error: unknown) => ({
    clearTextProblem: errorMessage(error),
    anonymousProblem: errorMessage(error),
  })
  return Promise.all(
    listMembers(poll).map(async (server) => ({ server, ...(await fetchClients(server).catch(toProblems)) })),
  )
}
