/**
 * The routes of the REST API that netqd passes on to cts-auth. Their matching, their scope check and their
 * entries in the OpenAPI document use these declarations. cts-auth checks the token again.
 */

import type { TokenScope } from '../../settings/api-tokens/scopes.ts'

export interface RestWriteRoute {
  /** As in OpenAPI: a parameter is in braces. */
  readonly path: string
  /** What an API token needs, for every method that is passed on. */
  readonly scope: TokenScope
}

export const acknowledgmentRoute: RestWriteRoute = {
  path: '/api/v1/alerts/{id}/acknowledgment',
  scope: 'acknowledge',
}
export const acceptanceRoute: RestWriteRoute = { path: '/api/v1/alerts/{id}/acceptance', scope: 'accept' }
export const namedAcceptanceRoute: RestWriteRoute = { path: '/api/v1/acceptances/{name}', scope: 'accept' }

export const changeRoute: RestWriteRoute = { path: '/api/v1/change/{name}', scope: 'change' }
export const changeBeginRoute: RestWriteRoute = { path: '/api/v1/change/{name}/begin', scope: 'change' }
export const changeEndRoute: RestWriteRoute = { path: '/api/v1/change/{name}/end', scope: 'change' }

export const configurationRoute: RestWriteRoute = { path: '/api/v1/configuration', scope: 'configure' }
export const configurationSchemaRoute: RestWriteRoute = {
  path: '/api/v1/configuration/schema',
  scope: 'configure',
}
export const configurationObjectRoute: RestWriteRoute = {
  path: '/api/v1/configuration/{section}/{name}',
  scope: 'configure',
}

/** A GET of this path is the query `silences`, which has the scope of a query. */
export const silencesRoute: RestWriteRoute = { path: '/api/v1/silences', scope: 'silence' }
export const silenceRoute: RestWriteRoute = { path: '/api/v1/silences/{name}', scope: 'silence' }

/**
 * Builds the pattern that matches a route's path, with a group for each parameter.
 * @param parameter the regular expression of a parameter
 */
export const toPathPattern = ({ path }: RestWriteRoute, parameter = '[^/]+'): RegExp =>
  new RegExp(`^${path.replace(/\{\w+\}/g, `(${parameter})`)}$`)
