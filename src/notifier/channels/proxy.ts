import type { z } from 'zod'
import { isProxyVariableIgnored, type ProxyEnvironment, parseProxyUrl } from '../../http/client/proxy.ts'
import { singleLineTextSchema } from './integration-type.ts'

/** The `proxy` setting: a proxy URL, or `none` to connect directly. */
export function proxySchema(zod: typeof z) {
  return singleLineTextSchema(zod, 'proxy').refine((value) => value === 'none' || parseProxyUrl(value), {
    error: '`proxy` must be an http:// or https:// proxy URL such as http://10.0.0.1:3128, or none',
  })
}

/** Returns a warning for each variable that is skipped. It omits the value, which can hold a password. */
export function listProxyWarnings(env: ProxyEnvironment): string[] {
  return ['HTTPS_PROXY', 'HTTP_PROXY'].flatMap((name) => {
    if (!isProxyVariableIgnored(env, name)) return []
    return `${name} of netq-notifier is not an http:// or https:// proxy URL and is ignored: integrations without \`proxy\` in netq.yml connect directly. Correct or unset it with: systemctl edit netq-notifier`
  })
}
