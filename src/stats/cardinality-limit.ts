import type { Log } from '../platform/log.ts'
import { toPrintable } from '../text/format/table.ts'
import type { Entry } from './influx/line-protocol.ts'

/** Interfaces of a host of which samples are kept: a large switch has some hundreds that are physical. */
export const MOST = 2000
/** Hosts remembered at most; those that were heard last stay. */
const HOSTS = 5000

interface Known {
  readonly names: Set<string>
  isTold: boolean
}

/**
 * Bounds the names that a host can bring into InfluxDB. Each is a series there, and past 100,000 names it
 * takes new ones of no host; any on the network may make up 10,000 a second.
 */
export class KnownInterfaces {
  private readonly log: Log
  private readonly hosts = new Map<string, Known>()

  constructor(log: Log) {
    this.log = log
  }

  /** The entry without the samples of interfaces that are too many. */
  within(entry: Entry): Entry {
    const { host } = entry
    const known = this.hosts.get(host) ?? { names: new Set(), isTold: false }
    this.hosts.delete(host)
    this.hosts.set(host, known)
    if (this.hosts.size > HOSTS) this.hosts.delete(this.hosts.keys().next().value!)
    const lines = entry.lines.split('\n')
    const kept = lines.filter((line) => {
      const name = line.slice(0, line.indexOf('\t'))
      // A copy: a part of a text keeps all of it in memory, and an entry may have a megabyte.
      if (known.names.size < MOST && !known.names.has(name)) known.names.add(Buffer.from(name).toString())
      return known.names.has(name)
    })
    if (kept.length < lines.length && !known.isTold) {
      known.isTold = true
      this.log.warning(
        `${toPrintable(host)} has told of more than ${MOST} interfaces: samples of the others are left out`,
      )
    }
    return { ...entry, lines: kept.join('\n') }
  }
}
