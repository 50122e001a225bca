import { setTimeout as delay } from 'node:timers/promises'
import type { Redis } from 'ioredis'
import { masterAddressReplySchema, redisRoleReplySchema } from '../../model/protocol/redis-replies.ts'
import { validateWithSchema } from '../../model/schemas.ts'
import { errorMessage } from '../../platform/log.ts'
import { SENTINEL_MASTER_NAME, SENTINEL_PORT } from '../client/constants.ts'
import { type DialedConnection, dialPlaintext, type RedisDialer } from './dial.ts'

/** The latest result per server address: a message without a period, and its time in ms since the epoch. */
export type DiscoveryAttempts = Readonly<Record<string, { readonly why: string; readonly at: number }>>

/** No master was found. `tried` has the reason for each server. */
export class MasterNotFoundError extends Error {
  readonly tried: DiscoveryAttempts
  constructor(tried: DiscoveryAttempts) {
    const reasons = Object.entries(tried).map(([ip, { why }]) => `${ip}: ${why}`)
    super(reasons.join('; '))
    this.tried = tried
  }
}

/** Collects `DiscoveryAttempts` during a search. */
class AttemptLog {
  readonly attempts: Record<string, { why: string; at: number }> = {}

  record(ip: string, reason: string): void {
    this.attempts[ip] = { why: reason, at: Date.now() }
  }
}

export interface MasterConnection {
  readonly ip: string
  readonly redis: Redis
  /** True if connected over TLS with the server's pinned certificate. */
  readonly secure: boolean
  /** Results for the other servers, for example that they are unreachable. */
  readonly tried: DiscoveryAttempts
}

/** The result of a ROLE query: a connection to the master, or the reason why the server is not the master. */
interface RoleResult {
  readonly master?: Omit<MasterConnection, 'tried'>
  readonly why?: string
  /** The master that a replica follows, if it is a known server. */
  readonly follows?: string | undefined
}

/**
 * How long to wait for the master reported by the Sentinels before querying the other servers. A restarted
 * Redis accepts connections immediately but is silent while it loads. Waiting for it made 11 of 42 failovers
 * take 1.1 to 3.9 s instead of 0.35 s (measured).
 */
const ROLE_REPLY_WAIT_MS = 100
const INVALID_ROLE = 'sent an invalid ROLE reply'

/**
 * Finds the master as an unauthenticated client: queries all Sentinels in parallel, connects to the server
 * that a majority reports, and confirms its role with ROLE. A single server without a Sentinel (HA off) is
 * the master. Connections are reused during a search and closed when it ends, because thousands of agents
 * search at once in a failover and must not keep idle connections.
 */
export class MasterFinder {
  private readonly servers: readonly string[]
  private readonly port: number
  private readonly dial: RedisDialer
  private readonly allowStandalone: () => boolean
  private readonly connections = new Map<string, Promise<DialedConnection>>()
  /** Unanswered ROLE queries by address. The next search picks them up. */
  private readonly pendingRoleQueries = new Map<string, Promise<RoleResult>>()

  /**
   * @param allowStandalone returns true to accept any server that claims to be the master while no Sentinel
   *   monitors one, as after HA was disabled. Every former member then claims that, so the caller must verify
   *   the cluster ID and search again on a mismatch.
   */
  constructor(
    servers: readonly string[],
    port: number,
    dial: RedisDialer = dialPlaintext,
    allowStandalone: () => boolean = () => false,
  ) {
    this.servers = servers
    this.allowStandalone = allowStandalone
    this.port = port
    this.dial = dial
  }

  /** Makes one attempt. Rejects with MasterNotFoundError. */
  async find(): Promise<MasterConnection> {
    const log = new AttemptLog()
    const { ip, noSentinelAnswered } = await this.pollSentinels(log)
    const candidate = ip ?? this.pickStandaloneCandidate(noSentinelAnswered)
    const first = await this.queryRole(candidate, log, noSentinelAnswered)
    // In a switchover, the previous master knows its successor before the Sentinels do.
    const master =
      first.master ??
      (await this.queryRole(first.follows, log, noSentinelAnswered)).master ??
      (noSentinelAnswered ? undefined : await this.findPromotedReplica(candidate))
    if (!master) throw new MasterNotFoundError(log.attempts)
    this.close(master.redis)
    delete log.attempts[master.ip]
    return { ...master, tried: log.attempts }
  }

  /**
   * Queries the Sentinels of the other servers for status output, and reports whether all agree on this
   * master. Never rejects, completes within 1.1 s, and leaves no connection open.
   */
  async checkOtherSentinels(
    master: string,
  ): Promise<{ readonly tried: DiscoveryAttempts; readonly agree: boolean }> {
    const log = new AttemptLog()
    const others = this.servers.filter((server) => server !== master)
    const reportedMasters = await Promise.all(others.map((server) => this.querySentinel(server, log)))
    this.close()
    return { tried: log.attempts, agree: reportedMasters.every((ip) => ip === master) }
  }

  /**
   * Finds a server that claims to be the master and has a replica. During a failover the Sentinels poll roles
   * once a second, and report the dead master until then. Trusting the claim is safe: a write is only
   * acknowledged once a replica has it, and a replica follows only one master.
   */
  private async findPromotedReplica(excluded: string | undefined): Promise<RoleResult['master']> {
    const results = this.servers
      .filter((server) => server !== excluded)
      .map(async (server) => (await this.fetchRole(server, 1)).master)
    const requireMaster = async (result: (typeof results)[number]) =>
      (await result) ?? Promise.reject(new Error())
    const first = await Promise.any(results.map(requireMaster)).catch(() => undefined)
    for (const result of results) void result.then((other) => other !== first && other?.redis.disconnect())
    return first
  }

  /**
   * Queries the presumed master's role. A slow server is not queried twice: a later search uses its reply.
   * @param waitForReply true if there is no other server to query
   */
  private async queryRole(
    ip: string | undefined,
    log: AttemptLog,
    waitForReply: boolean,
  ): Promise<RoleResult> {
    if (ip === undefined) return {}
    const query = this.pendingRoleQueries.get(ip) ?? this.fetchRole(ip)
    this.pendingRoleQueries.set(ip, query)
    const timedOut = { why: `${ip}:${this.port} has not responded yet` }
    const result = await (waitForReply
      ? query
      : Promise.race([query, delay(ROLE_REPLY_WAIT_MS, timedOut, { ref: false })]))
    if (result !== timedOut) this.pendingRoleQueries.delete(ip)
    if (result.why !== undefined) log.record(ip, result.why)
    return result
  }

  /** @param minReplicas the number of replicas that a master must have to be accepted */
  private async fetchRole(ip: string, minReplicas = 0): Promise<RoleResult> {
    try {
      const { redis, secure, reply } = await this.sendCommand(ip, this.port, 'ROLE')
      const { role, follows, replicas } = validateWithSchema(redisRoleReplySchema, reply, INVALID_ROLE)
      if (role === 'master' && replicas < minReplicas) return { why: 'has no replica' }
      if (role === 'master') {
        // The caller now owns this connection.
        this.connections.delete(`${ip}:${this.port}`)
        return { master: { ip, redis, secure } }
      }
      const why = `is a ${role === 'slave' ? 'replica' : role}, not the master`
      return { why, follows: role === 'slave' && this.servers.includes(follows ?? '') ? follows : undefined }
    } catch (error) {
      return { why: errorMessage(error) }
    }
  }

  /** @param keep a connection to leave open */
  close(keep?: Redis): void {
    for (const connecting of this.connections.values()) disconnect(connecting)
    this.connections.clear()
    for (const query of this.pendingRoleQueries.values())
      void query.then(({ master }) => master?.redis !== keep && master?.redis.disconnect())
    this.pendingRoleQueries.clear()
  }

  /** Picks the server to query when no Sentinel majority exists, at random if there are several. */
  private pickStandaloneCandidate(noSentinelAnswered: boolean): string | undefined {
    if (this.servers.length > 1 && !(noSentinelAnswered && this.allowStandalone())) return undefined
    return this.servers[Math.floor(Math.random() * this.servers.length)]
  }

  /** Resolves as soon as a majority agrees, so that one unresponsive server causes no delay. */
  private pollSentinels(log: AttemptLog): Promise<{ ip?: string; noSentinelAnswered: boolean }> {
    const majority = Math.floor(this.servers.length / 2) + 1
    const votes = new Map<string, number>()
    return new Promise((resolve) => {
      let outstanding = this.servers.length
      for (const server of this.servers) {
        void this.querySentinel(server, log).then((ip) => {
          if (ip !== undefined) {
            const count = (votes.get(ip) ?? 0) + 1
            votes.set(ip, count)
            if (count >= majority) resolve({ ip, noSentinelAnswered: false })
          }
          outstanding -= 1
          if (outstanding === 0) resolve({ noSentinelAnswered: votes.size === 0 })
        })
      }
    })
  }

  /** Returns the master that a server's Sentinel reports, and records the result or the failure. */
  private async querySentinel(server: string, log: AttemptLog): Promise<string | undefined> {
    const command = ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', SENTINEL_MASTER_NAME] as const
    try {
      const { reply } = await this.sendCommand(server, SENTINEL_PORT, ...command)
      const sentinel = `${server}:${SENTINEL_PORT}`
      if (!reply) throw new Error(`${sentinel} is not monitoring a master`)
      const invalid = `${sentinel} returned an invalid master address`
      const [ip] = validateWithSchema(masterAddressReplySchema, reply, invalid)
      if (ip === server) log.record(server, 'its Sentinel reports it as the master')
      else log.record(server, `not the master; its Sentinel reports ${ip} as the master`)
      return ip
    } catch (error) {
      log.record(server, `Sentinel at ${errorMessage(error)}`)
      return undefined
    }
  }

  /**
   * Keeps one connection per endpoint, even while it is still connecting, because the next search may start
   * before this one has all its replies.
   */
  private async sendCommand(
    server: string,
    port: number,
    ...[name, ...args]: [string, ...string[]]
  ): Promise<DialedConnection & { reply: unknown }> {
    const key = `${server}:${port}`
    const connecting = this.connections.get(key) ?? this.dial({ host: server, port })
    this.connections.set(key, connecting)
    try {
      const { redis, secure } = await connecting
      const reply = await redis.call(name, ...args).catch((error: unknown) => {
        const reason = errorMessage(error)
        // Some errors already name the endpoint (store/client/connection.ts).
        throw new Error(reason.startsWith(key) ? reason : `${key}: ${reason}`, { cause: error })
      })
      return { redis, secure, reply }
    } catch (error) {
      if (this.connections.get(key) === connecting) {
        this.connections.delete(key)
        disconnect(connecting)
      }
      throw error
    }
  }
}

function disconnect(connecting: Promise<DialedConnection>): void {
  connecting.then(
    ({ redis }) => redis.disconnect(),
    () => {},
  )
}
