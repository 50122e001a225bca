import type { Logger } from '../base/platform/log.ts'
import { toPrintable } from '../base/text/format/table.ts'
import type { StatsStreamEntry } from '../protocol/stats/samples.ts'

/** A large switch has a few hundred physical interfaces. */
export const MAX_INTERFACES_PER_HOST = 2000
/** Beyond this number, the least recently seen host is evicted. */
const MAX_TRACKED_HOSTS = 5000

interface HostInterfaces {
  readonly names: Set<string>
  hasWarned: boolean
}

/**
 * Limits the number of series that one host can create in InfluxDB. Past 100,000 interface names InfluxDB
 * rejects new ones from every host, and a client on the network can invent 10,000 per second.
 */
export class CardinalityLimiter {
  private readonly log: Logger
  private readonly noun: string
  private readonly hosts = new Map<string, HostInterfaces>()

  /** @param noun what the names stand for, in the plural */
  constructor(log: Logger, noun = 'interfaces') {
    this.log = log
    this.noun = noun
  }

  /** Returns the entry without the samples of interfaces beyond the limit. */
  limit(entry: StatsStreamEntry): StatsStreamEntry {
    const lines = this.filter(entry.host, entry.lines.split('\n'), (line) =>
      line.slice(0, line.indexOf('\t')),
    )
    return { ...entry, lines: lines.join('\n') }
  }

  /** Returns the items whose names are within the host's limit. */
  filter<T>(host: string, items: readonly T[], toName: (item: T) => string): T[] {
    const tracked = this.hosts.get(host) ?? { names: new Set(), hasWarned: false }
    this.hosts.delete(host)
    this.hosts.set(host, tracked)
    if (this.hosts.size > MAX_TRACKED_HOSTS) this.hosts.delete(this.hosts.keys().next().value!)
    const allowed = items.filter((item) => {
      const name = toName(item)
      // Copy the name: a substring would keep the whole entry, up to a megabyte, in memory.
      if (tracked.names.size < MAX_INTERFACES_PER_HOST && !tracked.names.has(name))
        tracked.names.add(Buffer.from(name).toString())
      return tracked.names.has(name)
    })
    if (allowed.length < items.length && !tracked.hasWarned) {
      tracked.hasWarned = true
      this.log.warning(
        `${toPrintable(host)} reported more than ${MAX_INTERFACES_PER_HOST} ${this.noun}; dropping samples for ${this.noun} over the limit`,
      )
    }
    return allowed
  }
}
