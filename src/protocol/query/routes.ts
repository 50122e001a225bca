/**
 * The routes of netqd.
 * The browser bundle imports this file, so it imports nothing.
 */

/** Runs one QueryRequest, on the Unix socket or on port 9002. */
export const runQueryRoute = { path: '/v1/show' } as const

/** Responds with `{}`. */
export const aliveRoute = { path: '/v1/alive' } as const

/** On the Unix socket: responds with QueryLatencies. */
export const queryLatencyRoute = { path: '/v1/latency' } as const

/** GET on port 9002: the network's metrics for Prometheus. */
export const networkMetricsRoute = { path: '/metrics' } as const

/** All versions of the REST API are below this path. */
export const REST_ROOT = '/api/'
export const REST_PATH_PREFIX = '/api/v1/'

/** Each query is a route of the REST API, under the name that specs.ts or its table declares. */
export const toRestPath = (queryName: string): string => REST_PATH_PREFIX + queryName

/** GET, without a token. */
export const openApiRoute = { path: '/api/v1/openapi.json' } as const
