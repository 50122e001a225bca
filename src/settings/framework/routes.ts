import type { ZodType } from 'zod'
import type { AdminRoute, Route, RouteRole, Zod } from '../../protocol/core/route.ts'
import { type ApplyRequest, MAX_CONFIGURATION_BYTES } from './configuration.ts'

const MAX_SECRETS = 10_000
/** A declaration that computed this itself would stay in every bundle, used or not. */
const MAX_APPLY_BODY_BYTES = 2 * MAX_CONFIGURATION_BYTES

/** Either a file, or one object of the section `what`. */
function describeApplyRequest(z: Zod) {
  const dryRun = z.boolean().optional()
  const file = z.object({
    file: z.string().max(4096).optional(),
    text: z.string(),
    secrets: z
      .array(z.tuple([z.string(), z.string()]))
      .max(MAX_SECRETS)
      .optional(),
    paths: z
      .array(z.tuple([z.string(), z.string().max(4096)]))
      .max(MAX_SECRETS)
      .optional(),
    prune: z.boolean().optional(),
    dryRun,
  })
  const object = z.object({
    do: z.enum(['add', 'set', 'delete']),
    what: z.string().max(40),
    name: z.string().max(253),
    value: z.unknown().optional(),
    dryRun,
  })
  return z.union([file, object]) as ZodType<ApplyRequest, ApplyRequest>
}

export const exportConfigurationRoute = {
  path: '/v1/configuration/show',
  role: 'administrator',
  auditName: 'netq export',
  isReadOnly: true,
  schema: (z) => z.object({ json: z.boolean().optional(), schema: z.boolean().optional() }),
  invalid: 'invalid export',
} satisfies AdminRoute

export const applyConfigurationRoute = {
  path: '/v1/configuration/apply',
  role: 'administrator',
  auditName: 'netq apply',
  maxBodyBytes: MAX_APPLY_BODY_BYTES,
  schema: describeApplyRequest,
  invalid: 'invalid configuration',
} satisfies AdminRoute

/** netqd passes on an export or a change from the REST API. */
export const configurationByTokenRoute = {
  path: '/v1/configuration/by-token',
  role: 'service',
  auditName: 'configuration by API token',
  maxBodyBytes: MAX_APPLY_BODY_BYTES,
  schema: (z) =>
    z.object({
      token: z.string(),
      address: z.string(),
      request: describeApplyRequest(z).optional(),
      schema: z.boolean().optional(),
    }),
  invalid: 'invalid configuration',
} satisfies AdminRoute

/** The body of a request that names one record. */
export const namedRequest = {
  schema: (z: Zod) => z.object({ name: z.string().min(1) }),
  invalid: { code: 'token-missing', facts: {} },
} satisfies Partial<Route>

/** The body of a request that uploads the `text` of a file. `file` is its name in error messages. */
export const uploadRequest = {
  schema: (z: Zod) => z.object({ file: z.string().optional().catch(undefined), text: z.string() }),
  invalid: { code: 'file-missing', facts: {} },
} satisfies Partial<Route>

/** The routes of `netq add|del|show <noun>`, for a setting that has named records. */
export interface RecordRoutes {
  /** The setting's `parseRequest` checks the other fields, each with an error of its own. */
  readonly add: AdminRoute & typeof namedRequest
  readonly delete: AdminRoute & typeof namedRequest
  readonly show: AdminRoute
}

/** @param role who may add and delete records. Anyone may list them */
export function defineRecordRoutes(
  key: string,
  noun: string,
  role: RouteRole = 'administrator',
): RecordRoutes {
  return {
    add: { path: `/v1/${key}/add`, role, auditName: `netq add ${noun}`, ...namedRequest },
    delete: { path: `/v1/${key}/delete`, role, auditName: `netq del ${noun}`, ...namedRequest },
    show: { path: `/v1/${key}/show`, role: 'reader' },
  }
}
