/** The routes of netq-poller, on its Unix socket. Each takes a DeviceTestRequest, and stores nothing. */

import type { Route } from '../../base/protocol/route.ts'

/** Reads a device once. */
export const pollerTestRoute = { path: '/v1/test-device' } satisfies Route

/** Responds with the output of a vendor's commands. */
export const pollerRecordRoute = { path: '/v1/record-device' } satisfies Route

/** Responds with what the request's profiles read. */
export const pollerProfileRoute = { path: '/v1/test-profile' } satisfies Route
