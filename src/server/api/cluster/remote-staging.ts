import type { StagePeerRequest } from '../../../model/protocol/peer.ts'
import type { RestoreStage, StageStep, StageWrite } from '../../../model/protocol/stage.ts'
import { LocalStagingArea, STAGING_REPLICA_TIMEOUT_MS } from '../../backup/stage.ts'
import type { PeerClient } from '../../peers/client.ts'
import type { AdminConnections } from '../../redis/admin-connections.ts'

/** How much is asked of the master's cts-auth at once, in bytes; a single write may be larger. */
const AT_ONCE_BYTES = 1 << 20
/** How long its answer may take, in milliseconds. */
const ANSWER_MS = STAGING_REPLICA_TIMEOUT_MS + 5000

type Wire = [name: StageWrite[0], key: string, ...args: string[]]

interface Waiting {
  readonly write: StageWrite
  readonly bytes: number
  done(error?: unknown): void
}

/**
 * The stage of a master that is another server: its cts-auth is asked. One request at a time, so that its
 * loop goes on.
 */
export class RemoteRestoreStage implements RestoreStage {
  private readonly peers: PeerClient
  private readonly ip: string
  private readonly waiting: Waiting[] = []
  private sending = false

  constructor(peers: PeerClient, ip: string) {
    this.peers = peers
    this.ip = ip
  }

  step(step: StageStep, id: string): Promise<void> {
    return this.ask({ step, id })
  }

  async write(commands: readonly StageWrite[]): Promise<void> {
    const written = commands.map(
      (write) =>
        new Promise<void>((resolve, reject) => {
          const bytes = write.reduce((sum, part) => sum + part.length, 0)
          const done = (error?: unknown) => (error === undefined ? resolve() : reject(error))
          this.waiting.push({ write, bytes, done })
        }),
    )
    void this.send()
    await Promise.all(written)
  }

  private async send(): Promise<void> {
    if (this.sending) return
    this.sending = true
    while (this.waiting.length > 0) {
      const some = [this.waiting.shift()!]
      for (let bytes = some[0]!.bytes; this.waiting.length > 0; ) {
        bytes += this.waiting[0]!.bytes
        if (bytes > AT_ONCE_BYTES) break
        some.push(this.waiting.shift()!)
      }
      const writes = some.map(
        ({ write: [name, key, ...args] }): Wire => [name, key, ...args.map(charactersOf)],
      )
      const error = await this.ask({ writes }).then(
        () => undefined,
        (reason: unknown) => reason,
      )
      for (const { done } of some) done(error)
    }
    this.sending = false
  }

  private ask(question: StagePeerRequest): Promise<void> {
    return this.peers.stage(this.ip, question, ANSWER_MS)
  }
}

/** The part of the master: does what another member's PeerStage asks. Rejects with a sentence. */
export async function handleStageRequest(
  question: StagePeerRequest,
  local: AdminConnections,
  prefix: string,
): Promise<void> {
  const stage = new LocalStagingArea(await local.redisWithLongTimeout(), prefix, true)
  if ('step' in question) return stage.step(question.step, question.id)
  await stage.write(
    question.writes.map(([name, key, ...args]) => [
      name,
      key,
      ...args.map((text) => Buffer.from(text, 'latin1')),
    ]),
  )
}

function charactersOf(part: string | Buffer): string {
  return (typeof part === 'string' ? Buffer.from(part) : part).toString('latin1')
}
