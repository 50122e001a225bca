import { PROTOCOL_VERSIONS } from '../../contracts/protocol/version.ts'
import { ENROLLMENT_MODES } from '../enrollment/schema.ts'
import { READ_ACCESS_MODES } from '../read-access/schema.ts'
import { STORE_ACCESS_MODES } from '../store-access/schema.ts'
import { defineScalarSetting, type ScalarSetting } from './scalar-setting.ts'

export const clearTextSetting = defineScalarSetting({
  name: 'clear-text',
  restore: 'never',
  values: ['allowed', 'refused'],
  default: 'allowed',
  commands: {
    set: 'Allow or refuse non-TLS connections from servers and agents',
    show: 'Show the clear-text policy, where it is enforced, and the non-TLS clients of this server',
    example: 'refused',
  },
  guide: 'operations/tls.md',
  wakesControlLoop: true,
  invalidCode: 'bad-clear-text',
  describeChange: (value) => [
    { code: `clear-text-${value}`, facts: {} },
    { code: 'look-at-clear-text', facts: {} },
  ],
  wire: { toRequest: (value) => ({ refused: value === 'refused' }) },
})

export const readAccessSetting = defineScalarSetting({
  name: 'read-access',
  restore: 'never',
  values: READ_ACCESS_MODES,
  default: 'open',
  initial: 'enrolled',
  fallback: 'token',
  commands: {
    set: 'Set who may query over the network: anyone, enrolled nodes and API tokens, or only API tokens',
    show: 'Show who may query over the network',
    example: 'enrolled',
  },
  guide: 'operations/access.md',
  requiredProtocol: PROTOCOL_VERSIONS.accessControl,
  invalidCode: 'bad-read-access',
  describeChange: (mode) => [
    { code: 'read-access-set', facts: { mode } },
    ...(mode === 'token' ? [{ code: 'nodes-need-token', facts: {} } as const] : []),
  ],
})

export const storeAccessSetting = defineScalarSetting({
  name: 'store-access',
  restore: 'never',
  values: STORE_ACCESS_MODES,
  default: 'open',
  fallback: 'enrolled',
  commands: {
    set: 'Set who may write to Redis: any client that knows the key prefix, or only agents that log in',
    show: 'Show whether agents must log in to Redis, and which of them cannot',
    example: 'enrolled',
  },
  guide: 'operations/access.md',
  requiredProtocol: PROTOCOL_VERSIONS.logins,
})

const probesSetting = defineScalarSetting({
  name: 'probes',
  restore: 'adopt',
  values: ['on', 'off'],
  default: 'off',
  commands: {
    set: 'Let agents ping their gateways and each other, or stop them. Probes are off by default',
    show: 'Show whether probes are on',
    example: 'on',
  },
  guide: 'guides/probes.md',
  invalidCode: 'bad-probes',
  describeChange: (value) => [{ code: `probes-${value}`, facts: {} }],
  formatValue: (value) => `Probes are ${value}.`,
  wire: { toRequest: (value) => ({ on: value === 'on' }) },
})

const flowLearningSetting = defineScalarSetting({
  name: 'flow-learning',
  restore: 'adopt',
  values: ['on', 'off'],
  default: 'off',
  commands: {
    set: 'Let agents summarize their TCP sockets, so that netq learns the flows in use. It is off by default',
    show: 'Show whether flows are learned',
    example: 'on',
  },
  guide: 'guides/flows.md',
  requiredProtocol: PROTOCOL_VERSIONS.flows,
})

const passiveLossSetting = defineScalarSetting({
  name: 'passive-loss',
  restore: 'adopt',
  values: ['on', 'off'],
  default: 'on',
  commands: {
    set: 'Let agents look for packet loss in their TCP and interface counters, or stop them. It is on by default',
    show: 'Show whether agents look for packet loss in their counters',
    example: 'off',
  },
  guide: 'guides/packet-loss.md',
})

export const enrollmentSetting = defineScalarSetting({
  name: 'enrollment',
  restore: 'never',
  formerName: 'enrolment',
  values: ENROLLMENT_MODES,
  default: 'open',
  commands: {
    set: 'Set how new hosts enroll: automatically, by token or by approval. Known hosts are unaffected',
    show: 'Show the enrollment mode and the agents pending approval',
    example: 'approve',
  },
  guide: 'operations/agents.md',
  invalidCode: 'bad-choice',
  describeChange: (enrolment) => [{ code: 'enrolment-set', facts: { enrolment } }],
  wire: {
    toRequest: (choice) => ({ choice }),
    toPeerRequest: (choice) => ({ do: 'choose', choice }),
    hash: 'enrolment',
    field: 'choice',
  },
})

export const alertNotificationsSetting = defineScalarSetting({
  name: 'alert-notifications',
  restore: 'adopt',
  values: ['on', 'off'],
  default: 'off',
  initial: 'on',
  commands: {
    noun: 'notifier alerts',
    byValue: {
      on: {
        verb: 'add',
        summary:
          'Notify once per alert, in place of the network events that alerts cover (default on a new cluster)',
      },
      off: { verb: 'del', summary: 'Notify of each network event, and only list the alerts' },
    },
  },
  guide: 'guides/alerts.md',
  // The notifier of an older release would ignore the setting once its server became the master.
  requiredProtocol: PROTOCOL_VERSIONS.alerts,
  invalidCode: 'bad-alert-notifications',
  describeChange: (value) => [{ code: `alert-notifications-${value}`, facts: {} }],
  wire: {
    setPath: '/v1/notifier/alerts',
    toRequest: (value) => ({ do: value === 'on' ? 'add' : 'del' }),
    toPeerRequest: (value) => ({ on: value === 'on' }),
  },
})

export const alertSeveritySetting = defineScalarSetting({
  name: 'alert-severity',
  restore: 'adopt',
  values: ['impact', 'fixed'],
  // The filters and receivers of an upgraded cluster were written for the fixed severities.
  default: 'fixed',
  initial: 'impact',
  commands: {
    set: 'Set whether the severity of an alert follows its impact, or is fixed for each kind of fault',
    show: 'Show how the severity of an alert is chosen',
    example: 'impact',
  },
  guide: 'guides/alerts.md',
})

export const flapHoldSetting = defineScalarSetting({
  name: 'flap-hold',
  restore: 'adopt',
  values: ['off', '10m', '1h', '6h', '1d', '2d'],
  default: '2d',
  commands: {
    set: 'Set for how long a fault that returns counts as the same one, and its alert may stay open',
    show: 'Show the hold for recurring faults',
    example: '1h',
  },
  guide: 'guides/alerts.md',
  requiredProtocol: PROTOCOL_VERSIONS.watermarks,
})

const settings = [
  clearTextSetting,
  readAccessSetting,
  storeAccessSetting,
  probesSetting,
  flowLearningSetting,
  passiveLossSetting,
  enrollmentSetting,
  alertNotificationsSetting,
  alertSeveritySetting,
  flapHoldSetting,
]

export type ScalarSettingName = (typeof settings)[number]['name']

/** All scalar settings, in help order. */
export const SCALAR_SETTINGS: readonly ScalarSetting<string, ScalarSettingName>[] = settings
