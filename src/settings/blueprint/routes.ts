import type { AdminRoute } from '../../protocol/core/route.ts'
import { uploadRequest } from '../framework/routes.ts'
import { MAX_BLUEPRINT_UPLOAD_BYTES } from './schema.ts'

export const addBlueprintRoute = {
  path: '/v1/blueprint/add',
  role: 'administrator',
  auditName: 'netq add blueprint',
  maxBodyBytes: MAX_BLUEPRINT_UPLOAD_BYTES,
  ...uploadRequest,
} satisfies AdminRoute

export const deleteBlueprintRoute = {
  path: '/v1/blueprint/delete',
  role: 'administrator',
  auditName: 'netq del blueprint',
} satisfies AdminRoute

export const showBlueprintRoute = { path: '/v1/blueprint/show', role: 'reader' } satisfies AdminRoute
