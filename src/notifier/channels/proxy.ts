import { isProxyVariableIgnored, type ProxyEnvironment } from '../../http/client/proxy.ts'

/** Returns a warning for each variable that is skipped. It omits the value, which can hold a password. */
export function listProxyWarnings(env: ProxyEnvironment): string[] {
  return ['HTTPS_PROXY', 'HTTP_PROXY'].flatMap((name) => {
    if (!isProxyVariableIgnored(env, name)) return []
    return `${name} of netq-notifier is not an http:// or https:// proxy URL and is ignored: channels without \`proxy\` in netq.yml connect directly. Correct or unset it with: systemctl edit netq-notifier`
  })
}
