import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import type { RedisProcess } from '../../model/cluster/connections.ts'
import { REDIS_PORT, SENTINEL_PORT, toTlsPort } from '../../store/client/constants.ts'

const run = promisify(execFile)

/** The ports of the store, in clear text and over TLS. */
export function listServicePorts(program: RedisProcess): readonly [number, number] {
  const port = program === 'redis' ? REDIS_PORT : SENTINEL_PORT
  return [port, toTlsPort(port)]
}

/**
 * Where Redis listens on a server with this address: the programs of the server need not know it, as they use
 * the loopback.
 */
export const listBindAddresses = (address: string): readonly string[] =>
  address.startsWith('127.') ? [address] : [address, '127.0.0.1']

/**
 * Has the kernel end the connections to one of these programs that come from the address which holds most, if
 * those are more than `many`: for when all are taken, and the program itself cannot be asked to do it.
 * Rejects where the kernel cannot (INET_DIAG_DESTROY) or may not. Where that is the address of a server, one
 * of its users does it: its replica and its Sentinel connect again, and go on where they were.
 * @param address this server's own; undefined: any of this machine
 */
export async function killTopClientSockets(
  program: RedisProcess,
  address: string | undefined,
  threshold: number,
): Promise<{ readonly ip: string; readonly connectionCount: number } | undefined> {
  const ports = listServicePorts(program).flatMap((port) =>
    (address === undefined ? [''] : listBindAddresses(address)).map(
      (bindAddress) => `src ${bindAddress}:${port}`,
    ),
  )
  const filter = ['--no-header', '--tcp', '--numeric', 'state', 'established', `( ${ports.join(' or ')} )`]
  const { stdout } = await run('ss', filter, { maxBuffer: 2 ** 24 })
  const counts = new Map<string, number>()
  for (const line of stdout.split('\n')) {
    const [, ip = ''] = /(\S+):\d+\s*$/.exec(line) ?? []
    if (ip !== '') counts.set(ip, (counts.get(ip) ?? 0) + 1)
  }
  const [top] = [...counts].sort(([, a], [, b]) => b - a)
  if (!top || top[1] <= threshold) return undefined
  await run('ss', ['--kill', ...filter, 'and', 'dst', top[0]], { maxBuffer: 2 ** 24 })
  return { ip: top[0], connectionCount: top[1] }
}
