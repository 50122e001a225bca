/** Reads the header of an SNMP message, to decide cheaply whether the library may decode it. */

export const VERSION = { v1: 0, v2c: 1, v3: 3 } as const
export const PDU = {
  get: 0xa0,
  response: 0xa2,
  trapV1: 0xa4,
  inform: 0xa6,
  trap: 0xa7,
  report: 0xa8,
} as const
/** The bits of an SNMPv3 message's security level. */
export const SECURITY = { auth: 1, privacy: 2 } as const

const INTEGER = 0x02
const OCTET_STRING = 0x04
const OID = 0x06
const SEQUENCE = 0x30
const MAX_ENGINE_ID_BYTES = 32
/** 1.3.6.1.6.3.15.1.1 */
const USM_STATS = Buffer.from('2b060106030f0101', 'hex')

export interface Envelope {
  readonly version: number
  /** What pairs a response with its request. A version 1 trap has none. */
  readonly id: number | undefined
  /** The community or the user. */
  readonly principal: Buffer
  readonly security: number
  /** Undefined if the PDU is encrypted. */
  readonly pdu: number | undefined
  /** Where the tag of an SNMPv3 PDU is. */
  readonly pduOffset?: number
  /** The number of the usmStats counter with which a report names its cause. */
  readonly report?: number | undefined
  /** `digest` is a view of the message. */
  readonly usm?: { readonly engineId: Buffer; readonly digest: Buffer }
}

/** Returns undefined for anything but an SNMP message. The PDU's contents are not checked. */
export function readEnvelope(message: Buffer): Envelope | undefined {
  const reader = new HeaderReader(message)
  reader.enter(SEQUENCE)
  const version = reader.readInteger()
  const envelope = version === VERSION.v3 ? readUsmHeader(reader) : readCommunityHeader(reader, version)
  return reader.isValid ? envelope : undefined
}

function readCommunityHeader(reader: HeaderReader, version: number): Envelope | undefined {
  if (version !== VERSION.v1 && version !== VERSION.v2c) return undefined
  const principal = reader.readString()
  const pdu = reader.peek()
  reader.enter(pdu)
  return { version, id: pdu === PDU.trapV1 ? undefined : reader.readInteger(), principal, security: 0, pdu }
}

function readUsmHeader(reader: HeaderReader): Envelope | undefined {
  reader.enter(SEQUENCE)
  const id = reader.readInteger()
  reader.skip(INTEGER) // maximum size
  const security = (reader.readString()[0] ?? 0) & (SECURITY.auth | SECURITY.privacy)
  reader.skip(INTEGER) // security model
  reader.enter(OCTET_STRING)
  reader.enter(SEQUENCE)
  const engineId = reader.readString()
  reader.skip(INTEGER) // boots
  reader.skip(INTEGER) // time
  const principal = reader.readString()
  const digest = reader.readString()
  reader.skip(OCTET_STRING) // salt
  if (security === SECURITY.privacy || engineId.length > MAX_ENGINE_ID_BYTES) return undefined
  let pdu: number | undefined
  if (!(security & SECURITY.privacy)) {
    reader.enter(SEQUENCE)
    reader.skip(OCTET_STRING) // context engine
    reader.skip(OCTET_STRING) // context
    pdu = reader.peek()
  }
  const pduOffset = reader.offset
  const report = pdu === PDU.report ? readReport(reader) : undefined
  return { version: VERSION.v3, id, principal, security, pdu, pduOffset, report, usm: { engineId, digest } }
}

function readReport(reader: HeaderReader): number | undefined {
  reader.enter(PDU.report)
  for (let i = 0; i < 3; i++) reader.skip(INTEGER) // ID, error status and error index
  if (reader.enter(SEQUENCE) === 0) return undefined
  reader.enter(SEQUENCE)
  const oid = reader.readString(OID)
  return oid.subarray(0, USM_STATS.length).equals(USM_STATS) ? oid[USM_STATS.length] : undefined
}

/** A BER reader that notes an error in place of throwing it, which would make garbage expensive. */
class HeaderReader {
  isValid = true
  private readonly bytes: Buffer
  offset = 0

  constructor(bytes: Buffer) {
    this.bytes = bytes
  }

  peek(): number {
    return this.bytes[this.offset] ?? -1
  }

  /** Moves to the contents of the next element, and returns their length. */
  enter(tag: number): number {
    const { bytes } = this
    const hasTag = bytes[this.offset++] === tag
    let length = bytes[this.offset++] ?? 0
    if (length > 0x7f) {
      const end = this.offset + (length & 0x7f)
      for (length = 0; this.offset < end; this.offset++) length = length * 256 + (bytes[this.offset] ?? 0)
    }
    if (hasTag && this.offset + length <= bytes.length) return length
    this.isValid = false
    return 0
  }

  skip(tag: number): number {
    const length = this.enter(tag)
    this.offset += length
    return length
  }

  readString(tag = OCTET_STRING): Buffer {
    const length = this.skip(tag)
    return this.bytes.subarray(this.offset - length, this.offset)
  }

  readInteger(): number {
    const length = this.skip(INTEGER)
    if (length >= 1 && length <= 6) return this.bytes.readIntBE(this.offset - length, length)
    this.isValid = false
    return 0
  }
}
