import type { Table } from '../../tables/core/table.ts'
import { linkTable } from '../../tables/link/link.ts'
import { physicalPortTable } from '../../tables/link/port.ts'
import type { DeviceSession, PollResult, PollScope, TableReading } from '../driver.ts'
import { readCounters, readSpeeds } from './mibs/counters.ts'
import { INTERFACE_COLUMNS, parseInterfaces } from './mibs/interfaces.ts'
import { LACP_COLUMNS, readBondMembers } from './mibs/lag.ts'
import { parseLinkStates, STATUS_COLUMNS, toLinkReading, toPortReading } from './mibs/links.ts'
import { MibReader } from './mibs/mib-reader.ts'
import { parseSystem, SYSTEM_SCALARS } from './mibs/system.ts'
import { readBridge } from './mibs/vlans.ts'
import type { SnmpReader } from './reader.ts'

/** Reads one device by SNMP. */
export class SnmpSession implements DeviceSession {
  private readonly reader: SnmpReader & { close(): void }

  constructor(reader: SnmpReader & { close(): void }) {
    this.reader = reader
  }

  async poll(scope: PollScope, signal: AbortSignal): Promise<PollResult> {
    const mib = new MibReader(this.reader, signal, new Map())
    const system = parseSystem(await mib.get(SYSTEM_SCALARS))
    const tables = new Map<Table, TableReading>()
    const result = {
      systemName: system.name,
      description: system.description,
      uptimeMs: system.uptimeMs,
      tables,
    }
    if (scope === 'tables') return result
    const directory = parseInterfaces(await mib.walk(INTERFACE_COLUMNS), system)
    const states = parseLinkStates(await mib.walk(STATUS_COLUMNS), directory)
    const [bridge, bonds] = [await readBridge(mib, system), await readBondMembers(mib, directory)]
    const lacp = await mib.getRows(LACP_COLUMNS, [...bonds.keys()])
    const speeds = await readSpeeds(mib)
    tables.set(linkTable, toLinkReading(states, { bridge, bonds, lacp }))
    tables.set(physicalPortTable, toPortReading(states, speeds))
    const isUp = (index: string) => states.byIndex.get(index)?.state === 'up'
    return { ...result, counters: await readCounters(mib, directory, speeds, isUp) }
  }

  close(): void {
    this.reader.close()
  }
}
