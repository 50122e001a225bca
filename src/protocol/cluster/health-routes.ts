/** The route of port 9003 that netq itself probes, with GET. cluster/health/http.ts has the others. */

import type { Route } from '../core/route.ts'

export const healthProbeRoute = { path: '/health' } satisfies Route
