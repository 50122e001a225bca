import type { Redis } from 'ioredis'
import type { ServiceSecrets } from '../../base/config/secrets.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { connectRedis, retryOnDisconnect } from './connection.ts'
import { NOTIFIER_USER, READER_USER } from './constants.ts'
import { buildStoreKeys } from './keys.ts'

/** A connection, open at the time it was handed out, and the key names of the cluster that it belongs to. */
export interface StoreHandle {
  readonly redis: Redis
  readonly keys: ReturnType<typeof buildStoreKeys>
}

/**
 * A lazily opened connection to the local Redis or Sentinel. It is reopened after it closes or when the
 * secrets change, as when this server joins a cluster. Concurrent callers share one connection attempt.
 */
export class LocalRedisConnection<S extends { readonly prefix: string } = ServiceSecrets> {
  private readonly secrets: () => S
  private readonly open: (secrets: S) => Promise<Redis>
  private attempt: ConnectAttempt | undefined
  private closed = false

  /**
   * @param secrets returns the current secrets, whose prefix identifies the cluster; throws if there are none
   * @param open connects and authenticates with the given secrets
   */
  constructor(secrets: () => S, open: (secrets: S) => Promise<Redis>) {
    this.secrets = secrets
    this.open = open
  }

  /** Rejects if Redis is unreachable. */
  async get(): Promise<StoreHandle> {
    if (this.closed) throw new Error(CLOSED_MESSAGE)
    const secrets = this.secrets()
    if (this.attempt?.isDead || this.attempt?.prefix !== secrets.prefix) this.drop()
    this.attempt ??= new ConnectAttempt(secrets.prefix, this.open(secrets))
    return this.attempt.handle
  }

  /** Runs a read-only operation, and retries it across a role change (see `retryOnDisconnect`). */
  read<T>(run: (handle: StoreHandle) => Promise<T>): Promise<T> {
    return retryOnDisconnect(() => this.get().then(run))
  }

  /** Discards the current connection or attempt, such as one that hangs. The next caller gets a new one. */
  drop(): void {
    this.attempt?.abandon()
    this.attempt = undefined
  }

  /** Closes the connection permanently. */
  close(): void {
    this.closed = true
    this.drop()
  }
}

/** ioredis still reports `ready` briefly after the socket has stopped being writable. */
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
    // Avoid an unhandled rejection when no caller is waiting anymore.
    this.handle.catch(() => {})
  }

  /** True if the attempt failed, or its connection has since closed. */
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

/** The socket, secrets and timeouts with which a service connects to the local Redis. */
export interface LocalRedisOptions {
  readonly paths: Pick<InstallPaths, 'redisSocket'>
  /** Returns the current secrets (see base/config/secrets.ts). */
  readonly secrets: () => ServiceSecrets
  /** Timeouts, as in `RedisConnectOptions`. */
  readonly connectMs?: number
  readonly commandMs: number
}

type SocketOptions = Omit<LocalRedisOptions, 'secrets'>

/** Creates a self-reopening, read-only connection to the local Redis. */
export function createReaderConnection({ secrets, ...options }: LocalRedisOptions): LocalRedisConnection {
  return new LocalRedisConnection(secrets, ({ reader }) => connectAsReader(options, reader))
}

/** Opens a one-off read-only connection to the local Redis. The caller must disconnect. */
export function connectAsReader(options: SocketOptions, password: string): Promise<Redis> {
  return connectAsUser(options, READER_USER, password)
}

/** Creates a self-reopening connection to the local Redis with the notifier's permissions. */
export function createNotifierConnection({ secrets, ...options }: LocalRedisOptions): LocalRedisConnection {
  return new LocalRedisConnection(secrets, ({ notifier }) => connectAsUser(options, NOTIFIER_USER, notifier))
}

/**
 * Always uses the unix socket. Another program may have taken the TCP port, and only the Redis config says
 * whether that port uses TLS. Services cannot read the config, because it contains the replication
 * credentials.
 */
function connectAsUser(
  { paths, ...timeouts }: SocketOptions,
  username: string,
  password: string,
): Promise<Redis> {
  return connectRedis({ path: paths.redisSocket, login: { username, password }, ...timeouts })
}
