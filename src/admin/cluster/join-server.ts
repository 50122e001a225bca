/** The two ends of a join line: the server that checks and spends its token, and the one that joins. */

import type { FastifyInstance } from 'fastify'
import type { AuditRecorder } from '../../access/audit/recorder.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { isDefaultHostname, normalizeHostname } from '../../base/text/net/hostname.ts'
import { toInvitations } from '../../cluster/peers/cluster-state.ts'
import { type JoinRight, JoinTokenFile } from '../../cluster/peers/join-tokens.ts'
import { serveRoute } from '../../http/serve-route.ts'
import { joinPinsRoute, joinTokenRoute } from '../../protocol/cluster/routes.ts'
import { parseServerHosts } from '../../protocol/cluster/server-host.ts'
import type { JoinGrant } from '../../protocol/cluster/server-join.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { type ProgressStep, progressSteps } from '../../protocol/messages/progress.ts'
import type { AdminCommandDeps } from '../core/deps.ts'
import { openLocalStore } from '../core/forward-to-master.ts'
import { listCurrentOrders } from './join-lines.ts'
import { parseTrustRequest, trustServer } from './trust-server.ts'

interface JoinDeps extends AdminCommandDeps {
  readonly paths: InstallPaths
  readonly audit: Pick<AuditRecorder, 'record'>
}

export function registerJoinRoutes(server: FastifyInstance, deps: JoinDeps): void {
  const { self, state } = deps
  const tokens = new JoinTokenFile(deps.paths.joinTokens)
  const requireRight = (token: string) => {
    const right = tokens.find(token)
    if (!right) throw new ApiError(apiErrors.create('join-token-invalid'))
    return right
  }
  serveRoute(server, joinTokenRoute, async ({ input }): Promise<JoinGrant> => {
    const { token, hostname, agent, fingerprint } = input
    const right = requireRight(token)
    const { address, order } = right
    if (!(await listCurrentOrders(deps)).some((list) => list.join() === order.join()))
      throw new ApiError(apiErrors.create('join-withdrawn'))
    await requireUsableHostname(deps, right, normalizeHostname(hostname), agent)
    if (fingerprint !== undefined) {
      // Again, because another request may have spent the token during the checks.
      tokens.spend(requireRight(token))
      await admitServer(deps, address, fingerprint).catch((error: unknown) => {
        tokens.refund(right)
        throw error
      })
    }
    const findPin = (ip: string) =>
      ip === self ? state.ownPin[ip] : ip === address || state.needsJoinLine(ip) ? undefined : state.pin(ip)
    return { servers: order.map((ip) => ({ address: ip, fingerprint: findPin(ip) })) }
  })
  // Before the new server has a list, so that it never trusts the cluster on first use.
  serveRoute(server, joinPinsRoute, async ({ input }) => {
    const { pins, invited } = input
    const { desired } = state
    // A server that was already waiting with the list joins as soon as its token is spent.
    const isOwnCluster = pins.every(
      ({ server: ip, fingerprint }) =>
        desired?.order.includes(ip) && (state.pin(ip) ?? fingerprint) === fingerprint,
    )
    if (desired?.formed && !isOwnCluster)
      throw new ApiError(apiErrors.create('join-not-needed', { server: self }))
    for (const { server: ip, fingerprint } of pins) state.trust(ip, fingerprint)
    state.invite(toInvitations(invited))
    return {}
  })
}

/** Throws ApiError if the server's agent could not report under this name (access/logins/own-agent.ts). */
async function requireUsableHostname(
  deps: JoinDeps,
  { address, order }: JoinRight,
  hostname: string,
  agent: string,
): Promise<void> {
  if (isDefaultHostname(hostname)) throw new ApiError(apiErrors.create('join-default-hostname', { hostname }))
  const { redis, keys } = await openLocalStore(deps)
  const [owner, isKnown, records] = await Promise.all([
    redis.hget(keys.owners, hostname),
    redis.sismember(keys.hosts, hostname),
    redis.hgetall(keys.serverHosts),
  ])
  const previous = parseServerHosts(records).find(({ host }) => host === hostname)
  const isInherited =
    previous !== undefined && (previous.server === address || !order.includes(previous.server))
  const isFree = owner === null && isKnown === 0
  if (!isFree && !isInherited && owner !== agent)
    throw new ApiError(apiErrors.create('join-hostname-taken', { hostname }))
}

/**
 * Pins the certificate that came with the token, if the machine at the token's address presents it. So a line
 * is of no use on any other machine, wherever its request came from.
 */
async function admitServer(deps: JoinDeps, server: string, fingerprint: string): Promise<void> {
  const steps: ProgressStep[] = []
  const target = parseTrustRequest(deps, { server, fingerprint })
  // A member that is down, such as the one to be replaced, does not keep the new server out.
  const isRefused = (await trustServer(deps, target, (step) => steps.push(step))) === EXIT_STATUS.negative
  deps.audit.record({
    user: 'netq',
    source: 'system',
    result: isRefused ? 'denied' : 'succeeded',
    action: 'server join',
    arguments: { server, fingerprint },
  })
  if (!isRefused) return
  const last = steps.at(-1)!
  if (last.code === 'certificate-differs')
    throw new ApiError(apiErrors.create('join-other-machine', { server }))
  throw new ApiError(apiErrors.create('join-unverified', { server, problem: progressSteps.format(last) }))
}
