import type { Profiles } from '../../../settings/devices/profile.ts'
import {
  defineDraftBgpTable,
  defineVendorColumns,
  ENTITY,
  ENTITY_SENSOR,
  ENTITY_STATE_SENSORS,
  FRR_TABLE,
  IS_FIRST_ROW,
  IS_POWER_SUPPLY,
  STORAGE,
  toVendorOid,
} from './standard.ts'

const IRONWARE_STATES = { 2: 'ok', 3: 'bad (failure)' }
const FS_STATES = { 1: 'empty', 2: 'bad (no power)', 4: 'ok', 5: 'bad (abnormal)' }
const CUMULUS_PEER = { state: 2, admin: 3, remote_as: 9, interface: 25 }

export const SWITCH_PROFILES: Profiles = {
  arista: {
    match: [toVendorOid('30065')],
    sensors: ENTITY_STATE_SENSORS,
    memory: [{ ...STORAGE, where: [IS_FIRST_ROW], caches: [`${STORAGE.used}.2`, `${STORAGE.used}.3`] }],
    bgp: [defineDraftBgpTable(toVendorOid('30065.4.1.1.2.1'))],
  },
  cumulus: {
    match: [toVendorOid('40310')],
    sensors: [
      {
        type: 'psu',
        where: [IS_POWER_SUPPLY],
        name: ENTITY.name,
        state: ENTITY_SENSOR.status,
        states: { 1: 'ok', 3: 'bad (not operational)' },
      },
    ],
    bgp: [
      {
        columns: defineVendorColumns('40310.7.3.1.1', { ...CUMULUS_PEER, address: 7 }),
        default_instance: 254,
      },
      { columns: defineVendorColumns('40310.4.3.1.1', CUMULUS_PEER) },
      FRR_TABLE,
    ],
  },
  ironware: {
    match: [toVendorOid('1991')],
    sensors: [
      { type: 'temp', ...defineVendorColumns('1991.1.1.2.13.1.1', { description: 3, value: 4 }), scale: 0.5 },
      {
        type: 'psu',
        ...defineVendorColumns('1991.1.1.1.2.1.1', { description: 2, state: 3 }),
        where: [{ oid: toVendorOid('1991.1.1.1.2.1.1.2'), not: ['*not present*'] }],
        states: IRONWARE_STATES,
      },
      {
        type: 'fan',
        ...defineVendorColumns('1991.1.1.1.3.1.1', { description: 2, state: 3 }),
        states: IRONWARE_STATES,
      },
    ],
    cpu: [{ percent: toVendorOid('1991.1.1.2.1.52') }],
    memory: [{ percent: toVendorOid('1991.1.1.2.1.53') }],
  },
  fs: {
    match: [toVendorOid('52642.1.1.10')],
    sensors: [
      { type: 'psu', state: toVendorOid('52642.1.1.10.2.1.1.41.1.3'), states: FS_STATES },
      { type: 'fan', state: toVendorOid('52642.1.1.10.2.1.1.43.1.4'), states: FS_STATES },
    ],
  },
}
