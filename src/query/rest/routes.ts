import {
  deriveRestParameters,
  InvalidParametersError,
  type RestParameterMapping,
} from '../../grammar/rest-parameters.ts'
import type { QuerySpec } from '../../tables/core/table.ts'
import type { QueryParams } from '../core/handler.ts'
import type { ResultSchema } from '../core/json-schema.ts'
import { queryHandlers } from '../service/registry.ts'

export const REST_PATH_PREFIX = '/api/v1/'

/** A query as the REST API exposes it. */
export interface RestRoute {
  readonly line: QuerySpec
  readonly records: ResultSchema
  readonly parameters: RestParameterMapping
}

let cachedRoutes: ReadonlyMap<string, RestRoute> | undefined

/** Returns the routes by query name. They are built lazily, because nodes do not need them. */
export function getRestRoutes(): ReadonlyMap<string, RestRoute> {
  if (cachedRoutes) return cachedRoutes
  const commands = [...queryHandlers.values()].flatMap(({ command }) => command ?? [])
  const toParameters = ({ usage }: QuerySpec) => deriveRestParameters(`[<hostname>] ${usage}`, ['json'])
  const routes = commands.map((command) => ({ ...command, parameters: toParameters(command.line) }))
  cachedRoutes = new Map(routes.map((route) => [route.line.name, route]))
  return cachedRoutes
}

/** Converts URL parameters to query parameters. Throws if one is invalid or repeated. */
export function parseRestParams({ parameters }: RestRoute, query: URLSearchParams): QueryParams {
  const values = new Map<string, string>()
  for (const [name, text] of query) {
    if (values.has(name))
      throw new InvalidParametersError(`The parameter ${JSON.stringify(name)} was given more than once.`)
    values.set(name, text)
  }
  const { hostname, ...args } = parameters.toArguments(values)
  return { args, inOneLine: true, ...(typeof hostname === 'string' ? { hostname } : {}) }
}
