import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { z } from 'zod'
import type { AdminRoute, RequestFlags, Route, RouteInput } from '../protocol/core/route.ts'
import { validateRequest } from '../protocol/messages/error-http.ts'
import { ApiError } from '../protocol/messages/errors.ts'

declare module 'fastify' {
  interface FastifyContextConfig {
    readonly declaration?: AdminRoute
  }
}

interface RawBody extends RequestFlags {
  readonly name?: unknown
  readonly [key: string]: unknown
}

type RawRequest = FastifyRequest<{ Body: RawBody }>

/** `input` is the validated body, and `body` is what the client sent. */
export type RouteRequest<R extends Route> = RawRequest & { readonly input: RouteInput<R> }

/** Registers a route of the admin API. The body is validated after the caller has been authorized. */
export function serveRoute<R extends AdminRoute>(
  server: FastifyInstance,
  route: R,
  handle: (request: RouteRequest<R>, reply: FastifyReply) => unknown,
): void {
  const { path, maxBodyBytes } = route
  const options = { config: { declaration: route }, ...(maxBodyBytes && { bodyLimit: maxBodyBytes }) }
  server.post(path, options, async (request, reply) => {
    const input = parseRouteBody(route, request.body)
    return handle(Object.assign(request as RawRequest, { input }), reply)
  })
}

/** Returns undefined for a path that does not exist. */
export const findDeclaration = (request: FastifyRequest): AdminRoute | undefined =>
  request.routeOptions.config.declaration

/** Makes the server refuse to register a route other than with `serveRoute`. */
export function requireDeclarations(server: FastifyInstance): void {
  server.addHook('onRoute', ({ url, config }) => {
    if (config?.declaration?.path !== url) throw new Error(`route ${url} has no declaration: use serveRoute`)
  })
}

/** A schema is built at the first request, because most routes are rarely used. */
const schemas = new WeakMap<Route, z.ZodType>()

/** Validates a body by the schema of its route. Throws ApiError if it is invalid. */
export function parseRouteBody<R extends Route>(
  route: R,
  body: unknown,
  defaultDescription = 'invalid request',
): RouteInput<R> {
  if (!route.schema) return body as RouteInput<R>
  const schema = schemas.get(route) ?? route.schema(z)
  schemas.set(route, schema)
  const { invalid = defaultDescription } = route
  if (typeof invalid === 'string') return validateRequest(schema, body, invalid) as RouteInput<R>
  const { success, data } = schema.safeParse(body)
  if (!success) throw new ApiError(invalid)
  return data as RouteInput<R>
}
