import type { Redis } from 'ioredis'
import type { ServiceSecrets } from '../../config/secrets.ts'
import type { Paths } from '../../platform/paths.ts'
import { connectRedis, retryOnDisconnect } from './connection.ts'
import { NOTIFIER_USER, READER_USER } from './constants.ts'
import { buildStoreKeys } from './keys.ts'

/**
 * A connection that was open when it was given out, and the keys of the cluster whose secrets it was opened
 * with.
 */
export interface StoreHandle {
  readonly redis: Redis
  readonly keys: ReturnType<typeof buildStoreKeys>
}

/**
 * A connection to the Redis (or the Sentinel) of this server. It is opened when it is first asked for, and
 * again once it has ended or the secrets have changed, as when this server joins a cluster. All who ask while
 * it is being opened get that one.
 */
export class LocalRedisConnection<S extends { readonly prefix: string } = ServiceSecrets> {
  private readonly secrets: () => S
  private readonly open: (secrets: S) => Promise<Redis>
  private attempt: ConnectAttempt | undefined
  private closed = false

  /**
   * @param secrets those of now; throws a sentence if there are none. The prefix tells one cluster's from
   * another's.
   * @param open logs in with these; rejects with a sentence
   */
  constructor(secrets: () => S, open: (secrets: S) => Promise<Redis>) {
    this.secrets = secrets
    this.open = open
  }

  /** Rejects with one sentence if Redis does not answer. */
  async get(): Promise<StoreHandle> {
    if (this.closed) throw new Error(CLOSED_MESSAGE)
    const secrets = this.secrets()
    if (this.attempt?.isDead || this.attempt?.prefix !== secrets.prefix) this.drop()
    this.attempt ??= new ConnectAttempt(secrets.prefix, this.open(secrets))
    return this.attempt.handle
  }

  /** What `reading` finds, also through a change of role: see `despiteHangUps`. */
  read<T>(run: (handle: StoreHandle) => Promise<T>): Promise<T> {
    return retryOnDisconnect(() => this.get().then(run))
  }

  /**
   * Closes what is open or being opened, for one on which nothing comes any more: who asks next gets another.
   */
  drop(): void {
    this.attempt?.abandon()
    this.attempt = undefined
  }

  /** For good. */
  close(): void {
    this.closed = true
    this.drop()
  }
}

/** ioredis calls it ready for a moment longer than its socket can be written to. */
const isOpen = ({ status, stream }: Redis) => status === 'ready' && stream.writable

const CLOSED_MESSAGE = 'the connection to Redis was closed by this process'

class ConnectAttempt {
  readonly prefix: string
  readonly handle: Promise<StoreHandle>
  private redis: Redis | undefined
  private hasFailed = false
  private isAbandoned = false

  constructor(prefix: string, opening: Promise<Redis>) {
    this.prefix = prefix
    this.handle = this.finish(opening)
    // Nobody may be waiting for it any more.
    this.handle.catch(() => {})
  }

  /** Whether nothing comes of it, or what came of it has ended. */
  get isDead(): boolean {
    return this.hasFailed || (this.redis !== undefined && !isOpen(this.redis))
  }

  abandon(): void {
    this.isAbandoned = true
    this.redis?.disconnect()
  }

  private async finish(opening: Promise<Redis>): Promise<StoreHandle> {
    try {
      this.redis = await opening
      if (!this.isAbandoned) return { redis: this.redis, keys: buildStoreKeys(this.prefix) }
      this.redis.disconnect()
      throw new Error(CLOSED_MESSAGE)
    } catch (error) {
      this.hasFailed = true
      throw error
    }
  }
}

/** Where a service finds the Redis of its server, and how long it waits for it. */
export interface LocalRedisOptions {
  readonly paths: Pick<Paths, 'redisSocket'>
  /** Those of now (see `serviceSecrets` in config/secrets.ts). */
  readonly secrets: () => ServiceSecrets
  /** Milliseconds: as in store/client/connection.ts. */
  readonly connectMs?: number
  readonly commandMs: number
}

type SocketOptions = Omit<LocalRedisOptions, 'secrets'>

/** The Redis of this server for who reads it. */
export function createReaderConnection({ secrets, ...options }: LocalRedisOptions): LocalRedisConnection {
  return new LocalRedisConnection(secrets, ({ reader }) => connectAsReader(options, reader))
}

/** One connection for who reads once; the caller disconnects it. Rejects with one sentence. */
export function connectAsReader(options: SocketOptions, password: string): Promise<Redis> {
  return connectAsUser(options, READER_USER, password)
}

/** The Redis of this server for the notifier. */
export function createNotifierConnection({ secrets, ...options }: LocalRedisOptions): LocalRedisConnection {
  return new LocalRedisConnection(secrets, ({ notifier }) => connectAsUser(options, NOTIFIER_USER, notifier))
}

/**
 * On the unix socket, never on the port: another program may have taken that, and only the configuration says
 * whether it speaks TLS, which has the log-ins of replication and is hidden from the services.
 */
function connectAsUser(
  { paths, ...timeouts }: SocketOptions,
  username: string,
  password: string,
): Promise<Redis> {
  return connectRedis({ path: paths.redisSocket, login: { username, password }, ...timeouts })
}
