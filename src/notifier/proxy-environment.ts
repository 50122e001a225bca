import { readFileIfExists, replaceFile } from '../base/platform/files.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import type { ProxyEnvironment } from '../http/client/proxy.ts'

/* cts-auth sends the test notifications, and must use the proxy variables of the notifier's unit for them. */

const isProxyVariable = ([name, value]: [string, unknown]) =>
  /^(https?|no)_proxy$/i.test(name) && typeof value === 'string'

/** Only the owner may read the file, because a proxy URL can hold a password. */
export function publishProxyEnvironment(paths: InstallPaths, env: ProxyEnvironment = process.env): void {
  const variables = Object.fromEntries(Object.entries(env).filter(isProxyVariable))
  replaceFile(paths.notifierProxyEnvironment, JSON.stringify(variables), 0o600)
}

/** Returns undefined if the notifier has not run since boot. */
export function readProxyEnvironment(paths: InstallPaths): ProxyEnvironment | undefined {
  try {
    const variables: object = JSON.parse(readFileIfExists(paths.notifierProxyEnvironment) ?? '')
    return Object.fromEntries(Object.entries(variables).filter(isProxyVariable))
  } catch {
    return undefined
  }
}
