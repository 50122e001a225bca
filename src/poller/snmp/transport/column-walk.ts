import type { Varbind } from 'net-snmp'
import type { SnmpValue } from '../../../collect/snmp/reader.ts'
import { TAG, toValue } from './values.ts'

/** The progress of a walk in one column. OIDs may come in any order, as long as they are new. */
export class ColumnWalk {
  readonly values = new Map<string, SnmpValue>()
  /** The OID to continue from. */
  cursor: string
  isDone = false
  /** The size of the OIDs and strings so far. */
  bytes = 0
  private readonly column: string
  private readonly prefix: string
  /** Instances without a value. */
  private readonly holes = new Set<string>()

  constructor(column: string) {
    this.column = column
    this.cursor = column
    this.prefix = `${column}.`
  }

  get rows(): number {
    return this.values.size + this.holes.size
  }

  /** Takes this column's part of a response. Throws if the walk would never end, or would miss rows. */
  add(varbinds: readonly Varbind[]): void {
    const rowsBefore = this.rows
    for (const varbind of varbinds) {
      const { oid, type } = varbind
      if (type === TAG.endOfMibView || !oid.startsWith(this.prefix)) {
        const isAbsent = type >= TAG.noSuchObject && this.rows === 0
        if (type !== TAG.endOfMibView && !isAbsent && !isAfter(oid, this.column))
          throw new Error(`the device goes backward in ${this.column}`)
        this.isDone = true
        return
      }
      const index = oid.slice(this.prefix.length)
      const value = toValue(varbind)
      if (value === undefined) this.holes.add(index)
      else this.values.set(index, value)
      this.bytes += oid.length + (typeof value === 'object' || typeof value === 'string' ? value.length : 0)
      this.cursor = oid
    }
    if (this.rows === rowsBefore) throw new Error(`the device repeats entries of ${this.column} without end`)
  }
}

function isAfter(oid: string, other: string): boolean {
  const numbers = oid.split('.')
  const others = other.split('.')
  const at = numbers.findIndex((number, i) => number !== others[i])
  return at >= 0 && Number(numbers[at]) > Number(others[at] ?? -1)
}
