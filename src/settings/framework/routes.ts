import type { AdminRoute, RouteRole } from '../../contracts/protocol/route.ts'
import { MAX_CONFIGURATION_BYTES } from './configuration.ts'

export const exportConfigurationRoute = {
  path: '/v1/configuration/show',
  role: 'administrator',
  auditName: 'netq export',
  isReadOnly: true,
} satisfies AdminRoute

export const applyConfigurationRoute = {
  path: '/v1/configuration/apply',
  role: 'administrator',
  auditName: 'netq apply',
  maxBodyBytes: 2 * MAX_CONFIGURATION_BYTES,
} satisfies AdminRoute

/** netqd passes on an export or a change from the REST API. */
export const configurationByTokenRoute = {
  path: '/v1/configuration/by-token',
  role: 'service',
  auditName: 'configuration by API token',
  maxBodyBytes: 2 * MAX_CONFIGURATION_BYTES,
} satisfies AdminRoute

/** The routes of `netq config ts add|del|show <noun>`, for a setting that has named records. */
export interface RecordRoutes {
  readonly add: AdminRoute
  readonly delete: AdminRoute
  readonly show: AdminRoute
}

/** @param role who may add and delete records. Anyone may list them */
export function defineRecordRoutes(
  key: string,
  noun: string,
  role: RouteRole = 'administrator',
): RecordRoutes {
  return {
    add: { path: `/v1/${key}/add`, role, auditName: `netq config ts add ${noun}` },
    delete: { path: `/v1/${key}/delete`, role, auditName: `netq config ts del ${noun}` },
    show: { path: `/v1/${key}/show`, role: 'anyone' },
  }
}
