import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import type { RedisProcess } from '../../model/cluster/connections.ts'
import { REDIS_PORT, SENTINEL_PORT, toTlsPort } from '../../store/client/constants.ts'

const run = promisify(execFile)

/** The ports of the store, in clear text and over TLS. */
export function portsOf(program: RedisProcess): readonly [number, number] {
  const port = program === 'redis' ? REDIS_PORT : SENTINEL_PORT
  return [port, toTlsPort(port)]
}

/**
 * Where Redis listens on a server with this address: the programs of the server need not know it, as they use
 * the loopback.
 */
export const boundAt = (address: string): readonly string[] =>
  address.startsWith('127.') ? [address] : [address, '127.0.0.1']

/**
 * Has the kernel end the connections to one of these programs that come from the address which holds most, if
 * those are more than `many`: for when all are taken, and the program itself cannot be asked to do it.
 * Rejects where the kernel cannot (INET_DIAG_DESTROY) or may not. Where that is the address of a server, one
 * of its users does it: its replica and its Sentinel connect again, and go on where they were.
 * @param address this server's own; undefined: any of this machine
 */
export async function endMost(
  program: RedisProcess,
  address: string | undefined,
  many: number,
): Promise<{ readonly ip: string; readonly holds: number } | undefined> {
  const ports = portsOf(program).flatMap((port) =>
    (address === undefined ? [''] : boundAt(address)).map((own) => `src ${own}:${port}`),
  )
  const here = ['--no-header', '--tcp', '--numeric', 'state', 'established', `( ${ports.join(' or ')} )`]
  const { stdout } = await run('ss', here, { maxBuffer: 2 ** 24 })
  const holds = new Map<string, number>()
  for (const line of stdout.split('\n')) {
    const [, ip = ''] = /(\S+):\d+\s*$/.exec(line) ?? []
    if (ip !== '') holds.set(ip, (holds.get(ip) ?? 0) + 1)
  }
  const [most] = [...holds].sort(([, a], [, b]) => b - a)
  if (!most || most[1] <= many) return undefined
  await run('ss', ['--kill', ...here, 'and', 'dst', most[0]], { maxBuffer: 2 ** 24 })
  return { ip: most[0], holds: most[1] }
}
