import { formatEndpoint } from '../../../base/text/net/endpoint.ts'
import { CONSOLE_PORT, SSO_CALLBACK_PATH } from '../../../protocol/console/console-api.ts'
import type { SsoOptions } from '../../../settings/sso/schema.ts'

/** Lists where the provider may send a browser. No request adds to this list, whatever its Host header. */
export function listRedirectUris({ urls }: SsoOptions, servers: readonly string[]): string[] {
  const origins = [...urls, ...servers.map((ip) => `https://${formatEndpoint(ip, CONSOLE_PORT)}`)]
  return [...new Set(origins.map((origin) => new URL(SSO_CALLBACK_PATH, origin).href))]
}
