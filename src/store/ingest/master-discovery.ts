import { errorMessage } from '../../base/platform/log.ts'
import { formatEndpoint } from '../../base/text/net/endpoint.ts'
import { masterAddressReplySchema } from '../../protocol/core/redis-replies.ts'
import { validateWithSchema } from '../../protocol/values/schemas.ts'
import { isAccessDenied } from '../client/connection.ts'
import { SENTINEL_MASTER_NAME, SENTINEL_PORT } from '../client/constants.ts'
import { type DialedConnection, REDIS_COMMAND_TIMEOUT_MS, type RedisDialer } from './dial.ts'
import { RolePoller } from './role-poller.ts'
import { ServerConnectionPool } from './server-connections.ts'
import { ServerNameResolver } from './server-names.ts'

/** The latest result per server address: a message without a period, and its time in ms since the epoch. */
export type DiscoveryAttempts = Readonly<Record<string, { readonly why: string; readonly at: number }>>

/** No master was found. `tried` has the reason for each server. */
export class MasterNotFoundError extends Error {
  readonly tried: DiscoveryAttempts
  /** True if a server denies this client access, and none reports its role. */
  readonly isDenied: boolean
  constructor(tried: DiscoveryAttempts, isDenied: boolean) {
    const reasons = Object.entries(tried).map(([ip, { why }]) => `${ip}: ${why}`)
    super(reasons.join('; '))
    this.tried = tried
    this.isDenied = isDenied
  }
}

/** Collects `DiscoveryAttempts` during a search. */
class AttemptLog {
  readonly attempts: Record<string, { why: string; at: number }> = {}

  record(ip: string, reason: string): void {
    this.attempts[ip] = { why: reason, at: Date.now() }
  }
}

export interface MasterConnection extends DialedConnection {
  readonly ip: string
  /** Results for the other servers, for example that they are unreachable. */
  readonly tried: DiscoveryAttempts
}

/** A failover ends within this time, so the Sentinels are spared a connection from every agent meanwhile. */
const ASK_SENTINELS_AFTER_MS = 1500
/** How long to wait for a promoted server's first replica. The connection is blocked meanwhile. */
const FIRST_REPLICA_WAIT_MS = 250
/** Exceeds the usual MTU. Every agent sends it, so it does not cover jumbo frames. */
const LARGE_PAYLOAD = 'x'.repeat(2000)

/**
 * Finds the master as an unauthenticated client. It first asks every Redis for its role, and accepts a master
 * that another server replicates from: the two are a majority. Otherwise it asks the Sentinels, and confirms
 * their choice with ROLE. A single server without a Sentinel (HA off) is the master.
 *
 * Connections to the replicas stay open as standby connections, so that a failover needs no handshake.
 */
export class MasterFinder {
  readonly servers: readonly string[]
  private readonly port: number
  private readonly allowStandalone: () => boolean
  private readonly pool: ServerConnectionPool
  private readonly roles: RolePoller
  private readonly names: ServerNameResolver
  private searchStartedAt: number | undefined

  /**
   * @param allowStandalone returns true to accept any server that claims to be the master while no Sentinel
   *   monitors one, as after HA was disabled. Every former member then claims that, so the caller must verify
   *   the cluster ID and search again on a mismatch.
   */
  constructor(
    servers: readonly string[],
    port: number,
    dial: RedisDialer,
    allowStandalone: () => boolean = () => false,
  ) {
    this.servers = servers
    this.allowStandalone = allowStandalone
    this.port = port
    this.pool = new ServerConnectionPool(dial)
    this.names = new ServerNameResolver(servers)
    this.roles = new RolePoller(this.pool, port, this.names)
  }

  /** Makes one attempt. The caller owns the connection. Rejects with MasterNotFoundError. */
  async find(): Promise<MasterConnection> {
    const log = new AttemptLog()
    this.searchStartedAt ??= performance.now()
    const candidates = this.listCandidates()
    let ip = (await this.findConfirmedMaster(candidates)) ?? this.findUnconfirmedMaster()
    if (ip === undefined && this.shouldAskSentinels()) ip = await this.findThroughSentinels(log)
    else for (const server of candidates) this.logRole(server, log, ip !== undefined)
    const connection = ip === undefined ? undefined : await this.pool.take(ip, this.port)
    if (ip !== undefined) this.roles.reset()
    if (ip === undefined || !connection) {
      if (ip !== undefined) log.record(ip, `${formatEndpoint(ip, this.port)} closed the connection`)
      const denying = this.servers.filter((server) => this.roles.get(server)?.isDenied)
      for (const server of denying) this.logRole(server, log, false)
      const hasRole = this.servers.some((server) => this.roles.get(server)?.role !== undefined)
      throw new MasterNotFoundError(log.attempts, denying.length > 0 && !hasRole)
    }
    this.searchStartedAt = undefined
    this.retainStandbys()
    delete log.attempts[ip]
    return { ...connection, ip, tried: log.attempts }
  }

  /** Takes back the connection of a finished session. The next search reuses it if it can. */
  release(master: MasterConnection): void {
    if (this.servers.includes(master.ip)) this.pool.release(master.ip, this.port, master)
    else master.redis.disconnect()
  }

  /** Asks the other servers whether they have replaced this master. Never rejects. */
  async findSuccessor(master: string): Promise<string | undefined> {
    const others = this.servers.filter((server) => server !== master)
    const confirmed = await this.findConfirmedMaster(others)
    const promoted = others.find((ip) => this.roles.get(ip)?.role === 'master')
    if (confirmed !== undefined || promoted === undefined) return confirmed
    // WAIT returns the moment that a replica follows, which the caller's next poll would notice much later.
    await this.pool.send(promoted, this.port, 'WAIT', '1', String(FIRST_REPLICA_WAIT_MS)).catch(() => {})
    return this.findConfirmedMaster(others)
  }

  /**
   * Queries the other servers for status output, and reports whether all replicate from this master. This
   * also reopens the standby connections, and keeps them from timing out. Never rejects.
   */
  async checkOtherServers(master: string): Promise<{
    readonly tried: DiscoveryAttempts
    readonly agree: boolean
    readonly unreachable: readonly string[]
  }> {
    const log = new AttemptLog()
    const others = this.servers.filter((server) => server !== master)
    await this.roles.poll(others, undefined, REDIS_COMMAND_TIMEOUT_MS)
    for (const server of others) this.logRole(server, log, false)
    const isUsable = await Promise.all(others.map((ip) => this.passesLargePackets(ip)))
    if (this.searchStartedAt === undefined) this.retainStandbys()
    return {
      tried: log.attempts,
      agree: others.every((ip) => this.roles.getLatest(ip)?.follows === master),
      unreachable: others.filter((_, i) => !isUsable[i]),
    }
  }

  close(): void {
    this.roles.reset()
    this.pool.close()
  }

  /** False if the server did not respond to its last query, or a wrong MTU drops a full packet. */
  private async passesLargePackets(ip: string): Promise<boolean> {
    const { role, isDenied = false } = this.roles.getLatest(ip) ?? {}
    if (role === undefined) return isDenied
    return this.pool.send(ip, this.port, 'PING', LARGE_PAYLOAD).then(() => true, isAccessDenied)
  }

  private retainStandbys(): void {
    this.pool.retain(this.servers.map((server) => formatEndpoint(server, this.port)))
  }

  /**
   * Returns the servers to ask. In a failover, dialing the lost master costs far more than asking on the two
   * standby connections, so it is skipped unless a replica is still linked to it.
   */
  private listCandidates(): readonly string[] {
    const connected = this.servers.filter((server) => this.pool.has(server, this.port))
    if (connected.length < 2 || this.isSearchLong) return this.servers
    return this.servers.filter((server) => connected.includes(server) || this.isFollowed(server, connected))
  }

  private isFollowed(ip: string, by: readonly string[]): boolean {
    return by.some((other) => this.roles.get(other)?.follows === ip && this.roles.get(other)?.isLinked)
  }

  /** Returns the one of these servers that is a master and that another of them replicates from. */
  private async findConfirmedMaster(servers: readonly string[]): Promise<string | undefined> {
    if (servers.length < 2) return undefined
    const pick = () =>
      servers.find((ip) => this.roles.get(ip)?.role === 'master' && this.isFollowed(ip, servers))
    // Replies that came too late for the last attempt still count, which spares busy servers a second query.
    if (pick() === undefined) await this.roles.poll(servers, () => pick() !== undefined)
    return pick()
  }

  private get isSearchLong(): boolean {
    return performance.now() - (this.searchStartedAt ?? 0) > ASK_SENTINELS_AFTER_MS
  }

  /**
   * Returns the only server that has replied, if it is a master with a replica and the search is long.
   * That is safe: a write is only acknowledged once a replica has it, and a replica follows one master.
   */
  private findUnconfirmedMaster(): string | undefined {
    const [only, ...others] = this.servers.filter((server) => this.roles.get(server)?.role !== undefined)
    if (only === undefined || others.length > 0 || this.servers.length < 2) return undefined
    return this.isSearchLong && this.hasReplica(only) ? only : undefined
  }

  private hasReplica(ip: string): boolean {
    return (this.roles.get(ip)?.replicas ?? 0) > 0
  }

  /** False while the servers seem overloaded or in mid-failover, when more connections would only hurt. */
  private shouldAskSentinels(): boolean {
    const replies = this.servers.flatMap((server) => this.roles.get(server) ?? []).filter((r) => !r.isTimeout)
    const hasMajority = 2 * replies.length > this.servers.length
    if (this.isSearchLong && (hasMajority || replies.some(({ role }) => role === 'master'))) return true
    return this.servers.length < 2 || (hasMajority && replies.every(({ role }) => role !== 'replica'))
  }

  private async findThroughSentinels(log: AttemptLog): Promise<string | undefined> {
    const { ip, noSentinelAnswered } = await this.pollSentinels(log)
    const candidate = ip ?? this.pickStandaloneCandidate(noSentinelAnswered)
    const isMaster = async (server: string) => {
      // Without Sentinels there is no other server to try, so wait for the reply.
      await this.roles.poll([server], undefined, noSentinelAnswered ? REDIS_COMMAND_TIMEOUT_MS : undefined)
      this.logRole(server, log, false)
      return this.roles.get(server)?.role === 'master'
    }
    if (candidate !== undefined && (await isMaster(candidate))) return candidate
    // In a switchover, the previous master knows its successor before the Sentinels do.
    const successor = this.servers.find((server) => server === this.roles.get(candidate ?? '')?.follows)
    if (successor !== undefined && (await isMaster(successor))) return successor
    // During a failover the Sentinels report the dead master for up to a second.
    return noSentinelAnswered ? undefined : this.servers.find((server) => this.hasReplica(server))
  }

  /** @param isFound true if the master is known, so that a server that is merely slower is not reported */
  private logRole(ip: string, log: AttemptLog, isFound: boolean): void {
    const reply = this.roles.getLatest(ip)
    if (reply) log.record(ip, reply.why ?? 'no replica confirms it as the master')
    else if (!isFound) log.record(ip, `${formatEndpoint(ip, this.port)} has not responded yet`)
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
      let noSentinelAnswered = true
      for (const server of this.servers) {
        void this.querySentinel(server, log).then((reply) => {
          if (reply) noSentinelAnswered = false
          const ip = reply?.ip
          if (ip !== undefined) {
            const count = (votes.get(ip) ?? 0) + 1
            votes.set(ip, count)
            if (count >= majority) resolve({ ip, noSentinelAnswered: false })
          }
          outstanding -= 1
          if (outstanding === 0) resolve({ noSentinelAnswered })
        })
      }
    })
  }

  /**
   * Returns the master that a server's Sentinel reports, and records the result or the failure. It has no
   * `ip` if its name does not resolve, as when DNS is in another VRF. The servers' roles then decide.
   */
  private async querySentinel(server: string, log: AttemptLog): Promise<{ ip?: string } | undefined> {
    const command = ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', SENTINEL_MASTER_NAME] as const
    try {
      const reply = await this.pool.send(server, SENTINEL_PORT, ...command)
      const sentinel = formatEndpoint(server, SENTINEL_PORT)
      if (!reply) throw new Error(`${sentinel} is not monitoring a master`)
      const invalid = `${sentinel} returned an invalid master address`
      const [host] = validateWithSchema(masterAddressReplySchema, reply, invalid)
      const ip = await this.names.resolve(host)
      if (ip === undefined) {
        log.record(
          server,
          `its Sentinel reports ${host} as the master, and this node cannot resolve that name`,
        )
        return {}
      }
      if (ip === server) log.record(server, 'its Sentinel reports it as the master')
      else log.record(server, `not the master; its Sentinel reports ${ip} as the master`)
      return { ip }
    } catch (error) {
      log.record(server, `Sentinel at ${errorMessage(error)}`)
      return undefined
    }
  }
}
