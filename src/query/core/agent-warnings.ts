import { formatAgentFingerprint } from '../../base/text/net/fingerprint.ts'
import {
  evaluateLiveness,
  hasClockSkew,
  isPolled,
  type LivenessStatus,
} from '../../network/state/agent-liveness.ts'
import { isReplicaStale } from '../../protocol/core/heartbeat-timing.ts'
import { listGivenUp } from '../../protocol/given-up-tables.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import { QUOTA_VIOLATION_TTL_MS, quotaReasons } from '../../protocol/messages/quota-reasons.ts'
import type { ApprovalRequest } from '../../protocol/query/node-records.ts'
import type { AgentRecord, PendingAgent, StoreHealth } from '../../protocol/read-model.ts'
import { PENDING_AGENT_ACTIVE_MS } from '../../settings/enrollment/schema.ts'
import { getTableTitle } from '../../tables/index.ts'
import { type JsonSchema, messageJsonSchema, nullableStringSchema, timestampSchema } from './json-schema.ts'

/** Further hosts are only counted, so that a warning does not push the table off the screen. */
const MAX_LISTED_HOSTS = 5

/**
 * Warns about agents that are pending approval. An agent that claims an existing hostname is listed
 * individually, because it may be that node reinstalled. New hosts are only counted.
 */
export function buildEnrollmentWarnings(
  pendingAgents: readonly PendingAgent[],
  agents: readonly AgentRecord[],
  now: number,
): QueryWarning[] {
  const knownHosts = new Set(agents.map(({ hostname }) => hostname))
  const active = pendingAgents.filter(({ asked }) => now - asked < PENDING_AGENT_ACTIVE_MS)
  const conflicting = active.filter(({ hostname }) => knownHosts.has(hostname))
  const result: QueryWarning[] = conflicting
    .slice(0, MAX_LISTED_HOSTS)
    .map(({ hostname, since, digest, address }) =>
      queryWarnings.create('name-asked-for', {
        hostname,
        seconds: (now - since) / 1000,
        ...(address === undefined ? {} : { address }),
        fingerprint: formatAgentFingerprint(digest),
      }),
    )
  if (conflicting.length > MAX_LISTED_HOSTS)
    result.push(
      queryWarnings.create('more-names-asked-for', { agents: conflicting.length - MAX_LISTED_HOSTS }),
    )
  const newHostCount = active.length - conflicting.length
  if (newHostCount > 0) result.push(queryWarnings.create('new-hosts-wait', { hosts: newHostCount }))
  return result
}

/** Timestamps in the JSON are in seconds since the epoch. */
export function toPendingAgentJson({ since, asked, digest, address }: PendingAgent): ApprovalRequest {
  return {
    since: since / 1000,
    lastAsked: asked / 1000,
    address: address ?? null,
    fingerprint: formatAgentFingerprint(digest),
  }
}

export const pendingAgentJsonSchema: JsonSchema = {
  type: ['object', 'null'],
  properties: {
    since: timestampSchema,
    lastAsked: timestampSchema,
    address: nullableStringSchema,
    fingerprint: nullableStringSchema,
  },
}

/** Returns the quota that the host has reached, if its updates were rejected recently. */
export function getActiveQuota({ limited }: AgentRecord, now: number): AgentRecord['limited'] {
  return limited && now - limited.last < QUOTA_VIOLATION_TTL_MS ? limited : undefined
}

/** Warns about hosts that are at a limit, and about new agents that were told to retry later. */
export function buildQuotaWarnings(
  agents: readonly AgentRecord[],
  { late }: StoreHealth,
  now: number,
): QueryWarning[] {
  const limitedHosts = agents.flatMap((agent) => {
    const limit = getActiveQuota(agent, now) ?? listGivenUp(agent)[0]
    return limit ? [{ hostname: agent.hostname, limit }] : []
  })
  const result = limitedHosts.slice(0, MAX_LISTED_HOSTS).map(({ hostname, limit }): QueryWarning => {
    const facts = { hostname, seconds: (now - limit.since) / 1000, why: limit.limitation }
    return 'table' in limit
      ? queryWarnings.create('given-up', { ...facts, table: getTableTitle(limit.table) })
      : queryWarnings.create('limited', facts)
  })
  if (limitedHosts.length > MAX_LISTED_HOSTS)
    result.push(queryWarnings.create('more-limited', { hosts: limitedHosts.length - MAX_LISTED_HOSTS }))
  if (late && now - late.last < QUOTA_VIOLATION_TTL_MS)
    result.push(
      queryWarnings.create('hellos-late', { hellos: late.refused, seconds: (now - late.last) / 1000 }),
    )
  return result
}

/** Returns null if no quota is reached. Timestamps in the JSON are in seconds since the epoch. */
export function toQuotaViolationJson(agent: AgentRecord, now: number): Record<string, unknown> | null {
  const [givenUp] = listGivenUp(agent)
  const limited = getActiveQuota(agent, now) ?? (givenUp && { ...givenUp, last: agent.seen })
  if (!limited) return null
  const { limitation, since, last } = limited
  return { ...quotaReasons.toMessage(limitation), since: since / 1000, last: last / 1000 }
}

export const quotaViolationJsonSchema: JsonSchema = {
  type: ['object', 'null'],
  properties: { ...(messageJsonSchema.properties as object), since: timestampSchema, last: timestampSchema },
}

/** Returns the details of the first few hosts for a warning, and the number omitted. */
export function summarizeHostsForWarning<T, F>(
  items: readonly T[],
  toDetails: (item: T) => F,
): { hosts: F[]; more: number } {
  return {
    hosts: items.slice(0, MAX_LISTED_HOSTS).map(toDetails),
    more: Math.max(0, items.length - MAX_LISTED_HOSTS),
  }
}

/**
 * Warns about refused and unresponsive agents, and clock skew, on the hosts that a result is based on.
 * @param reportedStatuses statuses to warn about; `show agents` omits those that its column explains
 */
export function buildAgentWarnings(
  agents: readonly AgentRecord[],
  health: StoreHealth,
  now: number,
  reportedStatuses: readonly LivenessStatus[],
): QueryWarning[] {
  const toSilenceDetails = ({ hostname, seen }: AgentRecord) => ({
    hostname,
    ...(seen > 0 ? { silentSeconds: (now - seen) / 1000 } : {}),
  })
  const result: QueryWarning[] = []
  const filterByStatus = (status: LivenessStatus) =>
    reportedStatuses.includes(status)
      ? agents.filter((agent) => !isPolled(agent) && evaluateLiveness(agent, health, now).status === status)
      : []
  const outdated = agents.filter(({ outdatedAt }) => outdatedAt !== undefined)
  const toHostname = ({ hostname }: AgentRecord) => ({ hostname })
  if (outdated.length > 0)
    result.push(queryWarnings.create('agents-outdated', summarizeHostsForWarning(outdated, toHostname)))
  const rotten = filterByStatus('Rotten')
  if (rotten.length > 0)
    result.push(queryWarnings.create('rotten', summarizeHostsForWarning(rotten, toSilenceDetails)))
  // On a stale replica, the staleness warning already applies to every agent.
  const waiting = isReplicaStale(health, now) ? [] : filterByStatus('Waiting')
  const writableSeconds = (now - health.writableSince) / 1000
  if (waiting.length > 0)
    result.push(
      queryWarnings.create('waiting', {
        ...summarizeHostsForWarning(waiting, toSilenceDetails),
        writableSeconds,
      }),
    )
  const devices = agents.flatMap((agent) => {
    const liveness = isPolled(agent) ? evaluateLiveness(agent, health, now) : undefined
    const isExplainedByReplica = liveness?.status === 'Waiting' && isReplicaStale(health, now)
    return liveness && reportedStatuses.includes(liveness.status) && !isExplainedByReplica
      ? { hostname: agent.hostname, why: liveness.reason }
      : []
  })
  if (devices.length > 0)
    result.push(
      queryWarnings.create(
        'device-stale',
        summarizeHostsForWarning(devices, (device) => device),
      ),
    )
  const skewed = agents.filter(hasClockSkew)
  const skew = ({ hostname, skew }: AgentRecord) => ({ hostname, behindSeconds: skew / 1000 })
  if (skewed.length > 0)
    result.push(queryWarnings.create('clocks-wrong', summarizeHostsForWarning(skewed, skew)))
  return result
}
