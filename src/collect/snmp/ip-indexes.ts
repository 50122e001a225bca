/** Decodes the IP addresses in table indexes. */

import { formatIp } from '../../base/text/net/ip.ts'

export const toArcs = (index: string): number[] => index.split('.').map(Number)

export const isByte = (arc: number): boolean => arc >= 0 && arc <= 255

/** Formats 4 or 16 bytes. Returns undefined for anything else. */
export function formatAddress(bytes: readonly number[]): string | undefined {
  if (!bytes.every(isByte)) return undefined
  if (bytes.length === 4) return bytes.join('.')
  if (bytes.length !== 16) return undefined
  return formatIp({ version: 6, bits: BigInt(`0x${Buffer.from(bytes).toString('hex')}`), length: 128 })
}

/** By InetAddressType, without and with a zone. Agents confuse the types of one IP version. */
const ADDRESS_BYTES: Readonly<Record<number, readonly number[]>> = {
  1: [4, 8],
  2: [16, 20],
  3: [4, 8],
  4: [16, 20],
}

export interface IndexedAddress {
  /** Without its zone. Empty if the index says that there is no address. */
  readonly address: string
  /** The position of the next arc. */
  readonly end: number
}

/** Reads an InetAddressType and an InetAddress with its length. */
export function takeInetAddress(arcs: readonly number[], start: number): IndexedAddress | undefined {
  const type = arcs[start] ?? -1
  const length = arcs[start + 1] ?? -1
  if (length === 0) return { address: '', end: start + 2 }
  return ADDRESS_BYTES[type]?.includes(length) ? takeBytes(arcs, start + 2, length) : undefined
}

/** Reads the address that ends an index. Some agents omit its length. */
export function parseLastInetAddress(arcs: readonly number[], start: number): string | undefined {
  const length = arcs.length - start - 1
  const taken = ADDRESS_BYTES[arcs[start] ?? -1]?.includes(length)
    ? takeBytes(arcs, start + 1, length)
    : takeInetAddress(arcs, start)
  return taken?.end === arcs.length ? taken.address : undefined
}

function takeBytes(arcs: readonly number[], start: number, length: number): IndexedAddress | undefined {
  const end = start + length
  const address = end <= arcs.length && formatAddress(arcs.slice(start, start + (length < 16 ? 4 : 16)))
  return address ? { address, end } : undefined
}

/** Returns the length of a netmask, or undefined if it has gaps. Old snmpd reverses its bytes. */
export function toPrefixLength(mask: string | undefined): number | undefined {
  const bytes = toArcs(mask ?? '')
  if (bytes.length !== 4 || !bytes.every(isByte)) return undefined
  for (const ordered of [bytes, bytes.toReversed()]) {
    const hostBits = ~ordered.reduce((bits, byte) => (bits << 8) | byte, 0)
    if ((hostBits & (hostBits + 1)) === 0) return Math.clz32(hostBits)
  }
  return undefined
}

export const isIpv6 = (address: string): boolean => address.includes(':')
export const getHostLength = (address: string): number => (isIpv6(address) ? 128 : 32)
export const isUnspecified = (address: string): boolean => ['', '0.0.0.0', '::'].includes(address)
export const isLoopback = (address: string): boolean => address.startsWith('127.') || address === '::1'
export const isMulticastOrBroadcast = (address: string): boolean =>
  /^(22[4-9]\.|23\d\.|ff[\da-f]{2}:|255\.255\.255\.255)/.test(address)
