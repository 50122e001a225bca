import { once } from 'node:events'
import { createConnection } from 'node:net'
import { z } from 'zod'
import type { ServiceSecrets } from '../base/config/secrets.ts'
import { untilAborted } from '../base/platform/daemon/background-loop.ts'
import type { Logger } from '../base/platform/log.ts'
import type { ClusterView } from '../protocol/cluster/local-api.ts'
import { MASTER_HEARTBEAT_STALE_MS } from '../protocol/core/heartbeat-timing.ts'
import { ipSchema } from '../protocol/values/schemas.ts'
import { NOTIFIER_USER, REDIS_PORT } from '../store/client/constants.ts'
import { buildStoreKeys } from '../store/client/keys.ts'
import type { StoreHandle } from '../store/client/local-connection.ts'
import { logInToMember, type MemberDirectory } from '../store/ingest/member-login.ts'
import { NotifierStateFile } from './state-file.ts'
import { readWriteRefusal } from './write-state.ts'

/** Leaves time for the fallback to the port of replication. */
const CONNECT_TIMEOUT_MS = 600
/** A real outage pages this much later. */
const PROBE_TIMEOUT_MS = 1500
/** A link that returns within this time before an alarm is sent goes unnoticed. */
const LAST_CONNECT_TIMEOUT_MS = 100

const membersSchema = z.object({
  self: z.string(),
  peers: z.array(ipSchema).max(10),
  pins: z.record(z.string(), z.string()),
})
type Members = z.infer<typeof membersSchema>

/** Another member is the master and accepts writes. */
export interface PeerWrites {
  /** The end of the cluster's last write outage, in epoch milliseconds. */
  readonly writableSince: number
}

export interface PeerWriteProbeDeps {
  /** Where the members are saved, for a notifier that starts while cts-auth and Redis are down. */
  readonly path: string
  readonly log: Logger
  readonly localAddress?: string | undefined
  readSecrets(): ServiceSecrets
}

/**
 * Asks the other members' Redis whether writes succeed, for a notifier whose own server cannot tell. Only a
 * member can answer: it needs the cluster's password and key prefix, which a reinstalled server lacks too.
 */
export class PeerWriteProbe {
  private readonly deps: PeerWriteProbeDeps
  private readonly file: NotifierStateFile<Members>
  private members: Members | undefined
  /** The queues of all receivers ask at once. */
  private probing: Promise<PeerWrites | undefined> | undefined

  constructor(deps: PeerWriteProbeDeps) {
    this.deps = deps
    this.file = new NotifierStateFile(deps.path, deps.log)
    this.members = membersSchema.safeParse(this.file.read()).data
  }

  /** Resolves once the members are saved. */
  get written(): Promise<void> {
    return this.file.written
  }

  /** This server's address in the cluster, as last seen. */
  get self(): string | undefined {
    return this.members?.self
  }

  /** @param directory undefined if the local Redis does not respond */
  updateMembers({ formed, self, servers }: ClusterView, directory: MemberDirectory | undefined): void {
    const peers = formed ? servers.map(({ server }) => server).filter((server) => server !== self) : []
    // An empty replica lists no certificates.
    const isUsable = directory !== undefined && (!formed || Object.keys(directory.pins).length > 0)
    const { pins = {} } = (isUsable ? directory : this.members) ?? {}
    this.members = { self, peers, pins }
    this.file.write(peers.length > 0 ? this.members : undefined)
  }

  /** Resolves to undefined unless a peer shows that it accepts writes. Never rejects. */
  findWrites(): Promise<PeerWrites | undefined> {
    const askPeers = () => Promise.any((this.members?.peers ?? []).map((host) => this.askPeer(host)))
    this.probing ??= untilAborted(askPeers(), AbortSignal.timeout(PROBE_TIMEOUT_MS))
      .catch(() => undefined)
      .finally(() => {
        this.probing = undefined
      })
    return this.probing
  }

  /**
   * Like `findWrites`, for the moment before an alarm is sent. A link that returned while the probe waited
   * would let the alarm through, so a quick connection test comes last.
   */
  async findWritesNow(): Promise<PeerWrites | undefined> {
    const found = await this.findWrites()
    if (found) return found
    const isReachable = await Promise.all((this.members?.peers ?? []).map((host) => this.canConnect(host)))
    return isReachable.includes(true) ? this.findWrites() : undefined
  }

  private async askPeer(host: string): Promise<PeerWrites> {
    const { readSecrets, localAddress } = this.deps
    const { prefix, notifier: password } = readSecrets()
    const login = { username: NOTIFIER_USER, password, localAddress, connectMs: CONNECT_TIMEOUT_MS }
    const redis = await logInToMember(host, this.members!, login)
    try {
      return await requireWrites({ redis, keys: buildStoreKeys(prefix) })
    } finally {
      redis.disconnect()
    }
  }

  private async canConnect(host: string): Promise<boolean> {
    const { localAddress } = this.deps
    const socket = createConnection({ host, port: REDIS_PORT, ...(localAddress && { localAddress }) })
    const connected = once(socket, 'connect', { signal: AbortSignal.timeout(LAST_CONNECT_TIMEOUT_MS) })
    return connected
      .then(() => true)
      .catch(() => false)
      .finally(() => socket.destroy())
  }
}

/** Rejects unless this Redis is a master that accepts writes, with a recent heartbeat. */
async function requireWrites(store: StoreHandle): Promise<PeerWrites> {
  const { redis, keys } = store
  const [[role], [seconds], [heartbeat, writableSince], refusal] = await Promise.all([
    redis.role(),
    redis.time(),
    redis.hmget(keys.cluster, 'marker-time', 'writable-since'),
    readWriteRefusal(store),
  ])
  const isFresh = Math.abs(1000 * Number(seconds) - Number(heartbeat)) < MASTER_HEARTBEAT_STALE_MS
  if (role !== 'master' || !isFresh || refusal !== undefined) throw new Error('it accepts no writes')
  return { writableSince: Number(writableSince) }
}
