import { type IpPrefix, isLinkLocal, isRoutable, parsePrefix } from '../../base/text/net/ip.ts'

/**
 * The addresses of all monitored nodes, which are the only targets that an agent may report. They are stored,
 * and sent in the reply to a heartbeat, as `<version> <ranges>`. A range is `<gap>` or `<gap>+<span>` in hex:
 * the distance from the end of the previous range to its first address, and from there to its last. IPv4 is
 * mapped into IPv6.
 */

/** Sent instead of the addresses while passive loss detection is off. It is also its own version. */
export const PASSIVE_LOSS_OFF = 'off'

/** Holds about 10,000 IPv4 addresses that are not consecutive, or 3,000 random IPv6 addresses. */
export const MAX_ADDRESS_RANGES_CHARS = 60_000

const IPV4_MAPPED_BITS = 0xffffn << 32n
const RANGE_PATTERN = /^([\da-f]{1,32})(?:\+([\da-f]{1,32}))?$/

interface AddressRange {
  readonly first: bigint
  last: bigint
}

const toBits = ({ version, bits }: IpPrefix): bigint => (version === 4 ? IPV4_MAPPED_BITS | bits : bits)

/**
 * Encodes interface addresses, without the rest of their subnets. If they do not fit, the closest ranges are
 * joined, so that no monitored address is left out.
 */
export function encodeMonitoredAddresses(addresses: Iterable<string>): string {
  const sorted: bigint[] = []
  for (const text of addresses) {
    const address = parsePrefix(text.split('/')[0]!)
    if (address && isRoutable(address) && !isLinkLocal(text)) sorted.push(toBits(address))
  }
  sorted.sort((a, b) => (a < b ? -1 : Number(a > b)))
  for (let maxGap = 1n; ; maxGap *= 4n) {
    const text = formatRanges(joinAddresses(sorted, maxGap))
    if (text.length <= MAX_ADDRESS_RANGES_CHARS) return text
  }
}

function joinAddresses(sorted: readonly bigint[], maxGap: bigint): AddressRange[] {
  const ranges: AddressRange[] = []
  for (const bits of sorted) {
    const previous = ranges.at(-1)
    if (previous && bits - previous.last <= maxGap) previous.last = bits
    else ranges.push({ first: bits, last: bits })
  }
  return ranges
}

function formatRanges(ranges: readonly AddressRange[]): string {
  const items = ranges.map(({ first, last }, i) => {
    const gap = (first - (ranges[i - 1]?.last ?? 0n)).toString(16)
    return first === last ? gap : `${gap}+${(last - first).toString(16)}`
  })
  return items.join(',')
}

/** Returns a test for whether an address is among the encoded ones. Throws if `text` is malformed. */
export function parseMonitoredAddresses(text: string): (address: IpPrefix) => boolean {
  if (text.length > MAX_ADDRESS_RANGES_CHARS) throw new Error('too many address ranges')
  const ranges: AddressRange[] = []
  for (const item of text === '' ? [] : text.split(',')) {
    const [, gap, span = '0'] = RANGE_PATTERN.exec(item) ?? []
    if (gap === undefined) throw new Error('malformed address range')
    const first = (ranges.at(-1)?.last ?? 0n) + BigInt(`0x${gap}`)
    ranges.push({ first, last: first + BigInt(`0x${span}`) })
  }
  return (address) => containsAddress(ranges, toBits(address))
}

function containsAddress(ranges: readonly AddressRange[], bits: bigint): boolean {
  let low = 0
  let high = ranges.length
  while (low < high) {
    const middle = (low + high) >> 1
    if (ranges[middle]!.last < bits) low = middle + 1
    else high = middle
  }
  return low < ranges.length && ranges[low]!.first <= bits
}
