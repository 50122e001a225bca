/** The output of `netq test profile`. */

import { formatTable } from '../../base/text/format/table.ts'
import { SENSOR_UNITS } from '../../protocol/stats/samples.ts'
import type { ProfileReport } from '../../settings/devices/poller-api.ts'
import type { Profiles } from '../../settings/devices/profile.ts'
import type { TableReading } from '../driver.ts'
import { readBgp } from './bgp.ts'
import { CachedValue } from './cached-value.ts'
import { INTERFACE_COLUMNS, parseInterfaces } from './interfaces.ts'
import { readDiscoveredNeighbors } from './lldp.ts'
import { MibReader } from './mib-reader.ts'
import { ProfileSet } from './profiles/profile-set.ts'
import type { SnmpReader } from './reader.ts'
import { createResourceCatalog, readResources } from './resources.ts'
import { createSensorCatalog, readSensors } from './sensors.ts'
import { parseSystem, SYSTEM_SCALARS } from './system.ts'
import { NO_BRIDGE } from './vlans.ts'

const TIME_LIMIT_MS = 50_000

/** Reads a device's hardware once, with these profiles and the built-in ones. */
export async function testProfiles(reader: SnmpReader, profiles: Profiles): Promise<ProfileReport> {
  const limits = { deadline: performance.now() + TIME_LIMIT_MS, partMs: TIME_LIMIT_MS }
  const mib = new MibReader(reader, AbortSignal.timeout(TIME_LIMIT_MS), new Map(), limits)
  const system = parseSystem(await mib.get(SYSTEM_SCALARS))
  const profile = new ProfileSet(profiles).select(system.objectId)
  const sensorRows = createSensorCatalog(profile)
  const resourceRows = createResourceCatalog(profile)
  const { reading, samples = [] } = await readSensors(mib, system, new CachedValue(), sensorRows)
  await resourceRows.discover(mib)
  const { cpuPercent, memoryPercent } = (await readResources(mib, resourceRows)) ?? {}
  const directory = parseInterfaces(await mib.walk(INTERFACE_COLUMNS), system)
  const neighbors = await readDiscoveredNeighbors(mib, directory, NO_BRIDGE, profile)
  const sensors = listRows(reading)
  const formatValue = (name: unknown) =>
    samples
      .filter((one) => one.name === name)
      .map(({ value, quantity }) => `${value} ${SENSOR_UNITS[quantity]}`)
      .join(', ')
  const rows = [
    ...Object.entries({ cpu: cpuPercent, memory: memoryPercent }).map(([kind, percent]) => [
      kind,
      '',
      percent === undefined ? 'not found' : `${percent} %`,
    ]),
    ...sensors.map(({ type, name, state, message }) => [type, name, formatValue(name), state, message]),
    ...samples
      .filter((one) => !sensors.some(({ name }) => name === one.name))
      .map(({ quantity, name }) => [quantity, name, formatValue(name)]),
    ...listRows(await readBgp(mib, profile.bgp)).map(({ peerName, peerAsn, state }) => [
      'bgp',
      peerName,
      peerAsn && `AS ${peerAsn}`,
      state,
    ]),
    ...listRows(neighbors).map((row) => [
      'neighbor',
      row.interface,
      `${row.peerHostname} ${row.peerInterface}`,
    ]),
  ]
  const warnings = Object.entries(profiles).flatMap(([name, { sensors: sources = [] }]) =>
    profile.names.includes(name)
      ? sources.flatMap((source, i) =>
          sensorRows.rows.some((row) => row.source === source)
            ? []
            : `entry ${i + 1} of the sensors of ${name} selects no row`,
        )
      : `the \`match\` of ${name} does not cover this sysObjectID`,
  )
  const heads = ['Kind', 'Name', 'Value', 'State', 'Message']
  const lines = [
    `sysObjectID: ${system.objectId ?? 'not found'}`,
    `Profiles: ${profile.names.join(', ') || 'none, so only the standard MIBs are read'}`,
    ...warnings.map((warning) => `Warning: ${warning}.`),
  ]
  return {
    text: `${lines.join('\n')}\n\n${formatTable(
      heads,
      rows.map((row) => heads.map((_, i) => String(row[i] || '-'))),
    )}`,
  }
}

const listRows = (reading: TableReading) => (reading.state === 'read' ? reading.rows : [])
