import { BlockList, isIP } from 'node:net'
import { parseProxyUrl } from '../../base/text/net/proxy-url.ts'

export type ProxyEnvironment = Readonly<Record<string, string | undefined>>

/**
 * Returns the proxy for a URL, or undefined to connect directly. The netq.yml setting takes precedence over
 * HTTPS_PROXY, HTTP_PROXY and NO_PROXY, which may be uppercase or lowercase. Node's own selection would
 * ignore the networks and subdomains in NO_PROXY. A variable that names no HTTP proxy is skipped, because it
 * is usually set for the whole machine, and a notification that is never sent is the greater harm.
 */
export function selectProxy(url: URL, setting: string | undefined, env: ProxyEnvironment): URL | undefined {
  if (setting !== undefined) return setting === 'none' ? undefined : parseProxyUrl(setting)
  if (isProxyBypassed(url, listValues(env, 'NO_PROXY')[0] ?? '')) return undefined
  return findProxy(env, url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY')
}

/** Returns true if the variable is set, but names no HTTP proxy. */
export const isProxyVariableIgnored = (env: ProxyEnvironment, name: string): boolean =>
  listValues(env, name).length > 0 && !findProxy(env, name)

/** Lists the values of a variable's lowercase and uppercase spellings, in that order. */
const listValues = (env: ProxyEnvironment, name: string): string[] =>
  [env[name.toLowerCase()], env[name]].flatMap((value) => value?.trim() || [])

const findProxy = (env: ProxyEnvironment, name: string): URL | undefined =>
  listValues(env, name).map(parseProxyVariable).find(Boolean)

const parseProxyVariable = (value: string) => parseProxyUrl(value.includes('://') ? value : `http://${value}`)

/** NO_PROXY lists domains (with subdomains), addresses and networks, each with an optional port, or `*`. */
function isProxyBypassed({ hostname, port, protocol }: URL, noProxy: string): boolean {
  const host = hostname.replace(/^\[|\]$/g, '').toLowerCase()
  if (host === 'localhost' || isInSubnet(host, '127.0.0.0/8') || host === '::1') return true
  const targetPort = port || (protocol === 'https:' ? '443' : '80')
  return noProxy
    .toLowerCase()
    .split(/[\s,]+/)
    .filter((entry) => entry !== '')
    .some((entry) => {
      if (entry === '*') return true
      const [, name = '', entryPort] =
        /^\[?(.*?)\]?(?::(\d+))?$/.exec(isIP(entry) === 6 ? `[${entry}]` : entry) ?? []
      if (entryPort !== undefined && entryPort !== targetPort) return false
      if (name.includes('/')) return isInSubnet(host, name)
      const suffix = name.replace(/^\*?\.?/, '')
      return host === suffix || host.endsWith(`.${suffix}`)
    })
}

function isInSubnet(host: string, network: string): boolean {
  const version = isIP(host)
  const [address = '', length] = network.split('/')
  if (version === 0 || isIP(address) !== version) return false
  const family = version === 4 ? 'ipv4' : 'ipv6'
  const list = new BlockList()
  try {
    list.addSubnet(address, Number(length), family)
  } catch {
    return false
  }
  return list.check(host, family)
}
