/** The routes of netq-poller, on its Unix socket. They store nothing. */

import type { Route } from '../../protocol/core/route.ts'
import { deviceTestRequestSchema } from './poller-api.ts'

const deviceRequest = { schema: () => deviceTestRequestSchema, invalid: 'invalid device' }

/** Reads a device once. */
export const pollerTestRoute = { path: '/v1/test-device', ...deviceRequest } satisfies Route

/** Responds with the output of a vendor's commands. */
export const pollerRecordRoute = { path: '/v1/record-device', ...deviceRequest } satisfies Route

/** Responds with what the request's profiles read. */
export const pollerProfileRoute = { path: '/v1/test-profile', ...deviceRequest } satisfies Route
