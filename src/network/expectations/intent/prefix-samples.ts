import {
  containsSubnet,
  formatIp,
  type IpPrefix,
  parsePrefix,
  toNetworkAddress,
} from '../../../base/text/net/ip.ts'
import { ipRuleTable } from '../../../tables/l3/ip-rule.ts'
import type { RouteRegistry } from '../../forwarding/route-registry.ts'
import type { NetworkState } from '../../state/network-state.ts'

/** An address that every node routes like the rest of `part`, apart from its smaller parts. */
export interface PrefixSample {
  readonly ip: string
  readonly part: IpPrefix
}

export const isHostPrefix = ({ version, length }: IpPrefix): boolean => length === (version === 4 ? 32 : 128)

const getEnd = ({ version, bits, length }: IpPrefix) =>
  bits + (1n << BigInt((version === 4 ? 32 : 128) - length))

const comparePrefixes = (a: IpPrefix, b: IpPrefix) =>
  a.version - b.version || (a.bits < b.bits ? -1 : a.bits > b.bits ? 1 : a.length - b.length)

/** Prefixes in address order, each before those within it. */
export class SortedPrefixes<T extends IpPrefix = IpPrefix> {
  private readonly prefixes: readonly T[]

  /** @param prefixes without host bits */
  constructor(prefixes: readonly T[]) {
    this.prefixes = prefixes.toSorted(comparePrefixes)
  }

  /** Includes those that equal `outer`. */
  *listWithin(outer: IpPrefix): Generator<T> {
    const { prefixes } = this
    let from = 0
    let to = prefixes.length
    while (from < to) {
      const middle = (from + to) >> 1
      if (comparePrefixes(prefixes[middle]!, outer) < 0) from = middle + 1
      else to = middle
    }
    for (; from < prefixes.length && containsSubnet(outer, prefixes[from]!); from++) yield prefixes[from]!
  }

  /** Splits a prefix at these prefixes, and yields the lowest address of each part that has its own. */
  *listSamples(whole: IpPrefix): Generator<PrefixSample> {
    const open = [{ part: whole, isSampled: false }]
    let next = whole.bits
    function* advanceTo(bits: bigint) {
      for (let top = open.at(-1); top; top = open.at(-1)) {
        const end = getEnd(top.part)
        const limit = end < bits ? end : bits
        if (next < limit && !top.isSampled) {
          top.isSampled = true
          yield { ip: formatIp({ ...whole, bits: next }), part: top.part }
        }
        next = limit
        if (end > bits) return
        open.pop()
      }
    }
    for (const part of this.listWithin(whole)) {
      yield* advanceTo(part.bits)
      if (part.length > open.at(-1)!.part.length) open.push({ part, isSampled: false })
    }
    yield* advanceTo(getEnd(whole))
  }
}

/** Keeps a default route from being sampled at an address that no host has. */
const RESERVED_PREFIXES = ['0.0.0.0/8', '::/3']

/** The prefixes at which the routing of any node can change: those of routes and of policy rules. */
export class RoutingBoundaries {
  private registry: RouteRegistry | undefined
  private key = ''
  private sorted = new SortedPrefixes<IpPrefix>([])

  static of(snapshot: NetworkState, registry: RouteRegistry): SortedPrefixes {
    const known = snapshot.keep(RoutingBoundaries)
    const selected = snapshot
      .allRows(ipRuleTable)
      .flatMap(({ row }) => /\bto (\S+)/.exec(String(row.packets))?.[1] ?? [])
    const texts = [...new Set([...RESERVED_PREFIXES, ...selected])]
    const key = `${registry.prefixes.length} ${texts}`
    if (registry !== known.registry || key !== known.key) {
      const all = [...registry.prefixes, ...texts.flatMap((text) => parsePrefix(text) ?? [])]
      known.sorted = new SortedPrefixes(all.map((prefix) => ({ ...prefix, bits: toNetworkAddress(prefix) })))
      known.registry = registry
      known.key = key
    }
    return known.sorted
  }
}
