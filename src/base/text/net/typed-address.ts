/**
 * Reads MAC addresses, IP addresses and prefixes in the spellings that people type and paste, and converts
 * them to the kernel's. The console uses it too, so it imports nothing from Node.
 */

import { compileGlob } from '../parse/glob.ts'

const MAC_OCTETS = /^[\da-f]{1,2}([:. -])[\da-f]{1,2}(\1[\da-f]{1,2}){4}$/
/** Longer groups must be complete; otherwise the truncated IP address `10.0.1` would be a MAC address. */
const MAC_GROUPS = /^([\da-f]{4}([:. -])[\da-f]{4}\2[\da-f]{4}|[\da-f]{6}[:-]?[\da-f]{6})$/

/** Accepts `0:2:0:0:0:1A`, `00-02-00-00-00-1a`, `0002.0000.001a`, `0002-0000-001a` and `000200[-]00001a`. */
export function parseTypedMac(input: string): string | undefined {
  const text = input.trim().toLowerCase()
  if (MAC_GROUPS.test(text)) return text.match(/[\da-f]{2}/g)!.join(':')
  const octets = MAC_OCTETS.test(text) ? text.split(/[:. -]/) : undefined
  return octets?.map((octet) => octet.padStart(2, '0')).join(':')
}

export interface TypedIp {
  /** In canonical form. An IPv4-mapped address is plain IPv4, unless it starts a prefix. */
  readonly address: string
  readonly length: number | undefined
  /** The interface in `fe80::1%swp1`. */
  readonly zone: string | undefined
}

const IP_PARTS = /^(\[)?([\da-f:.]{2,45})(?:%([\w.-]{1,32}))?(\])?(?:(?:\/|\s+(?=\d+\.))([\d.]{1,15}))?$/i

/** Accepts any case and compression, brackets, a zone, padding zeros, and a length or netmask. */
export function parseTypedIp(text: string): TypedIp | undefined {
  const [, open, host = '', zone, close, suffix] = IP_PARTS.exec(text.trim()) ?? []
  const isV6 = host.includes(':')
  const address = isV6 ? toCanonicalIpv6(host) : parseOctets(host)?.join('.')
  if (address === undefined || !open !== !close || (!isV6 && zone)) return undefined
  const length = suffix?.includes('.') && !isV6 ? toMaskLength(suffix) : Number(suffix)
  if (suffix === undefined) return { address: unmapIpv4(address), length: undefined, zone }
  return Number.isInteger(length) && length <= (isV6 ? 128 : 32) ? { address, length, zone } : undefined
}

/** `010` is 8 to ping and 10 to people. It is decimal only if all four octets are padded to three digits. */
const mayBeOctal = (text: string) => text.length < 15 && /(^|\.)0[1-7][0-7](\.|$)/.test(text)

function parseOctets(text: string): number[] | undefined {
  if (!/^\d{1,3}(\.\d{1,3}){3}$/.test(text) || mayBeOctal(text)) return undefined
  const octets = text.split('.').map(Number)
  return octets.every((octet) => octet < 256) ? octets : undefined
}

/** Returns NaN unless the mask is contiguous. */
function toMaskLength(mask: string): number {
  const bits = parseOctets(mask)?.map((octet) => octet.toString(2).padStart(8, '0'))
  return /^(1*)0*$/.exec(bits?.join('') ?? '-')?.[1]?.length ?? Number.NaN
}

function toCanonicalIpv6(text: string): string | undefined {
  const url = `http://[${text}]`
  return URL.canParse(url) ? new URL(url).hostname.slice(1, -1) : undefined
}

function unmapIpv4(address: string): string {
  const groups = /^::ffff:(\w+):(\w+)$/.exec(address)?.slice(1)
  const words = groups?.map((group) => Number.parseInt(group, 16))
  return words?.flatMap((word) => [word >> 8, word & 255]).join('.') ?? address
}

/** Returns `address` or `address/length`, without a zone. */
export function parseTypedPrefix(text: string): string | undefined {
  const ip = parseTypedIp(text)
  return ip?.length === undefined ? ip?.address : `${ip.address}/${ip.length}`
}

/** Returns the address of one host. It may have its subnet's length, unless it is the network address. */
export function parseTypedHostIp(text: string): string | undefined {
  const ip = parseTypedIp(text)
  return ip && !isNetwork(ip) ? unmapIpv4(ip.address) : undefined
}

function isNetwork({ address, length }: TypedIp): boolean {
  // Both addresses of a /31 or /127 are hosts.
  if (length === undefined || length >= (address.includes(':') ? 127 : 31)) return false
  return clearHostBits(address, length) === address
}

/** Returns the network address of a canonical address. */
export function clearHostBits(address: string, length: number): string {
  const isV6 = address.includes(':')
  const [head = [], tail = []] = address.split('::').map((side) => side.match(/\w+/g) ?? [])
  const groups = isV6 ? [...head, ...Array<string>(8 - head.length - tail.length).fill('0'), ...tail] : head
  const radix = isV6 ? 16 : 10
  const width = isV6 ? 16 : 8
  const cleared = groups.map((group, i) => {
    const hostBits = Math.min(width, Math.max(0, (i + 1) * width - length))
    return ((Number.parseInt(group, radix) >> hostBits) << hostBits).toString(radix)
  })
  return isV6 ? toCanonicalIpv6(cleared.join(':'))! : cleared.join('.')
}

/** Returns the IP or MAC address of one host. */
export const parseTypedHostAddress = (text: string): string | undefined =>
  parseTypedHostIp(text) ?? parseTypedMac(text)

/** Says why text that looks like an IP address is refused, if the cause is not obvious. */
export function explainInvalidIp(text: string): string | undefined {
  const [host = '', mask = ''] = text.split(/[/ ]/)
  if (/^\d+(\.\d+){3}$/.test(host) && mayBeOctal(host))
    return 'a leading zero can mean octal. Remove the leading zeros'
  if (/^(\d+(\.\d+){3}|\[.*\]):\d+$/.test(text)) return 'it includes a port. Remove the port'
  if (parseOctets(mask) && Number.isNaN(toMaskLength(mask)))
    return `${mask} is not a netmask. Use a prefix length, such as /24`
  const ip = parseTypedIp(text)
  return ip && isNetwork(ip) ? 'it is a network. Give the address of one host' : undefined
}

const toCanonicalAddress = (text: string) => parseTypedPrefix(text) ?? parseTypedMac(text)

/** Returns the canonical readings of text: `10.0.0.1/24` is also `10.0.0.1` and `10.0.0.0/24`. */
function listCanonicalForms(text: string): string[] {
  const ip = parseTypedIp(text)
  const network =
    ip?.length === undefined ? undefined : `${clearHostBits(ip.address, ip.length)}/${ip.length}`
  return [...new Set([toCanonicalAddress(text), parseTypedHostIp(text), network])].flatMap(
    (form) => form ?? [],
  )
}

/** Compiles a glob that, if it is an address, also matches every other spelling of that address. */
export function compileAddressGlob(pattern: string): (text: string) => boolean {
  const matches = compileGlob(pattern)
  const forms = listCanonicalForms(pattern)
  if (forms.length > 0) return (text) => matches(text) || forms.includes(toCanonicalAddress(text) ?? '')
  if (!/^[\dA-F*?]*:[\dA-F:*?/]*$/.test(pattern)) return matches
  const matchesLowercase = compileGlob(pattern.toLowerCase())
  return (text) => matches(text) || matchesLowercase(text)
}

/** Compiles a substring search of lowercase text, which finds an address however the user spells it. */
export function compileTextSearch(search: string): (lowercaseText: string) => boolean {
  const needles = [search.trim().toLowerCase(), ...listCanonicalForms(search)]
  return (text) => needles.some((needle) => text.includes(needle))
}
