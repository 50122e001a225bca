import { z } from 'zod'
import { loginEditResultSchema, loginEditSchema } from '../../access/definitions/agent-login.ts'
import { auditEditSchema, MAX_AUDIT_BODY_BYTES } from '../../access/definitions/audit.ts'
import {
  acknowledgmentEditSchema,
  acknowledgmentOutcomeSchema,
} from '../../detect/definitions/alerts/acknowledgment.ts'
import { tokenUseWriteRoute } from '../api-tokens/peer-routes.ts'
import { deviceWriteRoute } from '../devices/peer-routes.ts'
import { enrollmentWriteRoute } from '../enrollment/peer-routes.ts'
import { intentWriteRoute } from '../intent/peer-routes.ts'
import { labelsWriteRoute } from '../labels/peer-routes.ts'
import { limitWriteRoute } from '../limits/peer-routes.ts'
import { MAX_CHECK_INPUT_CHARS, MAX_CONFIGURATION_BYTES } from './configuration.ts'
import { configurationEditSchema } from './configuration-edit.ts'
import { editOutcomeSchema } from './named-setting.ts'
import { namedSettingEditSchema } from './registry.ts'
import type { ScalarSetting } from './scalar-setting.ts'
import { SCALAR_SETTINGS, type ScalarSettingName } from './scalar-settings.ts'

const writes = {
  named: {
    // The path predates the other named settings, and peers of older releases use it.
    path: '/v1/token',
    request: z.union([
      namedSettingEditSchema,
      // Replaces the blueprint or a server's custom checks. Empty text deletes them.
      z.object({
        do: z.literal('set-basis'),
        name: z.string().max(100),
        text: z.string().max(MAX_CHECK_INPUT_CHARS),
      }),
    ]),
    response: z.object({ outcome: editOutcomeSchema }),
    bodyLimit: 2 * MAX_CHECK_INPUT_CHARS,
  },
  intent: intentWriteRoute,
  enrollment: enrollmentWriteRoute,
  logins: { path: '/v1/logins', request: loginEditSchema, response: loginEditResultSchema },
  labels: labelsWriteRoute,
  devices: deviceWriteRoute,
  configuration: {
    path: '/v1/configuration',
    request: configurationEditSchema,
    response: z.object({ outcome: editOutcomeSchema }),
    bodyLimit: 4 * MAX_CONFIGURATION_BYTES,
  },
  limit: limitWriteRoute,
  tokenUse: tokenUseWriteRoute,
  audit: {
    path: '/v1/audit',
    request: auditEditSchema,
    response: z.object({}),
    bodyLimit: MAX_AUDIT_BODY_BYTES,
  },
  alertAcknowledgment: {
    path: '/v1/alert-acknowledgment',
    request: acknowledgmentEditSchema,
    response: z.object({ outcome: acknowledgmentOutcomeSchema }),
  },
}

function toScalarWrite({ values, wire }: ScalarSetting) {
  const toLiterals = (value: string) =>
    Object.entries(wire.toPeerRequest(value)).map(([key, item]) => [key, z.literal(item)] as const)
  const request = z.union(values.map((value) => z.object(Object.fromEntries(toLiterals(value)))))
  return { path: wire.peerPath, request, response: z.object({}) }
}

/** The enrollment mode shares its call with approvals and tokens, so `writes` takes precedence. */
type Writes = typeof writes &
  Record<Exclude<ScalarSettingName, keyof typeof writes>, ReturnType<typeof toScalarWrite>>

export type SettingKind = keyof Writes
export type SettingEdit<K extends SettingKind> = z.infer<Writes[K]['request']>
export type SettingWriteResult<K extends SettingKind> = z.infer<Writes[K]['response']>

const scalarWrites = Object.fromEntries(
  SCALAR_SETTINGS.map((setting) => [setting.name, toScalarWrite(setting)]),
)

/** The peer calls with which a server forwards a change of settings to the master. */
export const SETTING_WRITE_RPCS = { ...scalarWrites, ...writes } as Writes as {
  readonly [K in SettingKind]: {
    readonly path: string
    readonly request: z.ZodType<SettingEdit<K>>
    readonly response: z.ZodType<SettingWriteResult<K>>
    readonly bodyLimit?: number
  }
}
