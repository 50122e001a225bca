import { toClientSubnet } from '../../base/text/net/ip.ts'
import type { RedisClientInfo } from '../../store/client/client-list.ts'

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
