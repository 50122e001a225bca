import { queryWarnings, type Warning } from '../../model/messages/warnings.ts'
import type { AgentRecord, StoreHealth } from '../../model/queries/store-reader.ts'
import { isReplicaStale } from '../../store/read/staleness.ts'
import { evaluateLiveness, type LivenessStatus } from './agent-liveness.ts'
import { hasClockSkew } from './clock-skew.ts'

/** Names in a note before the rest is only counted: a note must not push the table off the screen. */
const MAX_LISTED_HOSTS = 5

/** The first of many for a note, and how many more there are. */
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
 * What an operator has to know of the agents whose rows the answer is made of.
 * @param reportedStatuses which of the statuses to speak of; `show agents` has a column for them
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
  // Of a stale copy the first note has said it, of every agent at once.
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
