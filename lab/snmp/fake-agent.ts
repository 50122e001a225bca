import { createCipheriv, createDecipheriv, createHash, createHmac, randomBytes } from 'node:crypto'
import { createSocket, type RemoteInfo, type Socket } from 'node:dgram'
import { once } from 'node:events'
import {
  type BerElement,
  decodeElements,
  decodeInteger,
  decodeOid,
  encodeElement,
  encodeInteger,
  encodeOid,
  encodeSequence,
  encodeString,
} from './ber.ts'
import { V3_LOGIN } from './snmpd-config.ts'

/** An OID and its encoded value. */
export type FakeVarbind = readonly [oid: string, value: Buffer]

export interface FakeRequest {
  readonly oids: readonly string[]
  /** 0 for a Get request. */
  readonly repetitions: number
  /** The community or the SNMPv3 context. */
  readonly scope: string
}

export interface FakeAnswer {
  readonly varbinds: readonly FakeVarbind[]
  readonly errorStatus?: number
  readonly hasWrongId?: boolean
  /** Sent from 127.0.0.2. */
  readonly isFromOtherAddress?: boolean
  /** Only in SNMPv3. */
  readonly forgery?: 'unsigned' | 'wrong-digest'
  /** Makes it an SNMPv3 report of this usmStats counter, without the engine's boots and time. */
  readonly report?: number
}

/** Returns what to send in place of the right answer. A buffer is sent as it is. */
export type Misbehavior = (request: FakeRequest, right: FakeAnswer) => readonly (FakeAnswer | Buffer)[]

const GET_BULK = 0xa5
const RESPONSE = 0xa2
const REPORT = 0xa8
const NO_SUCH_OBJECT = encodeElement(0x80)
const END_OF_MIB = encodeElement(0x82)
const UNKNOWN_ENGINE_IDS = 4
const ENGINE_ID = Buffer.from('800000000466616b65', 'hex')
const BOOTS = 1
const DIGEST_BYTES = 24

/** A fake SNMP agent on 127.0.0.1 that can misbehave. It takes any community, and V3_LOGIN. */
export class FakeSnmpAgent {
  misbehavior: Misbehavior | undefined
  private readonly records: readonly { readonly key: string; readonly varbind: FakeVarbind }[]
  private readonly sockets: readonly [Socket, Socket] = [createSocket('udp4'), createSocket('udp4')]
  private readonly authKey = deriveKey(V3_LOGIN.auth.passphrase)
  private readonly privacyKey = deriveKey(V3_LOGIN.privacy.passphrase).subarray(0, 16)

  constructor(varbinds: readonly FakeVarbind[]) {
    const records = varbinds.map((varbind) => ({ key: toSortKey(varbind[0]), varbind }))
    this.records = records.sort((a, b) => (a.key < b.key ? -1 : 1))
  }

  /** Returns the port. */
  async listen(): Promise<number> {
    this.sockets[0].on('message', (message, from) => this.onMessage(message, from))
    for (const [i, socket] of this.sockets.entries())
      await once(socket.bind(0, `127.0.0.${i + 1}`), 'listening')
    return this.sockets[0].address().port
  }

  close(): void {
    for (const socket of this.sockets) socket.close()
  }

  private onMessage(message: Buffer, from: RemoteInfo): void {
    const [, ...parts] = open(decodeElements(message)[0])
    if (parts.length === 2) {
      const community = parts[0]!.contents
      this.answer(parts[1]!, `${community}`, from, (pdu) =>
        encodeSequence(encodeInteger(1), encodeString(community), pdu),
      )
      return
    }
    const messageId = decodeInteger(open(parts[0])[0]!)
    const [engineId, boots, time, , , salt] = open(open(parts[1])[0])
    if (engineId!.contents.length === 0) {
      this.sockets[0].send(this.encodeReport(messageId, UNKNOWN_ENGINE_IDS), from.port, from.address)
      return
    }
    const decipher = createDecipheriv(
      'aes-128-cfb',
      this.privacyKey,
      toIv(decodeInteger(boots!), decodeInteger(time!), salt!.contents),
    )
    const [, context, pdu] = open(decodeElements(decipher.update(parts[2]!.contents))[0])
    this.answer(pdu!, `${context!.contents}`, from, (reply, { forgery, hasWrongId, report }) =>
      report
        ? this.encodeReport(messageId, report)
        : this.wrapV3(messageId + (hasWrongId ? 1 : 0), reply, forgery),
    )
  }

  private answer(
    pdu: BerElement,
    scope: string,
    from: RemoteInfo,
    wrap: (pdu: Buffer, answer: FakeAnswer) => Buffer,
  ): void {
    const [id, , repetitions, list] = open(pdu)
    const oids = open(list).map((varbind) => decodeOid(open(varbind)[0]!))
    const request = { oids, repetitions: pdu.tag === GET_BULK ? decodeInteger(repetitions!) : 0, scope }
    const right: FakeAnswer = { varbinds: this.lookUp(request) }
    for (const answer of this.misbehavior?.(request, right) ?? [right]) {
      const isRaw = Buffer.isBuffer(answer)
      const bytes = isRaw ? answer : wrap(encodePdu(RESPONSE, decodeInteger(id!), answer), answer)
      this.sockets[!isRaw && answer.isFromOtherAddress ? 1 : 0].send(bytes, from.port, from.address)
    }
  }

  private lookUp({ oids, repetitions }: FakeRequest): FakeVarbind[] {
    const nexts = oids.map((oid) => this.findNext(oid))
    if (repetitions === 0)
      return oids.map((oid, i) => {
        const varbind = this.records[nexts[i]! - 1]?.varbind
        return varbind?.[0] === oid ? varbind : [oid, NO_SUCH_OBJECT]
      })
    return Array.from({ length: repetitions }, (_, row) =>
      oids.map((oid, i): FakeVarbind => this.records[nexts[i]! + row]?.varbind ?? [oid, END_OF_MIB]),
    ).flat()
  }

  private findNext(oid: string): number {
    const key = toSortKey(oid)
    let low = 0
    let high = this.records.length
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.records[middle]!.key <= key) low = middle + 1
      else high = middle
    }
    return low
  }

  private encodeReport(messageId: number, counter: number): Buffer {
    const varbinds = [[`1.3.6.1.6.3.15.1.1.${counter}.0`, encodeInteger(1, 0x41)] as const]
    return this.wrapV3(messageId, encodePdu(REPORT, messageId, { varbinds }), 'unsigned')
  }

  private wrapV3(messageId: number, pdu: Buffer, forgery: FakeAnswer['forgery']): Buffer {
    const time = 1 + Math.floor(process.uptime())
    const salt = randomBytes(8)
    const isSigned = forgery !== 'unsigned'
    const scoped = encodeSequence(encodeString(ENGINE_ID), encodeString(''), pdu)
    const cipher = createCipheriv('aes-128-cfb', this.privacyKey, toIv(BOOTS, time, salt))
    const body = isSigned ? encodeString(cipher.update(scoped)) : scoped
    const flags = encodeString(Buffer.from([isSigned ? 3 : 0]))
    const header = encodeSequence(encodeInteger(messageId), encodeInteger(65_507), flags, encodeInteger(3))
    const encode = (digest: Buffer) => {
      const engine = [
        encodeString(ENGINE_ID),
        ...(isSigned ? [BOOTS, time] : [0, 0]).map((one) => encodeInteger(one)),
      ]
      const user = (isSigned ? [V3_LOGIN.user, digest, salt] : ['', '', '']).map(encodeString)
      return encodeSequence(encodeInteger(3), header, encodeString(encodeSequence(...engine, ...user)), body)
    }
    const unsigned = encode(Buffer.alloc(DIGEST_BYTES))
    if (forgery) return unsigned
    return encode(createHmac('sha256', this.authKey).update(unsigned).digest().subarray(0, DIGEST_BYTES))
  }
}

const open = (element: BerElement | undefined): BerElement[] => decodeElements(element!.contents)
const toSortKey = (oid: string): string => oid.replace(/\d+/g, (number) => number.padStart(10, '0'))

function encodePdu(tag: number, id: number, { varbinds, errorStatus = 0, hasWrongId }: FakeAnswer): Buffer {
  const list = encodeSequence(...varbinds.map(([oid, value]) => encodeSequence(encodeOid(oid), value)))
  return encodeElement(
    tag,
    ...[id + (hasWrongId ? 1 : 0), errorStatus, 0].map((one) => encodeInteger(one)),
    list,
  )
}

function deriveKey(passphrase: string): Buffer {
  const key = createHash('sha256')
    .update(Buffer.alloc(1 << 20, passphrase))
    .digest()
  return createHash('sha256').update(key).update(ENGINE_ID).update(key).digest()
}

function toIv(boots: number, time: number, salt: Buffer): Buffer {
  const iv = Buffer.concat([Buffer.alloc(8), salt])
  iv.writeUInt32BE(boots, 0)
  iv.writeUInt32BE(time, 4)
  return iv
}
