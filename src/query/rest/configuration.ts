import type { IncomingMessage } from 'node:http'
import { unescape as decodePercents } from 'node:querystring'
import { HttpError, type HttpReply } from '../../base/http/reply.ts'
import { parseJsonObject } from '../../base/text/parse/json.ts'
import {
  type ApplyRequest,
  CONFIGURATION_TIMEOUT_MS,
  MAX_CONFIGURATION_BYTES,
} from '../../settings/framework/configuration.ts'
import { configurationByTokenRoute } from '../../settings/framework/routes.ts'
import { REST_PATH_PREFIX } from '../definitions/routes.ts'
import { forwardChange, readChangeText } from './forward-change.ts'

export const CONFIGURATION_PATH = `${REST_PATH_PREFIX}configuration`
export const CONFIGURATION_SCHEMA_PATH = `${CONFIGURATION_PATH}/schema`
export const OBJECT_PATH_TEMPLATE = `${CONFIGURATION_PATH}/{section}/{name}`
const OBJECT_PATH_PATTERN = new RegExp(`^${CONFIGURATION_PATH}/([^/]+)/([^/]+)$`)

export function isConfigurationCall(method: string | undefined, path: string): boolean {
  if (method === 'PUT' || method === 'DELETE') return OBJECT_PATH_PATTERN.test(path)
  return path === CONFIGURATION_PATH
    ? method === 'GET' || method === 'POST'
    : method === 'GET' && path === CONFIGURATION_SCHEMA_PATH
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
      ? { schema: url.pathname === CONFIGURATION_SCHEMA_PATH }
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
