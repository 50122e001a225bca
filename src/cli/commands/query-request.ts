import type { QueryRequest } from '../../protocol/cluster/local-api.ts'
import { runQueryRoute } from '../../protocol/query/routes.ts'
import type { QueryArguments } from '../../tables/core/table.ts'

/** Builds the request to netqd for a query with the arguments of a command line. */
export function toQueryRequest(
  question: string,
  { hostname, ...args }: QueryArguments,
  options: Pick<QueryRequest, 'inOneLine'> = {},
): { readonly path: string; readonly body: QueryRequest } {
  const body = { question, ...(typeof hostname === 'string' ? { hostname } : {}), args, ...options }
  return { path: runQueryRoute.path, body }
}
