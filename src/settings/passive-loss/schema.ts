import { defineScalarSetting } from '../framework/scalar-setting.ts'

export const passiveLossSetting = defineScalarSetting({
  name: 'passive-loss',
  restore: 'adopt',
  values: ['on', 'off'],
  default: 'on',
  commands: {
    set: 'Let agents look for packet loss in their TCP and interface counters, or stop them. It is on by default',
    show: 'Show whether agents look for packet loss in their counters',
    example: 'off',
  },
  form: {
    label: 'Passive loss detection',
    help: 'Agents look for packet loss in their TCP and interface counters.',
  },
  guide: 'guides/packet-loss.md',
})
