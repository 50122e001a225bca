import type { AgentRecord } from '../../model/queries/store-reader.ts'

/** A clock that differs by no more than this is taken to be right. */
const MAX_TOLERATED_SKEW_MS = 5_000

export function hasClockSkew(agent: AgentRecord): boolean {
  return Math.abs(agent.skew) > MAX_TOLERATED_SKEW_MS
}

/**
 * A time of the agent's last heartbeat, by its clock of then, in the servers' time where that clock is known
 * to be wrong. Milliseconds.
 */
export function correctClockSkew(time: number, agent: AgentRecord): number {
  return hasClockSkew(agent) ? time + agent.skew : time
}
