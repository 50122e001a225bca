import { LocalRestoreStaging, STAGING_REPLICA_TIMEOUT_MS } from '../../cluster/backup/restore-staging.ts'
import type { PeerClient } from '../../cluster/peers/client.ts'
import type { AdminConnections } from '../../cluster/redis/admin-connections.ts'
import type { RestoreStagingPeerRequest } from '../../protocol/cluster/peer.ts'
import type {
  RestoreStagingStep,
  RestoreStagingTarget,
  StagedRedisWrite,
} from '../../protocol/cluster/restore-staging.ts'

/** A single write that is larger is sent in a request of its own. */
const MAX_REQUEST_BYTES = 1 << 20
const REQUEST_TIMEOUT_MS = STAGING_REPLICA_TIMEOUT_MS + 5000

type EncodedWrite = [name: StagedRedisWrite[0], key: string, ...args: string[]]

interface QueuedWrite {
  readonly write: StagedRedisWrite
  readonly bytes: number
  done(error?: unknown): void
}

/**
 * Stages a backup on a remote master through its cts-auth. Sends one request at a time, so that the master's
 * control loop keeps running.
 */
export class RemoteRestoreStaging implements RestoreStagingTarget {
  private readonly peers: PeerClient
  private readonly ip: string
  private readonly queue: QueuedWrite[] = []
  private isSending = false

  constructor(peers: PeerClient, ip: string) {
    this.peers = peers
    this.ip = ip
  }

  step(step: RestoreStagingStep, id: string): Promise<void> {
    return this.request({ step, id })
  }

  async write(commands: readonly StagedRedisWrite[], id: string): Promise<void> {
    const written = commands.map(
      (write) =>
        new Promise<void>((resolve, reject) => {
          const bytes = write.reduce((sum, part) => sum + part.length, 0)
          const done = (error?: unknown) => (error === undefined ? resolve() : reject(error))
          this.queue.push({ write, bytes, done })
        }),
    )
    void this.flush(id)
    await Promise.all(written)
  }

  private async flush(id: string): Promise<void> {
    if (this.isSending) return
    this.isSending = true
    while (this.queue.length > 0) {
      const batch = [this.queue.shift()!]
      for (let bytes = batch[0]!.bytes; this.queue.length > 0; ) {
        bytes += this.queue[0]!.bytes
        if (bytes > MAX_REQUEST_BYTES) break
        batch.push(this.queue.shift()!)
      }
      const writes = batch.map(
        ({ write: [name, key, ...args] }): EncodedWrite => [name, key, ...args.map(toLatin1)],
      )
      const error = await this.request({ writes, id }).then(
        () => undefined,
        (reason: unknown) => reason,
      )
      for (const { done } of batch) done(error)
    }
    this.isSending = false
  }

  private request(body: RestoreStagingPeerRequest): Promise<void> {
    return this.peers.stage(this.ip, body, REQUEST_TIMEOUT_MS)
  }
}

/** Handles, on the master, a request from another member's `RemoteRestoreStaging`. */
export async function handleRestoreStagingRequest(
  body: RestoreStagingPeerRequest,
  local: AdminConnections,
  prefix: string,
): Promise<void> {
  const stage = new LocalRestoreStaging(await local.redisWithLongTimeout(), prefix, true)
  if ('step' in body) return stage.step(body.step, body.id)
  const toBuffer = (text: string) => Buffer.from(text, 'latin1')
  const writes = body.writes.map(([name, key, ...args]) => [name, key, ...args.map(toBuffer)] as const)
  await stage.write(writes, body.id)
}

function toLatin1(part: string | Buffer): string {
  return (typeof part === 'string' ? Buffer.from(part) : part).toString('latin1')
}
