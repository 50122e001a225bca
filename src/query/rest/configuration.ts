import type { IncomingMessage } from 'node:http'
import { unescape as decodePercents } from 'node:querystring'
import { parseJsonObject } from '../../base/text/parse/json.ts'
import { HttpError, type HttpReply } from '../../http/reply.ts'
import {
  type ApplyRequest,
  CONFIGURATION_TIMEOUT_MS,
  MAX_CONFIGURATION_BYTES,
} from '../../settings/framework/configuration.ts'
import { configurationByTokenRoute } from '../../settings/framework/routes.ts'
import { forwardChange, readChangeText } from './forward-change.ts'
import {
  configurationObjectRoute,
  configurationRoute,
  configurationSchemaRoute,
  type RestWriteRoute,
  toPathPattern,
} from './write-routes.ts'

const OBJECT_PATH_PATTERN = toPathPattern(configurationObjectRoute)

export function findConfigurationRoute(method: string | undefined, path: string): RestWriteRoute | undefined {
  if ((method === 'PUT' || method === 'DELETE') && OBJECT_PATH_PATTERN.test(path))
    return configurationObjectRoute
  if ((method === 'GET' || method === 'POST') && path === configurationRoute.path) return configurationRoute
  if (method === 'GET' && path === configurationSchemaRoute.path) return configurationSchemaRoute
  return undefined
}

function refuse(problem: string): never {
  throw new HttpError(400, 'bad-parameter', `${problem}. Nothing was changed.`)
}

/** Exports or applies the configuration, or writes one object. cts-auth validates the content. */
export async function forwardConfigurationCall(
  ctsAuthSocket: string,
  incoming: IncomingMessage,
  url: URL,
): Promise<HttpReply> {
  const change =
    incoming.method === 'GET'
      ? { schema: url.pathname === configurationSchemaRoute.path }
      : { request: toRequest(incoming.method!, url, await readChangeText(incoming, MAX_CONFIGURATION_BYTES)) }
  return forwardChange(ctsAuthSocket, incoming, {
    route: configurationByTokenRoute,
    change,
    extraTimeMs: CONFIGURATION_TIMEOUT_MS,
  })
}

function toRequest(method: string, { pathname, searchParams }: URL, text: string): ApplyRequest {
  const flags = method === 'POST' ? ['dry-run', 'prune'] : ['dry-run']
  // A mistyped dry run must not apply anything.
  for (const [name, value] of searchParams)
    if (!flags.includes(name) || !['true', 'false'].includes(value) || searchParams.getAll(name).length > 1)
      refuse(`The query can only have ${flags.map((flag) => `${flag}=true`).join(' and ')}`)
  const dryRun = searchParams.get('dry-run') === 'true'
  if (method === 'POST') return { text, dryRun, prune: searchParams.get('prune') === 'true' }
  const [what, name] = OBJECT_PATH_PATTERN.exec(pathname)!
    .slice(1)
    .map((part) => decodePercents(part))
  if (method === 'DELETE') return { do: 'delete', what, name, dryRun }
  const { value } = parseJsonObject(`{"value":${text}}`) ?? refuse('The body must be JSON')
  return { do: 'set', what, name, value, dryRun }
}
