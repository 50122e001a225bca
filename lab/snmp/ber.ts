/** As much BER as the fake agent needs. */

export interface BerElement {
  readonly tag: number
  readonly contents: Buffer
}

export function encodeElement(tag: number, ...parts: readonly Buffer[]): Buffer {
  const length = parts.reduce((sum, part) => sum + part.length, 0)
  const header = length < 0x80 ? [tag, length] : [tag, 0x82, length >> 8, length & 0xff]
  return Buffer.concat([Buffer.from(header), ...parts])
}

export const encodeSequence = (...parts: readonly Buffer[]): Buffer => encodeElement(0x30, ...parts)
export const encodeString = (text: string | Buffer): Buffer => encodeElement(0x04, Buffer.from(text))

/** @param value not negative */
export function encodeInteger(value: number | bigint, tag = 0x02): Buffer {
  const hex = value.toString(16)
  const padding = hex.length % 2 === 1 ? '0' : hex[0]! >= '8' ? '00' : ''
  return encodeElement(tag, Buffer.from(padding + hex, 'hex'))
}

export function encodeOid(oid: string): Buffer {
  const [first = 0, second = 0, ...rest] = oid.split('.').map(Number)
  const bytes = [40 * first + second, ...rest].flatMap((number) => {
    const digits = [number & 0x7f]
    for (let left = number >>> 7; left > 0; left >>>= 7) digits.unshift((left & 0x7f) | 0x80)
    return digits
  })
  return encodeElement(0x06, Buffer.from(bytes))
}

export function decodeElements(bytes: Buffer): BerElement[] {
  const elements: BerElement[] = []
  for (let at = 0; at < bytes.length; ) {
    const tag = bytes[at]!
    const first = bytes[at + 1]!
    const lengthBytes = first < 0x80 ? 0 : first & 0x7f
    const start = at + 2 + lengthBytes
    at = start + (lengthBytes === 0 ? first : bytes.readUIntBE(at + 2, lengthBytes))
    elements.push({ tag, contents: bytes.subarray(start, at) })
  }
  return elements
}

export const decodeInteger = ({ contents }: BerElement): number => contents.readIntBE(0, contents.length)

export function decodeOid({ contents }: BerElement): string {
  const numbers = [Math.floor(contents[0]! / 40), contents[0]! % 40]
  let number = 0
  for (const byte of contents.subarray(1)) {
    number = number * 128 + (byte & 0x7f)
    if (byte >= 0x80) continue
    numbers.push(number)
    number = 0
  }
  return numbers.join('.')
}
