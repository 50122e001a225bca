import { once } from 'node:events'
import { createConnection } from 'node:net'
import { z } from 'zod'
import type { ServiceSecrets } from '../base/config/secrets.ts'
import { untilAborted } from '../base/platform/daemon/background-loop.ts'
import type { Logger } from '../base/platform/log.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import type { ClusterView } from '../protocol/cluster/local-api.ts'
import { ipSchema } from '../protocol/values/schemas.ts'
import { NOTIFIER_USER, REDIS_PORT } from '../store/client/constants.ts'
import { buildStoreKeys } from '../store/client/keys.ts'
import { createNotifierConnection, type StoreHandle } from '../store/client/local-connection.ts'
import { logInToMember, type MemberDirectory } from '../store/ingest/member-login.ts'
import { NotifierStateFile } from './state-file.ts'
import { isHeartbeatFresh, readWriteRefusal } from './write-state.ts'

/** A slow master gets this long for each step, although nothing waits that long for it. */
const RESPONSE_TIMEOUT_MS = 5000
/** A real outage pages this much later. */
const PROBE_WAIT_MS = 600
const LAST_PROBE_WAIT_MS = 1500
/** Longer than the time between two polls while cts-auth hangs. */
const MAX_ANSWER_AGE_MS = 8000
/** A link that returns within this time before an alarm is sent goes unnoticed. */
const LAST_CONNECT_TIMEOUT_MS = 100

const membersSchema = z.object({
  self: z.string(),
  peers: z.array(ipSchema).max(10),
  pins: z.record(z.string(), z.string()),
})
type Members = z.infer<typeof membersSchema>

/** A member is the master and accepts writes. */
export interface PeerWrites {
  /** The end of the cluster's last write outage, in epoch milliseconds. Unknown without heartbeats. */
  readonly writableSince?: number
}

export interface PeerWriteProbeDeps {
  /** The members are saved, for a notifier that starts while cts-auth and Redis are down. */
  readonly paths: Pick<InstallPaths, 'notifierPeers' | 'redisSocket'>
  readonly log: Logger
  readonly localAddress?: string | undefined
  readSecrets(): ServiceSecrets
}

/**
 * Asks the members' Redis whether writes succeed, for a notifier whose cts-auth cannot tell. Only a
 * member can answer: it needs the cluster's password and key prefix, which a reinstalled server lacks too.
 */
export class PeerWriteProbe {
  private readonly deps: PeerWriteProbeDeps
  private readonly file: NotifierStateFile<Members>
  private members: Members | undefined
  /** The queues of all receivers ask at once. */
  private probing: Promise<PeerWrites | undefined> | undefined
  /** The latest confirmation that no call has returned yet. */
  private unreported: { readonly writes: PeerWrites; readonly at: number } | undefined

  constructor(deps: PeerWriteProbeDeps) {
    this.deps = deps
    this.file = new NotifierStateFile(deps.paths.notifierPeers, deps.log)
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

  /**
   * Resolves to undefined unless a master shows that it accepts writes. Never rejects. A master that responds
   * too late for this call counts for the next one.
   * @param asksSelf true to ask this server's Redis too
   */
  findWrites(asksSelf = false, waitMs = PROBE_WAIT_MS): Promise<PeerWrites | undefined> {
    this.probing ??= this.probe(asksSelf, waitMs).finally(() => {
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
    return isReachable.includes(true) ? this.findWrites(false, LAST_PROBE_WAIT_MS) : undefined
  }

  private async probe(asksSelf: boolean, waitMs: number): Promise<PeerWrites | undefined> {
    const answers = (this.members?.peers ?? []).map((host) => this.askPeer(host))
    if (asksSelf) answers.push(this.askSelf())
    const asking = Promise.any(answers).then((writes) => {
      this.unreported = { writes, at: performance.now() }
    })
    await untilAborted(asking, AbortSignal.timeout(waitMs)).catch(() => {
      this.unreported = undefined
    })
    const { writes, at = 0 } = this.unreported ?? {}
    this.unreported = undefined
    return performance.now() - at < MAX_ANSWER_AGE_MS ? writes : undefined
  }

  private async askSelf(): Promise<PeerWrites> {
    const { paths, readSecrets: secrets } = this.deps
    // A suspended write would hold up a shared connection.
    const connection = createNotifierConnection({ paths, secrets, commandMs: RESPONSE_TIMEOUT_MS })
    try {
      return await requireWrites(await connection.get())
    } finally {
      connection.close()
    }
  }

  private async askPeer(host: string): Promise<PeerWrites> {
    const { readSecrets, localAddress } = this.deps
    const { prefix, notifier: password } = readSecrets()
    const login = { username: NOTIFIER_USER, password, localAddress, connectMs: RESPONSE_TIMEOUT_MS }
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

/** Rejects unless this Redis is a master that accepts writes. It does so even while its cts-auth is down. */
async function requireWrites(store: StoreHandle): Promise<PeerWrites> {
  const { redis, keys } = store
  const [[role], [seconds], [heartbeat, writableSince], refusal] = await Promise.all([
    redis.role(),
    redis.time(),
    redis.hmget(keys.cluster, 'marker-time', 'writable-since'),
    readWriteRefusal(store),
  ])
  if (role !== 'master' || refusal !== undefined) throw new Error('it accepts no writes')
  const isFresh = isHeartbeatFresh(Number(heartbeat), 1000 * Number(seconds))
  return isFresh ? { writableSince: Number(writableSince) } : {}
}
