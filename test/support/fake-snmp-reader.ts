import type { SnmpColumn, SnmpReader, SnmpValue } from '../../src/collect/snmp/reader.ts'

export type SnmpObjects = Record<string, SnmpValue>

/** Serves objects from memory, in the order in which they were added. */
export class FakeSnmpReader implements SnmpReader {
  readonly objects: Map<string, SnmpValue>
  /** The objects of each VLAN's own context. A walk in another VLAN fails. */
  readonly vlans = new Map<number, SnmpObjects>()
  /** A request for an OID with one of these prefixes fails, or hangs until it is aborted. */
  readonly faults = new Map<string, Error | 'hang'>()
  /** The OIDs and columns that were asked for. */
  readonly requested: string[] = []
  isClosed = false

  constructor(objects: SnmpObjects) {
    this.objects = new Map(Object.entries(objects))
  }

  set(objects: SnmpObjects): void {
    for (const [oid, value] of Object.entries(objects)) this.objects.set(oid, value)
  }

  delete(prefix: string): void {
    for (const oid of this.objects.keys()) if (`${oid}.`.startsWith(`${prefix}.`)) this.objects.delete(oid)
  }

  async get(oids: readonly string[], signal: AbortSignal): Promise<(SnmpValue | undefined)[]> {
    await this.receive(oids, signal)
    return oids.map((oid) => this.objects.get(oid))
  }

  async walk(
    columns: readonly string[],
    signal: AbortSignal,
    { vlan, maxRows = Number.POSITIVE_INFINITY }: Parameters<SnmpReader['walk']>[2] = {},
  ): Promise<SnmpColumn[]> {
    await this.receive(columns, signal)
    if (vlan !== undefined && !this.vlans.has(vlan)) throw new Error(`the device ignores VLAN ${vlan}`)
    const objects = vlan === undefined ? this.objects : Object.entries(this.vlans.get(vlan)!)
    return columns.map((column) => {
      const prefix = `${column}.`
      const values = new Map<string, SnmpValue>()
      for (const [oid, value] of objects)
        if (oid.startsWith(prefix)) values.set(oid.slice(prefix.length), value)
      if (values.size > maxRows) throw new Error(`the device has more than ${maxRows} entries in ${column}`)
      return values
    })
  }

  close(): void {
    this.isClosed = true
  }

  private async receive(oids: readonly string[], signal: AbortSignal): Promise<void> {
    this.requested.push(...oids)
    for (const [prefix, fault] of this.faults) {
      if (!oids.some((oid) => `${oid}.`.startsWith(`${prefix}.`))) continue
      if (fault !== 'hang') throw fault
      await new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)))
    }
  }
}
