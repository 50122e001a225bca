import { hash } from 'node:crypto'
import type { Redis } from 'ioredis'

/** For the tests in which it does not matter who owns a hostname. */
export const AGENT_SECRET = 's'.repeat(43)

/** Does what `netq accept agent` does, before or after the agent's hello. */
export const acceptHost = (admin: Redis, host: string, secret = AGENT_SECRET): Promise<unknown> =>
  admin.call('FCALL', 'netq_accept', 0, host, hash('sha1', secret))
