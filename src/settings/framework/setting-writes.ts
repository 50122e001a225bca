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
import { SCALAR_SETTINGS } from './scalar-settings.ts'

const scalarEditSchema = z.union(
  SCALAR_SETTINGS.map(({ name, values }) => z.object({ name: z.literal(name), value: z.literal(values) })),
)

const writes = {
  scalar: { path: '/v1/settings/scalar', request: scalarEditSchema, response: z.object({}) },
  named: {
    path: '/v1/settings/named',
    request: namedSettingEditSchema,
    response: z.object({ outcome: editOutcomeSchema }),
    bodyLimit: 2 * MAX_CHECK_INPUT_CHARS,
  },
  /** Replaces the blueprint or a server's custom checks. Empty text deletes them. */
  checkInput: {
    path: '/v1/settings/check-input',
    request: z.object({
      hash: z.enum(['blueprint', 'checks']),
      field: z.string().max(100),
      text: z.string().max(MAX_CHECK_INPUT_CHARS),
    }),
    response: z.object({}),
    bodyLimit: 2 * MAX_CHECK_INPUT_CHARS,
  },
  intent: intentWriteRoute,
  enrollment: enrollmentWriteRoute,
  logins: { path: '/v1/logins', request: loginEditSchema, response: loginEditResultSchema },
  labels: labelsWriteRoute,
  devices: deviceWriteRoute,
  configuration: {
    path: '/v1/settings/configuration',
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

type Writes = typeof writes

export type SettingKind = keyof Writes
export type SettingEdit<K extends SettingKind> = z.infer<Writes[K]['request']>
export type SettingWriteResult<K extends SettingKind> = z.infer<Writes[K]['response']>

/** The peer calls with which a server forwards a change of settings to the master. */
export const SETTING_WRITE_RPCS = writes as {
  readonly [K in SettingKind]: {
    readonly path: string
    readonly request: z.ZodType<SettingEdit<K>>
    readonly response: z.ZodType<SettingWriteResult<K>>
    readonly bodyLimit?: number
  }
}

const SETTINGS_PREFIX = '/v1/settings/'

/**
 * True for a change that waits for the store's migration. The others keep agents, audits and alerts working
 * during an upgrade, so their calls must keep their form. The previous release knows no other path.
 */
export const needsMigratedStore = (kind: SettingKind): boolean =>
  writes[kind].path.startsWith(SETTINGS_PREFIX)
