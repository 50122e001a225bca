import { defineScalarSetting } from '../framework/scalar-setting.ts'

export const flowLearningSetting = defineScalarSetting({
  name: 'flow-learning',
  restore: 'adopt',
  values: ['on', 'off'],
  default: 'off',
  commands: {
    set: 'Let agents summarize their TCP sockets, so that netq learns the flows in use. It is off by default',
    show: 'Show whether flows are learned',
    example: 'on',
  },
  form: {
    label: 'Flow learning',
    help: 'Agents report which TCP services are in use.',
  },
  guide: 'guides/flows.md',
})
