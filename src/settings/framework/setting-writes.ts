import { z } from 'zod'
import { loginEditResultSchema, loginEditSchema } from '../../access/definitions/agent-login.ts'
import { auditEditSchema, MAX_AUDIT_BODY_BYTES } from '../../access/definitions/audit.ts'
import { tokenReferenceSchema } from '../../access/definitions/token-use.ts'
import { ipSchema } from '../../base/messages/schemas.ts'
import { MAX_HOSTS_PER_REQUEST } from '../../cluster/definitions/peer.ts'
import {
  acknowledgmentEditSchema,
  acknowledgmentOutcomeSchema,
} from '../../detect/definitions/alerts/acknowledgment.ts'
import { apiTokenSetting } from '../api-tokens/schema.ts'
import { deviceEditResultSchema, deviceEditSchema } from '../devices/peer-routes.ts'
import { ENROLLMENT_MODES } from '../enrollment/modes.ts'
import { MAX_STORED_LABEL_CHARS } from '../labels/schema.ts'
import { type LimitEdit, type LimitName, limitNames, MAX_LIMIT_VALUE } from '../limits/schema.ts'
import { MAX_CONFIGURATION_BYTES } from './configuration.ts'
import { configurationEditSchema } from './configuration-edit.ts'
import { namedRecordSchema } from './named-setting.ts'
import { namedSettingEditSchema } from './registry.ts'
import type { ScalarSetting } from './scalar-setting.ts'
import { SCALAR_SETTINGS, type ScalarSettingName } from './scalar-settings.ts'

/** The size limit of a blueprint, of the intent, or of one server's custom checks. */
export const MAX_CHECK_INPUT_CHARS = 1_000_000

/** TAKEN: the name already exists. UNKNOWN: the name does not exist. FULL: the limit is reached. */
const outcome = z.enum(['OK', 'TAKEN', 'UNKNOWN', 'FULL'])
export type SettingEditOutcome = z.infer<typeof outcome>

const hostname = z.string().max(253)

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
    response: z.object({ outcome }),
    bodyLimit: 2 * MAX_CHECK_INPUT_CHARS,
  },
  intent: {
    path: '/v1/intent',
    // The rules as JSON. Empty text deletes them.
    request: z.object({ text: z.string().max(MAX_CHECK_INPUT_CHARS) }),
    response: z.object({}),
    bodyLimit: 4 * MAX_CHECK_INPUT_CHARS,
  },
  enrollment: {
    path: '/v1/enrolment',
    request: z.discriminatedUnion('do', [
      z.object({ do: z.literal('choose'), choice: z.enum(ENROLLMENT_MODES) }),
      z.object({
        do: z.literal('accept'),
        // `digest` is the SHA-1 of the agent's secret, a prefix of it, or `-` for an agent without a secret.
        agents: z
          .array(z.object({ host: hostname, digest: z.string().regex(/^(-|[0-9a-f]{16,40})$/) }))
          .max(MAX_HOSTS_PER_REQUEST)
          .readonly(),
      }),
      z.object({
        do: z.literal('add'),
        digest: z.string().regex(/^[0-9a-f]{40}$/),
        token: namedRecordSchema.extend({ until: z.int().optional() }),
      }),
      z.object({ do: z.literal('del'), name: z.string().max(100) }),
    ]),
    // `changed` lists the hosts whose pending agent was replaced or has gone away in the meantime.
    response: z.object({ outcome, changed: z.array(hostname).max(MAX_HOSTS_PER_REQUEST) }),
  },
  logins: { path: '/v1/logins', request: loginEditSchema, response: loginEditResultSchema },
  labels: {
    path: '/v1/labels',
    // Replaces all labels, if `previous` is still their revision. Otherwise the outcome is TAKEN.
    request: z.object({
      previous: z.string().max(36),
      revision: z.uuid(),
      text: z.string().max(MAX_STORED_LABEL_CHARS),
    }),
    response: z.object({ outcome }),
    bodyLimit: 4 * MAX_STORED_LABEL_CHARS,
  },
  devices: { path: '/v1/devices', request: deviceEditSchema, response: deviceEditResultSchema },
  configuration: {
    path: '/v1/configuration',
    request: configurationEditSchema,
    response: z.object({ outcome }),
    bodyLimit: 4 * MAX_CONFIGURATION_BYTES,
  },
  limit: {
    path: '/v1/limit',
    request: z.object({
      name: z.enum(limitNames as [LimitName, ...LimitName[]]),
      amount: z.exactOptional(z.int().min(1).max(MAX_LIMIT_VALUE)),
      table: z.exactOptional(z.string().regex(/^[a-z-]{1,40}$/)),
    }) satisfies z.ZodType<LimitEdit>,
    response: z.object({}),
  },
  tokenUse: {
    path: '/v1/token-use',
    request: z.object({
      uses: z
        .array(tokenReferenceSchema.extend({ at: z.int().min(0), address: ipSchema }))
        .max(apiTokenSetting.maxRecords),
    }),
    response: z.object({}),
  },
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
