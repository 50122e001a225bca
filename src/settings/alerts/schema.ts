import { defineScalarSetting } from '../framework/scalar-setting.ts'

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
  form: {
    label: 'Notifications',
    help: 'An alert groups the network events of one fault.',
    choices: { on: 'One per alert', off: 'One per network event' },
  },
  guide: 'guides/alerts.md',
  invalidCode: 'bad-alert-notifications',
  describeChange: (value) => [{ code: `alert-notifications-${value}`, facts: {} }],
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
  form: {
    label: 'Severity of alerts',
    help: 'By impact, lost traffic is CRITICAL and a failed spare cable is INFO.',
    choices: { impact: 'By impact', fixed: 'Fixed for each kind of fault' },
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
  form: {
    label: 'Hold for recurring faults',
    help: 'A fault that returns within this time counts as the same one.',
    choices: {
      off: 'Off',
      '10m': '10 minutes',
      '1h': '1 hour',
      '6h': '6 hours',
      '1d': '1 day',
      '2d': '2 days',
    },
  },
  guide: 'guides/alerts.md',
})
