import type { Varbind } from 'net-snmp'
import type { SnmpValue } from '../../../collect/snmp/reader.ts'

export const TAG = { null: 0x05, counter64: 0x46, noSuchObject: 0x80, endOfMibView: 0x82 } as const

/** Returns undefined if the device has no value for the object. */
export function toValue({ oid, type, value }: Varbind): SnmpValue | undefined {
  if (type === TAG.null || type >= TAG.noSuchObject) return undefined
  if (typeof value === 'number' || typeof value === 'string') return value
  if (typeof value === 'boolean') return Number(value)
  const decoded = Buffer.isBuffer(value) && (type === TAG.counter64 ? toCounter64(value) : value)
  if (decoded === false) throw new Error(`the device sent a malformed value for ${oid}`)
  return decoded
}

/** Read as unsigned, because some agents omit the leading zero byte of a large value. */
function toCounter64(bytes: Buffer): bigint | false {
  const { length } = bytes
  if (length === 0 || length > 9 || (length === 9 && bytes[0] !== 0)) return false
  if (length <= 6) return BigInt(bytes.readUIntBE(0, length))
  return length === 7 ? BigInt(`0x${bytes.toString('hex')}`) : bytes.readBigUInt64BE(length - 8)
}
