import type { Profiles } from '../../../settings/devices/profile.ts'
import {
  defineVendorColumns,
  ENTITY_STATE_SENSORS,
  MAIN_MEMORY,
  PROCESSOR_LOAD,
  toVendorOid,
} from './standard.ts'

/** Only the name tells what a FortiGate's sensor measures. */
const FORTIGATE = defineVendorColumns('12356.101.4.3.2.1', { name: 2, value: 3, state: 4 })
const FORTIGATE_TEMPERATURES = [
  '*temp*',
  '*tmp*',
  '*thermal*',
  '*dts*',
  'cpu*core [0-9]*',
  't[drs][0-9]*',
  'lm75*',
]
const IS_FORTIGATE_SUPPLY = { oid: FORTIGATE.name, is: ['ps*'], not: ['*fan*', ...FORTIGATE_TEMPERATURES] }
const ALARM_STATES = { 0: 'ok', 1: 'bad (alarm)' }
/** Each product has a MIB of its own. */
const FORTINET_CPU = [
  '101.4.1.3',
  '106.4.1.2',
  '105.1.6',
  '107.2.1.5',
  '113.1.4',
  '115.1.6',
  '118.3.1.2',
  '121.21.1.2.1',
  '103.2.1.1',
  '112.1.4',
]
const FORTINET_MEMORY = ['105.1.7', '107.2.1.7', '113.1.5', '115.1.7', '118.3.1.3', '121.21.1.2.2', '112.1.5']
const toFortinetPercent = (arcs: string) => ({ percent: toVendorOid(`12356.${arcs}`) })

export const FIREWALL_PROFILES: Profiles = {
  fortinet: {
    match: [toVendorOid('12356')],
    sensors: [
      {
        type: 'temp',
        ...FORTIGATE,
        where: [{ oid: FORTIGATE.name, is: FORTIGATE_TEMPERATURES }],
        states: { 0: 'ok', 1: 'high (alarm)' },
      },
      {
        type: 'fan',
        ...FORTIGATE,
        where: [{ oid: FORTIGATE.name, is: ['*fan*'], not: FORTIGATE_TEMPERATURES }],
        states: ALARM_STATES,
      },
      {
        type: 'psu',
        name: FORTIGATE.name,
        state: FORTIGATE.state,
        where: [IS_FORTIGATE_SUPPLY],
        states: ALARM_STATES,
      },
      {
        type: 'psu',
        name: FORTIGATE.name,
        state: FORTIGATE.value,
        where: [IS_FORTIGATE_SUPPLY],
        states: { lost: 'bad' },
      },
      // An external supply that was never fitted looks like one that has failed.
      {
        type: 'psu',
        name: FORTIGATE.name,
        state: FORTIGATE.value,
        where: [{ oid: FORTIGATE.name, is: ['rps*'] }],
        states: { on: 'ok' },
      },
    ],
    cpu: FORTINET_CPU.map(toFortinetPercent),
    memory: [
      { ...defineVendorColumns('12356.101.4.1', { percent: 4, total: 5 }), scale: 1024 },
      { ...defineVendorColumns('12356.106.4.1', { used: 3, total: 4 }), scale: 1024 },
      { ...defineVendorColumns('12356.103.2.1', { used: 2, total: 3 }), scale: 1024 },
      ...FORTINET_MEMORY.map(toFortinetPercent),
    ],
  },
  // The rows are the management plane and each data plane.
  'palo-alto': {
    match: [toVendorOid('25461')],
    sensors: ENTITY_STATE_SENSORS,
    cpu: [{ percent: PROCESSOR_LOAD }],
    memory: [MAIN_MEMORY],
  },
  'juniper-screenos': {
    match: [toVendorOid('3224')],
    cpu: [{ percent: toVendorOid('3224.16.1.3') }],
    memory: [defineVendorColumns('3224.16.2', { used: 1, free: 2 })],
  },
}
