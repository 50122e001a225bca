import { BlockList, isIP, isIPv4, isIPv6, SocketAddress } from 'node:net'
import { stripBrackets } from './endpoint.ts'

/** An IP prefix, or an address as a full-length prefix. `bits` may have host bits set. */
export interface IpPrefix {
  readonly version: 4 | 6
  readonly bits: bigint
  readonly length: number
}

/**
 * Parses `10.0.0.1`, `10.0.0.0/24`, `2001:db8::1` or `2001:db8::/64`. Returns undefined for anything else,
 * including an address with a zone (`%swp1`).
 */
export function parsePrefix(text: string): IpPrefix | undefined {
  const slash = text.indexOf('/')
  const address = slash < 0 ? text : text.slice(0, slash)
  const length = slash < 0 ? undefined : text.slice(slash + 1)
  const version = isIPv4(address) ? 4 : isIPv6(address) && !address.includes('%') ? 6 : undefined
  if (!version || (length !== undefined && !/^\d{1,3}$/.test(length))) return undefined
  const maxLength = version === 4 ? 32 : 128
  const prefixLength = length === undefined ? maxLength : Number(length)
  if (prefixLength > maxLength) return undefined
  const bits = version === 4 ? BigInt(parseIpv4Bits(address)) : parseIpv6Bits(address)
  return { version, bits, length: prefixLength }
}

/** Parses the 4 or 16 bytes of an address, given as Latin-1 text. */
export function parseAddressBytes(bytes: string): IpPrefix {
  const bits = BigInt(`0x${Buffer.from(bytes, 'latin1').toString('hex')}`)
  return bytes.length === 4 ? { version: 4, length: 32, bits } : { version: 6, length: 128, bits }
}

/**
 * Returns the canonical form of an IP address: `FD00:0:0::1` becomes `fd00::1`. IPv4-mapped addresses, which
 * dual-stack servers log, become plain IPv4: `::ffff:10.0.0.1` becomes `10.0.0.1`.
 */
export function normalizeIp(address: string): string {
  if (!address.includes(':') || !isIPv6(address)) return address
  const { address: canonical } = new SocketAddress({ address, family: 'ipv6' })
  return /^::ffff:([\d.]+)$/.exec(canonical)?.[1] ?? canonical
}

/** Formats an address without its length, and IPv6 in the canonical form of RFC 5952, section 4. */
export function formatIp({ version, bits }: IpPrefix): string {
  if (version === 4) {
    const value = Number(bits)
    return `${value >>> 24}.${(value >>> 16) & 255}.${(value >>> 8) & 255}.${value & 255}`
  }
  const hex = bits.toString(16).padStart(32, '0')
  const groups: string[] = []
  let zeros = 0
  let longest = { start: 0, length: 1 }
  for (let i = 0; i < 8; i++) {
    const group = Number.parseInt(hex.slice(4 * i, 4 * i + 4), 16)
    groups.push(group.toString(16))
    zeros = group === 0 ? zeros + 1 : 0
    if (zeros > longest.length) longest = { start: i + 1 - zeros, length: zeros }
  }
  const { start, length } = longest
  if (length === 1) return groups.join(':')
  return `${groups.slice(0, start).join(':')}::${groups.slice(start + length).join(':')}`
}

/** Unspecified, loopback, link-local, multicast and reserved ranges. */
const UNROUTABLE_RANGES = ['0.0.0.0/8', '127.0.0.0/8', '224.0.0.0/3', '::/127', 'fe80::/10', 'ff00::/8']
/** Parsed on first use: compiling Node's IPv6 pattern takes a fifth of the run time of a CLI command. */
let unroutablePrefixes: readonly IpPrefix[] | undefined

export function isRoutable(address: IpPrefix): boolean {
  unroutablePrefixes ??= UNROUTABLE_RANGES.map((text) => parsePrefix(text)!)
  return !unroutablePrefixes.some((prefix) => containsSubnet(prefix, address))
}

/** True for the ranges that the Internet does not route: RFC 1918, shared address space, and ULA. */
export const isPrivate = (ip: string): boolean =>
  /^(10\.|172\.(1[6-9]|2\d|3[01])\.|192\.168\.|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7])\.|f[cd][\da-f]{2}:)/.test(
    ip,
  )

/** Returns true if every address of `inner` is in `outer`. */
export function containsSubnet(outer: IpPrefix, inner: IpPrefix): boolean {
  if (outer.version !== inner.version || outer.length > inner.length) return false
  return toNetworkBits(outer) === inner.bits >> countHostBits(outer)
}

/** Like `containsSubnet`, for text. False if either is malformed. */
export function isInSubnet(subnet: string, ip: string): boolean {
  const outer = parsePrefix(subnet)
  const inner = parsePrefix(ip)
  return outer !== undefined && inner !== undefined && containsSubnet(outer, inner)
}

/** Returns true if bits are set beyond the prefix length, as in the interface address `10.0.0.1/24`. */
export function hasHostBits(prefix: IpPrefix): boolean {
  return toNetworkAddress(prefix) !== prefix.bits
}

/** Returns the lowest address of the prefix, as bits. */
export function toNetworkAddress(prefix: IpPrefix): bigint {
  return toNetworkBits(prefix) << countHostBits(prefix)
}

function countHostBits({ version, length }: IpPrefix): bigint {
  return BigInt((version === 4 ? 32 : 128) - length)
}

function toNetworkBits(prefix: IpPrefix): bigint {
  return prefix.bits >> countHostBits(prefix)
}

/** The checks parse an address per link and test, so these take valid text and allocate little. */
function parseIpv4Bits(address: string): number {
  let bits = 0
  let byte = 0
  for (let i = 0; i < address.length; i++)
    if (address[i] === '.') [bits, byte] = [256 * (bits + byte), 0]
    else byte = 10 * byte + address.charCodeAt(i) - 48
  return bits + byte
}

function parseIpv6Bits(address: string): bigint {
  let hex = ''
  let gap = 0
  for (let start = 0, end = 0; start < address.length; start = end + 1) {
    end = address.indexOf(':', start)
    if (end < 0) end = address.length
    const group = address.slice(start, end)
    if (group === '') gap = hex.length
    else
      hex += group.includes('.') ? parseIpv4Bits(group).toString(16).padStart(8, '0') : group.padStart(4, '0')
  }
  return BigInt(`0x${hex.slice(0, gap)}${'0'.repeat(32 - hex.length)}${hex.slice(gap)}`)
}

/** True for an address, or a prefix that starts, in 169.254.0.0/16 or fe80::/10. */
export const isLinkLocal = (ip: string): boolean => /^(fe[89ab][\da-f]:|169\.254\.)/i.test(ip)

export const isPointToPointSubnet = (prefix: string): boolean => /\.\d+\/3[01]$|\/12[67]$/.test(prefix)

/** Returns the IPv6 link-local address that EUI-64 derives from a MAC address. */
export function toLinkLocal(mac: string): string {
  const hex = mac.replace(/[^\da-f]/gi, '').padStart(12, '0')
  const id = BigInt(`0x${hex.slice(0, 6)}fffe${hex.slice(6, 12)}`) ^ (1n << 57n)
  return formatIp({ version: 6, length: 128, bits: (0xfe80n << 112n) | id })
}

/**
 * Returns the canonical form of an address that a user entered, with or without brackets. Server addresses
 * are compared as text, also with those that Redis reports. Anything but a plain address is returned as is.
 */
export function normalizeServerAddress(text: string): string {
  const address = stripBrackets(text)
  return address.includes(':') && isIPv6(address) && !address.includes('%') ? normalizeIp(address) : text
}

/** The unknown clients in one IPv6 /64 together get this many times the limits of one client. */
export const CLIENT_SUBNET_FACTOR = 4

/** Returns the /64 of an IPv6 address, such as `2001:db8::/64`, or undefined for anything else. */
export function toClientSubnet(address: string): string | undefined {
  const prefix = address.includes(':') ? parsePrefix(`${address.split('%')[0]}/64`) : undefined
  return prefix && `${formatIp({ ...prefix, bits: toNetworkAddress(prefix) })}/64`
}

/** Unspecified, multicast and broadcast addresses, which do not identify a single server. */
const NON_UNICAST = new BlockList()
NON_UNICAST.addSubnet('0.0.0.0', 8)
NON_UNICAST.addSubnet('224.0.0.0', 3)
NON_UNICAST.addAddress('::', 'ipv6')
NON_UNICAST.addSubnet('ff00::', 8, 'ipv6')

export const isUnicastAddress = (ip: string) => !NON_UNICAST.check(ip, isIP(ip) === 6 ? 'ipv6' : 'ipv4')
