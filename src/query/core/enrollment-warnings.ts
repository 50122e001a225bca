import { queryWarnings, type Warning } from '../../model/messages/warnings.ts'
import type { AgentRecord } from '../../model/queries/store-reader.ts'
import { PENDING_AGENT_ACTIVE_MS, type PendingAgent } from '../../model/settings/enrollment.ts'
import { formatAgentFingerprint } from '../../text/net/agent-fingerprint.ts'
import { type JsonSchema, nullableStringSchema, timestampSchema } from './json-schema.ts'

/** Notes before the rest is only counted. */
const MAX_LISTED_WARNINGS = 5

/**
 * Which agents ask for names that they may not have: each of a host that is known, as it may be the same node
 * reinstalled; and how many hosts are new.
 */
export function buildEnrollmentWarnings(
  pendingAgents: readonly PendingAgent[],
  agents: readonly AgentRecord[],
  now: number,
): Warning[] {
  const knownHosts = new Set(agents.map(({ hostname }) => hostname))
  const active = pendingAgents.filter(
    ({ asked: lastRequestTime }) => now - lastRequestTime < PENDING_AGENT_ACTIVE_MS,
  )
  const conflicting = active.filter(({ hostname }) => knownHosts.has(hostname))
  const result: Warning[] = conflicting
    .slice(0, MAX_LISTED_WARNINGS)
    .map(({ hostname, since, digest, address }) =>
      queryWarnings.create('name-asked-for', {
        ...{ hostname, seconds: (now - since) / 1000 },
        ...(address === undefined ? {} : { address }),
        ...(digest === undefined ? {} : { fingerprint: formatAgentFingerprint(digest) }),
      }),
    )
  if (conflicting.length > MAX_LISTED_WARNINGS)
    result.push(
      queryWarnings.create('more-names-asked-for', { agents: conflicting.length - MAX_LISTED_WARNINGS }),
    )
  const newHostCount = active.length - conflicting.length
  if (newHostCount > 0) result.push(queryWarnings.create('new-hosts-wait', { hosts: newHostCount }))
  return result
}

/** As JSON has it: times in seconds since the epoch. */
export function toPendingAgentJson({
  since,
  asked: lastRequestTime,
  digest,
  address,
}: PendingAgent): Record<string, unknown> {
  return {
    since: since / 1000,
    lastAsked: lastRequestTime / 1000,
    address: address ?? null,
    fingerprint: digest === undefined ? null : formatAgentFingerprint(digest),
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
