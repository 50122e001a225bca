import type { Route, RouteBody } from '../../protocol/core/route.ts'
import { callDaemon } from './rpc-client.ts'

/** Calls a route of a local daemon, and returns its JSON response. Rejects on any failure. */
export function callRoute<Response, R extends Route = Route>(
  socketPath: string,
  route: R,
  body: Readonly<RouteBody<R>>,
  timeoutMs?: number,
  options?: Parameters<typeof callDaemon<Response>>[4],
): Promise<Response> {
  return callDaemon(socketPath, route.path, body, timeoutMs, options)
}
