import type { AgentRecord } from '../../model/queries/store-reader.ts'

const MAX_TOLERATED_SKEW_MS = 5_000

export function hasClockSkew(agent: AgentRecord): boolean {
  return Math.abs(agent.skew) > MAX_TOLERATED_SKEW_MS
}

/** Converts a timestamp from the agent's last heartbeat to server time if the agent's clock is skewed. */
export function correctClockSkew(time: number, agent: AgentRecord): number {
  return hasClockSkew(agent) ? time + agent.skew : time
}
