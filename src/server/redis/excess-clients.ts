import type { Redis } from 'ioredis'
import { AGENT_USER_PREFIX } from '../../model/protocol/agent-login.ts'
import { POLLER_USER } from '../../store/client/constants.ts'
import { stripBrackets } from '../../text/net/endpoint.ts'
import { toClientSubnet } from '../../text/net/ip.ts'

/** One entry of CLIENT LIST, from Redis or Sentinel. */
export interface RedisClientInfo {
  readonly id: string
  /** Source address. */
  readonly ip: string
  /** Chosen by the client; '' if it has none. */
  readonly name: string
  readonly idleSeconds: number
  readonly bytes: number
}

/**
 * Returns the TCP clients in CLIENT LIST output that are unauthenticated, or logged in as an agent. A
 * server's address grants no exemption, because every user on that server shares it. A peer's replica and
 * Sentinel authenticate right after connecting, and the newest connections are closed last.
 */
export function parseAnonymousClients(list: string): RedisClientInfo[] {
  const clients: RedisClientInfo[] = []
  for (const line of list.split('\n')) {
    const field = (name: string) => new RegExp(` ${name}=(\\S*)`).exec(line)?.[1] ?? ''
    const isService = field('user') !== 'default' && !field('user').startsWith(AGENT_USER_PREFIX)
    if (isService || /[SMU]/.test(field('flags'))) continue
    const address = field('addr')
    const ip = stripBrackets(address.slice(0, address.lastIndexOf(':')))
    if (ip === '') continue
    const [, id = ''] = /^id=(\d+) /.exec(line) ?? []
    clients.push({
      id,
      ip,
      name: field('name'),
      idleSeconds: Number(field('idle')),
      bytes: Number(field('tot-mem')),
    })
  }
  return clients
}

/** Returns the connection IDs of the agents and pollers that are logged in. */
export async function listLoggedInClients(admin: Redis): Promise<string[]> {
  return String(await admin.call('CLIENT', 'LIST', 'TYPE', 'normal'))
    .split('\n')
    .flatMap((line) => {
      const [, id = '', user = ''] = /^id=(\d+) .*? user=(\S+)/.exec(line) ?? []
      return user === POLLER_USER || user.startsWith(AGENT_USER_PREFIX) ? [id] : []
    })
}

/**
 * Replaces each IPv6 address by its /64, so that a host with many addresses gets a single share.
 * @param enrolled the addresses of enrolled agents, which keep their own share
 */
export function groupBySubnet(
  clients: readonly RedisClientInfo[],
  enrolled: Pick<ReadonlySet<string>, 'has'>,
): RedisClientInfo[] {
  return clients.map((client) =>
    enrolled.has(client.ip) ? client : { ...client, ip: toClientSubnet(client.ip) ?? client.ip },
  )
}

/** The connections to close for one source address. */
export interface ExcessClients {
  readonly ip: string
  readonly connectionCount: number
  readonly toKill: readonly RedisClientInfo[]
}

/**
 * Selects connections to close so that the total weight fits `capacity` (max-min fairness): the heaviest
 * addresses are cut to an equal share, and lighter ones lose nothing.
 * @param compare orders an address's connections; the first are closed first
 */
export function selectExcessClients(
  clients: readonly RedisClientInfo[],
  capacity: number,
  weigh: (client: RedisClientInfo) => number,
  compare: (a: RedisClientInfo, b: RedisClientInfo) => number,
): ExcessClients[] {
  const byAddress = Map.groupBy(clients, ({ ip }) => ip)
  const holdings = [...byAddress].map(([ip, owned]) => ({
    ip,
    owned,
    weight: owned.reduce((sum, client) => sum + weigh(client), 0),
  }))
  const weights = holdings.map(({ weight }) => weight)
  const share = computeFairShare(weights, capacity)
  return holdings.flatMap(({ ip, owned, weight }) => {
    const toKill: RedisClientInfo[] = []
    let remaining = weight
    for (const client of owned.toSorted(compare)) {
      if (remaining <= share) break
      toKill.push(client)
      remaining -= weigh(client)
    }
    return toKill.length === 0 ? [] : [{ ip, connectionCount: owned.length, toKill }]
  })
}

/** Returns the largest per-address weight for which the total fits `capacity`. */
function computeFairShare(weights: readonly number[], capacity: number): number {
  let remaining = capacity
  const ascending = weights.toSorted((a, b) => a - b)
  for (const [i, weight] of ascending.entries()) {
    const share = remaining / (ascending.length - i)
    if (weight > share) return share
    remaining -= weight
  }
  return Number.POSITIVE_INFINITY
}
