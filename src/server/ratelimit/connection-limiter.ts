import type { Redis } from 'ioredis'
import {
  type ConnectionStats,
  REDIS_PROCESS_NAMES,
  type RedisProcess,
} from '../../model/cluster/connections.ts'
import type { Log } from '../../platform/log.ts'
import { RedisConnectError } from '../../store/client/connection.ts'
import { RedisInfo } from '../../store/client/info.ts'
import { pluralize } from '../../text/format/plural.ts'
import type { LocalConnections } from '../redis/admin-connections.ts'
import { type Client, type Excess, excessOf, strangersIn } from '../redis/client-list.ts'
import { MOST_CONNECTIONS } from '../redis/redis-conf.ts'
import { endMost } from '../redis/sockets.ts'

/** Between two looks, in milliseconds. Each is one short question; the list is read only when it is full. */
const LOOK_MS = 250
/**
 * While more than this share is taken, of the connections or of their memory, the largest holders lose some.
 */
const SHARE = 0.5
/** Ended in one go, so that Redis is held up for some milliseconds only: each is looked for among all. */
const AT_ONCE = 100
/** What takes longer to look at has too much to do, in milliseconds: it is 2 at rest. */
const LATE_MS = 100
/** Where there is no connection, the kernel is asked for room again after so long, in milliseconds. */
const MAKE_ROOM_AGAIN_MS = 1000
/** How long a refusal is spoken of, in milliseconds. */
const SAY_MS = 20_000
/** Who still crowds is named again after so long, in milliseconds. */
const NAME_AGAIN_MS = 60_000

const ALL = Object.keys(REDIS_PROCESS_NAMES) as RedisProcess[]

/**
 * Keeps room for others in the Redis and the Sentinel of this server. Neither has a limit for each address,
 * and what anybody on the network opens is held for as long as they like: a time-out does not end who waits
 * or trickles. So whoever holds most is cut back while, and only while, the room gets scarce.
 */
export class CrowdWatch {
  private readonly local: LocalConnections
  private readonly log: Log
  private readonly watched: Record<RedisProcess, Watched>
  private readonly most: number

  /** @param most the connections that each of the two takes */
  constructor(local: LocalConnections, log: Log, most = MOST_CONNECTIONS) {
    this.most = most
    this.local = local
    this.log = log
    this.watched = { redis: new Watched(), sentinel: new Watched() }
  }

  /** One look at both. @returns after how many milliseconds to look again */
  async look(): Promise<number> {
    for (const program of ALL) {
      const asked = performance.now()
      // One that does not run or answer is the control loop's matter.
      await this.local[program]().then(
        (connection) => this.lookAt(program, connection).catch(() => {}),
        (error) => this.makeRoom(program, error).catch(() => {}),
      )
      this.watched[program].tookMs = performance.now() - asked
    }
    return LOOK_MS
  }

  /** Which of them refuses connections, because all are taken. */
  get refuses(): RedisProcess | undefined {
    return ALL.find((program) => performance.now() - this.watched[program].refusedAt < SAY_MS)
  }

  /** Which of them took long to answer the last look: they have too much to do. */
  get late(): readonly RedisProcess[] {
    return ALL.filter((program) => this.watched[program].tookMs > LATE_MS)
  }

  get figures(): Partial<Record<RedisProcess, ConnectionStats>> {
    return Object.fromEntries(
      ALL.flatMap((program) => {
        const { crowd } = this.watched[program]
        return crowd ? [[program, crowd]] : []
      }),
    )
  }

  /**
   * It may have no connection left for its own administrator: cts-auth was restarted while a host held all
   * of them. Redis keeps no place for that. One that does not run has none either: the kernel is not asked
   * then, as that takes a process each time.
   */
  private async makeRoom(program: RedisProcess, problem: unknown): Promise<void> {
    if (problem instanceof RedisConnectError && problem.isNotRunning) return
    const watched = this.watched[program]
    if (performance.now() - watched.madeRoomAt < MAKE_ROOM_AGAIN_MS) return
    watched.madeRoomAt = performance.now()
    const ended = await endMost(program, this.local.address, SHARE * this.most)
    if (!ended) return
    this.log.warning(
      `${ended.ip} held all connections of ${REDIS_PROCESS_NAMES[program]} here: the kernel has ended its ${ended.holds}`,
    )
  }

  private async lookAt(program: RedisProcess, connection: Redis): Promise<void> {
    const watched = this.watched[program]
    const before = watched.crowd
    const crowd = { ...(await figuresOf(program, connection)), ended: before?.ended ?? 0 }
    watched.crowd = crowd
    // It was restarted where it counts less than before.
    if (before && crowd.refused > before.refused) this.refused(program, crowd)
    if (before && crowd.evicted > before.evicted) this.evicted(program, crowd.evicted - before.evicted)
    const { connections, connectionsMax, bytes = 0, bytesMax = 0 } = crowd
    const many = connections > SHARE * connectionsMax
    const large = bytesMax > 0 && bytes > SHARE * bytesMax
    if (!many && !large) return this.calm(program)
    const strangers = strangersIn((await connection.call('CLIENT', 'LIST')) as string)
    // Who belongs here has its place, whatever strangers hold.
    const own = connections - strangers.length
    const excess = many
      ? excessOf(strangers, Math.max(0, SHARE * connectionsMax - own), () => 1, longestIdle)
      : excessOf(strangers, SHARE * bytesMax, ({ bytes }) => bytes, largest)
    if (excess.length === 0) return
    this.crowded(program, crowd, excess)
    await end(connection, excess)
    const ended = excess.reduce((sum, one) => sum + one.ended.length, 0)
    watched.crowd = { ...crowd, ended: crowd.ended + ended }
    watched.endedNow += ended
  }

  private refused(program: RedisProcess, { connectionsMax }: ConnectionStats): void {
    const watched = this.watched[program]
    if (this.refuses !== program)
      this.log.error(
        `${REDIS_PROCESS_NAMES[program]} here refuses connections: all ${connectionsMax} are taken`,
      )
    watched.refusedAt = performance.now()
  }

  private evicted(program: RedisProcess, ended: number): void {
    this.log.warning(
      `${REDIS_PROCESS_NAMES[program]} here has ended ${pluralize(ended, 'connection')}: all of them took more memory than they may`,
    )
  }

  private crowded(program: RedisProcess, { connections }: ConnectionStats, excess: readonly Excess[]): void {
    const watched = this.watched[program]
    if (performance.now() - watched.namedAt < NAME_AGAIN_MS) return
    watched.namedAt = performance.now()
    const [most] = excess.toSorted((a, b) => b.holds - a.holds)
    this.log.warning(
      `${most!.ip} holds ${most!.holds} of ${pluralize(connections, 'connection')} of ${REDIS_PROCESS_NAMES[program]} here, and others need room: ${pluralize(most!.ended.length, 'connection')} of it are ended, and what it opens more`,
    )
  }

  private calm(program: RedisProcess): void {
    const watched = this.watched[program]
    if (watched.endedNow === 0 || performance.now() - watched.namedAt < NAME_AGAIN_MS) return
    this.log.info(
      `${REDIS_PROCESS_NAMES[program]} here has room again; ${pluralize(watched.endedNow, 'connection')} were ended in all`,
    )
    watched.endedNow = 0
  }
}

class Watched {
  crowd: ConnectionStats | undefined
  tookMs = 0
  madeRoomAt = Number.NEGATIVE_INFINITY
  refusedAt = Number.NEGATIVE_INFINITY
  namedAt = Number.NEGATIVE_INFINITY
  /** Ended since the last calm. */
  endedNow = 0
}

async function figuresOf(program: RedisProcess, connection: Redis): Promise<Omit<ConnectionStats, 'ended'>> {
  const pipeline = connection.pipeline()
  for (const section of ['clients', 'stats', ...(program === 'redis' ? ['memory'] : [])])
    pipeline.info(section)
  if (program === 'redis') pipeline.config('GET', 'maxmemory-clients')
  const replies = ((await pipeline.exec()) ?? []).map(([error, value]) => {
    if (error) throw error
    return value
  })
  const info = new RedisInfo(replies.join('\n'))
  const [, most] = (program === 'redis' ? replies.at(-1) : []) as string[]
  return {
    connections: info.number('connected_clients'),
    connectionsMax: info.number('maxclients'),
    ...(most === undefined ? {} : { bytes: info.number('mem_clients_normal'), bytesMax: Number(most) }),
    refused: info.number('rejected_connections'),
    evicted: info.number('evicted_clients'),
  }
}

async function end(connection: Redis, excess: readonly Excess[]): Promise<void> {
  const clients = excess.flatMap(({ ended }) => ended)
  for (let i = 0; i < clients.length; i += AT_ONCE) {
    const pipeline = connection.pipeline()
    for (const { id } of clients.slice(i, i + AT_ONCE)) pipeline.call('CLIENT', 'KILL', 'ID', id)
    await pipeline.exec()
  }
}

const longestIdle = (a: Client, b: Client) => b.idleSeconds - a.idleSeconds
const largest = (a: Client, b: Client) => b.bytes - a.bytes
