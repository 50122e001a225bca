import type { FastifyInstance } from 'fastify'
import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import { commandResults } from '../../../model/messages/results.ts'
import type { JsonRequest } from '../../../model/protocol/local-api.ts'
import { apiTokenSetting } from '../../../model/settings/api-token.ts'
import {
  ENROLLMENT_MODE_DESCRIPTIONS,
  ENROLLMENT_MODES,
  MAX_PENDING_AGENTS,
  PENDING_AGENT_TTL_MS,
  type PendingAgent,
} from '../../../model/settings/enrollment.ts'
import { parsePendingAgents } from '../../../store/read/reader.ts'
import { readEnrollmentSettings } from '../../../store/settings/read.ts'
import { generateEnrollmentToken, hashEnrollmentToken } from '../../../store/settings/tokens.ts'
import { formatAge } from '../../../text/format/duration.ts'
import { naturalCompare } from '../../../text/format/natural-sort.ts'
import { formatTable } from '../../../text/format/table.ts'
import { formatAgentFingerprint } from '../../../text/net/fingerprint.ts'
import {
  type LocalStoreDeps,
  openLocalStore,
  replyFromLocalStore,
  replyWithResults,
  writeSetting,
} from '../core/master-forward.ts'
import {
  buildNamedRecord,
  type NamedSettingRoute,
  replyWithToken,
  requireSettingName,
  type SettingsDeps,
} from './named-settings.ts'

const SHA1_HEX_LENGTH = 40

/** The enrollment mode, its tokens, and the agents that are pending or pre-approved. */
export interface EnrollmentStatus extends Awaited<ReturnType<typeof readEnrollmentSettings>> {
  readonly pending: readonly (PendingAgent & { readonly known: boolean })[]
  /** Agents that were approved by fingerprint and have not connected yet. */
  readonly expected: readonly { readonly hostname: string; readonly digest: string }[]
}

/** Registers the routes of `netq config ts set|show enrollment` and `add|del enrollment-token`. */
export function registerEnrollmentRoutes(server: FastifyInstance, deps: SettingsDeps): void {
  server.post<{ Body: JsonRequest & { choice?: unknown } }>('/v1/enrolment/set', async (request, reply) => {
    const choice = ENROLLMENT_MODES.find((item) => item === request.body?.choice)
    if (choice === undefined) throw new ApiError(apiErrors.create('bad-choice'))
    await writeSetting(deps, 'enrollment', { do: 'choose', choice })
    const result = commandResults.create('enrolment-set', { enrolment: choice })
    return replyWithResults(reply, request.body, result)
  })
  server.post<NamedSettingRoute>('/v1/enrolment/tokens/add', async (request, reply) => {
    // Enrollment tokens have the same metadata and naming rules as API tokens.
    const token = apiTokenSetting.parseRequest(buildNamedRecord(deps, request), request.body)
    const { name } = token
    const text = generateEnrollmentToken()
    const { outcome } = await writeSetting(deps, 'enrollment', {
      do: 'add',
      digest: hashEnrollmentToken(text),
      token,
    })
    if (outcome === 'TAKEN') throw new ApiError(apiErrors.create('enrolment-token-taken', { name }))
    if (outcome === 'FULL') throw new ApiError(apiErrors.create('many-enrolment-tokens'))
    const result = commandResults.create('enrolment-token-made', { name, token: text })
    return replyWithToken(reply, request.body, result, text)
  })
  server.post<NamedSettingRoute>('/v1/enrolment/tokens/delete', async (request, reply) => {
    const name = requireSettingName(request.body)
    const { outcome } = await writeSetting(deps, 'enrollment', { do: 'del', name })
    if (outcome === 'UNKNOWN') throw new ApiError(apiErrors.create('no-enrolment-token', { name }))
    const result = commandResults.create('enrolment-token-deleted', { name })
    return replyWithResults(reply, request.body, result)
  })
  server.post<{ Body: JsonRequest }>('/v1/enrolment/show', async (request, reply) => {
    const now = Date.now()
    const enrollment = await readEnrollmentStatus(deps, now)
    const view = { json: () => toEnrollmentJson(enrollment), text: () => formatEnrollment(enrollment, now) }
    return replyFromLocalStore(deps, reply, request.body, view)
  })
}

/** Reads from the local replica, omitting pending agents that have not retried for ten minutes. */
export async function readEnrollmentStatus(deps: LocalStoreDeps, now: number): Promise<EnrollmentStatus> {
  const store = await openLocalStore(deps)
  const { redis, keys } = store
  const [{ choice, tokens }, pendingHash, owners, agents] = await Promise.all([
    readEnrollmentSettings(store),
    redis.hgetall(keys.asking),
    redis.hgetall(keys.owners),
    redis.smembers(keys.hosts),
  ])
  const known = new Set(agents)
  const pending = parsePendingAgents(pendingHash).filter(
    ({ asked: lastAttempt }) => now - lastAttempt < PENDING_AGENT_TTL_MS,
  )
  const expected = Object.entries(owners)
    .filter(([hostname, digest]) => digest.length < SHA1_HEX_LENGTH || !known.has(hostname))
    .map(([hostname, digest]) => ({ hostname, digest }))
  return {
    choice,
    tokens: tokens.sort(apiTokenSetting.compare),
    pending: pending.map((agent) => ({ ...agent, known: known.has(agent.hostname) })),
    expected: expected.sort((a, b) => naturalCompare(a.hostname, b.hostname)),
  }
}

function toEnrollmentJson({ choice, tokens, pending, expected }: EnrollmentStatus) {
  return {
    enrolment: choice,
    tokens: tokens.map(apiTokenSetting.toJson),
    asking: pending.map(({ hostname, known, since, asked: lastAttempt, digest, address }) => ({
      hostname,
      known,
      since: since / 1000,
      lastAsked: lastAttempt / 1000,
      address: address ?? null,
      fingerprint: digest === undefined ? null : formatAgentFingerprint(digest),
    })),
    expected: expected.map(({ hostname, digest }) => ({
      hostname,
      fingerprint: formatAgentFingerprint(digest),
    })),
  }
}

function formatEnrollment({ choice, tokens, pending, expected }: EnrollmentStatus, now: number): string {
  const sections = [`${ENROLLMENT_MODE_DESCRIPTIONS[choice]} (${choice})\n`]
  if (tokens.length > 0) {
    const rows = tokens.map(({ name, created, by }) => [name, `${formatAge(now - created)} ago`, by])
    sections.push(`\n${formatTable(['Token', 'Made', 'By'], rows)}`)
  }
  if (expected.length > 0) {
    const rows = expected.map(({ hostname, digest }) => [hostname, formatAgentFingerprint(digest)])
    sections.push(`\n${formatTable(['Accepted, Not Here Yet', 'Fingerprint'], rows)}`)
  }
  if (pending.length === 0) return `${sections.join('')}\nNo agents are pending approval.\n`
  const rows = pending.map(({ hostname, known, since, asked: lastAttempt, digest, address }) => [
    ...[hostname, known ? 'a hostname already in use' : 'enrollment', formatAge(now - since)],
    ...[
      `${formatAge(now - lastAttempt)} ago`,
      address ?? '-',
      digest === undefined ? '-' : formatAgentFingerprint(digest),
    ],
  ])
  const headers = ['Hostname', 'Asks For', 'Since', 'Last Asked', 'Says It Is At', 'Fingerprint']
  sections.push(
    `\n${formatTable(headers, rows)}To approve an agent, run: netq config ts accept agent <hostname>\n`,
  )
  if (pending.length >= MAX_PENDING_AGENTS)
    sections.push(
      `The list is full, so further pending agents are not shown. To approve one, run: netq config ts accept agent <hostname> ` +
        `fingerprint <fingerprint>\n`,
    )
  return sections.join('')
}
