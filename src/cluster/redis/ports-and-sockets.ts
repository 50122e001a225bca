import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import type { Redis } from 'ioredis'
import { formatEndpoint, stripBrackets } from '../../base/text/net/endpoint.ts'
import { toClientSubnet } from '../../base/text/net/ip.ts'
import type { RedisProcess } from '../../protocol/cluster/connection-stats.ts'
import { REDIS_PORT, SENTINEL_PORT } from '../../store/client/constants.ts'

const run = promisify(execFile)

export const SERVICE_PORTS: Readonly<Record<RedisProcess, number>> = {
  redis: REDIS_PORT,
  sentinel: SENTINEL_PORT,
}

/** Redis also binds the loopback address, so that local programs need not know the server's address. */
export function listBindAddresses(address: string): readonly string[] {
  if (address.startsWith('127.')) return [address]
  return [...new Set([address, '127.0.0.1', ...(address.includes(':') ? ['::1'] : [])])]
}

/**
 * Rebinds a Redis that was started for another address, as when the master of a dissolved cluster forms a new
 * one on another network. Its connections stay open.
 * @param address the bound address; undefined changes nothing
 */
export async function followBoundAddress(redis: Redis, address: string | undefined): Promise<void> {
  if (address === undefined) return
  const [, current = ''] = (await redis.config('GET', 'bind')) as string[]
  if (current.split(' ').some((entry) => entry === address || entry === '*')) return
  await redis.config('SET', 'bind', listBindAddresses(address).join(' '))
}

/**
 * Has the kernel close all connections to the program from the IPv4 address or IPv6 /64 that holds the most,
 * if it holds more than `threshold`. Used when the program has no free connection for CLIENT KILL. Peers and
 * agents among them reconnect and resume. Rejects without INET_DIAG_DESTROY support or permission.
 * @param address the bound address; undefined matches all local addresses
 */
export async function killTopClientSockets(
  program: RedisProcess,
  address: string | undefined,
  threshold: number,
): Promise<{ readonly ip: string; readonly connectionCount: number } | undefined> {
  const port = SERVICE_PORTS[program]
  const ports =
    address === undefined
      ? [`sport = :${port}`]
      : listBindAddresses(address).map((ip) => `src ${formatEndpoint(ip, port)}`)
  const filter = ['--no-header', '--tcp', '--numeric', 'state', 'established', `( ${ports.join(' or ')} )`]
  const { stdout } = await run('ss', filter, { maxBuffer: 2 ** 24 })
  const counts = new Map<string, number>()
  for (const line of stdout.split('\n')) {
    const [, host = ''] = /(\S+):\d+\s*$/.exec(line) ?? []
    const ip = toClientSubnet(stripBrackets(host)) ?? host
    if (ip !== '') counts.set(ip, (counts.get(ip) ?? 0) + 1)
  }
  const [top] = [...counts].sort(([, a], [, b]) => b - a)
  if (!top || top[1] <= threshold) return undefined
  await run('ss', ['--kill', ...filter, 'and', 'dst', top[0]], { maxBuffer: 2 ** 24 })
  return { ip: top[0], connectionCount: top[1] }
}
