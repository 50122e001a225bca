import { setTimeout as delay } from 'node:timers/promises'
import type { Redis } from 'ioredis'
import { masterAddressReplySchema, roleReplySchema } from '../../model/protocol/store.ts'
import { validateWithSchema } from '../../model/schemas.ts'
import { errorMessage } from '../../platform/log.ts'
import { SENTINEL_MASTER_NAME, SENTINEL_PORT } from '../client/constants.ts'
import { type DialedConnection, type Dialer, dialPlaintext } from './dial.ts'

/** What was learned of servers, by address: a sentence without a full stop, and when (ms since the epoch). */
export type DiscoveryAttempts = Readonly<Record<string, { readonly why: string; readonly at: number }>>

/** No master was found; `tried` says of each server why. */
export class MasterNotFoundError extends Error {
  readonly tried: DiscoveryAttempts
  constructor(tried: DiscoveryAttempts) {
    super(
      Object.entries(tried)
        .map(([ip, { why: reason }]) => `${ip}: ${reason}`)
        .join('; '),
    )
    this.tried = tried
  }
}

/** The same while it is being learned. */
class AttemptLog {
  readonly attempts: Record<string, { why: string; at: number }> = {}

  record(ip: string, reason: string): void {
    this.attempts[ip] = { why: reason, at: Date.now() }
  }

  remove(ip: string): void {
    delete this.attempts[ip]
  }
}

export interface MasterConnection {
  readonly ip: string
  readonly redis: Redis
  /** Over TLS, with the certificate by which the server is known. */
  readonly secure: boolean
  /** What was learned of the other servers on the way, e.g. that they do not answer. */
  readonly tried: DiscoveryAttempts
}

/** What a server answered when it was asked for its role: that it is the master, or what else. */
interface RoleResult {
  readonly master?: Omit<MasterConnection, 'tried'>
  readonly why?: string
  /** Whom a replica follows, if that is one of the servers. */
  readonly follows?: string | undefined
}

/**
 * How long the one that the Sentinels name has to answer before the others are asked, in milliseconds. A
 * Redis that was killed and started again takes connections at once, and says nothing while it loads: when a
 * search waited for it, 11 of 42 failovers took 1.1 to 3.9 s, the others 0.35 (measured).
 */
const ROLE_REPLY_WAIT_MS = 100

/**
 * Finds the master as the network's user does: asks all Sentinels side by side, believes what a majority of
 * them says, connects there and checks that it says so itself (ROLE). With one server and no Sentinel on it
 * (HA off), that server is the master. Connections are kept while the search goes on and closed when it ends:
 * thousands of agents search at the same time in a failover, and hold nothing at rest.
 */
export class MasterFinder {
  private readonly servers: readonly string[]
  private readonly port: number
  private readonly dial: Dialer
  private readonly allowStandalone: () => boolean
  private readonly connections = new Map<string, Promise<DialedConnection>>()
  /** Those that were asked for their role and have not answered yet, by address: the next search goes on. */
  private readonly pendingRoleQueries = new Map<string, Promise<RoleResult>>()

  /**
   * @param dial how a server is connected to
   * @param allowStandalone whether, while no Sentinel watches anything, any of the servers is taken that says it
   * is the master: HA was turned off, and it goes on alone. The other servers say the same of themselves
   * then, so the caller has to know its cluster, and to look again where it has found a stranger.
   */
  constructor(
    servers: readonly string[],
    port: number,
    dial: Dialer = dialPlaintext,
    allowStandalone: () => boolean = () => false,
  ) {
    this.servers = servers
    this.allowStandalone = allowStandalone
    this.port = port
    this.dial = dial
  }

  /** One attempt. Rejects with NoMaster. */
  async find(): Promise<MasterConnection> {
    const log = new AttemptLog()
    const { ip, noSentinelAnswered } = await this.pollSentinels(log)
    const candidate = ip ?? this.pickStandaloneCandidate(noSentinelAnswered)
    const first = await this.queryRole(candidate, log, noSentinelAnswered)
    // In a switchover the former master knows its successor before the Sentinels do.
    const master =
      first.master ??
      (await this.queryRole(first.follows, log, noSentinelAnswered)).master ??
      (noSentinelAnswered ? undefined : await this.findPromotedReplica(candidate))
    if (!master) throw new MasterNotFoundError(log.attempts)
    this.close(master.redis)
    log.remove(master.ip)
    return { ...master, tried: log.attempts }
  }

  /**
   * What the Sentinels of the other servers say now, for operators, and whether all of them name this master.
   * Never rejects, ends within 1.1 s, and keeps no connection.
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
   * One that says that it is the master and has a replica, while whom the Sentinels name is none. In a
   * failover they read the roles once a second, and until then name the dead one. It is safe to believe it:
   * what counts as acknowledged is what a replica has, and the replica can follow only one.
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
   * Asks the server that should be the master. One that takes its time is asked no second time: its answer is
   * taken by a later search.
   * @param waitForReply there is nobody else to ask: it is waited for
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

  /** @param minReplicas how many a master has to have */
  private async fetchRole(ip: string, minReplicas = 0): Promise<RoleResult> {
    try {
      const { redis, secure, reply } = await this.sendCommand(ip, this.port, 'ROLE')
      const { role, follows, ...rest } = validateWithSchema(
        roleReplySchema,
        reply,
        'sent an invalid ROLE reply',
      )
      if (role === 'master' && rest.replicas < minReplicas) return { why: 'has no replica' }
      if (role === 'master') {
        // It is the caller's now.
        this.connections.delete(`${ip}:${this.port}`)
        return { master: { ip, redis, secure } }
      }
      const reason = `is a ${role === 'slave' ? 'replica' : role}, not the master`
      return {
        why: reason,
        follows: role === 'slave' && this.servers.includes(follows ?? '') ? follows : undefined,
      }
    } catch (error) {
      return { why: errorMessage(error) }
    }
  }

  /** @param keep the one connection that goes on, where there is one */
  close(keep?: Redis): void {
    for (const connecting of this.connections.values()) disconnect(connecting)
    this.connections.clear()
    for (const query of this.pendingRoleQueries.values())
      void query.then(({ master }) => master?.redis !== keep && master?.redis.disconnect())
    this.pendingRoleQueries.clear()
  }

  /** The server to be asked without a Sentinel: of several another one every time. */
  private pickStandaloneCandidate(noSentinelAnswered: boolean): string | undefined {
    if (this.servers.length > 1 && !(noSentinelAnswered && this.allowStandalone())) return undefined
    return this.servers[Math.floor(Math.random() * this.servers.length)]
  }

  /**
   * Resolves as soon as a majority agrees, so that one server that does not answer costs no time. `silent`:
   * no Sentinel named anybody.
   */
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

  /** Whom the Sentinel of this server names; that, or why it does not answer, is noted. */
  private async querySentinel(server: string, log: AttemptLog): Promise<string | undefined> {
    const command = ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', SENTINEL_MASTER_NAME] as const
    try {
      const { reply } = await this.sendCommand(server, SENTINEL_PORT, ...command)
      if (!reply) throw new Error(`${server}:${SENTINEL_PORT} is not monitoring a master`)
      const [ip] = validateWithSchema(
        masterAddressReplySchema,
        reply,
        `${server}:${SENTINEL_PORT} returned an invalid master address`,
      )
      log.record(
        server,
        ip === server
          ? 'its Sentinel reports it as the master'
          : `not the master; its Sentinel reports ${ip} as the master`,
      )
      return ip
    } catch (error) {
      log.record(server, `Sentinel at ${errorMessage(error)}`)
      return undefined
    }
  }

  /**
   * One connection each, also while it is being opened: the next search does not wait for the answers of this
   * one.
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
        // Some say it themselves (store/client/connection.ts).
        throw new Error(reason.startsWith(key) ? reason : `${key}: ${reason}`)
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
