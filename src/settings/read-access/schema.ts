import { READ_ACCESS_MODES } from '../../protocol/values/read-access-modes.ts'
import { defineScalarSetting } from '../framework/scalar-setting.ts'

export const readAccessSetting = defineScalarSetting({
  name: 'read-access',
  restore: 'never',
  values: READ_ACCESS_MODES,
  default: 'enrolled',
  fallback: 'token',
  commands: {
    set: 'Set who may query over the network: accepted nodes and API tokens, or only API tokens',
    show: 'Show who may query over the network',
    example: 'token',
  },
  guide: 'operations/access.md',
  invalidCode: 'bad-read-access',
  describeChange: (mode) => [
    { code: 'read-access-set', facts: { mode } },
    ...(mode === 'token' ? [{ code: 'nodes-need-token', facts: {} } as const] : []),
  ],
})
