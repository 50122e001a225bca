import type { AgentRecord } from '../../model/queries/store-reader.ts'

/** A clock that differs by no more than this is taken to be right. */
const SKEW_LIMIT_MS = 5_000

export function hasClockSkew(agent: AgentRecord): boolean {
  return Math.abs(agent.skew) > SKEW_LIMIT_MS
}

/**
 * A time of the agent's last heartbeat, by its clock of then, in the servers' time where that clock is known
 * to be wrong. Milliseconds.
 */
export function correctClockSkew(time: number, agent: AgentRecord): number {
  return hasClockSkew(agent) ? time + agent.skew : time
}
