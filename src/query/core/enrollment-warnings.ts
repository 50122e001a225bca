import { queryWarnings, type Warning } from '../../model/messages/warnings.ts'
import type { AgentRecord } from '../../model/queries/store-reader.ts'
import { PENDING_AGENT_ACTIVE_MS, type PendingAgent } from '../../model/settings/enrollment.ts'
import { formatAgentFingerprint } from '../../text/net/agent-fingerprint.ts'
import { type JsonSchema, nullableStringSchema, timestampSchema } from './json-schema.ts'

/** Notes before the rest is only counted. */
const NAMED = 5

/**
 * Which agents ask for names that they may not have: each of a host that is known, as it may be the same node
 * reinstalled; and how many hosts are new.
 */
export function buildEnrollmentWarnings(
  asking: readonly PendingAgent[],
  agents: readonly AgentRecord[],
  now: number,
): Warning[] {
  const known = new Set(agents.map(({ hostname }) => hostname))
  const here = asking.filter(({ asked }) => now - asked < PENDING_AGENT_ACTIVE_MS)
  const ofKnown = here.filter(({ hostname }) => known.has(hostname))
  const found: Warning[] = ofKnown.slice(0, NAMED).map(({ hostname, since, digest, address }) =>
    queryWarnings.create('name-asked-for', {
      ...{ hostname, seconds: (now - since) / 1000 },
      ...(address === undefined ? {} : { address }),
      ...(digest === undefined ? {} : { fingerprint: formatAgentFingerprint(digest) }),
    }),
  )
  if (ofKnown.length > NAMED)
    found.push(queryWarnings.create('more-names-asked-for', { agents: ofKnown.length - NAMED }))
  const hosts = here.length - ofKnown.length
  if (hosts > 0) found.push(queryWarnings.create('new-hosts-wait', { hosts }))
  return found
}

/** As JSON has it: times in seconds since the epoch. */
export function toPendingAgentJson({ since, asked, digest, address }: PendingAgent): Record<string, unknown> {
  return {
    since: since / 1000,
    lastAsked: asked / 1000,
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
