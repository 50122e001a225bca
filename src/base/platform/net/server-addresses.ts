import { createSocket } from 'node:dgram'
import { isIP, isIPv6 } from 'node:net'
import { parseEnv } from 'node:util'
import { toPrintable } from '../../text/format/table.ts'
import { normalizeServerAddress } from '../../text/net/ip.ts'
import { readFileIfExists } from '../files.ts'
import type { InstallPaths } from '../paths.ts'

/** The address that a server announces, and the one that it binds. They differ behind NAT. */
export interface ServerAddresses {
  /** The announced address, as in the server list; undefined if there is none or it is not known yet. */
  readonly address: string | undefined
  /** Bound instead of `address`, which then need not be local. `0.0.0.0` and `::` are wildcards. */
  readonly bindAddress?: string | undefined
}

/** All IPv6 and IPv4 addresses. */
export const ALL_ADDRESSES = '::'
const ALL_IPV4_ADDRESSES = '0.0.0.0'

const isWildcardAddress = (address: string): boolean =>
  address === ALL_ADDRESSES || address === ALL_IPV4_ADDRESSES

/**
 * Reads NETQ_ADDRESS and NETQ_BIND_ADDRESS from the environment or, failing that, from /etc/default/netq-ts.
 * An empty value counts as unset. Throws if a value is invalid.
 */
export function readServerAddresses(paths: InstallPaths, env = process.env): ServerAddresses {
  const file = parseEnv(readFileIfExists(paths.serverDefaults) ?? '')
  const invalid = (name: string, problem: string) =>
    new Error(`${name} in ${env[name] ? 'the environment' : paths.serverDefaults} ${problem}`)
  const read = (name: string) => {
    const text = env[name] || file[name]
    if (!text) return undefined
    const address = normalizeServerAddress(text)
    if (isIP(address) && !address.includes('%')) return address
    throw invalid(name, `must be an IP address without a port, prefix length or zone: ${toPrintable(text)}`)
  }
  const address = read('NETQ_ADDRESS')
  const bindAddress = read('NETQ_BIND_ADDRESS')
  if (address === undefined) return { address, bindAddress }
  if (isWildcardAddress(address))
    throw invalid('NETQ_ADDRESS', `cannot be ${address}. To listen on all addresses, set NETQ_BIND_ADDRESS`)
  if (bindAddress === undefined || bindAddress === ALL_ADDRESSES || isIPv6(address) === isIPv6(bindAddress))
    return { address, bindAddress }
  if (bindAddress === ALL_IPV4_ADDRESSES) return { address, bindAddress: ALL_ADDRESSES }
  throw invalid('NETQ_BIND_ADDRESS', `must be of the same IP version as NETQ_ADDRESS (${address})`)
}

/** Returns the address to listen on, which may be a wildcard. */
export const getListenAddress = ({ address, bindAddress }: ServerAddresses): string =>
  bindAddress ?? address ?? ALL_ADDRESSES

/** Returns the one local address that the server listens on and connects from, or undefined for any. */
export function getBoundAddress({ address, bindAddress }: ServerAddresses): string | undefined {
  if (bindAddress === undefined) return address
  return isWildcardAddress(bindAddress) ? undefined : bindAddress
}

/** True if the server must bind one address, but this machine does not have it. */
export async function isAddressMissing(addresses: ServerAddresses): Promise<boolean> {
  const address = getBoundAddress(addresses)
  if (address === undefined) return false
  const socket = createSocket(isIPv6(address) ? 'udp6' : 'udp4')
  return new Promise<boolean>((resolve) => {
    socket.once('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'EADDRNOTAVAIL'))
    socket.bind(0, address, () => resolve(false))
  }).finally(() => socket.close())
}

/** Calls `listen` with the address to listen on. On a kernel without IPv6, `::` falls back to `0.0.0.0`. */
export async function listenOnServerAddress(
  addresses: ServerAddresses,
  listen: (host: string) => Promise<unknown>,
): Promise<void> {
  const host = getListenAddress(addresses)
  try {
    await listen(host)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (host !== ALL_ADDRESSES || (code !== 'EAFNOSUPPORT' && code !== 'EADDRNOTAVAIL')) throw error
    await listen(ALL_IPV4_ADDRESSES)
  }
}
