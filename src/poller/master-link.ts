import type { Redis } from 'ioredis'
import { derivePollerPassword, type ServiceSecrets } from '../base/config/secrets.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { storeAccessSetting } from '../settings/store-access/schema.ts'
import { connectRedis } from '../store/client/connection.ts'
import { POLLER_USER, REDIS_PORT } from '../store/client/constants.ts'
import type { StoreHandle } from '../store/client/local-connection.ts'
import { parseCertificatePins } from '../store/ingest/cluster-info.ts'
import { createAgentDialer, REDIS_COMMAND_TIMEOUT_MS } from '../store/ingest/dial.ts'
import { readScalarSetting } from '../store/settings/scalar.ts'

/** A connection to the master, with what a poller needs in order to write through it. */
export interface MasterHandle {
  readonly ip: string
  readonly redis: Redis
  readonly key: string
}

/**
 * The one connection over which all of a poller's devices push. The local Redis names the master and its
 * certificate, so there is no search, and the poller key never travels in clear text.
 */
export class MasterLink {
  private readonly paths: Pick<InstallPaths, 'redisSocket'>
  private readonly localAddress: string | undefined
  private readonly secrets: () => ServiceSecrets
  private readonly loggedIn = new WeakSet<Redis>()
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
    const redis = this.current?.redis ?? (await (remote ? this.dial(store, remote) : this.dialSocket()))
    this.remote = remote
    this.handle = { ip: remote ?? self, redis, key }
    const handle = this.handle
    if (!this.loggedIn.has(redis) && (await readScalarSetting(store, storeAccessSetting)) === 'enrolled') {
      await redis.auth(POLLER_USER, derivePollerPassword(this.secrets()))
      this.loggedIn.add(redis)
    }
    return handle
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

  private dialSocket(): Promise<Redis> {
    return connectRedis({ path: this.paths.redisSocket, commandMs: REDIS_COMMAND_TIMEOUT_MS })
  }

  private async dial({ redis, keys }: StoreHandle, host: string): Promise<Redis> {
    const pin = parseCertificatePins((await redis.hget(keys.cluster, 'certificates')) ?? '').get(host)
    if (pin === undefined) throw new Error('the master is not known yet')
    const pins = {
      isPinned: () => true,
      verifyOrPin(_: string, fingerprint: string | undefined) {
        if (fingerprint !== pin) throw new Error('its certificate is not the one that the cluster lists')
      },
    }
    const { localAddress } = this
    const dial = createAgentDialer(pins, REDIS_PORT, localAddress === undefined ? {} : { localAddress })
    return (await dial({ host, port: REDIS_PORT })).redis
  }
}
