import type { FastifyServerOptions } from 'fastify'

const rejectSchema = () => {
  throw new Error('route JSON schemas are not supported: validate input with zod')
}

/**
 * Pass to every fastify() call to avoid loading its unused JSON schema compilers: 110 files, or a sixth of
 * the startup time of cts-auth.
 */
export const FASTIFY_NO_SCHEMA_OPTIONS: Pick<FastifyServerOptions, 'schemaController'> = {
  schemaController: { compilersFactory: { buildValidator: rejectSchema, buildSerializer: rejectSchema } },
}
