import type { FastifyServerOptions } from 'fastify'

const rejectSchema = () => {
  throw new Error('route JSON schemas are not supported: validate input with zod')
}

/**
 * For each fastify(): without it, its compilers of JSON schemas are loaded, which nobody uses here: 110
 * files, a sixth of what the start of cts-auth costs.
 */
export const FASTIFY_NO_SCHEMA_OPTIONS: Pick<FastifyServerOptions, 'schemaController'> = {
  schemaController: { compilersFactory: { buildValidator: rejectSchema, buildSerializer: rejectSchema } },
}
