import type { Redis } from 'ioredis'
import { stripBrackets } from '../../base/text/net/endpoint.ts'
import { AGENT_USER_PREFIX } from '../../protocol/access/agent-login.ts'

/** One entry of CLIENT LIST, from Redis or Sentinel. */
export interface RedisClientInfo {
  readonly id: string
  /** Source address; '' if it has none. */
  readonly ip: string
  /** The port that the client connected to. */
  readonly localPort: number
  /** Chosen by the client; '' if it has none. */
  readonly name: string
  /** `default` until the client logs in. */
  readonly user: string
  readonly isUnixSocket: boolean
  readonly isReplica: boolean
  /** The connection of a replica to its master. */
  readonly isMaster: boolean
  readonly idleSeconds: number
  readonly bytes: number
}

/** @param type `normal` leaves out replication and subscribers */
export async function listClients(admin: Redis, type?: 'normal'): Promise<RedisClientInfo[]> {
  return parseClientList(String(await admin.call('CLIENT', 'LIST', ...(type ? ['TYPE', type] : []))))
}

export function parseClientList(list: string): RedisClientInfo[] {
  return list
    .split('\n')
    .filter((line) => line.startsWith('id='))
    .map((line) => parseClient(` ${line} `))
}

/**
 * True for a TCP client that is unauthenticated, or logged in as an agent. A server's address grants no
 * exemption, because every user on that server shares it.
 */
export function isAnonymousOrAgent({
  ip,
  user,
  isUnixSocket,
  isReplica,
  isMaster,
}: RedisClientInfo): boolean {
  if (ip === '' || isUnixSocket || isReplica || isMaster) return false
  return user === 'default' || user.startsWith(AGENT_USER_PREFIX)
}

/** @param line has a space before and after each field */
function parseClient(line: string): RedisClientInfo {
  // Clients choose their names, but a name has no spaces, so it cannot pose as another field.
  const readField = (name: string) => {
    const at = line.indexOf(` ${name}=`)
    return at < 0 ? '' : line.slice(at + name.length + 2, line.indexOf(' ', at + 1))
  }
  const address = readField('addr')
  const localAddress = readField('laddr')
  const flags = readField('flags')
  return {
    id: readField('id'),
    ip: stripBrackets(address.slice(0, address.lastIndexOf(':'))),
    localPort: Number(localAddress.slice(localAddress.lastIndexOf(':') + 1)),
    name: readField('name'),
    user: readField('user'),
    isUnixSocket: flags.includes('U'),
    isReplica: flags.includes('S'),
    isMaster: flags.includes('M'),
    idleSeconds: Number(readField('idle')),
    bytes: Number(readField('tot-mem')),
  }
}
