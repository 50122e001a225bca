import type { Profiles } from '../../../settings/devices/profile.ts'
import { defineVendorColumns, ENTITY, ENVMON_STATES, IS_POWER_SUPPLY, toVendorOid } from './standard.ts'

/** The other pools are small, and full by design. */
const MAIN_POOLS = ['processor', 'system memory', 'dp system memory']
const IS_MAIN_POOL = { oid: toVendorOid('9.9.221.1.1.1.1.3'), is: MAIN_POOLS }

export const CISCO_PROFILES: Profiles = {
  cisco: {
    match: [toVendorOid('9')],
    sensors: [
      // CISCO-ENVMON-MIB. Its descriptions include the state, so they are no names.
      {
        type: 'temp',
        ...defineVendorColumns('9.9.13.1.3.1', { description: 2, value: 3, state: 6 }),
        states: { ...ENVMON_STATES, 2: 'high (warning)', 3: 'crit (critical)', 4: 'crit (shutdown)' },
      },
      {
        type: 'fan',
        ...defineVendorColumns('9.9.13.1.4.1', { description: 2, state: 3 }),
        states: ENVMON_STATES,
      },
      {
        type: 'psu',
        ...defineVendorColumns('9.9.13.1.5.1', { description: 2, state: 3 }),
        states: ENVMON_STATES,
      },
      // CISCO-ENTITY-FRU-CONTROL-MIB, in which line cards have a power state too.
      {
        type: 'psu',
        fallback: true,
        where: [IS_POWER_SUPPLY],
        name: ENTITY.name,
        state: toVendorOid('9.9.117.1.1.2.1.2'),
        states: {
          2: 'ok',
          8: 'bad (failed)',
          9: 'bad (fan failed)',
          12: 'bad (no inline power)',
          other: 'bad (off)',
        },
      },
      {
        type: 'fan',
        fallback: true,
        name: ENTITY.name,
        state: toVendorOid('9.9.117.1.4.1.1.1'),
        states: { 2: 'ok', 3: 'bad (down)', 4: 'bad (warning)' },
      },
      // The small-business switches.
      {
        type: 'fan',
        ...defineVendorColumns('9.6.1.101.83.1.1.1', { description: 2, state: 3 }),
        states: ENVMON_STATES,
      },
      {
        type: 'psu',
        ...defineVendorColumns('9.6.1.101.83.1.2.1', { description: 2, state: 3 }),
        states: ENVMON_STATES,
      },
      { type: 'temp', value: toVendorOid('9.6.1.101.53.15.1.10') },
      { type: 'temp', fallback: true, value: toVendorOid('9.6.1.101.83.5.1.1.2') },
    ],
    // The averages of one minute, then of five.
    cpu: [
      { percent: toVendorOid('9.9.109.1.1.1.1.7') },
      { percent: toVendorOid('9.9.109.1.1.1.1.8') },
      { percent: toVendorOid('9.9.109.1.1.1.1.5') },
      { percent: toVendorOid('9.6.1.101.1.8') },
    ],
    memory: [
      { ...defineVendorColumns('9.9.221.1.1.1.1', { used: 18, free: 20 }), where: [IS_MAIN_POOL] },
      { ...defineVendorColumns('9.9.221.1.1.1.1', { used: 7, free: 8 }), where: [IS_MAIN_POOL] },
      {
        ...defineVendorColumns('9.9.48.1.1.1', { used: 5, free: 6 }),
        where: [{ oid: toVendorOid('9.9.48.1.1.1.2'), is: MAIN_POOLS }],
      },
      { ...defineVendorColumns('9.9.109.1.1.1.1', { used: 12, free: 13 }), scale: 1024 },
    ],
    bgp: [
      { columns: defineVendorColumns('9.9.187.1.2.5.1', { state: 3, admin: 4, local_as: 8, remote_as: 11 }) },
    ],
    neighbors: [
      {
        ...defineVendorColumns('9.9.23.1.2.1.1', { hostname: 6, port: 7 }),
        enabled: toVendorOid('9.9.23.1.3.1'),
      },
    ],
  },
  'cisco-exalink': {
    match: [toVendorOid('43296')],
    sensors: [
      { type: 'temp', ...defineVendorColumns('43296.3.2.1.1', { name: 2, value: 3 }) },
      { type: 'fan', ...defineVendorColumns('43296.3.2.2.1', { name: 2, value: 3 }) },
    ],
  },
  'cisco-viptela': {
    match: [toVendorOid('41916')],
    cpu: [{ idle: toVendorOid('41916.11.1.16') }],
    memory: [{ ...defineVendorColumns('41916.11.1', { total: 17, used: 18 }), scale: 1024 }],
  },
}
