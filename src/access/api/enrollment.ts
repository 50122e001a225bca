import type { FastifyInstance } from 'fastify'
import { serveRoute } from '../../base/http/serve-route.ts'
import { commandResults } from '../../base/messages/command-results.ts'
import { ApiError, apiErrors } from '../../base/messages/errors.ts'
import { EXIT_STATUS } from '../../base/messages/exit-status.ts'
import { type EmitProgress, progressSteps } from '../../base/messages/progress.ts'
import { EXIT_NEEDS_CONFIRMATION } from '../../base/protocol/local-api.ts'
import type { RouteInput } from '../../base/protocol/route.ts'
import { formatAge } from '../../base/text/format/duration.ts'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatTable } from '../../base/text/format/table.ts'
import { formatAgentFingerprint, parseAgentFingerprint } from '../../base/text/net/fingerprint.ts'
import { normalizeHostname } from '../../base/text/net/hostname.ts'
import { bindNodeMatcher, selectsSeveral } from '../../base/text/net/node-selector.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { readDeviceNames, truncateHostList } from '../../cluster/api/commands/decommission.ts'
import { findWritableServer, pollForMaster } from '../../cluster/api/core/cluster-poll.ts'
import type { AdminCommandDeps } from '../../cluster/api/core/deps.ts'
import {
  type LocalStoreDeps,
  openLocalStore,
  replyWithCommandResults,
  type SettingView,
  writeSetting,
  writeSettingOnMaster,
} from '../../cluster/api/core/forward-to-master.ts'
import { emitFinalSteps } from '../../cluster/api/core/progress.ts'
import { MAX_HOSTS_PER_REQUEST } from '../../cluster/definitions/peer.ts'
import { POLLED_OWNER } from '../../poller/definitions/poll-status.ts'
import { ENROLLMENT_MODE_DESCRIPTIONS } from '../../settings/enrollment/modes.ts'
import {
  type acceptAgentRoute,
  addEnrollmentTokenRoute,
  deleteEnrollmentTokenRoute,
} from '../../settings/enrollment/routes.ts'
import {
  MAX_PENDING_AGENTS,
  PENDING_AGENT_TTL_MS,
  type PendingAgent,
} from '../../settings/enrollment/schema.ts'
import { type EnrollmentToken, SETTING_NAME_PATTERN } from '../../settings/framework/named-setting.ts'
import {
  buildNamedRecord,
  replyWithToken,
  requireSettingName,
  type SettingsDeps,
} from '../../settings/framework/server/named-settings.ts'
import { listLabeledNodes } from '../../settings/labels/node-labels.ts'
import { REVOKED_OWNER } from '../../settings/store-access/schema.ts'
import { readStoredLabels } from '../../store/read/labels.ts'
import { parsePendingAgents } from '../../store/read/reader.ts'
import { readEnrollmentSettings } from '../../store/settings/read.ts'
import { generateEnrollmentToken, hashEnrollmentToken } from '../../store/settings/tokens.ts'

interface ApprovalRequest {
  /** A hostname or a glob pattern. */
  readonly hostname: string
  /** A prefix of the digest of the agent's secret, if the operator gave a fingerprint. */
  readonly digest?: string
  readonly yes: boolean
}

/** Validates an `accept agent` request. Throws ApiError if it is invalid. */
export function parseAcceptRequest(
  { hostname, fingerprint }: RouteInput<typeof acceptAgentRoute>,
  yes: boolean,
): ApprovalRequest {
  if (fingerprint === undefined) return { hostname, yes }
  const digest = parseAgentFingerprint(String(fingerprint))
  if (digest === undefined)
    throw new ApiError(apiErrors.create('bad-agent-fingerprint', { fingerprint: String(fingerprint) }))
  if (selectsSeveral(hostname)) throw new ApiError(apiErrors.create('fingerprint-of-several', { hostname }))
  return { hostname: normalizeHostname(hostname), digest, yes }
}

/** Runs `netq config ts accept agent`: assigns hostnames to agents that are pending approval. */
export async function acceptAgents(
  deps: AdminCommandDeps,
  { hostname, digest, yes }: ApprovalRequest,
  emit: EmitProgress,
): Promise<number> {
  const master = findWritableServer(await pollForMaster(deps))?.ip
  if (master === undefined)
    return emitFinalSteps(emit, EXIT_STATUS.indeterminate, progressSteps.create('none-to-accept-at'))
  const { pending } = await readEnrollmentStatus(deps, Date.now())
  // A pending agent has reported nothing, so only the labels that are set on the servers can select it.
  const { stored } = await readStoredLabels(await openLocalStore(deps))
  const matches = bindNodeMatcher(hostname, listLabeledNodes(stored, pending))
  const devices = await readDeviceNames(deps)
  const requested = selectsSeveral(hostname)
    ? pending.map((agent) => agent.hostname).filter((name) => matches(name))
    : [normalizeHostname(hostname)]
  const polled = requested.filter((name) => devices.has(name))
  if (polled.length > 0) emit(progressSteps.create('hosts-polled', truncateHostList(polled)))
  if (polled.length > 0 && polled.length === requested.length) return EXIT_STATUS.negative
  const matching = pending
    .filter((agent) => matches(agent.hostname) && !devices.has(agent.hostname))
    .filter((agent) => digest === undefined || agent.digest?.startsWith(digest))
  const agents = matching.map((agent) => ({ host: agent.hostname, digest: agent.digest ?? '-' }))
  // An agent identified by fingerprint need not be pending: another may have requested the name first, or it
  // may not have connected yet.
  const unlistedDigest = digest !== undefined && agents.length === 0 ? digest : undefined
  if (unlistedDigest !== undefined) agents.push({ host: hostname, digest: unlistedDigest })
  if (agents.length === 0)
    return emitFinalSteps(emit, EXIT_STATUS.negative, progressSteps.create('nobody-asks', { hostname }))
  if (!yes) {
    for (const agent of matching.filter(({ known }) => known).slice(0, MAX_PLAN_LINES))
      emit(
        progressSteps.create('name-to-go', {
          hostname: agent.hostname,
          ...(agent.digest === undefined ? {} : { fingerprint: formatAgentFingerprint(agent.digest) }),
          ...(agent.address === undefined ? {} : { address: agent.address }),
        }),
      )
    if (unlistedDigest !== undefined) {
      const details = { hostname, fingerprint: formatAgentFingerprint(unlistedDigest) }
      const { redis, keys } = await openLocalStore(deps)
      const code = (await redis.sismember(keys.hosts, hostname)) === 1 ? 'name-to-go' : 'host-to-come'
      emit(progressSteps.create(code, details))
    }
    const newHosts = matching.filter(({ known }) => !known).map((agent) => agent.hostname)
    if (newHosts.length > 0) emit(progressSteps.create('hosts-to-come', truncateHostList(newHosts)))
    return EXIT_NEEDS_CONFIRMATION
  }
  const changed: string[] = []
  for (let i = 0; i < agents.length; i += MAX_HOSTS_PER_REQUEST) {
    const edit = { do: 'accept', agents: agents.slice(i, i + MAX_HOSTS_PER_REQUEST) } as const
    changed.push(...(await writeSettingOnMaster(deps, master, 'enrollment', edit)).changed)
  }
  const accepted = agents.map(({ host }) => host).filter((host) => !changed.includes(host))
  if (changed.length > 0) emit(progressSteps.create('asker-changed', truncateHostList(changed)))
  if (accepted.length > 0) emit(progressSteps.create('agents-accepted', truncateHostList(accepted)))
  return changed.length > 0 || polled.length > 0 ? EXIT_STATUS.negative : EXIT_STATUS.success
}

/** The maximum number of hostname takeovers that the plan lists individually. */
const MAX_PLAN_LINES = 20

const SHA1_HEX_LENGTH = 40

/** The enrollment mode, its tokens, and the agents that are pending or pre-approved. */
interface EnrollmentStatus extends Awaited<ReturnType<typeof readEnrollmentSettings>> {
  readonly pending: readonly (PendingAgent & { readonly known: boolean })[]
  /** Agents that were approved by fingerprint and have not connected yet. */
  readonly expected: readonly { readonly hostname: string; readonly digest: string }[]
}

/** Registers the routes of `netq config ts add|del enrollment-token`. */
export function registerEnrollmentRoutes(server: FastifyInstance, deps: SettingsDeps): void {
  serveRoute(server, addEnrollmentTokenRoute, async (request, reply) => {
    const token = buildNamedRecord(deps, request)
    const { name } = token
    if (!SETTING_NAME_PATTERN.test(name)) throw new ApiError(apiErrors.create('bad-token-name'))
    const text = await createEnrollmentToken(deps, token)
    const result = commandResults.create('enrolment-token-made', { name, token: text })
    return replyWithToken(reply, request.body, result, text)
  })
  serveRoute(server, deleteEnrollmentTokenRoute, async (request, reply) => {
    const name = requireSettingName(request.body)
    const { outcome } = await writeSetting(deps, 'enrollment', { do: 'del', name })
    if (outcome === 'UNKNOWN') throw new ApiError(apiErrors.create('no-enrolment-token', { name }))
    const result = commandResults.create('enrolment-token-deleted', { name })
    return replyWithCommandResults(reply, request.body, result)
  })
}

/** Stores a token's digest, and returns the token. */
export async function createEnrollmentToken(deps: SettingsDeps, token: EnrollmentToken): Promise<string> {
  const text = generateEnrollmentToken()
  const digest = hashEnrollmentToken(text)
  const { outcome } = await writeSetting(deps, 'enrollment', { do: 'add', digest, token })
  if (outcome === 'TAKEN') throw new ApiError(apiErrors.create('enrolment-token-taken', { name: token.name }))
  if (outcome === 'FULL') throw new ApiError(apiErrors.create('many-enrolment-tokens'))
  return text
}

/** Builds the output of `netq config ts show enrollment`. */
export async function fetchEnrollmentView(deps: LocalStoreDeps): Promise<SettingView> {
  const now = Date.now()
  const enrollment = await readEnrollmentStatus(deps, now)
  return { json: () => toEnrollmentJson(enrollment), text: () => formatEnrollment(enrollment, now) }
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
  const pending = parsePendingAgents(pendingHash).filter(({ asked }) => now - asked < PENDING_AGENT_TTL_MS)
  const expected = Object.entries(owners)
    .filter(([, digest]) => digest !== POLLED_OWNER && digest !== REVOKED_OWNER)
    .filter(([hostname, digest]) => digest.length < SHA1_HEX_LENGTH || !known.has(hostname))
    .map(([hostname, digest]) => ({ hostname, digest }))
  return {
    choice,
    tokens: tokens.sort((a, b) => naturalCompare(a.name, b.name)),
    pending: pending.map((agent) => ({ ...agent, known: known.has(agent.hostname) })),
    expected: expected.sort((a, b) => naturalCompare(a.hostname, b.hostname)),
  }
}

function toEnrollmentJson({ choice, tokens, pending, expected }: EnrollmentStatus) {
  return {
    enrolment: choice,
    tokens: tokens.map(({ name, created, by, until }) => ({
      name,
      created: created / 1000,
      by,
      ...(until && { until: until / 1000 }),
    })),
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
    const expires = tokens.some(({ until }) => until)
    const formatExpiry = (until?: number) =>
      until ? (until > now ? formatIsoSeconds(until) : 'expired') : 'never'
    const rows = tokens.map(({ name, created, by, until }) => [
      name,
      `${formatAge(now - created)} ago`,
      by,
      ...(expires ? [formatExpiry(until)] : []),
    ])
    sections.push(`\n${formatTable(['Token', 'Made', 'By', ...(expires ? ['Expires'] : [])], rows)}`)
  }
  if (expected.length > 0) {
    const rows = expected.map(({ hostname, digest }) => [hostname, formatAgentFingerprint(digest)])
    sections.push(`\n${formatTable(['Accepted, Not Here Yet', 'Fingerprint'], rows)}`)
  }
  if (pending.length === 0) return `${sections.join('')}\nNo agents are pending approval.\n`
  const rows = pending.map(({ hostname, known, since, asked: lastAttempt, digest, address }) => [
    ...[hostname, known ? 'a hostname already in use' : 'enrollment', formatAge(now - since)],
    ...[`${formatAge(now - lastAttempt)} ago`, address ?? '-', digest ? formatAgentFingerprint(digest) : '-'],
  ])
  const headers = ['Hostname', 'Asks For', 'Since', 'Last Asked', 'Says It Is At', 'Fingerprint']
  const command = 'netq config ts accept agent <hostname>'
  sections.push(`\n${formatTable(headers, rows)}To approve an agent, run: ${command}\n`)
  if (pending.length >= MAX_PENDING_AGENTS)
    sections.push(
      `The pending list is full; additional agents are not shown. To approve one, run: ${command} fingerprint <fingerprint>\n`,
    )
  return sections.join('')
}
