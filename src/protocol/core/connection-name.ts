import { createHash } from 'node:crypto'

const NAME_PATTERN = /^agent:([a-z0-9._-]{1,253}):[0-9a-f]{16}$/

/**
 * Returns the name that an agent gives its Redis connections. Redis functions cannot see a client's address,
 * so the name is how a server learns where its enrolled agents connect from. Only the agent and the store
 * know the ID, so no other client can produce the name.
 */
export function formatConnectionName(hostname: string, agentId: string): string {
  return `agent:${hostname}:${createHash('sha256').update(agentId).digest('hex').slice(0, 16)}`
}

/** Returns the hostname that a connection name claims, or undefined if it is not an agent's name. */
export function parseConnectionName(name: string): string | undefined {
  return NAME_PATTERN.exec(name)?.[1]
}
