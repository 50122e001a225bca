import { EPOCH_SECONDS_DESCRIPTION } from '../../src/model/protocol/console.ts'
import { formatIsoSeconds } from '../../src/text/parse/time.ts'
import { type FetchError, useFetch } from './api.ts'
import { resolvePageTime, type UrlParams } from './router.ts'

/** What a field or a parameter can be, as the OpenAPI document of the REST API has it. */
interface Schema {
  readonly type?: string | readonly string[]
  readonly enum?: readonly string[]
  readonly description?: string
  readonly properties?: Readonly<Record<string, Schema>>
  readonly items?: Schema
}

export interface ApiParameter {
  readonly name: string
  readonly required: boolean
  readonly description: string
  readonly schema: Schema
}

/** A question that can be asked of the network: all that the pages know of it, they have from the server. */
export interface ApiQuery {
  readonly name: string
  readonly title: string
  readonly summary: string
  readonly parameters: readonly ApiParameter[]
  /** The lists in the answer, and the fields of each of them; what was asked for is the first. */
  readonly lists: ReadonlyMap<string, FieldSchemas>
}

export type FieldSchemas = Readonly<Record<string, Schema>>

interface OpenApi {
  readonly paths: Readonly<
    Record<
      string,
      {
        readonly get: {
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

/** They are others after an upgrade only, and so are the pages then. */
let catalog: readonly ApiQuery[] | undefined

/** Asks the server which questions it answers, unless it has said so. */
export function useQueryCatalog(): { readonly isLoaded: boolean; readonly error: FetchError | undefined } {
  const { data, error } = useFetch<OpenApi>(catalog ? undefined : '/api/v1/openapi.json')
  catalog ??= data && Object.values(data.paths).flatMap(({ get }) => toApiQuery(get) ?? [])
  return { isLoaded: catalog !== undefined, error }
}

/** The questions that the server answers, for pages that are shown once it has said them (console.tsx). */
export const getQueryCatalog = () => catalog!

/** Undefined: it is no question, such as the stream of what changes in answers. */
function toApiQuery(get: OpenApi['paths'][string]['get']): ApiQuery | undefined {
  const { operationId: name, summary, parameters, responses } = get
  const json = responses[200].content['application/json']
  if (!json) return undefined
  const { properties = {} } = json.schema
  const lists = Object.entries(properties).filter(([key, { type }]) => key !== 'notes' && type === 'array')
  return {
    name,
    title: name.replaceAll('-', ' '),
    summary,
    parameters,
    lists: new Map(lists.map(([key, { items }]) => [key, items?.properties ?? {}])),
  }
}

export const isTimestampField = ({ description = '' }: Schema) =>
  description.includes(EPOCH_SECONDS_DESCRIPTION)

/** An hour, as where no time is given in a command. */
const DEFAULT_RANGE_MS = 3_600_000

/**
 * The parameters by which a question is asked for the moment of the page, or why it cannot be.
 * @param rangeMs how long before that changes and events are asked for, in milliseconds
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
  const until = hasParameter('between') ? resolvePageTime(around) : undefined
  if (until === undefined) return [{}, `This view is not available for ${around}; showing current data.`]
  return [{ between: formatIsoSeconds(until - rangeMs), and: formatIsoSeconds(until) }]
}
