import { MAX_PAGE_ROWS } from '../../protocol/cluster/local-api.ts'
import {
  deriveQueryParameters,
  InvalidParametersError,
  type RestParameterMapping,
} from '../../protocol/grammar/rest-parameters.ts'
import { isSiteQuery } from '../../settings/sites/site-query.ts'
import type { QuerySpec } from '../../tables/core/table.ts'
import { type DocumentFormat, listDocumentFormats } from '../core/document-formats.ts'
import type { QueryParams } from '../core/handler.ts'
import type { ResultSchema } from '../core/json-schema.ts'
import { queryHandlers } from '../service/registry.ts'

/** The size of a page that has a cursor but no limit. */
export const DEFAULT_PAGE_ROWS = 1000

/** A query as the REST API exposes it. */
export interface RestRoute {
  readonly line: QuerySpec
  readonly records: ResultSchema
  /** True if it accepts `limit` and `cursor`. */
  readonly isPaged?: true
  readonly parameters: RestParameterMapping
  /** The formats that it offers besides JSON. */
  readonly formats: readonly DocumentFormat[]
}

let cachedRoutes: ReadonlyMap<string, RestRoute> | undefined

/** Returns the routes by query name. They are built lazily, because nodes do not need them. */
export function getRestRoutes(): ReadonlyMap<string, RestRoute> {
  if (cachedRoutes) return cachedRoutes
  const commands = [...queryHandlers.values()].flatMap(({ command }) => command ?? [])
  const routes = commands.map((command) => ({
    ...command,
    parameters: deriveQueryParameters(command.line),
    formats: listDocumentFormats(command.line.usage),
  }))
  cachedRoutes = new Map(routes.map((route) => [route.line.name, route]))
  return cachedRoutes
}

/** Converts URL parameters to query parameters. Throws if one is invalid or repeated. */
export function parseRestParams(
  { line, parameters, isPaged, formats }: RestRoute,
  query: URLSearchParams,
): QueryParams {
  const values = new Map<string, string>()
  for (const [name, text] of query) {
    if (values.has(name))
      throw new InvalidParametersError(`The parameter ${JSON.stringify(name)} was given more than once.`)
    values.set(name, text)
  }
  const site = isSiteQuery(line.name) ? values.get('site') : undefined
  if (site !== undefined) values.delete('site')
  const page = isPaged && takePage(values)
  const formatArgs = takeFormatArguments(values, formats)
  const { hostname, json, ...args } = parameters.toArguments(values)
  return {
    args: { ...args, ...(formatArgs ?? { json: json! }) },
    inOneLine: true,
    ...(page && { page }),
    ...(site !== undefined && { site }),
    ...(typeof hostname === 'string' ? { hostname } : {}),
  }
}

/** Removes the output format, which the grammar of the parameters lacks because it always ends in `json`. */
function takeFormatArguments(
  values: Map<string, string>,
  formats: readonly DocumentFormat[],
): QueryParams['args'] | undefined {
  const takeFlag = (name: string) => {
    const text = values.get(name) ?? 'false'
    if (text !== 'true' && text !== 'false')
      throw new InvalidParametersError(`Parameter ${name} must be true or false.`)
    values.delete(name)
    return text === 'true'
  }
  const [format, other] = formats.filter(takeFlag)
  if (other) throw new InvalidParametersError(`Parameters ${format} and ${other} cannot be combined.`)
  const isRaw = formats.includes('csv') && takeFlag('raw')
  if (isRaw && format !== 'csv') throw new InvalidParametersError('Parameter raw applies only with csv=true.')
  return format && { [format]: true, ...(isRaw && { raw: true }) }
}

/** Removes the paging parameters, which are not part of the command line. */
function takePage(values: Map<string, string>): QueryParams['page'] {
  const limitText = values.get('limit')
  const cursor = values.get('cursor')
  if (limitText === undefined && cursor === undefined) return undefined
  values.delete('limit')
  values.delete('cursor')
  const limit = Number(limitText ?? DEFAULT_PAGE_ROWS)
  if (!/^\d+$/.test(limitText ?? '1') || limit < 1 || limit > MAX_PAGE_ROWS)
    throw new InvalidParametersError(`Parameter limit must be a number from 1 to ${MAX_PAGE_ROWS}.`)
  return { limit, ...(cursor === undefined ? {} : { cursor }) }
}
