import type { FastifyInstance } from 'fastify'
import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import { commandResults, formatCommandResults } from '../../../model/messages/results.ts'
import type { JsonRequest } from '../../../model/protocol/local-api.ts'
import {
  ENROLLMENT_MODE_DESCRIPTIONS,
  ENROLLMENT_MODES,
  type EnrollmentEdit,
  type EnrollmentOutcome,
  MAX_PENDING_AGENTS,
  PENDING_AGENT_TTL_MS,
  type PendingAgent,
} from '../../../model/settings/enrollment.ts'
import { parsePendingAgents } from '../../../store/read/reader.ts'
import {
  applyEnrollmentEdit,
  generateEnrollmentToken,
  hashEnrollmentToken,
  readEnrollmentSettings,
} from '../../../store/settings/enrollment.ts'
import { formatAge } from '../../../text/format/duration.ts'
import { naturalCompare } from '../../../text/format/natural-sort.ts'
import { formatTable } from '../../../text/format/table.ts'
import { formatAgentFingerprint } from '../../../text/net/agent-fingerprint.ts'
import {
  fetchClusterSize,
  type LocalStoreDeps,
  type MasterForwardDeps,
  openLocalStore,
  replyFromLocalStore,
  runOnMaster,
} from '../core/master-forward.ts'
import {
  type NamedSettingRoute,
  parseTokenRequest,
  replyWithToken,
  requireSettingName,
  type SettingsDeps,
  toTokensJson,
} from './api-tokens.ts'

/** Of a SHA-1 in hex. */
const DIGEST_LENGTH = 40

/** What this server's copy has of who is let in, and who asks. */
export interface EnrollmentStatus extends Awaited<ReturnType<typeof readEnrollmentSettings>> {
  readonly pending: readonly (PendingAgent & { readonly known: boolean })[]
  /** Agents that were accepted by their fingerprints and have not come yet. */
  readonly expected: readonly { readonly hostname: string; readonly digest: string }[]
}

/** `netq config ts set|show enrolment`, `netq config ts add|del enrolment-token`. */
export function registerEnrollmentRoutes(server: FastifyInstance, parts: SettingsDeps): void {
  server.post<{ Body: JsonRequest & { choice?: unknown } }>('/v1/enrolment/set', async (call, reply) => {
    const choice = ENROLLMENT_MODES.find((one) => one === call.body?.choice)
    if (choice === undefined) throw new ApiError(apiErrors.create('bad-choice'))
    await keep(parts, { do: 'choose', choice })
    const said = commandResults.create('enrolment-set', { enrolment: choice })
    return reply.type('text/plain').send(formatCommandResults(call.body, [said]))
  })
  server.post<NamedSettingRoute>('/v1/enrolment/tokens/add', async (call, reply) => {
    const token = parseTokenRequest(parts, call)
    const { name } = token
    const text = generateEnrollmentToken()
    const { outcome } = await keep(parts, { do: 'add', digest: hashEnrollmentToken(text), token })
    if (outcome === 'TAKEN') throw new ApiError(apiErrors.create('enrolment-token-taken', { name }))
    if (outcome === 'FULL') throw new ApiError(apiErrors.create('many-enrolment-tokens'))
    return replyWithToken(reply, call.body, 'enrolment-token-made', { name, token: text })
  })
  server.post<NamedSettingRoute>('/v1/enrolment/tokens/delete', async (call, reply) => {
    const name = requireSettingName(call.body)
    const { outcome } = await keep(parts, { do: 'del', name })
    if (outcome === 'UNKNOWN') throw new ApiError(apiErrors.create('no-enrolment-token', { name }))
    const said = commandResults.create('enrolment-token-deleted', { name })
    return reply.type('text/plain').send(formatCommandResults(call.body, [said]))
  })
  server.post<{ Body: JsonRequest }>('/v1/enrolment/show', async (call, reply) => {
    const now = Date.now()
    const enrolment = await readEnrollmentStatus(parts, now)
    const shown = { json: () => enrolmentJson(enrolment), text: () => enrolmentText(enrolment, now) }
    return replyFromLocalStore(parts, reply, call.body, shown)
  })
}

/**
 * As this server's copy has it; who has not asked for ten minutes is left out. Rejects if Redis does not
 * answer.
 */
export async function readEnrollmentStatus(parts: LocalStoreDeps, now: number): Promise<EnrollmentStatus> {
  const opened = await openLocalStore(parts)
  const { redis, keys } = opened
  const [{ choice, tokens }, list, owners, agents] = await Promise.all([
    readEnrollmentSettings(opened),
    redis.hgetall(keys.asking),
    redis.hgetall(keys.owners),
    redis.smembers(keys.hosts),
  ])
  const known = new Set(agents)
  const asking = parsePendingAgents(list).filter(({ asked }) => now - asked < PENDING_AGENT_TTL_MS)
  const expected = Object.entries(owners)
    .filter(([hostname, digest]) => digest.length < DIGEST_LENGTH || !known.has(hostname))
    .map(([hostname, digest]) => ({ hostname, digest }))
  return {
    choice,
    tokens: tokens.sort((a, b) => naturalCompare(a.name, b.name)),
    pending: asking.map((one) => ({ ...one, known: known.has(one.hostname) })),
    expected: expected.sort((a, b) => naturalCompare(a.hostname, b.hostname)),
  }
}

/** On this server, the master: what its operator or another server's asks for. Rejects with a sentence. */
export async function applyEnrollmentEditLocally(
  parts: LocalStoreDeps,
  edit: EnrollmentEdit,
): Promise<EnrollmentOutcome> {
  return applyEnrollmentEdit(await parts.local.redisWithLongTimeout(), await fetchClusterSize(parts), edit)
}

const keep = (parts: MasterForwardDeps, edit: EnrollmentEdit) =>
  runOnMaster(
    parts,
    () => applyEnrollmentEditLocally(parts, edit),
    (peers, master) => peers.enrolment(master, edit),
  )

function enrolmentJson({ choice, tokens, pending, expected }: EnrollmentStatus) {
  return {
    enrolment: choice,
    ...toTokensJson(tokens),
    asking: pending.map(({ hostname, known, since, asked, digest, address }) => ({
      hostname,
      known,
      since: since / 1000,
      lastAsked: asked / 1000,
      address: address ?? null,
      fingerprint: digest === undefined ? null : formatAgentFingerprint(digest),
    })),
    expected: expected.map(({ hostname, digest }) => ({
      hostname,
      fingerprint: formatAgentFingerprint(digest),
    })),
  }
}

function enrolmentText({ choice, tokens, pending, expected }: EnrollmentStatus, now: number): string {
  const said = [`${ENROLLMENT_MODE_DESCRIPTIONS[choice]} (${choice})\n`]
  if (tokens.length > 0) {
    const rows = tokens.map(({ name, created, by }) => [name, `${formatAge(now - created)} ago`, by])
    said.push(`\n${formatTable(['Token', 'Made', 'By'], rows)}`)
  }
  if (expected.length > 0) {
    const rows = expected.map(({ hostname, digest }) => [hostname, formatAgentFingerprint(digest)])
    said.push(`\n${formatTable(['Accepted, Not Here Yet', 'Fingerprint'], rows)}`)
  }
  if (pending.length === 0) return `${said.join('')}\nNo agents are pending approval.\n`
  const rows = pending.map(({ hostname, known, since, asked, digest, address }) => [
    ...[hostname, known ? 'a hostname already in use' : 'enrollment', formatAge(now - since)],
    ...[
      `${formatAge(now - asked)} ago`,
      address ?? '-',
      digest === undefined ? '-' : formatAgentFingerprint(digest),
    ],
  ])
  const heads = ['Hostname', 'Asks For', 'Since', 'Last Asked', 'Says It Is At', 'Fingerprint']
  said.push(`\n${formatTable(heads, rows)}To approve an agent, run: netq config ts accept agent <hostname>\n`)
  if (pending.length >= MAX_PENDING_AGENTS)
    said.push(
      `The list is full, so further pending agents are not shown. To approve one, run: netq config ts accept agent <hostname> ` +
        `fingerprint <fingerprint>\n`,
    )
  return said.join('')
}
