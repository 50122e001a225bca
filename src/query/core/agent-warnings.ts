import { queryWarnings, type Warning } from '../../model/messages/warnings.ts'
import type { AgentRecord, StoreHealth } from '../../model/queries/store-reader.ts'
import { isReplicaStale } from '../../store/read/staleness.ts'
import { evaluateLiveness, type LivenessStatus } from './agent-liveness.ts'
import { hasClockSkew } from './clock-skew.ts'

/** Further hosts are only counted, so that a warning does not push the table off the screen. */
export const MAX_LISTED_HOSTS = 5

/** Returns the details of the first few hosts for a warning, and the number omitted. */
export function summarizeHosts<T, F>(
  items: readonly T[],
  toDetails: (item: T) => F,
): { hosts: F[]; more: number } {
  return {
    hosts: items.slice(0, MAX_LISTED_HOSTS).map(toDetails),
    more: Math.max(0, items.length - MAX_LISTED_HOSTS),
  }
}

/**
 * Warns about unresponsive agents and clock skew on the hosts that a result is based on.
 * @param reportedStatuses statuses to warn about; `show agents` omits those that its column explains
 */
export function buildAgentWarnings(
  agents: readonly AgentRecord[],
  health: StoreHealth,
  now: number,
  reportedStatuses: readonly LivenessStatus[],
): Warning[] {
  const toSilenceDetails = ({ hostname, seen }: AgentRecord) => ({
    hostname,
    ...(seen > 0 ? { silentSeconds: (now - seen) / 1000 } : {}),
  })
  const result: Warning[] = []
  const filterByStatus = (status: LivenessStatus) =>
    reportedStatuses.includes(status)
      ? agents.filter((agent) => evaluateLiveness(agent, health, now).status === status)
      : []
  const rotten = filterByStatus('Rotten')
  if (rotten.length > 0) result.push(queryWarnings.create('rotten', summarizeHosts(rotten, toSilenceDetails)))
  // On a stale replica, the staleness warning already covers every agent.
  const waiting = isReplicaStale(health, now) ? [] : filterByStatus('Waiting')
  const writableSeconds = (now - health.writableSince) / 1000
  if (waiting.length > 0)
    result.push(
      queryWarnings.create('waiting', { ...summarizeHosts(waiting, toSilenceDetails), writableSeconds }),
    )
  const skewed = agents.filter(hasClockSkew)
  const skew = ({ hostname, skew }: AgentRecord) => ({ hostname, behindSeconds: skew / 1000 })
  if (skewed.length > 0) result.push(queryWarnings.create('clocks-wrong', summarizeHosts(skewed, skew)))
  return result
}
