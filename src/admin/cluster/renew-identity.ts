import { randomBytes } from 'node:crypto'
import { rmSync } from 'node:fs'
import type { FastifyInstance } from 'fastify'
import { replaceFile } from '../../base/platform/files.ts'
import type { Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import type { ClusterKeyStore } from '../../cluster/control/act/cluster-key-store.ts'
import { quorumSize } from '../../cluster/control/decide/cluster-facts.ts'
import { type MemberSurveyDeps, surveyMembers } from '../../cluster/peers/member-survey.ts'
import { moveDataToArchive } from '../../cluster/redis/data-directory.ts'
import { serveRoute } from '../../http/serve-route.ts'
import { EXIT_NEEDS_CONFIRMATION } from '../../protocol/cluster/local-api.ts'
import { renewIdentityRoute } from '../../protocol/cluster/routes.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { type EmitProgress, progressSteps } from '../../protocol/messages/progress.ts'
import { unreachableReasons } from '../../protocol/messages/unreachable-reasons.ts'
import { streamSteps } from '../core/stream-steps.ts'

interface RenewIdentityDeps extends MemberSurveyDeps {
  readonly paths: InstallPaths
  readonly log: Logger
  readonly keys: Pick<ClusterKeyStore, 'replace'>
  /** Exits. The next cts-auth creates the new identity. */
  restart(): void
}

/** Serves `netq config ts renew identity`. */
export function registerRenewIdentityRoute(api: FastifyInstance, deps: RenewIdentityDeps): void {
  serveRoute(api, renewIdentityRoute, async ({ body = {} }, reply) => {
    const run = async (emit: EmitProgress) => {
      const status = await renewIdentity(deps, body.yes === true, emit)
      if (status !== EXIT_STATUS.success) return status
      if (reply.raw.destroyed) deps.restart()
      else reply.raw.once('close', deps.restart)
      return status
    }
    return streamSteps(deps.log, reply, run, body)
  })
}

/**
 * Turns a misplaced server into a new, empty one. A standalone server, such as a clone whose cluster.json was
 * removed, gets only a new certificate. After a crash, the server is still misplaced and the command can be
 * repeated.
 */
async function renewIdentity(
  deps: RenewIdentityDeps,
  isConfirmed: boolean,
  emit: EmitProgress,
): Promise<number> {
  const { self, state, paths, keys, log } = deps
  // With the original's address, the new server's agent and Sentinel would still connect to the original.
  if (state.isDuplicate) {
    const why = unreachableReasons.create('member-identity', { server: self, member: self })
    throw new ApiError(apiErrors.create('server-misplaced', { why }))
  }
  const isMisplaced = state.findMisplacement(self) !== undefined
  if (state.desired?.formed && !isMisplaced) throw new ApiError(apiErrors.create('identity-in-use'))
  const original = isMisplaced ? await requireOtherCopies(deps) : undefined
  emit(progressSteps.create('identity-plan', { leaves: isMisplaced, ...(original && { original }) }))
  if (!isConfirmed) return EXIT_NEEDS_CONFIRMATION
  if (original) replaceFile(paths.cloneId, `${randomBytes(16).toString('hex')}\n`)
  // Without the certificate, a remaining key counts as an interrupted first start.
  for (const path of [paths.identityCopy, paths.identityCertificate, paths.identityKey])
    rmSync(path, { force: true })
  if (isMisplaced) {
    log.warning(`this server has a new identity; its data is archived in ${moveDataToArchive(paths)}`)
    for (const path of [paths.adminPassword, paths.redisOwed]) rmSync(path, { force: true })
    keys.replace(randomBytes(32).toString('hex'))
    state.clear()
  }
  emit(progressSteps.create('identity-renewed', { server: self }))
  return EXIT_STATUS.success
}

/**
 * Throws unless the cluster has all that this server may have acknowledged: its original has loaded its
 * data, or a majority accepts writes. Members that merely run may be waiting for this server's data.
 * @returns the address of the original, if this server is a clone of a running one
 */
async function requireOtherCopies(deps: MemberSurveyDeps): Promise<string | undefined> {
  const { running, absent, original, hasOriginalLoaded, acceptsWrites } = await surveyMembers(deps)
  if (acceptsWrites && running.length >= quorumSize(deps.state.requireMember().order.length)) return original
  if (hasOriginalLoaded) return original
  throw new ApiError(apiErrors.create('data-still-needed', { absent }))
}
