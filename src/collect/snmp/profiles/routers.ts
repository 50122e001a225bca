import type { Profiles } from '../../../settings/devices/profile.ts'
import { defineVendorColumns, ENTITY, MAIN_MEMORY, toVendorOid } from './standard.ts'

/** The first arc of an index is the kind of component. */
const JUNIPER = defineVendorColumns('2636.3.1.13.1', {
  name: 5,
  state: 6,
  celsius: 7,
  cpu: 8,
  memory: 11,
  megabytes: 15,
})
const JUNIPER_PART = {
  name: JUNIPER.name,
  state: JUNIPER.state,
  states: { 1: 'empty', 2: 'ok', 3: 'ok', 5: 'ok', 6: 'bad (down)', 7: 'ok' },
}
const IS_ROUTING_ENGINE = { is: ['9.*'] }

const HUAWEI = defineVendorColumns('2011.5.25.31.1.1.1.1', { cpu: 5, memory: 7, celsius: 11, limit: 12 })
/** The table has a row for every part, ports included. */
const IS_HUAWEI_BOARD = { oid: HUAWEI.memory, not: ['0'] }

const NOKIA = defineVendorColumns('6527.3.1.2.2.1.8.1', {
  name: 8,
  state: 16,
  celsius: 18,
  limit: 19,
  alarm: 24,
})
/** The highest byte of an index is the class: 5 for a supply, and 6 for a fan. */
const NOKIA_PARTS = [
  { type: 'psu' as const, name: NOKIA.name, where: [{ is: ['*.83886???'] }] },
  { type: 'fan' as const, name: NOKIA.name, where: [{ is: ['*.100663???'] }] },
]

const MIKROTIK = defineVendorColumns('14988.1.1.3.100.1', { name: 2, value: 3 })
const MIKROTIK_UNIT = toVendorOid('14988.1.1.3.100.1.4')

export const ROUTER_PROFILES: Profiles = {
  juniper: {
    match: [toVendorOid('2636')],
    sensors: [
      { type: 'psu', ...JUNIPER_PART, where: [{ is: ['2.*'] }] },
      { type: 'fan', ...JUNIPER_PART, where: [{ is: ['4.*'] }] },
      { type: 'temp', name: JUNIPER.name, value: JUNIPER.celsius },
    ],
    cpu: [{ percent: JUNIPER.cpu, where: [IS_ROUTING_ENGINE] }],
    memory: [
      { percent: JUNIPER.memory, total: JUNIPER.megabytes, scale: 2 ** 20, where: [IS_ROUTING_ENGINE] },
    ],
    bgp: [
      {
        columns: defineVendorColumns('2636.5.1.1.2.1.1.1', {
          state: 2,
          admin: 3,
          local_as: 9,
          address: 11,
          remote_as: 13,
        }),
        default_instance: 0,
      },
    ],
  },
  huawei: {
    match: [toVendorOid('2011')],
    sensors: [
      {
        type: 'temp',
        where: [{ oid: HUAWEI.celsius, not: ['0'] }],
        name: ENTITY.name,
        value: HUAWEI.celsius,
        high: HUAWEI.limit,
      },
      {
        type: 'temp',
        ...defineVendorColumns('2011.5.25.31.1.1.8.1', { state: 5, value: 6 }),
        states: { 1: 'ok', 2: 'high (minor)', 3: 'crit (major)', 4: 'crit (fatal)' },
      },
      { type: 'temp', label: 'slot', value: toVendorOid('2011.2.6.7.1.1.2.1.10') },
      // In both tables, the column before the state is 2 for an empty slot.
      {
        type: 'fan',
        where: [{ oid: toVendorOid('2011.5.25.31.1.1.10.1.6'), not: ['2'] }],
        state: toVendorOid('2011.5.25.31.1.1.10.1.7'),
        states: { 1: 'ok', 2: 'bad (abnormal)' },
      },
      {
        type: 'psu',
        where: [{ oid: toVendorOid('2011.5.25.31.1.1.18.1.5'), not: ['2'] }],
        state: toVendorOid('2011.5.25.31.1.1.18.1.6'),
        states: { 1: 'ok', 2: 'bad (not supplying)', 3: 'ok' },
      },
    ],
    cpu: [
      { percent: HUAWEI.cpu, where: [IS_HUAWEI_BOARD] },
      { percent: toVendorOid('2011.2.6.7.1.1.2.1.5') },
    ],
    memory: [
      { percent: HUAWEI.memory, where: [IS_HUAWEI_BOARD] },
      { percent: toVendorOid('2011.2.6.7.1.1.2.1.6') },
    ],
    bgp: [
      {
        columns: {
          ...defineVendorColumns('2011.5.25.177.1.1.2.1', { remote_as: 2, address: 4, state: 5, admin: 11 }),
          vrf: toVendorOid('2011.5.25.177.1.1.1.1.6'),
        },
        default_instance: 0,
      },
    ],
  },
  'nokia-sros': {
    match: [toVendorOid('6527')],
    sensors: [
      {
        type: 'temp',
        where: [{ oid: NOKIA.celsius, not: ['-1', '-128'] }],
        name: NOKIA.name,
        value: NOKIA.celsius,
        high: NOKIA.limit,
      },
      ...NOKIA_PARTS.flatMap((part) => [
        {
          ...part,
          state: NOKIA.state,
          states: { 2: 'ok', 5: 'bad (failed)', 7: 'empty', 8: 'empty' },
        },
        {
          ...part,
          where: [...part.where, { oid: NOKIA.state, not: ['7', '8'] }],
          state: NOKIA.alarm,
          states: { 1: 'bad (alarm)' },
        },
      ]),
    ],
    cpu: [{ percent: toVendorOid('6527.3.1.2.1.1.1') }],
    memory: [
      { ...defineVendorColumns('6527.3.1.2.1.1', { used: 9, free: 10 }), scale: 1024 },
      { ...defineVendorColumns('6527.3.1.2.1.1', { used: 11, free: 10 }), scale: 1024 },
    ],
    bgp: [
      {
        columns: defineVendorColumns('6527.3.1.2.14.4.7.1', {
          admin: 6,
          state: 59,
          local_as: 65,
          remote_as: 66,
        }),
        default_instance: 1,
      },
    ],
  },
  'nokia-isam': {
    match: [toVendorOid('637.61')],
    sensors: [{ type: 'temp', value: toVendorOid('637.61.1.23.10.1.2') }],
    cpu: [{ percent: toVendorOid('637.61.1.9.29.1.1.4') }],
    memory: [{ ...defineVendorColumns('637.61.1.9.29.2.1', { total: 1, used: 2 }), scale: 2 ** 20 }],
  },
  'nokia-1830': {
    match: [toVendorOid('7483')],
    sensors: [
      { type: 'temp', label: 'card', value: toVendorOid('7483.2.2.3.1.2.1.2.1.13') },
      {
        type: 'fan',
        state: toVendorOid('7483.2.2.5.1.2.1.2.1.11'),
        states: { 3: 'bad (red LED)', 4: 'ok', 5: 'bad (orange LED)' },
      },
    ],
  },
  mikrotik: {
    match: [toVendorOid('14988')],
    sensors: [
      { type: 'temp', ...MIKROTIK, where: [{ oid: MIKROTIK_UNIT, is: ['1'] }] },
      // Its fans stand still while it is cool, so their speed says nothing about their state.
      { type: 'fan', ...MIKROTIK, where: [{ oid: MIKROTIK_UNIT, is: ['2'] }] },
      ...(['psu', 'fan'] as const).map((type) => ({
        type,
        name: MIKROTIK.name,
        where: [{ oid: MIKROTIK.name, is: [`${type}*-state`] }],
        state: MIKROTIK.value,
        states: { 0: 'ok', 1: 'bad (failed)', 2: 'empty' },
      })),
      {
        type: 'temp',
        fallback: true,
        label: 'temperature',
        value: toVendorOid('14988.1.1.3.10'),
        scale: 0.1,
      },
      {
        type: 'temp',
        fallback: true,
        label: 'cpu-temperature',
        value: toVendorOid('14988.1.1.3.11'),
        scale: 0.1,
      },
      {
        type: 'psu',
        fallback: true,
        label: 'psu1-state',
        state: toVendorOid('14988.1.1.3.15'),
        states: { 0: 'bad (failed)', 1: 'ok' },
      },
      // A model with one supply may report 0 for the second.
      { type: 'psu', label: 'psu2-state', state: toVendorOid('14988.1.1.3.16'), states: { 1: 'ok' } },
    ],
    memory: [MAIN_MEMORY],
    lldp_interface: toVendorOid('14988.1.1.11.1.1.8'),
  },
}
