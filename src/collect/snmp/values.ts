/** Converts SNMP values. A missing value, or one of the wrong type, becomes undefined. */

import { isIPv4 } from 'node:net'
import { truncatePrintable } from '../../base/text/format/table.ts'
import type { SnmpValue } from './reader.ts'

export type MaybeValue = SnmpValue | undefined

/** The limit of a DisplayString. */
const MAX_TEXT_LENGTH = 255
const MAC_BYTES = 6

export function toInteger(value: MaybeValue): number | undefined {
  const number = typeof value === 'bigint' ? Number(value) : value
  return Number.isSafeInteger(number) ? (number as number) : undefined
}

/** Some agents send an Unsigned32, such as a 4-byte AS number, as a negative INTEGER. */
export function toUnsigned(value: MaybeValue): number | undefined {
  const number = toInteger(value)
  return number === undefined || number < -(2 ** 31) || number >= 2 ** 32 ? undefined : number >>> 0
}

export const toBytes = (value: MaybeValue): Buffer | undefined => (Buffer.isBuffer(value) ? value : undefined)

/** Returns one printable line. Agents pad text with NUL bytes, and may leave garbage after them. */
export function toText(value: MaybeValue, maxLength = MAX_TEXT_LENGTH): string | undefined {
  if (!Buffer.isBuffer(value)) return undefined
  const end = value.indexOf(0)
  const text = value.toString('utf8', 0, Math.min(end < 0 ? value.length : end, 4 * MAX_TEXT_LENGTH))
  return truncatePrintable(text.replace(/\s+/g, ' ').trim(), maxLength)
}

export const formatHex = (bytes: Buffer): string => bytes.toString('hex').replace(/..(?!$)/g, '$&:')

/** Accepts six bytes, or their text, which NX-OS sends in LLDP-MIB. All zeros mean that there is none. */
export function toMac(value: MaybeValue): string | undefined {
  if (!Buffer.isBuffer(value)) return undefined
  const text = value.length === MAC_BYTES ? formatHex(value) : toText(value)!.toLowerCase()
  if (!/^[\da-f]{2}([:-][\da-f]{2}){5}$/.test(text) || /^[0:-]+$/.test(text)) return undefined
  return text.replaceAll('-', ':')
}

/** Accepts an IpAddress, or four bytes. */
export function toIpv4(value: MaybeValue): string | undefined {
  if (typeof value === 'string') return isIPv4(value) ? value : undefined
  return Buffer.isBuffer(value) && value.length === 4 ? value.join('.') : undefined
}

/** Lists the positions of the set bits. The highest bit of the first byte has the position `first`. */
export function listSetBits(bytes: Buffer, first: number): number[] {
  const positions: number[] = []
  for (let i = 0; i < bytes.length; i++) {
    if (bytes[i] === 0) continue
    for (let bit = 0; bit < 8; bit++) if (bytes[i]! & (0x80 >> bit)) positions.push(first + 8 * i + bit)
  }
  return positions
}

/** Returns a function that makes names unique: the second `lo0` becomes `lo0#2`. */
export function createNameNumberer(): (given: string) => string {
  const counts = new Map<string, number>()
  return (given) => {
    let name = given
    while (counts.has(name)) {
      counts.set(given, counts.get(given)! + 1)
      name = `${given}#${counts.get(given)}`
    }
    counts.set(name, 1)
    return name
  }
}
