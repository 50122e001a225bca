import type { Profiles } from '../../../settings/devices/profile.ts'
import { defineVendorColumns, ENTITY, ENTITY_SENSOR, toVendorOid } from './standard.ts'

const CHASSIS_SENSOR = {
  fallback: true,
  ...defineVendorColumns('11.2.14.11.1.2.6.1', { state: 4, name: 7 }),
  states: { 2: 'bad (bad)', 3: 'bad (warning)', 4: 'ok', 5: 'empty' },
}
const CHASSIS_SENSOR_KIND = toVendorOid('11.2.14.11.1.2.6.1.2')
const COMWARE = defineVendorColumns('25506.2.6.1.1.1.1', { cpu: 6, memory: 8, celsius: 12, limit: 13 })
const COMWARE_STATES = { 1: 'ok', 2: 'bad (inactive)', 3: 'empty', 4: 'empty' }
/** The table has a row for every part, ports included. */
const IS_COMWARE_BOARD = { oid: COMWARE.memory, not: ['0'] }
const CX_TEXT_STATES = {
  ok: 'ok',
  empty: 'empty',
  fault_absent: 'empty',
  unknown: 'unknown',
  uninitialized: 'unknown',
  init: 'unknown',
  other: 'bad',
}

export const HPE_PROFILES: Profiles = {
  'aruba-cx': {
    match: [toVendorOid('47196')],
    sensors: [
      {
        type: 'temp',
        ...defineVendorColumns('47196.4.1.1.3.11.3.1.1', { name: 5, state: 6, value: 7 }),
        scale: 0.001,
        states: { normal: 'ok', max: 'high', critical: 'crit', emergency: 'crit', fault: 'bad' },
      },
      {
        type: 'fan',
        ...defineVendorColumns('47196.4.1.1.3.11.5.1.1', { name: 4, state: 5 }),
        states: CX_TEXT_STATES,
      },
      {
        type: 'psu',
        ...defineVendorColumns('47196.4.1.1.3.11.2.1.1', { name: 3, state: 4 }),
        states: CX_TEXT_STATES,
      },
      {
        type: 'psu',
        fallback: true,
        state: toVendorOid('47196.4.1.1.3.11.2.1.1.11'),
        states: { 1: 'ok', 2: 'empty', 8: 'unknown', 11: 'unknown', 12: 'empty', other: 'bad (fault)' },
      },
      // Early releases have only the supplies' power meters.
      {
        type: 'psu',
        fallback: true,
        where: [{ oid: ENTITY_SENSOR.type, is: ['6'] }],
        name: ENTITY.name,
        state: ENTITY_SENSOR.status,
        states: { 1: 'ok', 3: 'bad (not operational)' },
      },
    ],
  },
  'aruba-controller': {
    match: [toVendorOid('14823')],
    sensors: [
      { type: 'temp', label: 'chassis', value: toVendorOid('14823.2.2.1.2.1.10') },
      { type: 'fan', state: toVendorOid('14823.2.2.1.2.1.17.1.2'), states: { 1: 'ok', 2: 'bad (inactive)' } },
    ],
    cpu: [{ percent: toVendorOid('14823.2.2.1.2.1.13.1.3'), average: true }],
    memory: [{ ...defineVendorColumns('14823.2.2.1.2.1.15.1', { total: 2, used: 3 }), scale: 1024 }],
  },
  'hpe-procurve': {
    match: [toVendorOid('11.2.3.7')],
    sensors: [
      {
        type: 'temp',
        ...defineVendorColumns('11.2.14.11.1.2.8.1.1', { name: 2, value: 3, state: 6 }),
        states: { 1: 'crit (over temperature)', 2: 'ok' },
      },
      {
        type: 'fan',
        state: toVendorOid('11.2.14.11.5.1.54.2.1.1.4'),
        states: {
          0: 'bad (failed)',
          1: 'empty',
          2: 'bad (off)',
          3: 'bad (too slow)',
          4: 'bad (too fast)',
          5: 'ok',
        },
      },
      {
        type: 'psu',
        state: toVendorOid('11.2.14.11.5.1.55.1.1.1.2'),
        states: {
          1: 'empty',
          2: 'bad (not plugged in)',
          3: 'ok',
          4: 'bad (failed)',
          5: 'bad (failed)',
          7: 'bad (auxiliary failure)',
          8: 'bad (not powered)',
          9: 'bad (auxiliary not powered)',
        },
      },
      { type: 'psu', ...CHASSIS_SENSOR, where: [{ oid: CHASSIS_SENSOR_KIND, is: ['*.8.3.1'] }] },
      { type: 'fan', ...CHASSIS_SENSOR, where: [{ oid: CHASSIS_SENSOR_KIND, is: ['*.8.3.2'] }] },
      { type: 'temp', ...CHASSIS_SENSOR, where: [{ oid: CHASSIS_SENSOR_KIND, is: ['*.8.3.3'] }] },
      { type: 'temp', label: 'psu', value: toVendorOid('11.2.14.11.5.1.55.1.1.1.4') },
    ],
    cpu: [{ percent: toVendorOid('11.2.14.11.5.1.9.6.1') }],
    memory: [defineVendorColumns('11.2.14.11.5.1.1.2.1.1.1', { total: 5, used: 7 })],
  },
  'hpe-comware': {
    match: [toVendorOid('25506')],
    sensors: [
      {
        type: 'temp',
        where: [{ oid: COMWARE.celsius, not: ['0', '65535'] }],
        name: ENTITY.name,
        value: COMWARE.celsius,
        high: COMWARE.limit,
      },
      { type: 'fan', state: toVendorOid('25506.8.35.9.1.1.1.2'), states: COMWARE_STATES },
      { type: 'psu', state: toVendorOid('25506.8.35.9.1.2.1.2'), states: COMWARE_STATES },
    ],
    cpu: [{ percent: COMWARE.cpu, where: [IS_COMWARE_BOARD] }],
    memory: [{ percent: COMWARE.memory, where: [IS_COMWARE_BOARD] }],
  },
}
