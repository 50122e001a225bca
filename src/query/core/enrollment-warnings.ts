import { queryWarnings, type Warning } from '../../model/messages/warnings.ts'
import type { AgentRecord } from '../../model/queries/store-reader.ts'
import { PENDING_AGENT_ACTIVE_MS, type PendingAgent } from '../../model/settings/enrollment.ts'
import { formatAgentFingerprint } from '../../text/net/agent-fingerprint.ts'
import { MAX_LISTED_HOSTS } from './agent-warnings.ts'
import { type JsonSchema, nullableStringSchema, timestampSchema } from './json-schema.ts'

/**
 * Warns about agents that are pending approval. An agent that claims an existing hostname is listed
 * individually, because it may be that node reinstalled. New hosts are only counted.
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
    .slice(0, MAX_LISTED_HOSTS)
    .map(({ hostname, since, digest, address }) =>
      queryWarnings.create('name-asked-for', {
        ...{ hostname, seconds: (now - since) / 1000 },
        ...(address === undefined ? {} : { address }),
        ...(digest === undefined ? {} : { fingerprint: formatAgentFingerprint(digest) }),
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
