import { formatIsoSeconds } from '../../src/base/text/parse/time.ts'
import { openApiRoute } from '../../src/protocol/query/routes.ts'
import { type FetchError, useFetch } from './api.ts'
import { resolveSelectedTime, type UrlParams } from './router.ts'
import { describeFields, type FieldSchemas, type Schema } from './table/columns.ts'

export interface ApiParameter {
  readonly name: string
  readonly required: boolean
  readonly description: string
  readonly schema: Schema
}

/** A query of the REST API. The console learns everything about it from the server's OpenAPI document. */
export interface ApiQuery {
  readonly name: string
  readonly title: string
  readonly summary: string
  readonly parameters: readonly ApiParameter[]
  /** The arrays in the response, with their fields. The first one is the main result. */
  readonly lists: ReadonlyMap<string, FieldSchemas>
  /** The same arrays as the server describes them, with the columns of all views. */
  readonly listSchemas: ReadonlyMap<string, Schema>
}

interface OpenApi {
  readonly paths: Readonly<
    Record<
      string,
      {
        readonly get?: {
          readonly operationId: string
          readonly summary: string
          readonly parameters: readonly ApiParameter[]
          readonly responses: {
            readonly 200: { readonly content: { readonly 'application/json'?: { readonly schema: Schema } } }
          }
        }
      }
    >
  >
}

/** Cached for the life of the page: the queries change only with an upgrade, which replaces the pages too. */
let catalog: readonly ApiQuery[] | undefined

/** Loads the query catalog on first use. */
export function useQueryCatalog(): { readonly isLoaded: boolean; readonly error: FetchError | undefined } {
  const { data, error } = useFetch<OpenApi>(catalog ? undefined : openApiRoute.path)
  catalog ??= data && Object.values(data.paths).flatMap(({ get }) => toApiQuery(get) ?? [])
  return { isLoaded: catalog !== undefined, error }
}

/** Available only in pages wrapped by `withQueryCatalog` (console.tsx). */
export const getQueryCatalog = () => catalog!

/** Returns undefined for endpoints that are not JSON queries, such as the event stream. */
function toApiQuery(get: OpenApi['paths'][string]['get']): ApiQuery | undefined {
  if (!get) return undefined
  const { operationId: name, summary, parameters, responses } = get
  const json = responses[200].content['application/json']
  if (!json) return undefined
  const { properties = {} } = json.schema
  const lists = Object.entries(properties).filter(
    ([key, { type }]) => !['notes', 'sites'].includes(key) && type === 'array',
  )
  return {
    name,
    title: toDisplayName(name),
    summary,
    // The links in a table lead to this cluster's nodes.
    parameters: parameters.filter((parameter) => parameter.name !== 'site'),
    lists: new Map(lists.map(([key, list]) => [key, describeFields(list)])),
    listSchemas: new Map(lists),
  }
}

/** Spells the API name of a query or check as the CLI does. */
export const toDisplayName = (name: string) =>
  name
    .replace(/^past$/, 'storage')
    .replace(/\bown$/, 'custom')
    .replaceAll('-', ' ')

/** Matches the default range of the CLI. */
const DEFAULT_RANGE_MS = 3_600_000

/**
 * Returns the parameters that run a query at the selected time, and a warning if the query does not support
 * that.
 * @param rangeMs length of the range before that time, for queries of changes and events
 */
export function toTimeParams(
  query: ApiQuery,
  params: UrlParams,
  around: string | undefined,
  rangeMs = DEFAULT_RANGE_MS,
): [UrlParams, string?] {
  const hasParameter = (name: string) => query.parameters.some((parameter) => parameter.name === name)
  if (around === undefined || params.between || params.changes) return [{}]
  if (hasParameter('around')) return [{ around }]
  const until = hasParameter('between') ? resolveSelectedTime(around) : undefined
  if (until === undefined) return [{}, `This view is not available for ${around}; showing current data.`]
  return [{ between: formatIsoSeconds(until - rangeMs), and: formatIsoSeconds(until) }]
}
