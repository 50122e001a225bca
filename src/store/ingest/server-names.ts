import { isIP } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { resolveName } from '../../base/platform/net/resolver.ts'

/** How long a lookup is waited for, from its start. A later call uses a late result. */
const LOOKUP_WAIT_MS = 500
const LOOKUP_LIFETIME_MS = 10_000
/** Names come from the network. A cluster has three, and each pending lookup occupies a process. */
const MAX_NAMES = 8

interface NameLookup {
  /** The result of the last successful lookup, IPv4 first. It outlasts a DNS outage. */
  addresses: readonly string[]
  ready: Promise<unknown>
  /** Infinite while the lookup is pending. */
  expiresAt: number
}

/**
 * Resolves the hostnames that Sentinel (`announce-hostnames`) and replicas report for the master. Agents only
 * dial addresses, because certificates are pinned by address and a name would bypass the pin.
 */
export class ServerNameResolver {
  private readonly servers: readonly string[]
  private readonly lookups = new Map<string, NameLookup>()

  constructor(servers: readonly string[]) {
    this.servers = servers
  }

  /** Returns a host's address, preferably one in the server list, or undefined if unknown. Never rejects. */
  async resolve(host: string): Promise<string | undefined> {
    if (isIP(host) !== 0 || this.servers.includes(host)) return host
    const lookup = this.startLookup(host)
    if (lookup?.addresses.length === 0) await lookup.ready
    const addresses = lookup?.addresses ?? []
    return addresses.find((address) => this.servers.includes(address)) ?? addresses[0]
  }

  private startLookup(host: string): NameLookup | undefined {
    const now = performance.now()
    const previous = this.lookups.get(host)
    if (previous && now < previous.expiresAt) return previous
    if (!previous && this.lookups.size >= MAX_NAMES) {
      for (const [name, { expiresAt }] of this.lookups) if (now >= expiresAt) this.lookups.delete(name)
      return undefined
    }
    const done = resolveName(host)
      .catch(() => [])
      .then((found) => {
        if (found.length > 0) lookup.addresses = found.toSorted((a, b) => isIP(a) - isIP(b))
        lookup.expiresAt = performance.now() + LOOKUP_LIFETIME_MS
      })
    const lookup: NameLookup = {
      addresses: previous?.addresses ?? [],
      ready: Promise.race([done, delay(LOOKUP_WAIT_MS, undefined, { ref: false })]),
      expiresAt: Number.POSITIVE_INFINITY,
    }
    this.lookups.set(host, lookup)
    return lookup
  }
}
