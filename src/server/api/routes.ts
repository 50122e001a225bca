import { PassThrough } from 'node:stream'
import { type FastifyInstance, type FastifyReply, fastify } from 'fastify'
import { validateServers } from '../../config/servers.ts'
import { FASTIFY_NO_SCHEMA_OPTIONS } from '../../http/fastify-options.ts'
import { type ClusterHealth, formatClusterHealth } from '../../model/cluster/health.ts'
import {
  errorToOperatorProblem,
  problemToExitStatus,
  validateRequest,
} from '../../model/messages/error-http.ts'
import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { EXIT } from '../../model/messages/exit.ts'
import { PROBLEM_CONTENT_TYPE } from '../../model/messages/problem.ts'
import { type EmitProgress, progressSteps } from '../../model/messages/progress.ts'
import { formatExitLine } from '../../model/messages/results.ts'
import { explainWriteRejection } from '../../model/messages/write-errors.ts'
import {
  type AcceptAgentRequest,
  type AddServersRequest,
  type CompletionNames,
  type ConfirmRequest,
  type DecommissionRequest,
  EXIT_HEADER,
  EXIT_LINE_PREFIX,
  EXIT_NEEDS_CONFIRMATION,
  type JsonRequest,
  type RestoreRequest,
  type ShowServersRequest,
  type TrustRequest,
} from '../../model/protocol/local-api.ts'
import { peerRequestSchemas } from '../../model/protocol/peer.ts'
import { errorMessage } from '../../platform/log.ts'
import type { Paths } from '../../platform/paths.ts'
import { findNewestHistoryBackup } from '../../store/history-backup.ts'
import { toSafeJson } from '../../text/format/safe-json.ts'
import { isListedBackup, listBackups, listSafetyCopies } from '../backup/files.ts'
import { formatBackupListing, toBackupListingJson } from '../backup/listing.ts'
import {
  formatFailoverHistory,
  readMasterChanges,
  toFailoverHistoryJson,
} from '../control/observe/failover-history.ts'
import { applyServerList, type ServerListChange, waitForPendingLeave } from './cluster/add-server.ts'
import { createBackupNow } from './cluster/backup.ts'
import { cancelPendingChanges } from './cluster/cancel.ts'
import { disableHa } from './cluster/disable-ha.ts'
import { resetCluster } from './cluster/reset.ts'
import { restoreBackup } from './cluster/restore.ts'
import { stepDown } from './cluster/step-down.ts'
import { parseTrustRequest, trustServer } from './cluster/trust.ts'
import type { ClientConnectedCheck } from './core/deps.ts'
import { replyFromLocalStore } from './core/master-forward.ts'
import { formatPendingChanges, listPendingChanges, toPendingChangesJson } from './core/pending.ts'
import { pollCluster } from './core/poll.ts'
import { listApiTokens } from './settings/api-tokens.ts'
import { acceptAgents, parseAcceptRequest } from './settings/approve-agent.ts'
import { decommissionHosts } from './settings/decommission.ts'
import { readEnrollmentStatus } from './settings/enrollment.ts'
import { listSuppressions } from './settings/suppressions.ts'
import { listValidations } from './settings/validations.ts'
import { fetchClusterView, serializeClusterView } from './status/cluster-view.ts'
import { buildServerConfigRows, formatServerConfigTable } from './status/config-view.ts'
import { fetchConsoleOverview } from './status/console-view.ts'
import { renderServerStatus, type ServerStatusDeps } from './status/show-servers.ts'

export interface AdminApiDeps extends ServerStatusDeps {
  /** The address that this server works with; undefined as long as it knows none. */
  readonly address: string | undefined
  readonly paths: Paths
  /** The addresses that may become its own by an operator's list. */
  ownAddresses(): readonly string[]
  /** Ends this process, so that the next one works with another address. */
  restart(why: string): void
  renewSentinel(master: string, epoch: number): Promise<void>
  /** How the servers are as a whole. */
  check(): ClusterHealth
}

/** What `netq config ts ...` asks of cts-auth, on its unix socket. */
export function createAdminApi(parts: AdminApiDeps): FastifyInstance {
  const server = fastify({ ...FASTIFY_NO_SCHEMA_OPTIONS, bodyLimit: 64 * 1024, forceCloseConnections: true })
  const decline = (reply: FastifyReply, error: unknown) => {
    const problem = errorToOperatorProblem(error)
    const exit = problemToExitStatus(problem)
    if (exit !== undefined) reply.header(EXIT_HEADER, exit)
    return reply.code(problem.status).type(PROBLEM_CONTENT_TYPE).send(problem)
  }
  server.setReplySerializer((answer) => toSafeJson(answer))
  server.setErrorHandler(async (error, _call, reply) => decline(reply, error))
  server.setNotFoundHandler(async ({ method, url }, reply) =>
    decline(reply, new ApiError(apiErrors.create('no-question', { method, path: url }))),
  )
  // The others may take seconds to be asked: who asked is to know that this is at work (cli/core/http-client.ts).
  server.addHook('preHandler', async (_call, reply) => reply.raw.writeProcessing())
  server.post<{ Body: AddServersRequest }>('/v1/servers', async (call, reply) => {
    await waitForPendingLeave(parts)
    const taken = configure(parts, call.body)
    if (taken.kind === 'formation' && taken.self !== parts.address) {
      const why = `this server is switching to the address ${taken.self}`
      reply.raw.once('close', () => parts.restart(why))
      throw new ApiError(apiErrors.create('starting-anew', { why }))
    }
    return streamed(reply, (say, stays) => applyServerList(parts, taken, say, stays), call.body)
  })
  server.post<{ Body: TrustRequest }>('/v1/servers/trust', async (call, reply) => {
    const asked = parseTrustRequest(parts, call.body)
    return streamed(reply, (say) => trustServer(parts, asked, say), call.body)
  })
  server.post<{ Body: DecommissionRequest }>('/v1/decommission', async (call, reply) => {
    const { hostname, yes } = call.body ?? {}
    if (typeof hostname !== 'string' || hostname === '') throw new ApiError(apiErrors.create('host-missing'))
    return streamed(reply, (say) => decommissionHosts(parts, { hostname, yes: yes === true }, say), call.body)
  })
  server.post<{ Body: AcceptAgentRequest }>('/v1/enrolment/accept', async (call, reply) => {
    const asked = parseAcceptRequest(call.body ?? {})
    return streamed(reply, (say) => acceptAgents(parts, asked, say), call.body)
  })
  server.post<{ Body: ConfirmRequest }>('/v1/servers/delete', async (call, reply) => {
    return streamed(reply, (say, stays) => disableHa(parts, call.body?.yes === true, say, stays), call.body)
  })
  server.post<{ Body: JsonRequest }>('/v1/cancel', async (call, reply) => {
    return streamed(reply, (say) => cancelPendingChanges(parts, say), call.body)
  })
  server.post<{ Body: ConfirmRequest }>('/v1/reset', async (call, reply) => {
    return streamed(reply, (say) => resetCluster(parts, call.body?.yes === true, say), call.body)
  })
  server.post<{ Body: JsonRequest }>('/v1/step-down', async (call, reply) => {
    return streamed(reply, (say) => stepDown(parts, say), call.body)
  })
  server.post<{ Body: JsonRequest }>('/v1/backup', async (call, reply) => {
    return streamed(reply, (say) => createBackupNow(parts, say), call.body)
  })
  server.post<{ Body: RestoreRequest }>('/v1/restore', async (call, reply) => {
    const { file, yes } = call.body ?? {}
    if (typeof file !== 'string' || file === '') throw new ApiError(apiErrors.create('file-missing'))
    // The console has no files, and this is root.
    if (call.headers.authorization !== undefined && !isListedBackup(parts.paths, file))
      throw new ApiError(apiErrors.create('not-listed'))
    const asked = { file, yes: yes === true }
    return streamed(reply, (say, stays) => restoreBackup(parts, asked, say, stays), call.body)
  })
  server.post<{ Body: JsonRequest }>('/v1/backups/show', async (call, reply) => {
    const restored = (await parts.controller.report()).redis?.restored
    const history = findNewestHistoryBackup(parts.paths.historyBackups)
    const shown = { made: listBackups(parts.paths), aside: listSafetyCopies(parts.paths), history, restored }
    return call.body?.json
      ? toBackupListingJson(shown)
      : reply.type('text/plain').send(formatBackupListing(shown, Date.now()))
  })
  server.post<{ Body: JsonRequest }>('/v1/history', async (call, reply) => {
    const changes = await readMasterChanges(await parts.local.redis(), parts.controller.secrets.prefix)
    const shown = { json: () => toFailoverHistoryJson(changes), text: () => formatFailoverHistory(changes) }
    return replyFromLocalStore(parts, reply, call.body, shown)
  })
  server.post<{ Body: JsonRequest }>('/v1/servers/config', async (call, reply) => {
    const { mine, peers, reports } = await pollCluster(parts)
    const [lines, pending] = [buildServerConfigRows(mine, peers), listPendingChanges(reports)]
    if (call.body?.json) return { servers: lines, pending: toPendingChangesJson(pending) }
    return reply
      .type('text/plain')
      .send(formatServerConfigTable(lines) + formatPendingChanges(pending, Date.now()))
  })
  server.post<{ Body: JsonRequest }>('/v1/check', async (call, reply) => {
    const checked = parts.check()
    const output = formatClusterHealth(checked, call.body?.json === true)
    return reply.type('text/plain').send(`${output}${EXIT_LINE_PREFIX}${checked.exit}\n`)
  })
  server.post('/v1/names', async (): Promise<CompletionNames> => {
    const { desired } = parts.state
    const enrolment = await readEnrollmentStatus(parts, Date.now()).catch(() => undefined)
    return {
      servers: desired?.order ?? [parts.self],
      backups: listBackups(parts.paths).map(({ name }) => name),
      enrolmentTokens: (enrolment?.tokens ?? []).map(({ name }) => name),
      asking: (enrolment?.pending ?? []).map(({ hostname }) => hostname),
      tokens: (await listApiTokens(parts).catch(() => [])).map(({ name }) => name),
      suppressions: (await listSuppressions(parts).catch(() => [])).map(({ name }) => name),
      validations: (await listValidations(parts).catch(() => [])).map(({ name }) => name),
    }
  })
  server.post('/v1/console', async () => fetchConsoleOverview(parts))
  server.post('/v1/view', async () => serializeClusterView(await fetchClusterView(parts)))
  server.post('/v1/others', async () => ({ servers: othersOf(parts) }))
  server.post<{ Body: Relayed }>('/v1/stats/ask', async (call) => {
    const question = validateRequest(peerRequestSchemas.stats, call.body, 'invalid statistics query')
    const { peers, ip } = otherNamed(parts, call.body)
    return peers.stats(ip, question)
  })
  server.post<{ Body: Relayed }>('/v1/past/ask', async (call) => {
    const question = validateRequest(peerRequestSchemas.past, call.body, 'invalid history query')
    const { peers, ip } = otherNamed(parts, call.body)
    return peers.past(ip, question)
  })
  server.post<{ Body: ShowServersRequest }>('/v1/servers/show', async (call, reply) => {
    const answer = await renderServerStatus(parts, call.body ?? {})
    return 'json' in answer ? answer.json : reply.type('text/plain').send(answer.text)
  })
  return server
}

/**
 * Sends the steps of an operation as it goes on, a line each, and its exit status at the end: as sentences,
 * or as JSON. What broke off by a fault may have changed something before.
 */
function streamed(
  reply: FastifyReply,
  run: (say: EmitProgress, stays: ClientConnectedCheck) => Promise<number>,
  asked: JsonRequest | undefined,
): FastifyReply {
  const json = asked?.json === true
  const stream = new PassThrough()
  const line = (text: string) => stream.writable && stream.write(`${text}\n`)
  const say: EmitProgress = (step) =>
    line(json ? toSafeJson(progressSteps.toMessage(step)) : progressSteps.format(step))
  run(say, () => !reply.raw.destroyed)
    .catch((error: unknown) => {
      if (error instanceof ApiError) {
        say(progressSteps.create('declined', { why: error.reason }))
        return EXIT.negative
      }
      const problem = errorMessage(error)
      const why = explainWriteRejection(problem)
      say(
        progressSteps.create('failed', {
          problem: why === undefined ? problem : `The master is rejecting writes: ${why}`,
        }),
      )
      say(progressSteps.create('not-known'))
      return EXIT.indeterminate
    })
    .then((exit) => {
      // A plan that waits for a `yes` has not ended: whoever asks for that does.
      if (json && exit !== EXIT_NEEDS_CONFIRMATION) line(formatExitLine(exit))
      stream.end(`${EXIT_LINE_PREFIX}${exit}\n`)
    })
  return reply.type('text/plain').send(stream)
}

/** Takes the operator's list. Throws Declined if it cannot be; then nothing has changed. */
function configure(
  { address, ownAddresses, state, controller }: AdminApiDeps,
  request: AddServersRequest,
): ServerListChange {
  const words: unknown = request?.addresses
  if (!Array.isArray(words) || !words.every((word) => typeof word === 'string')) {
    throw new ApiError(apiErrors.create('addresses-missing'))
  }
  const valid = validateServers(words)
  if ('problem' in valid) throw new ApiError(apiErrors.create('bad-addresses', valid))
  const order = valid.addresses
  const known = state.desired
  const own = known?.formed && address !== undefined ? [address] : ownAddresses()
  const mine = order.find((ip) => own.includes(ip))
  if (mine === undefined) {
    throw new ApiError(apiErrors.create('not-this-server', { order, own }))
  }
  if (!known?.formed) {
    if (request.dryRun) return { kind: 'plan', order }
    state.setDesired({ order, clusterId: '', generation: 0, formed: false })
    controller.wakeUp()
    return { kind: 'formation', order, self: mine }
  }
  if (known.order.join(' ') === order.join(' ')) return { kind: 'same', order }
  const added = order.filter((ip) => !known.order.includes(ip))
  if (added.length > 1) {
    throw new ApiError(apiErrors.create('several-new', { added, order: known.order }))
  }
  if (added[0] !== undefined && order[0] === added[0])
    throw new ApiError(apiErrors.create('new-first', { server: added[0] }))
  if (request.dryRun) return { kind: 'plan', order }
  return { kind: 'change', request: { order, base: known.generation }, from: known.order }
}

/** A question of a service of this server to another one, which is handed on. */
interface Relayed {
  readonly server?: unknown
}

function otherNamed(parts: AdminApiDeps, { server }: Relayed) {
  const ip = String(server)
  if (!parts.peers || !othersOf(parts).includes(ip))
    throw new ApiError(apiErrors.create('no-other-server', { server: ip }))
  return { peers: parts.peers, ip }
}

/** The other members of the cluster that this server belongs to. */
function othersOf({ state, self }: AdminApiDeps): string[] {
  return state.desired?.formed ? state.desired.order.filter((ip) => ip !== self) : []
}
