import type { Redis } from 'ioredis'
import { derivePollerPassword, type ServiceSecrets } from '../base/config/secrets.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { connectRedis } from '../store/client/connection.ts'
import { POLLER_USER } from '../store/client/constants.ts'
import type { StoreHandle } from '../store/client/local-connection.ts'
import { REDIS_COMMAND_TIMEOUT_MS } from '../store/ingest/dial.ts'
import { logInToMember, readMemberDirectory } from '../store/ingest/member-login.ts'

/** Allows for one lost SYN. */
const CONNECT_TIMEOUT_MS = 1500

/** A connection to the master, with what a poller needs in order to write through it. */
export interface MasterHandle {
  readonly ip: string
  readonly redis: Redis
  readonly key: string
}

/**
 * The one connection over which all of a poller's devices push. The local Redis names the master and its
 * certificate, so there is no search.
 */
export class MasterLink {
  private readonly paths: Pick<InstallPaths, 'redisSocket'>
  private readonly localAddress: string | undefined
  private readonly secrets: () => ServiceSecrets
  private handle: MasterHandle | undefined
  private remote: string | undefined

  constructor(
    paths: Pick<InstallPaths, 'redisSocket'>,
    localAddress: string | undefined,
    secrets: () => ServiceSecrets,
  ) {
    this.secrets = secrets
    this.paths = paths
    this.localAddress = localAddress
  }

  get current(): MasterHandle | undefined {
    return this.handle?.redis.status === 'ready' ? this.handle : undefined
  }

  /** Connects to the master that the local Redis follows, unless it is connected already. */
  async follow(store: StoreHandle, self: string, key: string): Promise<MasterHandle> {
    const remote = await this.checkMaster(store)
    const redis = this.current?.redis ?? (await this.logIn(store, remote))
    this.remote = remote
    this.handle = { ip: remote ?? self, redis, key }
    return this.handle
  }

  /**
   * Closes the connection if the master has changed, because calls to one that lost power would wait for
   * their timeout. Returns the master's address, or undefined if it is this server.
   */
  async checkMaster({ redis }: StoreHandle): Promise<string | undefined> {
    const [role, followed] = await redis.role()
    const remote = role === 'master' ? undefined : String(followed)
    if (remote !== this.remote) this.close()
    return remote
  }

  /** Fails all calls in progress. */
  close(): void {
    this.handle?.redis.disconnect()
    this.handle = undefined
  }

  private async logIn(store: StoreHandle, remote: string | undefined): Promise<Redis> {
    const login = { username: POLLER_USER, password: derivePollerPassword(this.secrets()) }
    if (remote === undefined)
      return connectRedis({ path: this.paths.redisSocket, login, commandMs: REDIS_COMMAND_TIMEOUT_MS })
    const route = { localAddress: this.localAddress, connectMs: CONNECT_TIMEOUT_MS }
    return logInToMember(remote, await readMemberDirectory(store), { ...login, ...route })
  }
}
