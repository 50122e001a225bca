import type { Redis } from 'ioredis'
import { Decoder } from 'ioredis/built/resp/decoder.js'
import { attempt } from '../../base/attempt.ts'
import { BackgroundLoop } from '../../base/platform/daemon/background-loop.ts'
import { FileWatcher } from '../../base/platform/daemon/file-watcher.ts'
import { ChangeSignal, type Trigger } from '../../base/platform/daemon/trigger.ts'
import type { Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import {
  createReaderConnection,
  type LocalRedisConnection,
  type LocalRedisOptions,
  type StoreHandle,
} from './local-connection.ts'

/** A Redis that hangs delays a loop by this long, once. */
const COMMAND_TIMEOUT_MS = 1000
const RECONNECT_INTERVAL_MS = 1000
/** Sentinel closes all connections when it assigns a role, and Redis accepts new ones at once. */
const FIRST_RECONNECT_MS = 50

/** Picks the keys that a loop reads. */
export type KeySelector = (keys: StoreHandle['keys']) => readonly string[]

interface StoreWatcherOptions extends Pick<LocalRedisOptions, 'secrets'> {
  readonly paths: Pick<InstallPaths, 'redisSocket' | 'serviceSecrets'>
}

interface Watch {
  readonly select: KeySelector
  readonly signal: ChangeSignal
}

/** One connection with tracking on. */
interface Session {
  readonly store: StoreHandle
  /** The keys whose next change Redis will announce, each with the request that has asked for that. */
  readonly armed: Map<string, Promise<void>>
}

/**
 * Tells the loops of a process that keys in the local Redis have changed. It uses client tracking: once this
 * connection has read a key, Redis announces the next write to it, whether that comes from a client or from
 * the master, and whichever release the master runs. A key is read again only when its loop is about to run,
 * so a stream of writes costs Redis one message per step.
 *
 * Every trigger fires when announcements may have been lost: after a reconnect, a full sync and a failover.
 */
export class StoreWatcher {
  private readonly connection: LocalRedisConnection
  private readonly readSecrets: LocalRedisOptions['secrets']
  private readonly watches = new Set<Watch>()
  private readonly disconnected = new ChangeSignal()
  private readonly loop: BackgroundLoop
  private session: Session | undefined

  constructor(options: StoreWatcherOptions, log: Logger) {
    this.readSecrets = options.secrets
    this.connection = createReaderConnection({ ...options, commandMs: COMMAND_TIMEOUT_MS })
    this.loop = new BackgroundLoop('store watch', log, () => this.connect(), {
      triggers: [this.disconnected, new FileWatcher(options.paths.serviceSecrets)],
      minPauseMs: FIRST_RECONNECT_MS,
    })
  }

  /** Returns a trigger that fires when one of these keys is written, created or deleted. */
  watch(select: KeySelector): Trigger {
    const watch = { select, signal: new ChangeSignal() }
    return {
      subscribe: (wake) => {
        this.watches.add(watch)
        watch.signal.subscribe(wake)
        return () => this.watches.delete(watch)
      },
      arm: () => this.arm(select),
    }
  }

  async close(): Promise<void> {
    this.connection.close()
    await this.loop.stop()
  }

  /** Makes sure that there is a session. The loops that read the store report why there is none. */
  private async connect(): Promise<number> {
    try {
      const store = await this.connection.get()
      // Also on an old connection, which Redis would close if it stayed idle.
      await store.redis.call('CLIENT', 'TRACKING', 'ON')
      if (store === this.session?.store) return Infinity
      await store.redis.exists(store.keys.roles)
      this.beginSession(store)
      return Infinity
    } catch {
      this.dropSession()
      // A node has neither Redis nor its secrets, unless it becomes a server.
      return attempt(this.readSecrets, undefined) ? RECONNECT_INTERVAL_MS : Infinity
    }
  }

  private beginSession(store: StoreHandle): void {
    const session: Session = { store, armed: new Map() }
    this.session = session
    onInvalidation(store.redis, (keys) => this.notify(session, keys))
    store.redis.once('end', () => {
      if (this.session !== session) return
      this.session = undefined
      this.disconnected.notify()
      // The loops find out whether Redis is down.
      this.notify(session, undefined)
    })
    this.notify(session, undefined)
  }

  private dropSession(): void {
    this.session = undefined
    this.connection.drop()
  }

  private async arm(select: KeySelector): Promise<void> {
    const { session } = this
    if (!session) return
    const { armed, store } = session
    const keys = [store.keys.roles, ...select(store.keys)]
    const unarmed = keys.filter((key) => !armed.has(key))
    if (unarmed.length > 0) {
      // Redis refuses the read while it loads its data.
      const request = store.redis.exists(unarmed).then(
        () => {},
        () => store.redis.disconnect(),
      )
      for (const key of unarmed) armed.set(key, request)
    }
    await Promise.all(keys.map((key) => armed.get(key)))
  }

  /** @param changed undefined if any key may have changed */
  private notify({ store, armed }: Session, changed: readonly string[] | undefined): void {
    if (changed) for (const key of changed) armed.delete(key)
    else armed.clear()
    // A new master writes the roles with its first heartbeat.
    const isEverything = changed === undefined || changed.includes(store.keys.roles)
    for (const { select, signal } of this.watches)
      if (isEverything || select(store.keys).some((key) => changed.includes(key))) signal.notify()
  }
}

/**
 * ioredis discards the announcements, so a second decoder reads the same bytes. No reply may be under way.
 * @param listener gets undefined when Redis has emptied its memory for a full sync
 */
function onInvalidation(redis: Redis, listener: (keys: readonly string[] | undefined) => void): void {
  const decoder = new Decoder({
    getTypeMapping: () => ({}),
    onReply() {},
    onErrorReply() {},
    onPush([kind, keys]: unknown[]) {
      if (String(kind) === 'invalidate') listener(Array.isArray(keys) ? keys.map(String) : undefined)
    },
  })
  redis.stream.on('data', (bytes: Buffer) => decoder.write(bytes))
}
