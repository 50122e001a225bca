import { requireServiceSecrets } from '../config/secrets.ts'
import type { InstallPaths } from '../platform/paths.ts'
import { createReaderConnection, type LocalRedisConnection } from '../store/client/local-connection.ts'
import { LatestSampleReader, readSampleTimes } from '../store/read/latest-samples.ts'
import type { GaugeKind, HostGaugeSample } from './gauge-store.ts'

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
