import type { FastifyInstance } from 'fastify'
import { normalizeHostname } from '../../base/text/net/hostname.ts'
import { serveRoute } from '../../http/serve-route.ts'
import type { LoginEdit, LoginEditResult } from '../../protocol/access/agent-login.ts'
import { commandResults } from '../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { revokeAgentRoute } from '../../settings/enrollment/routes.ts'
import {
  type MasterForwardDeps,
  replyWithCommandResults,
  writeSetting,
  writeSettingOnMaster,
} from '../core/forward-to-master.ts'

/** Asks the local Redis for the master instead of polling the cluster. */
export async function editLogins(
  deps: Omit<MasterForwardDeps, 'view'>,
  edit: LoginEdit,
): Promise<LoginEditResult> {
  const [role, master, , link] = await (await deps.local.redis()).role()
  if (role !== 'master' && link !== 'connected') throw new ApiError(apiErrors.create('nobody-to-keep-it'))
  return writeSettingOnMaster(deps, role === 'master' ? deps.self : String(master), 'logins', edit)
}

/** Registers `netq revoke agent`. */
export function registerAgentLoginRoutes(server: FastifyInstance, deps: MasterForwardDeps): void {
  serveRoute(server, revokeAgentRoute, async ({ input: { hostname }, body }, reply) => {
    const { revoked = [] } = await writeSetting(deps, 'logins', {
      do: 'revoke',
      host: normalizeHostname(hostname),
    })
    if (revoked.length === 0) throw new ApiError(apiErrors.create('no-agent-to-revoke', { hostname }))
    return replyWithCommandResults(
      reply,
      body,
      commandResults.create('agent-revoked', { hostnames: revoked }),
    )
  })
}
