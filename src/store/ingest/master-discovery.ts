import { setTimeout as delay } from 'node:timers/promises'
import type { Redis } from 'ioredis'
import { validateWithSchema } from '../../model/protocol/primitives.ts'
import { masterAddressReplySchema, roleReplySchema } from '../../model/protocol/store.ts'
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
        .map(([ip, { why }]) => `${ip}: ${why}`)
        .join('; '),
    )
    this.tried = tried
  }
}

/** The same while it is being learned. */
class Learned {
  readonly tries: Record<string, { why: string; at: number }> = {}

  note(ip: string, why: string): void {
    this.tries[ip] = { why, at: Date.now() }
  }

  forget(ip: string): void {
    delete this.tries[ip]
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
interface Answer {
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
const PATIENCE_MS = 100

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
  private readonly mayBeAlone: () => boolean
  private readonly connections = new Map<string, Promise<DialedConnection>>()
  /** Those that were asked for their role and have not answered yet, by address: the next search goes on. */
  private readonly asked = new Map<string, Promise<Answer>>()

  /**
   * @param dial how a server is connected to
   * @param mayBeAlone whether, while no Sentinel watches anything, any of the servers is taken that says it
   * is the master: HA was turned off, and it goes on alone. The other servers say the same of themselves
   * then, so the caller has to know its cluster, and to look again where it has found a stranger.
   */
  constructor(
    servers: readonly string[],
    port: number,
    dial: Dialer = dialPlaintext,
    mayBeAlone: () => boolean = () => false,
  ) {
    this.servers = servers
    this.mayBeAlone = mayBeAlone
    this.port = port
    this.dial = dial
  }

  /** One attempt. Rejects with NoMaster. */
  async find(): Promise<MasterConnection> {
    const learned = new Learned()
    const { ip, silent } = await this.agreedMaster(learned)
    const named = ip ?? this.only(silent)
    const first = await this.askRole(named, learned, silent)
    // In a switchover the former master knows its successor before the Sentinels do.
    const master =
      first.master ??
      (await this.askRole(first.follows, learned, silent)).master ??
      (silent ? undefined : await this.promoted(named))
    if (!master) throw new MasterNotFoundError(learned.tries)
    this.close(master.redis)
    learned.forget(master.ip)
    return { ...master, tried: learned.tries }
  }

  /**
   * What the Sentinels of the other servers say now, for operators, and whether all of them name this master.
   * Never rejects, ends within 1.1 s, and keeps no connection.
   */
  async checkOtherSentinels(
    master: string,
  ): Promise<{ readonly tried: DiscoveryAttempts; readonly agree: boolean }> {
    const learned = new Learned()
    const others = this.servers.filter((server) => server !== master)
    const named = await Promise.all(others.map((server) => this.askSentinel(server, learned)))
    this.close()
    return { tried: learned.tries, agree: named.every((ip) => ip === master) }
  }

  /**
   * One that says that it is the master and has a replica, while whom the Sentinels name is none. In a
   * failover they read the roles once a second, and until then name the dead one. It is safe to believe it:
   * what counts as acknowledged is what a replica has, and the replica can follow only one.
   */
  private async promoted(named: string | undefined): Promise<Answer['master']> {
    const answers = this.servers
      .filter((server) => server !== named)
      .map(async (server) => (await this.roleOf(server, 1)).master)
    const isOne = async (answer: (typeof answers)[number]) => (await answer) ?? Promise.reject(new Error())
    const first = await Promise.any(answers.map(isOne)).catch(() => undefined)
    for (const answer of answers) void answer.then((late) => late !== first && late?.redis.disconnect())
    return first
  }

  /**
   * Asks the server that should be the master. One that takes its time is asked no second time: its answer is
   * taken by a later search.
   * @param alone there is nobody else to ask: it is waited for
   */
  private async askRole(ip: string | undefined, learned: Learned, alone: boolean): Promise<Answer> {
    if (ip === undefined) return {}
    const asked = this.asked.get(ip) ?? this.roleOf(ip)
    this.asked.set(ip, asked)
    const late = { why: `${ip}:${this.port} has not responded yet` }
    const answer = await (alone ? asked : Promise.race([asked, delay(PATIENCE_MS, late, { ref: false })]))
    if (answer !== late) this.asked.delete(ip)
    if (answer.why !== undefined) learned.note(ip, answer.why)
    return answer
  }

  /** @param replicas how many a master has to have */
  private async roleOf(ip: string, replicas = 0): Promise<Answer> {
    try {
      const { redis, secure, reply } = await this.ask(ip, this.port, 'ROLE')
      const { role, follows, ...found } = validateWithSchema(
        roleReplySchema,
        reply,
        'sent an invalid ROLE reply',
      )
      if (role === 'master' && found.replicas < replicas) return { why: 'has no replica' }
      if (role === 'master') {
        // It is the caller's now.
        this.connections.delete(`${ip}:${this.port}`)
        return { master: { ip, redis, secure } }
      }
      const why = `is a ${role === 'slave' ? 'replica' : role}, not the master`
      return { why, follows: role === 'slave' && this.servers.includes(follows ?? '') ? follows : undefined }
    } catch (error) {
      return { why: errorMessage(error) }
    }
  }

  /** @param but the one connection that goes on, where there is one */
  close(but?: Redis): void {
    for (const opening of this.connections.values()) disconnect(opening)
    this.connections.clear()
    for (const asked of this.asked.values())
      void asked.then(({ master }) => master?.redis !== but && master?.redis.disconnect())
    this.asked.clear()
  }

  /** The server to be asked without a Sentinel: of several another one every time. */
  private only(silent: boolean): string | undefined {
    if (this.servers.length > 1 && !(silent && this.mayBeAlone())) return undefined
    return this.servers[Math.floor(Math.random() * this.servers.length)]
  }

  /**
   * Resolves as soon as a majority agrees, so that one server that does not answer costs no time. `silent`:
   * no Sentinel named anybody.
   */
  private agreedMaster(learned: Learned): Promise<{ ip?: string; silent: boolean }> {
    const needed = Math.floor(this.servers.length / 2) + 1
    const votes = new Map<string, number>()
    return new Promise((resolve) => {
      let open = this.servers.length
      for (const server of this.servers) {
        void this.askSentinel(server, learned).then((ip) => {
          if (ip !== undefined) {
            const count = (votes.get(ip) ?? 0) + 1
            votes.set(ip, count)
            if (count >= needed) resolve({ ip, silent: false })
          }
          open -= 1
          if (open === 0) resolve({ silent: votes.size === 0 })
        })
      }
    })
  }

  /** Whom the Sentinel of this server names; that, or why it does not answer, is noted. */
  private async askSentinel(server: string, learned: Learned): Promise<string | undefined> {
    const question = ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', SENTINEL_MASTER_NAME] as const
    try {
      const { reply } = await this.ask(server, SENTINEL_PORT, ...question)
      if (!reply) throw new Error(`${server}:${SENTINEL_PORT} is not monitoring a master`)
      const [ip] = validateWithSchema(
        masterAddressReplySchema,
        reply,
        `${server}:${SENTINEL_PORT} returned an invalid master address`,
      )
      learned.note(
        server,
        ip === server
          ? 'its Sentinel reports it as the master'
          : `not the master; its Sentinel reports ${ip} as the master`,
      )
      return ip
    } catch (error) {
      learned.note(server, `Sentinel at ${errorMessage(error)}`)
      return undefined
    }
  }

  /**
   * One connection each, also while it is being opened: the next search does not wait for the answers of this
   * one.
   */
  private async ask(
    server: string,
    port: number,
    ...[name, ...args]: [string, ...string[]]
  ): Promise<DialedConnection & { reply: unknown }> {
    const key = `${server}:${port}`
    const opening = this.connections.get(key) ?? this.dial({ host: server, port })
    this.connections.set(key, opening)
    try {
      const { redis, secure } = await opening
      const reply = await redis.call(name, ...args).catch((error: unknown) => {
        const why = errorMessage(error)
        // Some say it themselves (store/client/connection.ts).
        throw new Error(why.startsWith(key) ? why : `${key}: ${why}`)
      })
      return { redis, secure, reply }
    } catch (error) {
      if (this.connections.get(key) === opening) {
        this.connections.delete(key)
        disconnect(opening)
      }
      throw error
    }
  }
}

function disconnect(opening: Promise<DialedConnection>): void {
  opening.then(
    ({ redis }) => redis.disconnect(),
    () => {},
  )
}
