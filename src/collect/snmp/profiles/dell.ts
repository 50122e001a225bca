import type { Profiles } from '../../../settings/devices/profile.ts'
import { defineVendorColumns, ENVMON_STATES, toVendorOid } from './standard.ts'

const OS10_STATES = { 1: 'ok', 2: 'bad (down)', 6: 'empty', 7: 'bad (down)', 8: 'bad (failed)' }
const OS9_STATES = { 1: 'ok', 2: 'bad (down)', 3: 'empty' }

export const DELL_PROFILES: Profiles = {
  'dell-os10': {
    match: [toVendorOid('674.11000.5000.100')],
    sensors: [
      { type: 'temp', label: 'chassis', value: toVendorOid('674.11000.5000.100.4.1.1.3.1.11') },
      { type: 'temp', label: 'card', value: toVendorOid('674.11000.5000.100.4.1.1.4.1.5') },
      { type: 'psu', state: toVendorOid('674.11000.5000.100.4.1.2.1.1.4'), states: OS10_STATES },
      {
        type: 'fan',
        label: 'tray',
        state: toVendorOid('674.11000.5000.100.4.1.2.2.1.4'),
        states: OS10_STATES,
      },
      { type: 'fan', state: toVendorOid('674.11000.5000.100.4.1.2.3.1.7'), states: OS10_STATES },
    ],
    // It calls established sessions halted, so its administrative state would hide a failure.
    bgp: [
      {
        columns: defineVendorColumns('674.11000.5000.200.1.1.2.1', { local_as: 7, remote_as: 10, state: 13 }),
        default_instance: 1,
      },
    ],
  },
  // The chassis MIB of release 9.10, then the earlier one of the S series.
  'dell-os9': {
    match: [toVendorOid('6027')],
    sensors: [
      { type: 'temp', value: toVendorOid('6027.3.26.1.3.4.1.13') },
      { type: 'psu', state: toVendorOid('6027.3.26.1.4.6.1.4'), states: OS9_STATES },
      { type: 'fan', state: toVendorOid('6027.3.26.1.4.7.1.4'), states: OS9_STATES },
      { type: 'temp', fallback: true, value: toVendorOid('6027.3.10.1.2.2.1.14') },
      { type: 'psu', fallback: true, state: toVendorOid('6027.3.10.1.2.3.1.2'), states: OS9_STATES },
      { type: 'fan', fallback: true, state: toVendorOid('6027.3.10.1.2.4.1.2'), states: OS9_STATES },
    ],
    cpu: [{ percent: toVendorOid('6027.3.26.1.4.4.1.4') }, { percent: toVendorOid('6027.3.10.1.2.9.1.3') }],
    memory: [
      { percent: toVendorOid('6027.3.26.1.4.4.1.6') },
      { percent: toVendorOid('6027.3.10.1.2.9.1.5') },
    ],
  },
  'dell-n-series': {
    match: [toVendorOid('674.10895')],
    sensors: [
      { type: 'temp', value: toVendorOid('674.10895.5000.2.6132.1.1.43.1.8.1.5') },
      {
        type: 'fan',
        ...defineVendorColumns('674.10895.3000.1.2.110.7.1.1', { description: 2, state: 3 }),
        states: ENVMON_STATES,
      },
      {
        type: 'psu',
        ...defineVendorColumns('674.10895.3000.1.2.110.7.2.1', { description: 2, state: 3 }),
        states: ENVMON_STATES,
      },
    ],
    cpu: [{ percent: toVendorOid('89.1.8') }],
    memory: [
      { ...defineVendorColumns('674.10895.5000.2.6132.1.1.1.1.4', { free: 1, total: 2 }), scale: 1024 },
    ],
  },
}
