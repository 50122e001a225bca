/** Clients of Redis for the lab's own servers, whose certificates need no check. */

import { hash } from 'node:crypto'
import { AGENT_USER_PREFIX, deriveAgentLogin } from '../../src/protocol/access/agent-login.ts'
import { REDIS_PORT } from '../../src/store/client/constants.ts'
import { createAgentDialer } from '../../src/store/ingest/dial.ts'

export const ANY_CERTIFICATE = { verifyCertificate: (): void => {} }

export const dialLabServer = createAgentDialer({ verifyOrPin: () => {} }, REDIS_PORT)

/** The secret of a simulated agent, which is the same each time. */
export const deriveLabSecret = (host: string): string => hash('sha256', `lab agent ${host}`)

type RedisCommand = [name: string, ...args: string[]]

/** The login and the hello of a simulated agent. The first hello only asks for the login, so repeat both. */
export function listGreeting(host: string, id: string, session: string): [RedisCommand, RedisCommand] {
  const secret = deriveLabSecret(host)
  const { password, verifiers } = deriveAgentLogin(secret)
  return [
    ['AUTH', AGENT_USER_PREFIX + host, password],
    ['FCALL', 'netq_hello', '0', host, id, session, String(Date.now()), secret, '', '', '', verifiers],
  ]
}
