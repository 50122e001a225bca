import { LIMIT_ACTIVE_MS, quotaReasons } from '../../model/messages/quota-reasons.ts'
import { queryWarnings, type Warning } from '../../model/messages/warnings.ts'
import type { AgentRecord, StoreHealth } from '../../model/queries/store-reader.ts'
import { MAX_LISTED_HOSTS } from './agent-warnings.ts'
import { type JsonSchema, messageJsonSchema, timestampSchema } from './json-schema.ts'

/** Returns the quota that the host has reached, if its updates were rejected recently. */
function getActiveQuota({ limited }: AgentRecord, now: number): AgentRecord['limited'] {
  return limited && now - limited.last < LIMIT_ACTIVE_MS ? limited : undefined
}

/** Warns about hosts whose updates are being rejected, and about new agents that were told to retry later. */
export function buildQuotaWarnings(
  agents: readonly AgentRecord[],
  { late }: StoreHealth,
  now: number,
): Warning[] {
  const limitedHosts = agents.flatMap((agent) => {
    const limited = getActiveQuota(agent, now)
    return limited ? [{ hostname: agent.hostname, ...limited }] : []
  })
  const result: Warning[] = limitedHosts
    .slice(0, MAX_LISTED_HOSTS)
    .map(({ hostname, limitation, since }) =>
      queryWarnings.create('limited', { hostname, seconds: (now - since) / 1000, why: limitation }),
    )
  if (limitedHosts.length > MAX_LISTED_HOSTS)
    result.push(queryWarnings.create('more-limited', { hosts: limitedHosts.length - MAX_LISTED_HOSTS }))
  if (late && now - late.last < LIMIT_ACTIVE_MS)
    result.push(
      queryWarnings.create('hellos-late', { hellos: late.refused, seconds: (now - late.last) / 1000 }),
    )
  return result
}

/** Returns null if no quota is reached. Timestamps in the JSON are in seconds since the epoch. */
export function toQuotaJson(agent: AgentRecord, now: number): Record<string, unknown> | null {
  const limited = getActiveQuota(agent, now)
  if (!limited) return null
  const { limitation, since, last } = limited
  return {
    ...quotaReasons.toMessage(limitation),
    ...{ since: since / 1000, last: last / 1000 },
  }
}

export const quotaJsonSchema: JsonSchema = {
  type: ['object', 'null'],
  properties: { ...(messageJsonSchema.properties as object), since: timestampSchema, last: timestampSchema },
}
