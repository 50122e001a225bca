/** A connection of Redis or of a Sentinel as its CLIENT LIST tells it. */
export interface RedisClientInfo {
  readonly id: string
  /** The address that it comes from. */
  readonly ip: string
  readonly idleSeconds: number
  readonly bytes: number
}

/**
 * Those of CLIENT LIST that came without a log-in. Who has logged in belongs here, and so does who comes over
 * the unix socket. A server's address makes nobody belong: any user of that server has it. (The replica and
 * the Sentinel of a member log in a moment after they have connected, and who came last is ended last.)
 */
export function parseAnonymousClients(list: string): RedisClientInfo[] {
  const clients: RedisClientInfo[] = []
  for (const line of list.split('\n')) {
    const field = (name: string) => new RegExp(` ${name}=(\\S*)`).exec(line)?.[1] ?? ''
    if (field('user') !== 'default' || /[SMU]/.test(field('flags'))) continue
    const address = field('addr')
    const ip = address.slice(0, address.lastIndexOf(':'))
    if (ip === '') continue
    const [, id = ''] = /^id=(\d+) /.exec(line) ?? []
    clients.push({ id, ip, idleSeconds: Number(field('idle')), bytes: Number(field('tot-mem')) })
  }
  return clients
}

/** What an address holds too many of. */
export interface ExcessClients {
  readonly ip: string
  readonly connectionCount: number
  readonly toKill: readonly RedisClientInfo[]
}

/**
 * Which connections have to end so that all weigh no more than `room` together: those of the addresses that
 * hold most, which afterwards hold the same. An address that holds less loses nothing.
 * @param compare of an address's connections, which goes first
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
  const share = computeFairShare(
    holdings.map(({ weight }) => weight),
    capacity,
  )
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

/** The most that each may have so that all have no more than `room`, where who has less keeps it. */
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
