/** A walk in a file: the output of `snmpwalk -On`, or snmpsim's `.snmprec`. */

import type { SnmpColumn, SnmpReader, SnmpValue } from './reader.ts'

/** By their BER tags. */
const TAGS = { oid: 6, ipAddress: 64, counter64: 70 } as const
const NUMBER_TAGS = [2, 65, 66, 67]

/** @param tag as in a `.snmprec` file, where `x` marks a hexadecimal value */
export function decodeRecordedValue(tag: string, text: string): SnmpValue {
  const type = Number.parseInt(tag, 10)
  const bytes = Buffer.from(text, tag.endsWith('x') ? 'hex' : 'utf8')
  if (type === TAGS.ipAddress) return tag.endsWith('x') ? bytes.join('.') : text
  if (type === TAGS.oid) return toNumericOid(text)
  if (type === TAGS.counter64 && /^\d+$/.test(text)) return BigInt(text)
  return NUMBER_TAGS.includes(type) ? Number(text) : bytes
}

/** Without MIBs, snmpwalk names the first arc. */
const toNumericOid = (text: string) => text.replace(/^\./, '').replace(/^iso/, '1')

function decodePrintedValue(printed: string): SnmpValue | undefined {
  const [, type = 'STRING', text = ''] = /^(?:Wrong Type \(.*?\): )?(?:([\w-]+): ?)?(.*)/s.exec(printed)!
  if (/^No (Such|more) /.test(printed)) return undefined
  if (type === 'STRING')
    return Buffer.from(text.replace(/^"(.*)"$/s, (_, inner: string) => inner.replace(/\\(.)/g, '$1')))
  if (type === 'Hex-STRING') return Buffer.from(text.replace(/\s/g, ''), 'hex')
  if (type === 'OID' || type === 'IpAddress') return toNumericOid(text)
  // A MIB's display hint puts a decimal point into an integer, and an enumeration its name before it.
  const digits = (/\((-?\d+)\)/.exec(text)?.[1] ?? /^-?\d[\d.]*/.exec(text)?.[0])?.replaceAll('.', '')
  return digits === undefined ? undefined : type === 'Counter64' ? BigInt(digits) : Number(digits)
}

/** Returns the objects by OID. A value may span lines. */
export function parseSavedWalk(text: string): Map<string, SnmpValue> {
  const objects = new Map<string, SnmpValue>()
  for (const entry of text.split(/\n(?=(?:\.?1|iso)\.[\d.]+(?: = |\|))/)) {
    const [, oid, tag, value = ''] = /^((?:\.?1|iso)\.[\d.]+)(?: = |\|(\w+)\|)(.*)/s.exec(entry.trim()) ?? []
    const decoded = tag ? decodeRecordedValue(tag, value) : decodePrintedValue(value)
    if (oid && decoded !== undefined) objects.set(toNumericOid(oid), decoded)
  }
  return objects
}

/** Answers requests from a saved walk. */
export class SavedWalkReader implements SnmpReader {
  private readonly objects: ReadonlyMap<string, SnmpValue>

  constructor(objects: ReadonlyMap<string, SnmpValue>) {
    this.objects = objects
  }

  async get(oids: readonly string[]): Promise<(SnmpValue | undefined)[]> {
    return oids.map((oid) => this.objects.get(oid))
  }

  async walk(...[columns, , options]: Parameters<SnmpReader['walk']>): Promise<SnmpColumn[]> {
    if (options?.vlan !== undefined) throw new Error('a saved walk has only one context')
    return columns.map((column) => {
      const prefix = `${column}.`
      const values = new Map<string, SnmpValue>()
      for (const [oid, value] of this.objects)
        if (oid.startsWith(prefix)) values.set(oid.slice(prefix.length), value)
      return values
    })
  }

  close(): void {}
}
