import type { AdminRoute } from '../../contracts/protocol/route.ts'

/** Twice MAX_STORED_LABEL_CHARS. */
const MAX_BODY_BYTES = 8_000_000

export const addLabelsRoute = {
  path: '/v1/labels/add',
  role: 'administrator',
  auditName: 'netq config ts add label',
  maxBodyBytes: MAX_BODY_BYTES,
} satisfies AdminRoute

export const deleteLabelsRoute = {
  path: '/v1/labels/delete',
  role: 'administrator',
  auditName: 'netq config ts del label',
  maxBodyBytes: MAX_BODY_BYTES,
} satisfies AdminRoute

export const importLabelsRoute = {
  path: '/v1/labels/import',
  role: 'administrator',
  auditName: 'netq config ts import labels',
  maxBodyBytes: MAX_BODY_BYTES,
} satisfies AdminRoute

export const deleteImportedLabelsRoute = {
  path: '/v1/labels/delete-imported',
  role: 'administrator',
  auditName: 'netq config ts del imported-labels',
  maxBodyBytes: MAX_BODY_BYTES,
} satisfies AdminRoute
