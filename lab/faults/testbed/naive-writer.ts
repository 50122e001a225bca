import { randomUUID } from 'node:crypto'
import type { Redis } from 'ioredis'
import { type Batch, batchLineEncoders } from '../../../src/protocol/core/batch.ts'
import { connectRedis } from '../../../src/store/client/connection.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { MasterFinder } from '../../../src/store/ingest/master-discovery.ts'
import { ANY_CERTIFICATE, dialLabServer, listGreeting } from '../../cluster/store-client.ts'

export interface NaiveWriterOptions {
  /** Replicas that must confirm a write (WAIT); 0 skips the WAIT. */
  readonly replicas?: number
  /** Resends an unanswered batch under a new sequence number. */
  readonly resends?: boolean
  readonly watch: { spooled(batch: Batch): void; acknowledged(seq: number, ip: string): void }
}

/**
 * A negative control: a writer without a spool or deduplication, which trusts every reply and resumes from
 * whatever the store has. It proves that the checker detects lost and duplicated writes.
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

  /** Resolves once the write in flight has succeeded or failed. */
  async stop(): Promise<void> {
    this.stopped = true
    await this.running
  }

  private async run(): Promise<void> {
    const finder = new MasterFinder(this.servers, REDIS_PORT, dialLabServer)
    while (!this.stopped) {
      let connection: Redis | undefined
      try {
        const { ip, redis } = await finder.find()
        redis.disconnect()
        connection = await connectRedis({
          host: ip,
          port: REDIS_PORT,
          ...ANY_CERTIFICATE,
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
    const [login, hello] = listGreeting(this.host, id, session)
    await redis.call(...login).catch(() => {})
    let [, appliedSeq] = (await redis.call(...hello)) as string[]
    if (this.last > Number(appliedSeq)) {
      // The store accepts only the next sequence number, so report the lost range as a gap.
      const gap = batchLineEncoders.gap(Number(appliedSeq) + 1, this.last, 'forgotten')
      await redis.call(
        'FCALL',
        'netq_push',
        0,
        this.host,
        session,
        appliedSeq!,
        this.last,
        Date.now(),
        '',
        gap,
      )
      appliedSeq = String(this.last)
    }
    while (!this.stopped) {
      this.last = Math.max(this.last, Number(appliedSeq)) + 1
      const prev = Number(appliedSeq)
      const seq = this.last
      const time = Date.now()
      const payload =
        (resends ? this.unanswered : undefined) ??
        batchLineEncoders.put('link', 'swp1', `{"interface":"swp1","mtu":${seq}}`)
      this.unanswered = payload
      const pipeline = redis.pipeline()
      pipeline.call('FCALL', 'netq_push', 0, this.host, session, prev, seq, time, '', payload)
      if (replicas > 0) pipeline.call('WAIT', replicas, 600)
      const [applied, waited] = (await pipeline.exec()) ?? []
      if (!applied || applied[0]) throw applied?.[0] ?? new Error('no reply')
      if (waited && Number(waited[1]) < replicas) throw new Error('no replica has confirmed')
      this.unanswered = undefined
      // Only acknowledged batches are journaled; this writer does not keep the others.
      watch.spooled({ prev, seq, time, payload })
      watch.acknowledged(seq, ip)
      appliedSeq = String(seq)
    }
  }
}
