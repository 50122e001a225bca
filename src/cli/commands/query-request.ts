import type { QueryRequest } from '../../base/protocol/local-api.ts'
import { runQueryRoute } from '../../query/definitions/routes.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { toPortableTimes } from '../core/time-arguments.ts'

/** Builds the request to netqd for a query with the arguments of a command line. */
export function toQueryRequest(
  question: string,
  { hostname, ...typed }: QueryArguments,
  options: Pick<QueryRequest, 'inOneLine'> = {},
): { readonly path: string; readonly body: QueryRequest } {
  const args = toPortableTimes(typed, Date.now())
  const body = { question, ...(typeof hostname === 'string' ? { hostname } : {}), args, ...options }
  return { path: runQueryRoute.path, body }
}
