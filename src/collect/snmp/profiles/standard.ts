/** What every device is asked for after its own profile, and the parts that several makes share. */

import type { BgpSource, Profile, SensorSource } from '../../../settings/devices/profile.ts'
import { ENTITY_ENTRY } from '../inventory.ts'
import { defineColumns, ENTERPRISES, MIB_2 } from '../mib-reader.ts'

/** Returns an OID below `enterprises`. */
export const toVendorOid = (arcs: string): string => `${ENTERPRISES}.${arcs}`

export const defineVendorColumns = <Name extends string>(
  entry: string,
  numbers: Record<Name, number>,
): Readonly<Record<Name, string>> => defineColumns(toVendorOid(entry), numbers)

export const ENTITY = defineColumns(ENTITY_ENTRY, { description: 2, class: 5, name: 7 })
export const ENTITY_SENSOR = defineColumns(`${MIB_2}.99.1.1.1`, { type: 1, status: 5 })
export const IS_POWER_SUPPLY = { oid: ENTITY.class, is: ['6'] }
const IS_FAN = { oid: ENTITY.class, is: ['7'] }

const ENTITY_STATE = {
  name: ENTITY.description,
  state: `${MIB_2}.131.1.1.1.3`,
  states: { 2: 'bad (disabled)', 3: 'ok' },
}
/** ENTITY-STATE-MIB. Not for all makes, because some list an empty bay as a disabled part. */
export const ENTITY_STATE_SENSORS: SensorSource[] = [
  { type: 'psu', where: [IS_POWER_SUPPLY], ...ENTITY_STATE },
  { type: 'fan', where: [IS_FAN], ...ENTITY_STATE },
]

/** CiscoEnvMonState, which other makes have copied. */
export const ENVMON_STATES = {
  1: 'ok',
  2: 'bad (warning)',
  3: 'bad (critical)',
  4: 'bad (shutdown)',
  5: 'empty',
  6: 'bad (not functioning)',
}

/** Arista and FRR implement the same draft of a second version of BGP4-MIB. */
export const defineDraftBgpTable = (entry: string): BgpSource => ({
  columns: defineColumns(entry, { local_as: 7, remote_as: 10, admin: 12, state: 13 }),
  // The next table has the error that was last sent.
  last_error: [6, 7].map((column) => entry.replace(/2\.1$/, `3.1.${column}`)),
  default_instance: 1,
})

export const FRR_TABLE = defineDraftBgpTable('1.3.6.1.3.5.1.1.2.1')

export const PROCESSOR_LOAD = `${MIB_2}.25.3.3.1.2`
const STORAGE_ENTRY = `${MIB_2}.25.2.3.1`
export const STORAGE = defineColumns(STORAGE_ENTRY, { unit: 4, total: 5, used: 6 })
/** Not for all makes, because many count their caches as used, and would always seem full. */
export const MAIN_MEMORY = { ...STORAGE, where: [{ oid: `${STORAGE_ENTRY}.2`, is: [`${MIB_2}.25.2.1.2`] }] }
export const IS_FIRST_ROW = { is: ['1'] }

/** HOST-RESOURCES-MIB, and net-snmp's UCD-SNMP-MIB. */
export const STANDARD_PROFILE: Omit<Profile, 'match'> = {
  cpu: [{ percent: PROCESSOR_LOAD, average: true }, { idle: toVendorOid('2021.11.11') }],
  memory: [
    // net-snmp has buffers, page cache, shared and available memory in rows 6, 7, 8 and 11.
    {
      ...STORAGE,
      where: [IS_FIRST_ROW, { oid: `${STORAGE_ENTRY}.3`, is: ['physical memory'] }],
      caches: [`${STORAGE.used}.6`, `${STORAGE.used}.7`],
      shared: `${STORAGE.used}.8`,
      available: `${STORAGE.total}.11`,
    },
    {
      ...defineVendorColumns('2021.4', { total: 5, free: 6 }),
      scale: 1024,
      caches: ['2021.4.14.0', '2021.4.15.0'].map(toVendorOid),
      shared: toVendorOid('2021.4.13.0'),
      available: toVendorOid('2021.4.27.0'),
    },
  ],
}
