/** A connection of Redis or of a Sentinel as its CLIENT LIST tells it. */
export interface Client {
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
export function strangersIn(list: string): Client[] {
  const all: Client[] = []
  for (const line of list.split('\n')) {
    const of = (name: string) => new RegExp(` ${name}=(\\S*)`).exec(line)?.[1] ?? ''
    if (of('user') !== 'default' || /[SMU]/.test(of('flags'))) continue
    const address = of('addr')
    const ip = address.slice(0, address.lastIndexOf(':'))
    if (ip === '') continue
    const [, id = ''] = /^id=(\d+) /.exec(line) ?? []
    all.push({ id, ip, idleSeconds: Number(of('idle')), bytes: Number(of('tot-mem')) })
  }
  return all
}

/** What an address holds too many of. */
export interface Excess {
  readonly ip: string
  readonly holds: number
  readonly ended: readonly Client[]
}

/**
 * Which connections have to end so that all weigh no more than `room` together: those of the addresses that
 * hold most, which afterwards hold the same. An address that holds less loses nothing.
 * @param first of an address's connections, which goes first
 */
export function excessOf(
  clients: readonly Client[],
  room: number,
  weigh: (client: Client) => number,
  first: (a: Client, b: Client) => number,
): Excess[] {
  const byAddress = Map.groupBy(clients, ({ ip }) => ip)
  const holdings = [...byAddress].map(([ip, own]) => ({
    ip,
    own,
    weight: own.reduce((sum, client) => sum + weigh(client), 0),
  }))
  const share = shareOf(
    holdings.map(({ weight }) => weight),
    room,
  )
  return holdings.flatMap(({ ip, own, weight }) => {
    const ended: Client[] = []
    let left = weight
    for (const client of own.toSorted(first)) {
      if (left <= share) break
      ended.push(client)
      left -= weigh(client)
    }
    return ended.length === 0 ? [] : [{ ip, holds: own.length, ended }]
  })
}

/** The most that each may have so that all have no more than `room`, where who has less keeps it. */
function shareOf(weights: readonly number[], room: number): number {
  let left = room
  const rising = weights.toSorted((a, b) => a - b)
  for (const [i, weight] of rising.entries()) {
    const share = left / (rising.length - i)
    if (weight > share) return share
    left -= weight
  }
  return Number.POSITIVE_INFINITY
}
