import { defineScalarSetting } from '../framework/scalar-setting.ts'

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
  invalidCode: 'bad-clear-text',
  describeChange: (value) => [
    { code: `clear-text-${value}`, facts: {} },
    { code: 'look-at-clear-text', facts: {} },
  ],
})
