import type { FastifyInstance } from 'fastify'
import type { ServerReport } from '../../../model/cluster/report.ts'
import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import { commandResults, formatCommandResults } from '../../../model/messages/results.ts'
import type { JsonRequest } from '../../../model/protocol/local-api.ts'
import { REDIS_PORT } from '../../../store/client/constants.ts'
import { waitForReplicaAck } from '../../../store/client/replication.ts'
import { formatTable } from '../../../text/format/table.ts'
import { parseAnonymousClients } from '../../redis/client-list.ts'
import {
  fetchClusterSize,
  type LocalStoreDeps,
  type MasterForwardDeps,
  replyFromLocalStore,
  runOnMaster,
} from '../core/master-forward.ts'
import { pollCluster } from '../core/poll.ts'

/** How many addresses are named that speak clear text. */
const NAMED = 10

/** `netq config ts set|show clear-text`. */
export function registerClearTextRoutes(server: FastifyInstance, parts: MasterForwardDeps): void {
  server.post<{ Body: JsonRequest & { refused?: unknown } }>('/v1/clear-text/set', async (call, reply) => {
    const refused = call.body?.refused
    if (typeof refused !== 'boolean') throw new ApiError(apiErrors.create('bad-clear-text'))
    if (refused) await mustBeReady(parts)
    await runOnMaster(
      parts,
      () => writeClearTextModeLocally(parts, refused),
      (peers, master) => peers.clearText(master, refused),
    )
    parts.controller.wakeUp()
    const said = commandResults.create(refused ? 'clear-text-refused' : 'clear-text-allowed')
    return reply
      .type('text/plain')
      .send(formatCommandResults(call.body, [said, commandResults.create('look-at-clear-text')]))
  })
  server.post<{ Body: JsonRequest }>('/v1/clear-text/show', async (call, reply) => {
    const now = await lookOf(parts)
    return replyFromLocalStore(parts, reply, call.body, { json: () => now, text: () => screenOf(now) })
  })
}

/** On this server, the master: what its operator or another server's asks for. Rejects with a sentence. */
export async function writeClearTextModeLocally(parts: LocalStoreDeps, refused: boolean): Promise<void> {
  const redis = await parts.local.redisWithLongTimeout()
  await redis.call('FCALL', 'netq_clear_text', 0, refused ? 'refused' : 'allowed')
  if (!(await waitForReplicaAck(redis, await fetchClusterSize(parts))))
    throw new Error(
      'no replica acknowledged the change within 1 s, so it may not have been saved. To check, run: netq config ts show clear-text',
    )
  parts.controller.wakeUp()
}

/** Throws Declined if a server is not in order, or is of before TLS: it would be shut out. */
async function mustBeReady(parts: MasterForwardDeps): Promise<void> {
  const { servers } = await parts.view()
  const { reports } = await pollCluster(parts)
  const offers = (server: string) =>
    reports.some(
      ({ ip, redis, certificate, outdated }) =>
        ip === server && redis?.tls === true && certificate !== undefined && !outdated?.length,
    )
  const missing = servers.filter(({ server, status }) => status.code !== 'ok' || !offers(server))
  if (missing.length > 0)
    throw new ApiError(apiErrors.create('clear-text-needs', { servers: missing.map(({ server }) => server) }))
}

interface Look {
  /** As this server's copy has it. */
  readonly clearText: 'allowed' | 'refused'
  /** What each server does now; null where it does not say. */
  readonly servers: readonly { readonly server: string; readonly clearText: string | null }[]
  /** Who is connected to the Redis of this server in clear text and is no server. */
  readonly speakers: readonly string[]
}

async function lookOf(parts: MasterForwardDeps): Promise<Look> {
  const { mine, reports } = await pollCluster(parts)
  const order = mine.desired?.order ?? [parts.self]
  const list = String(await (await parts.local.redis()).call('CLIENT', 'LIST'))
  const clear = list.split('\n').filter((line) => line.includes(`:${REDIS_PORT} `) && onPage(line))
  const speakers = mine.redis?.onlyTls
    ? []
    : parseAnonymousClients(clear.join('\n'))
        .map(({ ip }) => ip)
        .filter((ip) => ip !== parts.self && !order.includes(ip))
  const waysOf = ({ redis, sentinel }: ServerReport) => {
    if (!redis) return null
    const refuses = redis.onlyTls === true && (!sentinel || sentinel.onlyTls === true)
    return refuses ? 'refused' : 'allowed'
  }
  return {
    clearText: mine.redis?.clearText ?? 'allowed',
    servers: order.map((server) => {
      const report = reports.find(({ ip }) => ip === server)
      return { server, clearText: report ? waysOf(report) : null }
    }),
    speakers: [...new Set(speakers)].sort(),
  }
}

/** Of CLIENT LIST: whether the connection came to the port of clear text. */
const onPage = (line: string) => new RegExp(` laddr=\\S+:${REDIS_PORT} `).test(line)

function screenOf({ clearText, servers, speakers }: Look): string {
  const rows = servers.map((one) => [one.server, one.clearText ?? 'unknown'])
  const more = speakers.length > NAMED ? ` and ${speakers.length - NAMED} more` : ''
  const who =
    clearText === 'refused'
      ? ''
      : speakers.length === 0
        ? 'No clients are connected to this server in clear text (other servers are not counted).\n'
        : `Clients connected to this server in clear text: ${speakers.slice(0, NAMED).join(', ')}${more}\n`
  return `Clear text is ${clearText}.\n\n${formatTable(['Server', 'Clear Text'], rows)}${who}`
}
