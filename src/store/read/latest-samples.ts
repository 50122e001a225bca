import type { RawStreamEntry } from '../../protocol/core/batch.ts'
import {
  type DocumentKind,
  parseInterfaceSamples,
  parseSampleDocument,
  parseStatsEntry,
  type Sample,
  type SampleKind,
} from '../../protocol/stats/samples.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { runPipelined } from './table-scan.ts'

/** A host's latest sample of one kind. It may be old: check `isSampleStale`. */
export interface LatestSample<Kind extends SampleKind> extends Sample<Kind> {
  /** An earlier sample, for rates. Only `interfaces` and `hardware` have one. Its time is always lower. */
  readonly previous?: Sample<Kind> | undefined
}

/** Hosts per round trip. Bounds the size of a reply, and how long parsing blocks the event loop. */
const HOSTS_PER_READ = 25

/** Returns the time of each host's latest sample as stored, or null if it has none. */
export function readSampleTimes(
  { redis, keys }: StoreHandle,
  kind: SampleKind,
  hosts: readonly string[],
): Promise<(string | null)[]> {
  return runPipelined<string, string | null>(redis, hosts, (pipeline, host) =>
    pipeline.hget(keys.samples(host), `${kind}:time`),
  )
}

/**
 * Reads each host's latest sample of one kind from the local Redis (lua/samples.lua). Keep the reader between
 * reads: it fetches and parses only the samples that are new, and returns the same object for the others.
 */
export class LatestSampleReader<Kind extends SampleKind> {
  private readonly kind: Kind
  private readonly earlierField: string
  private known: ReadonlyMap<string, LatestSample<Kind>> = new Map()

  /**
   * @param earlier what `previous` is. `baseline`, for `interfaces` only, is up to 5 minutes older. `none`
   * names no stored field, and so halves the cost of a read.
   */
  constructor(kind: Kind, earlier: 'previous' | 'baseline' | 'none' = 'previous') {
    this.kind = kind
    this.earlierField = `${kind}:${earlier}`
  }

  /**
   * Returns the samples by hostname, without hosts that have none. A sample is complete, so an interface that
   * no longer exists is not in it.
   * @param hostnames default: all hosts, which excludes decommissioned ones
   */
  async read(handle: StoreHandle, hostnames?: readonly string[]): Promise<Map<string, LatestSample<Kind>>> {
    const { redis, keys } = handle
    const hosts = hostnames ?? (await redis.smembers(keys.hosts)).sort()
    const times = await readSampleTimes(handle, this.kind, hosts)
    const isNew = (host: string, i: number) => times[i] && Number(times[i]) !== this.known.get(host)?.time
    const changed = hosts.filter(isNew)
    const fetched = new Map<string, LatestSample<Kind> | undefined>()
    for (let i = 0; i < changed.length; i += HOSTS_PER_READ) {
      const group = changed.slice(i, i + HOSTS_PER_READ)
      for (const [n, sample] of (await this.fetch(handle, group)).entries()) fetched.set(group[n]!, sample)
    }
    const samples = new Map<string, LatestSample<Kind>>()
    for (const [i, host] of hosts.entries()) {
      const sample = times[i] && (fetched.has(host) ? fetched : this.known).get(host)
      if (sample) samples.set(host, sample)
    }
    this.known = samples
    return samples
  }

  private async fetch(handle: StoreHandle, hosts: string[]): Promise<(LatestSample<Kind> | undefined)[]> {
    const { redis, keys } = handle
    const replies = await runPipelined<string, (string | null)[]>(redis, hosts, (pipeline, host) =>
      pipeline.hmget(keys.samples(host), this.kind, this.earlierField),
    )
    const fetchHost = async (host: string, i: number) => {
      const known = this.known.get(host)
      const [latest, earlier] = await Promise.all(replies[i]!.map((text) => this.load(handle, text, known)))
      return latest && { ...latest, previous: earlier && earlier.time < latest.time ? earlier : undefined }
    }
    return Promise.all(hosts.map(fetchHost))
  }

  /** Loads `<time> <document>`, or for interfaces `<time> <IDs of statistics entries>`. */
  private async load(
    { redis, keys }: StoreHandle,
    stored: string | null,
    known: Sample<Kind> | undefined,
  ): Promise<Sample<Kind> | undefined> {
    if (stored === null) return undefined
    const space = stored.indexOf(' ')
    const time = Number(stored.slice(0, space))
    const text = stored.slice(space + 1)
    if (time === known?.time) return { time, data: known.data }
    if (this.kind !== 'interfaces') {
      const data = parseSampleDocument(this.kind as DocumentKind, text)
      return data && ({ time, data } as Sample<Kind>)
    }
    const ids = text.split(' ')
    const entries = (await Promise.all(ids.map((id) => redis.xrange(keys.stats, id, id)))).flat()
    // The entries may have been trimmed from the stream.
    if (entries.length < ids.length) return undefined
    const lines = entries.map((entry: RawStreamEntry) => parseStatsEntry(entry).lines).join('\n')
    return { time, data: parseInterfaceSamples(lines) } as Sample<Kind>
  }
}
