import { errorMessage } from '../../base/platform/log.ts'
import { redisRoleReplySchema } from '../../protocol/core/redis-replies.ts'
import { validateWithSchema } from '../../protocol/values/schemas.ts'
import { isAccessDenied } from '../client/connection.ts'
import type { ServerConnectionPool } from './server-connections.ts'
import type { ServerNameResolver } from './server-names.ts'

/** A server's reply to ROLE, or the failure to get one. */
export interface ServerRole {
  /** Undefined after a failure. */
  readonly role?: 'master' | 'replica'
  /** Why the server is not the master. */
  readonly why?: string
  /** True if the query timed out, as it does when the server is overloaded. */
  readonly isTimeout?: boolean
  /** True if the server denies this client access. */
  readonly isDenied?: boolean
  /** The master that a replica follows, and whether it receives that master's writes. */
  readonly follows?: string | undefined
  readonly isLinked?: boolean
  /** A master's number of replicas. */
  readonly replicas?: number
}

/**
 * How long a query is waited for, from its start. A slow server is not queried twice: a later poll uses its
 * reply. So a silent server delays only the first poll.
 */
const REPLY_WAIT_MS = 100
/** Replies that arrive at different times count together for this long. */
const REPLY_LIFETIME_MS = 1000
const INVALID_ROLE = 'sent an invalid ROLE reply'

/** Asks the servers' Redis for their roles, and remembers the recent replies. */
export class RolePoller {
  private readonly pool: ServerConnectionPool
  private readonly port: number
  private readonly names: ServerNameResolver
  private pending = new Map<string, { readonly done: Promise<void>; readonly startedAt: number }>()
  private replies = new Map<string, { readonly role: ServerRole; readonly at: number }>()

  constructor(pool: ServerConnectionPool, port: number, names: ServerNameResolver) {
    this.names = names
    this.pool = pool
    this.port = port
  }

  /** Returns a server's recent reply, or undefined if there is none. */
  get(ip: string): ServerRole | undefined {
    const reply = this.replies.get(ip)
    return reply && performance.now() - reply.at < REPLY_LIFETIME_MS ? reply.role : undefined
  }

  /** Returns the latest result, however old. While a query is pending, only an earlier failure counts. */
  getLatest(ip: string): ServerRole | undefined {
    const latest = this.replies.get(ip)?.role
    return this.pending.has(ip) && latest?.role !== undefined ? undefined : latest
  }

  /**
   * Queries the servers, and resolves when each has replied or is late, or as soon as `isEnough` holds.
   * @param waitMs replaces REPLY_WAIT_MS
   */
  async poll(servers: readonly string[], isEnough = () => false, waitMs = REPLY_WAIT_MS): Promise<void> {
    const now = performance.now()
    const awaited = servers.map((ip) => this.query(ip)).filter(({ startedAt }) => startedAt + waitMs > now)
    if (awaited.length === 0) return
    const { promise: finished, resolve } = Promise.withResolvers<void>()
    const deadline = Math.max(...awaited.map(({ startedAt }) => startedAt)) + waitMs
    // On a busy node, the timer runs before the replies that have arrived meanwhile are read.
    const timer = setTimeout(() => setImmediate(resolve), deadline - now)
    void Promise.all(awaited.map(({ done }) => done.then(() => isEnough() && resolve()))).then(() =>
      resolve(),
    )
    await finished
    clearTimeout(timer)
  }

  /** Forgets all replies, including those of queries in flight. */
  reset(): void {
    this.pending = new Map()
    this.replies = new Map()
  }

  private query(ip: string): { readonly done: Promise<void>; readonly startedAt: number } {
    const { pending, replies } = this
    const query = pending.get(ip) ?? {
      startedAt: performance.now(),
      done: this.fetchRole(ip).then((role) => {
        pending.delete(ip)
        replies.set(ip, { role, at: performance.now() })
      }),
    }
    pending.set(ip, query)
    return query
  }

  private async fetchRole(ip: string): Promise<ServerRole> {
    try {
      const reply = await this.pool.send(ip, this.port, 'ROLE')
      const { role, follows, isLinked, replicas } = validateWithSchema(
        redisRoleReplySchema,
        reply,
        INVALID_ROLE,
      )
      if (role === 'master') return { role, replicas }
      if (role !== 'slave') return { why: `is a ${role}, not the master` }
      const why = `not the master; it ${isLinked ? `replicates from ${follows}` : 'has no link to a master'}`
      return { role: 'replica', why, follows: follows && (await this.names.resolve(follows)), isLinked }
    } catch (error) {
      const { cause } = error as { cause?: NodeJS.ErrnoException }
      return {
        why: errorMessage(error),
        isTimeout: cause?.code === 'ETIMEDOUT',
        isDenied: isAccessDenied(error),
      }
    }
  }
}
