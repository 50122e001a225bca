import { normalizeHostname } from './hostname.ts'
import { parseTypedMac } from './typed-address.ts'

/** The longest DNS name. It bounds the work on a name that a neighbor advertises. */
const MAX_NAME_CHARS = 253

/** Lists a name without one or more trailing labels, longest first: `a.b.c` gives `a.b` and `a`. */
function listShorterNames(name: string): string[] {
  // An IPv4 address, sent as a chassis ID, has no domain.
  if (name.length > MAX_NAME_CHARS || /^\d+(\.\d+){3}$/.test(name)) return []
  const labels = name.split('.')
  return labels.slice(1).map((_, i) => labels.slice(0, -1 - i).join('.'))
}

/** Returns the first label of a hostname. */
export function stripDomain(hostname: string): string {
  const name = normalizeHostname(hostname)
  return listShorterNames(name).at(-1) ?? name
}

/** True if the names are equal, or one is the other plus a domain. Two different full names are two hosts. */
export function mayBeSameHost(first: string, second: string): boolean {
  const a = normalizeHostname(first)
  const b = normalizeHostname(second)
  return a === b || listShorterNames(a).includes(b) || listShorterNames(b).includes(a)
}

/** Matches the names that LLDP, BGP, a blueprint or an operator give a host to the hostnames of agents. */
export class HostResolver {
  private readonly hostnames: ReadonlySet<string>
  private readonly listAdvertisedNames: () => Iterable<string>
  private readonly renamed: ReadonlyMap<string, string>
  private formerNames: HostResolver | undefined
  private byShorterName: ReadonlyMap<string, readonly string[]> | undefined
  /** The longest name under which LLDP knows an agent; null if it matches several different ones. */
  private fullNames: ReadonlyMap<string, string | null> | undefined

  /**
   * @param listAdvertisedNames returns the system names of all LLDP neighbors; called only if needed
   * @param renamed hostnames by another name that neighbors use: a former one, or a device's system name
   */
  constructor(
    hostnames: Iterable<string>,
    listAdvertisedNames: () => Iterable<string>,
    renamed: ReadonlyMap<string, string> = new Map(),
  ) {
    this.renamed = renamed
    this.hostnames = new Set(hostnames)
    this.listAdvertisedNames = listAdvertisedNames
  }

  /** Returns undefined if no agent has the name, or if the match is ambiguous. */
  resolve(text: string): string | undefined {
    if (this.hostnames.has(text)) return text
    const name = normalizeHostname(text)
    const [hostname, other] = this.listCandidates(name)
    if (hostname === undefined && this.renamed.size > 0) {
      this.formerNames ??= new HostResolver(this.renamed.keys(), this.listAdvertisedNames)
      return this.renamed.get(this.formerNames.resolve(name) ?? '')
    }
    if (hostname === undefined || other !== undefined) return undefined
    if (hostname.length >= name.length) return hostname
    // Agent `core1` cannot be both `core1.pod1` and `core1.pod2`.
    this.fullNames ??= this.indexFullNames()
    const fullName = this.fullNames.get(hostname)
    return fullName === undefined || (fullName !== null && mayBeSameHost(fullName, name))
      ? hostname
      : undefined
  }

  /** Lists the agents that a name can mean. An exact match excludes all others. */
  listCandidates(text: string): readonly string[] {
    const name = normalizeHostname(text)
    if (this.hostnames.has(name)) return [name]
    this.byShorterName ??= this.indexShorterNames()
    const longer = this.byShorterName.get(name)
    if (longer) return longer
    const shorter = listShorterNames(name).find((candidate) => this.hostnames.has(candidate))
    return shorter === undefined ? [] : [shorter]
  }

  /** Lists the agents whose names are this one with a domain more or less. */
  listVariants(text: string): readonly string[] {
    const name = normalizeHostname(text)
    this.byShorterName ??= this.indexShorterNames()
    const shorter = listShorterNames(name).filter((candidate) => this.hostnames.has(candidate))
    return [...(this.byShorterName.get(name) ?? []), ...shorter]
  }

  private indexShorterNames(): Map<string, string[]> {
    const index = new Map<string, string[]>()
    for (const hostname of this.hostnames)
      for (const name of listShorterNames(hostname))
        if (!index.get(name)?.push(hostname)) index.set(name, [hostname])
    return index
  }

  private indexFullNames(): Map<string, string | null> {
    const fullNames = new Map<string, string | null>()
    const names = [...new Set(this.listAdvertisedNames())].map(normalizeHostname)
    for (const name of names.sort((a, b) => b.length - a.length)) {
      const [hostname] = this.listCandidates(name)
      if (hostname === undefined || hostname.length >= name.length) continue
      const longest = fullNames.get(hostname)
      if (longest === undefined) fullNames.set(hostname, name)
      else if (longest !== null && !mayBeSameHost(longest, name)) fullNames.set(hostname, null)
    }
    return fullNames
  }
}

/** Reads a name or ID as a MAC address. Without separators it is a name, such as a container's hostname. */
export function parseMacAddress(text: unknown): string | undefined {
  if (typeof text !== 'string') return undefined
  // The checks parse a port ID for each link, and it is mostly canonical.
  if (/^[\da-f]{2}(?::[\da-f]{2}){5}$/.test(text)) return text
  return /\w\W\w/.test(text) ? parseTypedMac(text) : undefined
}

/** Splits `Gi0/1` into `gi` and `0/1`. The number is empty if the text is not shaped like a port name. */
export function splitPortName(name: string): { readonly kind: string; readonly number: string } {
  const [, kind = '', number = ''] = /^([a-z][a-z-]{0,31}) ?(\d\S*)$/.exec(name.toLowerCase()) ?? []
  return { kind, number }
}

/** True if the names differ only in case, or one abbreviates the other: `Gi0/1`, `GigabitEthernet0/1`. */
export function isSamePortName(first: string, second: string): boolean {
  if (first.toLowerCase() === second.toLowerCase()) return true
  const a = splitPortName(first)
  const b = splitPortName(second)
  return a.number !== '' && a.number === b.number && (a.kind.startsWith(b.kind) || b.kind.startsWith(a.kind))
}
