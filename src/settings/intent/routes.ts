import type { AdminRoute } from '../../protocol/core/route.ts'
import { uploadRequest } from '../framework/routes.ts'
import { MAX_INTENT_UPLOAD_BYTES } from './schema.ts'

export const addIntentRoute = {
  path: '/v1/intent/add',
  role: 'administrator',
  auditName: 'netq add intent',
  maxBodyBytes: MAX_INTENT_UPLOAD_BYTES,
  ...uploadRequest,
} satisfies AdminRoute

export const deleteIntentRoute = {
  path: '/v1/intent/delete',
  role: 'administrator',
  auditName: 'netq del intent',
} satisfies AdminRoute

export const showIntentRoute = { path: '/v1/intent/show', role: 'reader' } satisfies AdminRoute
