import { defineScalarSetting } from '../framework/scalar-setting.ts'

export const probesSetting = defineScalarSetting({
  name: 'probes',
  restore: 'adopt',
  values: ['on', 'off'],
  default: 'off',
  commands: {
    set: 'Let agents ping their gateways and each other, or stop them. Probes are off by default',
    show: 'Show whether probes are on',
    showUsage: 'config ts show probes',
    example: 'on',
  },
  form: {
    label: 'Probes',
    help: 'Agents ping their gateways and each other.',
  },
  guide: 'guides/probes.md',
  invalidCode: 'bad-probes',
  describeChange: (value) => [{ code: `probes-${value}`, facts: {} }],
  formatValue: (value) => `Probes are ${value}.`,
})
