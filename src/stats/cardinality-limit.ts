import type { Log } from '../platform/log.ts'
import { toPrintable } from '../text/format/table.ts'
import type { StatsEntry } from './influx/line-protocol.ts'

/** Interfaces of a host of which samples are kept: a large switch has some hundreds that are physical. */
export const MAX_INTERFACES_PER_HOST = 2000
/** Hosts remembered at most; those that were heard last stay. */
const MAX_TRACKED_HOSTS = 5000

interface HostInterfaces {
  readonly names: Set<string>
  hasWarned: boolean
}

/**
 * Bounds the names that a host can bring into InfluxDB. Each is a series there, and past 100,000 names it
 * takes new ones of no host; any on the network may make up 10,000 a second.
 */
export class CardinalityLimiter {
  private readonly log: Log
  private readonly hosts = new Map<string, HostInterfaces>()

  constructor(log: Log) {
    this.log = log
  }

  /** The entry without the samples of interfaces that are too many. */
  limit(entry: StatsEntry): StatsEntry {
    const { host } = entry
    const tracked = this.hosts.get(host) ?? { names: new Set(), hasWarned: false }
    this.hosts.delete(host)
    this.hosts.set(host, tracked)
    if (this.hosts.size > MAX_TRACKED_HOSTS) this.hosts.delete(this.hosts.keys().next().value!)
    const lines = entry.lines.split('\n')
    const allowed = lines.filter((line) => {
      const name = line.slice(0, line.indexOf('\t'))
      // A copy: a part of a text keeps all of it in memory, and an entry may have a megabyte.
      if (tracked.names.size < MAX_INTERFACES_PER_HOST && !tracked.names.has(name))
        tracked.names.add(Buffer.from(name).toString())
      return tracked.names.has(name)
    })
    if (allowed.length < lines.length && !tracked.hasWarned) {
      tracked.hasWarned = true
      this.log.warning(
        `${toPrintable(host)} reported more than ${MAX_INTERFACES_PER_HOST} interfaces; dropping samples from the extra ones`,
      )
    }
    return { ...entry, lines: allowed.join('\n') }
  }
}
