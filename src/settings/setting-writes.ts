import { z } from 'zod'
import { loginEditResultSchema, loginEditSchema } from '../protocol/access/agent-login.ts'
import { auditEditSchema, MAX_AUDIT_BODY_BYTES } from '../protocol/access/audit.ts'
import { acknowledgmentEditSchema, acknowledgmentOutcomeSchema } from '../protocol/alerts/acknowledgment.ts'
import { tokenUseWriteRoute } from './api-tokens/peer-routes.ts'
import { configurationEditSchema, editResultSchema } from './configuration-edit.ts'
import { approvalWriteRoute } from './enrollment/peer-routes.ts'
import { MAX_CONFIGURATION_BYTES } from './framework/configuration.ts'
import { isValidRecord } from './setting-hashes.ts'

/** `configuration` writes every setting. The others write the state of agents, tokens, audits and alerts. */
const writes = {
  configuration: {
    path: '/v1/settings/configuration',
    request: configurationEditSchema.superRefine(({ records }, context) => {
      const invalid = records.find((record) => !isValidRecord(record))
      if (invalid) context.addIssue(`a record of ${invalid.hash} is invalid or too large`)
    }),
    response: editResultSchema,
    bodyLimit: 4 * MAX_CONFIGURATION_BYTES,
  },
  approval: approvalWriteRoute,
  logins: { path: '/v1/logins', request: loginEditSchema, response: loginEditResultSchema },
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

/** The peer calls with which a server forwards a write to the master. */
export const SETTING_WRITE_RPCS = writes as {
  readonly [K in SettingKind]: {
    readonly path: string
    readonly request: z.ZodType<SettingEdit<K>>
    readonly response: z.ZodType<SettingWriteResult<K>>
    readonly bodyLimit?: number
  }
}

/**
 * True for a change that waits for the store's migration. The others keep agents, audits and alerts working
 * during an upgrade, so their calls must keep their form. The previous release knows no other path.
 */
export const needsMigratedStore = (kind: SettingKind): boolean =>
  kind === 'configuration' || kind === 'approval'
