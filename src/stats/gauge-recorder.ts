import { requireServiceSecrets } from '../base/config/secrets.ts'
import type { Logger } from '../base/platform/log.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { SAMPLE_INTERVALS_MS } from '../protocol/stats/samples.ts'
import { createReaderConnection, type LocalRedisConnection } from '../store/client/local-connection.ts'
import { LatestSampleReader, readSampleTimes } from '../store/read/latest-samples.ts'
import { CardinalityLimiter } from './cardinality-limit.ts'
import { GAUGE_KINDS, type GaugeKind, type GaugeStore, type HostGaugeSample } from './gauge-store.ts'
import { RejectionLog } from './rejection-log.ts'

/** A third of the shortest sampling interval, so that no sample is replaced before it is read. */
export const GAUGE_POLL_INTERVAL_MS = 5000
/** If the newest sample advances by more than this, the samples in between may have been missed. */
const MAX_ADVANCE_MS = SAMPLE_INTERVALS_MS.resources + GAUGE_POLL_INTERVAL_MS
/** The last sample of a host that has long been silent may be older than the retention. */
const MAX_SAMPLE_AGE_MS = 3_600_000
/** Bounds the samples in memory. */
const HOSTS_PER_WRITE = 50

interface GaugeRecorderDeps {
  readonly reader: GaugeReader
  readonly store: GaugeStore
  /** Called just before a gap is recorded. */
  onGap(): void
  readonly log: Logger
}

/** A sample from a clock that was ahead must not make all later ones look old. */
const isFuture = (time: number) => time - Date.now() > MAX_ADVANCE_MS

/**
 * Copies each new resource and optics sample from the local Redis to the local InfluxDB. Redis has only the
 * latest ones, so any interruption is a gap, to be filled from the other servers. A point has the time of its
 * sample, and is therefore the same on every server.
 */
export class GaugeRecorder {
  private readonly deps: GaugeRecorderDeps
  private readonly limiter: CardinalityLimiter
  private readonly rejections: RejectionLog
  /** The time of each host's last recorded sample. */
  private readonly recorded = new Map<GaugeKind, ReadonlyMap<string, number>>()

  constructor(deps: GaugeRecorderDeps) {
    this.deps = deps
    this.limiter = new CardinalityLimiter(deps.log, 'disks and modules')
    this.rejections = new RejectionLog(deps.log)
  }

  /** @returns the delay until the next step in milliseconds; rejects if Redis or InfluxDB is unavailable */
  async step(): Promise<number> {
    const { store, onGap } = this.deps
    const previous = (await store.readProgress()) ?? 0
    if (previous === 0) this.recorded.clear()
    let newest = isFuture(previous) ? 0 : previous
    for (const kind of GAUGE_KINDS) newest = Math.max(newest, await this.recordNewSamples(kind))
    const isGap = newest - previous > MAX_ADVANCE_MS
    if (isGap) onGap()
    if (newest > 0 && newest !== previous) await store.saveProgress(newest, isGap ? previous : undefined)
    return GAUGE_POLL_INTERVAL_MS
  }

  /** Returns the time of the newest sample, or 0. */
  private async recordNewSamples(kind: GaugeKind): Promise<number> {
    const { reader, store } = this.deps
    const times = await reader.readTimes(kind)
    const newest = [...times.values()].reduce((max, time) => (isFuture(time) ? max : Math.max(max, time)), 0)
    const hosts = [...times]
      .filter(
        ([host, time]) => time !== this.recorded.get(kind)?.get(host) && newest - time < MAX_SAMPLE_AGE_MS,
      )
      .map(([host]) => host)
    for (let i = 0; i < hosts.length; i += HOSTS_PER_WRITE) {
      const samples = await reader.readSamples(kind, hosts.slice(i, i + HOSTS_PER_WRITE))
      this.rejections.report(await store.writeSamples(samples.map((sample) => this.limit(sample))))
    }
    this.recorded.set(kind, times)
    return newest
  }

  private limit(sample: HostGaugeSample): HostGaugeSample {
    const { limiter } = this
    if (sample.kind === 'optics')
      return { ...sample, data: new Map(limiter.filter(sample.hostname, [...sample.data], ([port]) => port)) }
    const disks = limiter.filter(
      sample.hostname,
      sample.data.disks,
      (disk) => `${disk.name}\t${disk.mountPoint}`,
    )
    return { ...sample, data: { ...sample.data, disks } }
  }
}

/** Reads the latest resource and optics samples from the local Redis, as the read-only user. */
export class GaugeReader {
  private readonly connection: LocalRedisConnection

  constructor(paths: InstallPaths) {
    const secrets = () => requireServiceSecrets(paths)
    this.connection = createReaderConnection({ paths, secrets, commandMs: 5000 })
  }

  /** Returns the time of each host's latest sample, without hosts that have none. */
  async readTimes(kind: GaugeKind): Promise<Map<string, number>> {
    const handle = await this.connection.get()
    const hosts = await handle.redis.smembers(handle.keys.hosts)
    const times = await readSampleTimes(handle, kind, hosts)
    return new Map(hosts.flatMap((host, i) => (times[i] ? [[host, Number(times[i])]] : [])))
  }

  async readSamples(kind: GaugeKind, hostnames: readonly string[]): Promise<HostGaugeSample[]> {
    // A reader that is kept would hold the parsed samples of the whole network.
    const samples = await new LatestSampleReader(kind, 'none').read(await this.connection.get(), hostnames)
    return Array.from(
      samples,
      ([hostname, { time, data }]) => ({ kind, hostname, time, data }) as HostGaugeSample,
    )
  }

  close(): void {
    this.connection.close()
  }
}
