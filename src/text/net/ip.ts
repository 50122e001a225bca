import { isIPv4, isIPv6, SocketAddress } from 'node:net'

/** An address (its length is then that of the whole address) or a prefix. `bits` may have host bits set. */
export interface IpPrefix {
  readonly version: 4 | 6
  readonly bits: bigint
  readonly length: number
}

/**
 * `10.0.0.1`, `10.0.0.0/24`, `2001:db8::1`, `2001:db8::/64`; undefined for anything else, zones (`%swp1`)
 * too.
 */
export function parsePrefix(text: string): IpPrefix | undefined {
  const [address = '', length, ...rest] = text.split('/')
  const version = isIPv4(address) ? 4 : isIPv6(address) && !address.includes('%') ? 6 : undefined
  if (!version || rest.length > 0 || (length !== undefined && !/^\d{1,3}$/.test(length))) return undefined
  const maxLength = version === 4 ? 32 : 128
  const prefixLength = length === undefined ? maxLength : Number(length)
  if (prefixLength > maxLength) return undefined
  return {
    version,
    bits: version === 4 ? parseIpv4Bits(address) : parseIpv6Bits(address),
    length: prefixLength,
  }
}

/**
 * An IP address as programs write it: `fd00::1` of `FD00:0:0::1`. One of IPv4 may stand in the form of IPv6,
 * as servers have it in their logs that listen for both: `10.0.0.1` of `::ffff:10.0.0.1`.
 */
export function normalizeIp(address: string): string {
  if (!isIPv6(address)) return address
  const { address: canonical } = new SocketAddress({ address, family: 'ipv6' })
  return /^::ffff:([\d.]+)$/.exec(canonical)?.[1] ?? canonical
}

/** Of this host, of a link alone, or of many hosts: no router leads to such an address. */
const UNROUTABLE_PREFIXES = [
  ...['0.0.0.0/8', '127.0.0.0/8', '224.0.0.0/3'],
  ...['::/127', 'fe80::/10', 'ff00::/8'],
].map((text) => parsePrefix(text)!)

/** Whether packets to an address can go from one network to another. */
export function isRoutable(address: IpPrefix): boolean {
  return !UNROUTABLE_PREFIXES.some((prefix) => containsPrefix(prefix, address))
}

/** Whether every address of `inner` lies in `outer`. */
export function containsPrefix(outer: IpPrefix, inner: IpPrefix): boolean {
  return (
    outer.version === inner.version &&
    outer.length <= inner.length &&
    toNetworkBits(outer) === truncateToPrefix(inner, outer)
  )
}

/** Whether bits are set beyond the prefix length, as in an interface's `10.0.0.1/24`. */
export function hasHostBits(prefix: IpPrefix): boolean {
  return toNetworkAddress(prefix) !== prefix.bits
}

/** The bits of the lowest address in a prefix. */
export function toNetworkAddress(prefix: IpPrefix): bigint {
  return toNetworkBits(prefix) << countHostBits(prefix)
}

function countHostBits({ version, length }: IpPrefix): bigint {
  return BigInt((version === 4 ? 32 : 128) - length)
}

function toNetworkBits(prefix: IpPrefix): bigint {
  return prefix.bits >> countHostBits(prefix)
}

function truncateToPrefix(inner: IpPrefix, outer: IpPrefix): bigint {
  return inner.bits >> countHostBits(outer)
}

function parseIpv4Bits(address: string): bigint {
  return BigInt(address.split('.').reduce((bits, byte) => bits * 256 + Number(byte), 0))
}

function parseIpv6Bits(address: string): bigint {
  const [head = '', tail] = address.split('::')
  const before = splitIpv6Groups(head)
  const after = tail === undefined ? [] : splitIpv6Groups(tail)
  const zeros = Array<string>(8 - before.length - after.length).fill('0')
  return BigInt(`0x${[...before, ...zeros, ...after].map((group) => group.padStart(4, '0')).join('')}`)
}

/** The 16-bit groups of one side of `::` as hexadecimal texts; an IPv4 tail makes two. */
function splitIpv6Groups(side: string): string[] {
  if (side === '') return []
  return side.split(':').flatMap((group) => {
    if (!group.includes('.')) return [group]
    const bits = parseIpv4Bits(group)
    return [(bits >> 16n).toString(16), (bits & 0xffffn).toString(16)]
  })
}
