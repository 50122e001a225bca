import { type IpPrefix, parsePrefix, toNetworkAddress } from '../../base/text/net/ip.ts'

/** Returns the number of sorted values that are at most `value`. */
export function countUpTo(sorted: readonly bigint[], value: bigint): number {
  let from = 0
  let to = sorted.length
  while (from < to) {
    const middle = (from + to) >> 1
    if (sorted[middle]! <= value) from = middle + 1
    else to = middle
  }
  return from
}

/** Returns the first address of a prefix, and the first one after it. */
export function toBounds(prefix: IpPrefix): [from: bigint, to: bigint] {
  const from = toNetworkAddress(prefix)
  return [from, from + (1n << BigInt((prefix.version === 4 ? 32 : 128) - prefix.length))]
}

export const toBits = (ip: string): bigint => parsePrefix(ip)?.bits ?? 0n

/** Items of one IP version in the order of their addresses, so that those in a prefix are a range. */
export class AddressIndex<T> {
  readonly items: readonly T[]
  private readonly addresses: readonly bigint[]

  constructor(items: Iterable<T>, getBits: (item: T) => bigint) {
    this.items = [...items].sort((a, b) => (getBits(a) < getBits(b) ? -1 : Number(getBits(a) > getBits(b))))
    this.addresses = this.items.map(getBits)
  }

  /** Returns the position of the first item at or after an address. */
  findPosition(address: bigint): number {
    return countUpTo(this.addresses, address - 1n)
  }

  listWithin(prefix: IpPrefix): T[] {
    const [from, to] = toBounds(prefix)
    return this.items.slice(this.findPosition(from), this.findPosition(to))
  }
}
