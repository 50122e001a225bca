import { randomUUID } from 'node:crypto'
import type { Redis } from 'ioredis'
import { type Batch, batchLines } from '../../../src/model/protocol/batch.ts'
import { connectRedis } from '../../../src/store/client/connection.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { MasterFinder } from '../../../src/store/ingest/master-discovery.ts'

export interface NaiveWriterOptions {
  /** How many replicas have to confirm (WAIT) before it believes; 0: it does not ask. */
  readonly replicas?: number
  /** Whether it sends what was not answered once more, under a new number, as if the number meant nothing. */
  readonly resends?: boolean
  readonly watch: { spooled(batch: Batch): void; acknowledged(seq: number, ip: string): void }
}

/**
 * A writer without the agents' protection, as most programs are: what its connection answered it holds for
 * done. It keeps nothing, sends nothing again (or all of it), and goes on from whatever the store knows of
 * it. It shows what the protection is for, and that the checker finds the loss.
 */
export class NaiveWriter {
  private readonly host: string
  private readonly servers: readonly string[]
  private readonly options: NaiveWriterOptions
  private running: Promise<void> = Promise.resolve()
  private stopped = true
  private last = 0
  private unanswered: string | undefined

  constructor(host: string, servers: readonly string[], options: NaiveWriterOptions) {
    this.host = host
    this.servers = servers
    this.options = options
  }

  start(): void {
    if (!this.stopped) return
    this.stopped = false
    this.running = this.run()
  }

  /** Resolves once what is on the way was answered, or will not be. */
  async stop(): Promise<void> {
    this.stopped = true
    await this.running
  }

  private async run(): Promise<void> {
    const finder = new MasterFinder(this.servers, REDIS_PORT)
    while (!this.stopped) {
      let connection: Redis | undefined
      try {
        const { ip, redis } = await finder.find()
        redis.disconnect()
        connection = await connectRedis({
          host: ip,
          port: REDIS_PORT,
          commandMs: this.options.resends ? 6000 : 10_000,
        })
        await this.write(connection, ip)
      } catch {
        await new Promise((resolve) => setTimeout(resolve, 20))
      }
      connection?.disconnect()
    }
    finder.close()
  }

  private async write(redis: Redis, ip: string): Promise<void> {
    const { replicas = 0, resends = false, watch } = this.options
    const session = randomUUID()
    const id = Buffer.from(this.host).toString('hex')
    let [, appliedSeq] = (await redis.call('FCALL', 'netq_hello', 0, this.host, id, session, 1)) as string[]
    if (this.last > Number(appliedSeq)) {
      // The store takes no number but the next one: it is told so much of what it has forgotten.
      const gap = batchLines.gap(Number(appliedSeq) + 1, this.last, 'forgotten')
      await redis.call('FCALL', 'netq_apply', 0, this.host, session, appliedSeq!, this.last, Date.now(), gap)
      appliedSeq = String(this.last)
    }
    while (!this.stopped) {
      this.last = Math.max(this.last, Number(appliedSeq)) + 1
      const [prev, seq, time] = [Number(appliedSeq), this.last, Date.now()]
      const payload =
        (resends ? this.unanswered : undefined) ??
        batchLines.put('link', 'swp1', `{"interface":"swp1","mtu":${seq}}`)
      this.unanswered = payload
      const pipeline = redis.pipeline()
      pipeline.call('FCALL', 'netq_apply', 0, this.host, session, prev, seq, time, payload)
      if (replicas > 0) pipeline.call('WAIT', replicas, 600)
      const [applied, waited] = (await pipeline.exec()) ?? []
      if (!applied || applied[0]) throw applied?.[0] ?? new Error('it has not answered')
      if (waited && Number(waited[1]) < replicas) throw new Error('no replica has confirmed')
      this.unanswered = undefined
      // Only what was acknowledged counts as made: the rest it has forgotten.
      watch.spooled({ prev, seq, time, payload })
      watch.acknowledged(seq, ip)
      appliedSeq = String(seq)
    }
  }
}
