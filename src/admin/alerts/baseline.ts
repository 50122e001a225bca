import type { IncomingMessage } from 'node:http'
import type { FastifyInstance } from 'fastify'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { callRoute } from '../../http/client/call-route.ts'
import { serveRoute } from '../../http/serve-route.ts'
import { acceptLossRoute, learnBaselineRoute } from '../../protocol/alerts/routes.ts'
import type { BaselineEditReply } from '../../protocol/checks/baseline.ts'
import {
  BASELINE_QUERY_TIMEOUT_MS,
  type BaselineCommand,
  type BaselineOutcome,
  MAX_LISTED_LOSSES,
} from '../../protocol/checks/baseline-commands.ts'
import { commandResults } from '../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { runQueryRoute } from '../../protocol/query/routes.ts'
import { EDIT_BASELINE_QUERY } from '../../protocol/query/specs.ts'
import { waitForReplicaAck } from '../../store/client/replication.ts'
import { applyBaselineEdit } from '../../store/settings/baseline.ts'
import { findWritableServer, pollForMaster } from '../core/cluster-poll.ts'
import type { AdminCommandDeps } from '../core/deps.ts'
import {
  fetchClusterSize,
  type MasterForwardDeps,
  type MasterWriteDeps,
  replyWithCommandResults,
} from '../core/forward-to-master.ts'
import { addAcceptance, deleteAcceptance } from '../settings/acceptances/edits.ts'

/** An edit is stale if the notifier has saved one of its own in the meantime. */
const MAX_ATTEMPTS = 5
/** An edit can hold the whole baseline, escaped as JSON text. */
const MAX_REPLY_BYTES = 64 * 2 ** 20
const MAX_REASON_CHARS = 1000

interface BaselineEditorDeps extends MasterWriteDeps {
  readonly paths: Pick<InstallPaths, 'netqdSocket'>
  readonly log: Pick<Logger, 'info'>
}

export type BaselineRouteDeps = BaselineEditorDeps & Pick<AdminCommandDeps, 'self' | 'peers'>

interface LossRouteDeps extends BaselineEditorDeps, MasterForwardDeps {
  resolvePerson(request: IncomingMessage): string
}

/** Registers the routes of `netq accept loss` and `netq learn baseline`. */
export function registerBaselineRoutes(server: FastifyInstance, deps: LossRouteDeps): void {
  serveRoute(server, acceptLossRoute, async ({ raw, input: { id }, body }, reply) => {
    const { accepted, acceptedCount: count } = await acceptLoss(deps, id, deps.resolvePerson(raw))
    if (count === 0 && id !== 'all') throw new ApiError(apiErrors.create('no-loss', { id }))
    if (count === 0) return replyWithCommandResults(reply, body, commandResults.create('no-losses'))
    const losses = accepted.map((loss) => commandResults.create('loss-accepted', loss))
    const summary = commandResults.create('losses-accepted', { count, unlisted: count - accepted.length })
    return replyWithCommandResults(reply, body, ...losses, summary)
  })
  serveRoute(server, learnBaselineRoute, async ({ body }, reply) => {
    const { destinations } = await editBaseline(deps, { learn: true })
    return replyWithCommandResults(reply, body, commandResults.create('baseline-learned', { destinations }))
  })
}

/** The record comes first, so that whatever leaves the baseline can be put back. */
async function acceptLoss(deps: LossRouteDeps, id: string, user: string) {
  const { name } = await addAcceptance(deps, {
    name: `loss-${id}`,
    created: Date.now(),
    by: `${user} on ${deps.self}`,
    selector: { kind: 'loss', id },
  })
  const outcome = await editBaseline(deps, { accept: id, name }).catch(async (error: unknown) => {
    // After any other error, the edit may have been saved.
    if (error instanceof ApiError) await deleteAcceptance(deps, name)
    throw error
  })
  if (outcome.acceptedCount === 0) await deleteAcceptance(deps, name)
  return outcome
}

/**
 * Puts back what an acceptance has taken out of the baseline. Call it before the record is deleted, so that
 * an interrupted command can be repeated. Resolves to false if not all of it had been kept.
 */
export async function restoreBaseline(deps: BaselineRouteDeps, name: string): Promise<boolean> {
  const { isIncomplete } = await editBaseline(deps, { undo: name })
  return !isIncomplete
}

/** Runs a command on the master. If it throws ApiError, nothing was changed. */
export async function editBaseline(deps: BaselineRouteDeps, command: BaselineCommand) {
  const master = findWritableServer(await pollForMaster(deps))
  if (!master) throw new ApiError(apiErrors.create('nobody-to-keep-it'))
  const peers = master.ip === deps.self ? undefined : deps.peers
  const outcome = await (peers ? peers.editBaseline(master.ip, command) : editBaselineLocally(deps, command))
  if ('problem' in outcome) throw new ApiError(apiErrors.create('baseline-not-edited', outcome))
  return outcome
}

/** Has the local netqd compute an edit, and saves it on this server, which must be the master. */
export async function editBaselineLocally(
  deps: BaselineEditorDeps,
  command: BaselineCommand,
): Promise<BaselineOutcome> {
  const deadline = performance.now() + BASELINE_QUERY_TIMEOUT_MS
  for (let attempt = 0; attempt < MAX_ATTEMPTS && performance.now() < deadline; attempt++) {
    const reply = await callRoute<BaselineEditReply>(
      deps.paths.netqdSocket,
      runQueryRoute,
      { question: EDIT_BASELINE_QUERY, args: command },
      Math.ceil(deadline - performance.now()),
      { maxBytes: MAX_REPLY_BYTES },
    ).catch(errorMessage)
    if (typeof reply === 'string')
      return { problem: `netqd on the master gave no result: ${reply.slice(0, MAX_REASON_CHARS)}` }
    const { edit, problem, accepted, destinations, isIncomplete } = reply
    if (problem !== undefined) return { problem }
    if (edit && ('learn' in command || 'undo' in command || accepted.length > 0)) {
      const redis = await deps.local.redisWithLongTimeout()
      if (!(await applyBaselineEdit(redis, edit))) continue
      if (!(await waitForReplicaAck(redis, await fetchClusterSize(deps))))
        throw new Error(
          'no replica acknowledged the change within 1 s, so it may not have been saved. To check, run: netq check reachability',
        )
      await deps.flusher.commit()
    }
    const listed = accepted
      .slice(0, MAX_LISTED_LOSSES)
      .map(({ id, hostname, reason }) => ({ id, hostname, reason: reason.slice(0, MAX_REASON_CHARS) }))
    // The audit log has only the command, which may say `all`.
    for (const loss of listed)
      deps.log.info(commandResults.format(commandResults.create('loss-accepted', loss)))
    return { accepted: listed, acceptedCount: accepted.length, destinations, isIncomplete }
  }
  return { problem: 'it kept changing while the edit was computed' }
}
