import {
  type DeviceSession,
  DeviceUnreachableError,
  LoginRefusedError,
  type PollResult,
  type PollScope,
  type TableReading,
} from '../../collect/driver.ts'
import { NOT_PROVIDED } from '../../collect/readings.ts'
import {
  type DeviceAddresses,
  IP_SCALARS,
  readAddresses,
  toAddressReading,
  toForwardingReading,
} from '../../collect/snmp/addresses.ts'
import { readBgp } from '../../collect/snmp/bgp.ts'
import { CachedValue } from '../../collect/snmp/cached-value.ts'
import { readCounters, readHardwareCounters, readSpeeds } from '../../collect/snmp/counters.ts'
import type { SensorCatalog } from '../../collect/snmp/entity-sensors.ts'
import { INTERFACE_COLUMNS, type InterfaceDirectory, parseInterfaces } from '../../collect/snmp/interfaces.ts'
import {
  type Chassis,
  readChassis,
  toBoardReading,
  toBriefReading,
  toOsReading,
} from '../../collect/snmp/inventory.ts'
import { type BondMembers, LACP_COLUMNS, readBondMembers } from '../../collect/snmp/lag.ts'
import {
  LINK_FIELDS,
  type LinkStates,
  parseLinkStates,
  STATUS_COLUMNS,
  toLinkReading,
  toPortReading,
} from '../../collect/snmp/links.ts'
import { readDiscoveredNeighbors } from '../../collect/snmp/lldp.ts'
import { readMacs } from '../../collect/snmp/macs.ts'
import {
  type Columns,
  createEmptyColumns,
  MibReader,
  type TablePresence,
} from '../../collect/snmp/mib-reader.ts'
import { readNeighbors } from '../../collect/snmp/neighbors.ts'
import {
  OSPF_NEIGHBOR_COLUMNS,
  OSPF_SCALARS,
  OSPF_SETTING_COLUMNS,
  OSPF_STATE_COLUMNS,
  toOspfReading,
} from '../../collect/snmp/ospf.ts'
import {
  BUILT_IN_PROFILES,
  type MergedProfile,
  type ProfileSet,
} from '../../collect/snmp/profiles/profile-set.ts'
import type { SnmpReader } from '../../collect/snmp/reader.ts'
import { createResourceCatalog, type ResourceSource, readResources } from '../../collect/snmp/resources.ts'
import { readRouteEntries } from '../../collect/snmp/route-entries.ts'
import { toRouteReading } from '../../collect/snmp/routes.ts'
import type { RowCatalog } from '../../collect/snmp/row-catalog.ts'
import { createSensorCatalog, readSensors } from '../../collect/snmp/sensors.ts'
import { parseSystem, SYSTEM_SCALARS, type SystemInfo } from '../../collect/snmp/system.ts'
import { type Bridge, NO_BRIDGE, readBridge, toVlanReading } from '../../collect/snmp/vlans.ts'
import type { SensorSource } from '../../settings/devices/profile.ts'
import type { Table } from '../../tables/core/table.ts'
import { boardInventoryTable, inventoryBriefTable, osTable } from '../../tables/host/inventory.ts'
import { sensorsTable } from '../../tables/host/sensors.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { vlanTable } from '../../tables/l2/vlan.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { forwardingTable } from '../../tables/l3/forwarding.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { routeTable } from '../../tables/l3/route.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { physicalPortTable } from '../../tables/link/port.ts'
import { bgpTable } from '../../tables/routing/bgp.ts'
import { ospfTable } from '../../tables/routing/ospf.ts'

/** The tables of each scope, with causes before effects. */
const SCOPE_TABLES: Readonly<Record<PollScope, readonly Table[]>> = {
  state: [linkTable, physicalPortTable, bgpTable, ospfTable],
  tables: [
    ...[addressTable, forwardingTable, vlanTable, lldpTable, neighborTable, macTable, routeTable],
    ...[sensorsTable, osTable, boardInventoryTable, inventoryBriefTable],
  ],
}

/** The time for a poll and for each of its parts. A poll ends before the poller gives it up as a whole. */
const TIME_LIMITS_MS: Readonly<Record<PollScope, { readonly poll: number; readonly part: number }>> = {
  state: { poll: 55_000, part: 20_000 },
  tables: { poll: 280_000, part: 90_000 },
}

/** The chassis is read at every tenth `tables` poll, because ENTITY-MIB can have thousands of rows. */
const CHASSIS_PERIOD = 10

const UNREAD_BONDS: BondMembers = new Map()

/** What rarely changes. A `tables` poll renews it, and a `state` poll reads only what is missing. */
class DeviceMemory {
  readonly presence: TablePresence = new Map()
  readonly directory = new CachedValue<InterfaceDirectory>()
  readonly bridge = new CachedValue<Bridge>()
  readonly bonds = new CachedValue<BondMembers>()
  readonly addresses = new CachedValue<DeviceAddresses>()
  readonly ospfSettings = new CachedValue<Columns<typeof OSPF_SETTING_COLUMNS>>()
  readonly chassis = new CachedValue<readonly Chassis[]>()
  readonly sensors = new CachedValue<SensorCatalog>()
  readonly sensorRows: RowCatalog<SensorSource>
  readonly resourceRows: RowCatalog<ResourceSource>
  readonly profile: MergedProfile
  hadMacs = false

  constructor(profile: MergedProfile) {
    this.profile = profile
    this.sensorRows = createSensorCatalog(profile)
    this.resourceRows = createResourceCatalog(profile)
  }
}

/** Reads one device by SNMP. */
export class SnmpSession implements DeviceSession {
  private readonly reader: SnmpReader & { close(): void }
  private readonly getProfiles: () => ProfileSet
  private memory: DeviceMemory | undefined
  private agentTicks = 0

  constructor(
    reader: SnmpReader & { close(): void },
    getProfiles: () => ProfileSet = () => BUILT_IN_PROFILES,
  ) {
    this.getProfiles = getProfiles
    this.reader = reader
  }

  async poll(scope: PollScope, signal: AbortSignal): Promise<PollResult> {
    const { poll, part } = TIME_LIMITS_MS[scope]
    const limits = { deadline: performance.now() + poll, partMs: part }
    try {
      const system = parseSystem(
        await new MibReader(this.reader, signal, new Map(), limits).get(SYSTEM_SCALARS),
      )
      const profile = this.getProfiles().select(system.objectId)
      // Indexes may differ after a restart. A poll that is still running keeps the former memory to itself.
      if ((system.agentTicks ?? 0) < this.agentTicks || this.memory?.profile !== profile)
        this.memory = new DeviceMemory(profile)
      this.agentTicks = system.agentTicks ?? 0
      const mib = new MibReader(this.reader, signal, this.memory.presence, limits)
      const current = new DevicePoll(mib, system, this.memory, scope)
      const samples = await (scope === 'state' ? current.readState() : current.readTables())
      const { name: systemName, description, uptimeMs } = system
      return { systemName, description, uptimeMs, tables: current.tables, ...samples }
    } catch (error) {
      // The device may restart, and be up for longer than before when it next answers.
      this.memory = undefined
      if (error instanceof DeviceUnreachableError || error instanceof LoginRefusedError || signal.aborted)
        throw error
      const reading = toUnreadable(error instanceof Error ? error.message : String(error))
      return { tables: new Map(SCOPE_TABLES[scope].map((table) => [table, reading])) }
    }
  }

  close(): void {
    this.reader.close()
  }
}

const toUnreadable = (reason: string): TableReading => ({ state: 'unreadable', reason })

/** One poll. A part that fails makes only the tables that need it unreadable. */
class DevicePoll {
  readonly tables: Map<Table, TableReading>
  private readonly mib: MibReader
  private readonly system: SystemInfo
  private readonly memory: DeviceMemory

  constructor(mib: MibReader, system: SystemInfo, memory: DeviceMemory, scope: PollScope) {
    this.mib = mib
    this.system = system
    this.memory = memory
    this.tables = new Map(SCOPE_TABLES[scope].map((table) => [table, NOT_PROVIDED]))
  }

  async readState(): Promise<Pick<PollResult, 'counters' | 'resources'>> {
    const links = await this.readPart([linkTable, physicalPortTable, ospfTable], (mib) => this.readLinks(mib))
    const counters = links && (await this.readPorts(links.directory, links.states))
    if (links) await this.completeLinks(links.directory, links.states)
    await this.readTable(bgpTable, (mib) => readBgp(mib, this.memory.profile.bgp))
    if (links) await this.readTable(ospfTable, (mib) => this.readOspf(mib, links.directory))
    return {
      counters,
      resources: await this.readPart([], (mib) => readResources(mib, this.memory.resourceRows)),
    }
  }

  async readTables(): Promise<Pick<PollResult, 'sensors' | 'hardwareCounters' | 'resources'>> {
    const { memory, system } = this
    const directory = await this.readPart(
      [addressTable, forwardingTable, vlanTable, lldpTable, neighborTable, macTable, routeTable],
      (mib) => this.refreshDirectory(mib),
    )
    const hardwareCounters =
      directory && (await this.readPart([], (mib) => readHardwareCounters(mib, directory)))
    const sensors = await this.readPart([sensorsTable], (mib) =>
      readSensors(mib, system, memory.sensors, memory.sensorRows),
    )
    if (sensors) this.tables.set(sensorsTable, sensors.reading)
    this.tables.set(osTable, toOsReading(system))
    await this.readPart([boardInventoryTable, inventoryBriefTable], async (mib) => {
      const chassis = await memory.chassis.getPeriodically(CHASSIS_PERIOD, () => readChassis(mib))
      this.tables.set(boardInventoryTable, toBoardReading(chassis))
      this.tables.set(inventoryBriefTable, toBriefReading(chassis, system))
    })
    if (directory) {
      await this.readLayer2(directory)
      await this.readLayer3(directory)
    }
    const resources = await this.readPart([], async (mib) =>
      (await memory.resourceRows.discover(mib)) ? readResources(mib, memory.resourceRows) : undefined,
    )
    return { sensors: sensors?.samples, hardwareCounters, resources }
  }

  /** Returns undefined if the part fails. */
  private readPart<T>(dependents: readonly Table[], read: (mib: MibReader) => Promise<T>) {
    return this.mib.attempt<T | undefined>(read, (reason) => {
      for (const table of dependents) this.tables.set(table, toUnreadable(reason))
      return undefined
    })
  }

  private async readTable(table: Table, read: (mib: MibReader) => Promise<TableReading>): Promise<void> {
    await this.readPart([table], async (mib) => this.tables.set(table, await read(mib)))
  }

  private refreshDirectory(mib: MibReader): Promise<InterfaceDirectory> {
    return this.memory.directory.refresh(async () =>
      parseInterfaces(await mib.walk(INTERFACE_COLUMNS), this.system),
    )
  }

  private async readLinks(mib: MibReader) {
    const { memory } = this
    const columns = await mib.walk(STATUS_COLUMNS)
    let directory = memory.directory.value
    if (!directory || ![...columns.oper.keys()].every((index) => directory!.indexes.has(index))) {
      directory = await this.refreshDirectory(mib)
      // A new interface appears with its VLANs and members.
      for (const cached of [memory.bridge, memory.bonds, memory.addresses]) cached.expire()
    }
    return { directory, states: parseLinkStates(columns, directory) }
  }

  private async readPorts(directory: InterfaceDirectory, states: LinkStates) {
    const speeds = await this.readPart([physicalPortTable], readSpeeds)
    if (speeds) this.tables.set(physicalPortTable, toPortReading(states, speeds))
    const isUp = (index: string) => states.byIndex.get(index)?.state === 'up'
    return this.readPart([], (mib) => readCounters(mib, directory, speeds ?? new Map(), isUp))
  }

  /** A fault in the MIBs of VLANs or bonds must not hide the state of the links. */
  private async completeLinks(directory: InterfaceDirectory, states: LinkStates): Promise<void> {
    const { memory, system } = this
    const bridge = await this.recall(memory.bridge, NO_BRIDGE, (mib) => readBridge(mib, system))
    const bonds = await this.recall(memory.bonds, UNREAD_BONDS, (mib) => readBondMembers(mib, directory))
    const lacp = await this.readPart([], (mib) => mib.getRows(LACP_COLUMNS, [...bonds.keys()]))
    const unreadFields = [
      ...(bridge === NO_BRIDGE ? LINK_FIELDS.bridge : []),
      ...(bonds === UNREAD_BONDS ? LINK_FIELDS.bonds : lacp ? [] : LINK_FIELDS.lacp),
    ]
    const reading = toLinkReading(states, { bridge, bonds, lacp: lacp ?? createEmptyColumns(LACP_COLUMNS) })
    this.tables.set(
      linkTable,
      reading.state === 'read' && unreadFields.length > 0 ? { ...reading, unreadFields } : reading,
    )
  }

  /** After a failure, uses the former value or `fallback` until a `tables` poll succeeds. */
  private async recall<T>(
    cached: CachedValue<T>,
    fallback: T,
    read: (mib: MibReader) => Promise<T>,
  ): Promise<T> {
    return cached.get(async () => (await this.readPart([], read)) ?? cached.value ?? fallback)
  }

  private async readOspf(mib: MibReader, directory: InterfaceDirectory): Promise<TableReading> {
    const { ospfSettings, addresses } = this.memory
    const { routerId } = await mib.get(OSPF_SCALARS)
    if (routerId === undefined) return NOT_PROVIDED
    const states = await mib.walk(OSPF_STATE_COLUMNS)
    const neighbors = await mib.walk(OSPF_NEIGHBOR_COLUMNS)
    if (![...states.state.keys()].every((index) => ospfSettings.value?.area.has(index))) {
      ospfSettings.expire()
      addresses.expire()
    }
    const settings = await ospfSettings.get(() => mib.walk(OSPF_SETTING_COLUMNS))
    await mib.confirm(OSPF_SCALARS.routerId)
    const known = await addresses.get(() => readAddresses(mib, directory))
    return toOspfReading({ routerId, states, neighbors, settings }, directory, known)
  }

  private async readLayer2(directory: InterfaceDirectory): Promise<void> {
    const { memory, system } = this
    await this.readPart([], (mib) => memory.bonds.refresh(() => readBondMembers(mib, directory)))
    const bridge = await this.readPart([vlanTable, macTable], (mib) =>
      memory.bridge.refresh(() => readBridge(mib, system)),
    )
    await this.readTable(lldpTable, (mib) =>
      readDiscoveredNeighbors(mib, directory, memory.bridge.value ?? NO_BRIDGE, memory.profile),
    )
    if (!bridge) return
    this.tables.set(vlanTable, toVlanReading(bridge, directory))
    await this.readTable(macTable, async (mib) => {
      const reading = await readMacs(mib, directory, bridge, memory.hadMacs)
      memory.hadMacs ||= reading.state === 'read' && reading.rows.length > 0
      return reading
    })
  }

  private async readLayer3(directory: InterfaceDirectory): Promise<void> {
    const { memory } = this
    memory.ospfSettings.expire()
    const addresses = await this.readPart([addressTable, routeTable], (mib) =>
      memory.addresses.refresh(() => readAddresses(mib, directory)),
    )
    if (addresses) this.tables.set(addressTable, toAddressReading(addresses))
    await this.readTable(forwardingTable, async (mib) =>
      toForwardingReading(await mib.get(IP_SCALARS), directory),
    )
    await this.readTable(neighborTable, (mib) => readNeighbors(mib, directory, memory.addresses.value))
    if (!addresses) return
    await this.readTable(routeTable, async (mib) => {
      const entries = await readRouteEntries(mib)
      return entries ? toRouteReading(entries, directory, addresses) : NOT_PROVIDED
    })
  }
}
