/** Builds the objects of small devices, and polls them through a FakeSnmpReader. */

import type { PollResult, TableReading } from '../../src/collect/driver.ts'
import type { SnmpValue } from '../../src/collect/snmp/reader.ts'
import { SnmpSession } from '../../src/poller/snmp/session.ts'
import type { Row } from '../../src/tables/core/table.ts'
import { FakeSnmpReader, type SnmpObjects } from './fake-snmp-reader.ts'

export const M = '1.3.6.1.2.1'
export const E = '1.3.6.1.4.1'
export const text = (value: string) => Buffer.from(value)
export const hex = (value: string) => Buffer.from(value.replaceAll(':', ''), 'hex')

/** @param rows the values of each row by column number, by the row's index */
export function table(entry: string, rows: Record<string, Record<number, SnmpValue>>): SnmpObjects {
  const cells = Object.entries(rows).flatMap(([index, row]) =>
    Object.entries(row).map(([column, value]) => [`${entry}.${column}.${index}`, value] as const),
  )
  return Object.fromEntries(cells)
}

export const system = (enterprise: number, description = 'Switch'): SnmpObjects => ({
  [`${M}.1.1.0`]: text(description),
  [`${M}.1.2.0`]: `${E}.${enterprise}.1`,
  [`${M}.1.3.0`]: 500_000,
  [`${M}.1.5.0`]: text('leaf01'),
})

export function port(index: number, name: string, { type = 6, mtu = 1500, oper = 1 } = {}): SnmpObjects {
  return {
    ...table(`${M}.2.2.1`, { [index]: { 2: text(name), 3: type, 4: mtu, 7: 1, 8: oper } }),
    ...table(`${M}.31.1.1.1`, { [index]: { 1: text(name), 6: 0n, 7: 0n, 10: 0n, 15: 10_000 } }),
  }
}

export const address = (ip: string, mask: string, ifIndex: number): SnmpObjects =>
  table(`${M}.4.20.1`, { [ip]: { 2: ifIndex, 3: mask } })

/** Returns the 16 arcs of `2001:db8::<last>`. */
export const ipv6Arcs = (last: number) => `32.1.13.184.${'0.'.repeat(11)}${last}`

export class PolledDevice {
  readonly reader: FakeSnmpReader
  readonly session: SnmpSession
  /** The latest reading of each table, by name. */
  readonly readings: Record<string, TableReading> = {}

  constructor(...objects: readonly SnmpObjects[]) {
    this.reader = new FakeSnmpReader(Object.assign({}, ...objects))
    this.session = new SnmpSession(this.reader)
  }

  async poll(scope: 'state' | 'tables', signal = new AbortController().signal): Promise<PollResult> {
    const result = await this.session.poll(scope, signal)
    for (const [{ name }, reading] of result.tables) this.readings[name] = reading
    return result
  }

  async pollAll(): Promise<this> {
    await this.poll('state')
    await this.poll('tables')
    return this
  }

  rows(name: string): readonly Row[] {
    const reading = this.readings[name]
    if (reading?.state !== 'read') throw new Error(`${name} is ${JSON.stringify(reading)}`)
    return reading.rows
  }

  /** Lists some fields of each row. */
  pick(name: string, ...fields: readonly string[]): unknown[][] {
    return this.rows(name).map((row) => fields.map((field) => row[field]))
  }

  listUnreadable(): string[] {
    return Object.keys(this.readings).filter((name) => this.readings[name]!.state === 'unreadable')
  }
}

export const pollDevice = (...objects: readonly SnmpObjects[]) => new PolledDevice(...objects).pollAll()
