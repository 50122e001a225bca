import { PROTOCOL_VERSIONS } from '../../contracts/protocol/version.ts'
import { defineScalarSetting } from '../framework/scalar-setting.ts'

/**
 * Who may send queries to port 9002: anyone, enrolled nodes and holders of an API token, or only the latter.
 * From the weakest to the strictest.
 */
export const READ_ACCESS_MODES = ['open', 'enrolled', 'token'] as const
export type ReadAccessMode = (typeof READ_ACCESS_MODES)[number]

export const READ_ACCESS_DESCRIPTIONS: Readonly<Record<ReadAccessMode, string>> = {
  open: 'any host that reaches port 9002 can read all telemetry',
  enrolled: 'queries need an enrolled node or an API token',
  token: 'queries need an API token, also on nodes',
}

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
