import { isBefore, timeOfEntry } from '../model/protocol/entry-id.ts'
import type { Log } from '../platform/log.ts'
import { KnownInterfaces } from './cardinality-limit.ts'
import { pointsOf } from './influx/line-protocol.ts'
import type { Database, Progress } from './influx/store.ts'
import type { StatsStream } from './stream.ts'

/** How long to wait once everything is written, in milliseconds. */
const IDLE_MS = 1000
/**
 * How far is gone back after a change of master, in milliseconds. What the lost master had given out may have
 * been read here and never reached the new one, whose numbers may then overlap with it, by as much as the
 * servers' clocks differ.
 */
const GO_BACK_MS = 10 * 60 * 1000

const NOTHING: Progress = { id: '0-0', replid: '' }

/**
 * Carries the stream of statistics from this server's Redis into this server's InfluxDB. It keeps no sample
 * in memory: each step asks InfluxDB how far it got, writes what follows, and only then notes that it got
 * there. So whatever dies, samples may be written twice, which makes no difference to InfluxDB (a series has
 * one point a time), and never not.
 */
export class Pushd {
  private readonly stream: StatsStream
  private readonly database: Database
  private readonly passwords: () => readonly [admin: string, reader: string]
  private readonly retentionDays: number
  private readonly onGap: () => void
  private readonly log: Log
  private readonly interfaces: KnownInterfaces
  private ready = false
  private refusal: string | undefined

  constructor(parts: {
    stream: StatsStream
    database: Database
    /** Of the users of InfluxDB; they are made if there are none. */
    passwords: () => readonly [admin: string, reader: string]
    retentionDays: number
    /** What is in the database has a gap now, which is about to be noted there. */
    onGap: () => void
    log: Log
  }) {
    this.stream = parts.stream
    this.database = parts.database
    this.passwords = parts.passwords
    this.retentionDays = parts.retentionDays
    this.onGap = parts.onGap
    this.log = parts.log
    this.interfaces = new KnownInterfaces(parts.log)
  }

  /** @returns the milliseconds until the next step; rejects with a sentence if something does not answer */
  async step(): Promise<number> {
    try {
      return await this.carry()
    } catch (error) {
      // It may be that the database is gone, or is another one when InfluxDB is back.
      this.ready = false
      throw error
    }
  }

  private async carry(): Promise<number> {
    if (!this.ready) {
      await this.database.ensureUsers(...this.passwords())
      await this.database.ensure(this.retentionDays)
    }
    this.ready = true
    const before = (await this.database.progress()) ?? NOTHING
    const look = await this.stream.after(before.id)
    const { replid, oldestRetainedId } = look
    const gap =
      oldestRetainedId !== undefined && isBefore(before.id, oldestRetainedId) ? oldestRetainedId : undefined
    const changed = before.replid !== '' && before.replid !== replid
    if (changed)
      this.log.info('the stream has another source now: its last ten minutes are written once more')
    const { entries, isAll } = changed ? await this.stream.after(goneBack(before.id)) : look
    const last = entries.at(-1)
    if (last) await this.writeAll(entries.flatMap((entry) => pointsOf(this.interfaces.within(entry))))
    if (gap !== undefined) this.onGap()
    const now: Progress = { replid, id: last?.id ?? gap ?? before.id }
    if (now.id !== before.id || replid !== before.replid || gap !== undefined)
      await this.database.note(now, gap === undefined ? undefined : timeOfEntry(gap))
    if (gap !== undefined)
      this.log.info(`the stream begins at ${isoOf(gap)}; what was before is asked of the other servers`)
    return isAll ? IDLE_MS : 0
  }

  private async writeAll(points: readonly string[]): Promise<void> {
    const refusal = await this.database.write(points)
    // How many it is differs from write to write, and is no news.
    const kind = refusal?.replace(/\d+/g, '')
    if (kind !== undefined && kind !== this.refusal) this.log.warning(`samples are left out: ${refusal}`)
    this.refusal = kind
  }
}

function goneBack(id: string): string {
  return `${Math.max(0, timeOfEntry(id) - GO_BACK_MS)}-0`
}

const isoOf = (id: string) => new Date(timeOfEntry(id)).toISOString()
