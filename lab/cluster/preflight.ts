import { execFileSync } from 'node:child_process'
import { createServer } from 'node:net'
import { HEALTH_PORT, QUERY_HTTPS_PORT } from '../../src/protocol/cluster/local-api.ts'
import { PEER_PORT } from '../../src/protocol/cluster/peer.ts'
import { REDIS_PORT, SENTINEL_PORT } from '../../src/store/client/constants.ts'

const STORE_PORTS = [REDIS_PORT, SENTINEL_PORT]
const REQUIRED_PORTS = [...STORE_PORTS, PEER_PORT, QUERY_HTTPS_PORT, HEALTH_PORT]

/** Returns one message for each required port that cannot be bound. */
export async function findPortsInUse(
  addresses: readonly string[],
  ports = REQUIRED_PORTS,
): Promise<string[]> {
  const reasons: string[] = []
  for (const address of addresses) {
    for (const port of ports) {
      const error = await tryPort(address, port)
      if (error === 'EADDRINUSE')
        reasons.push(`${address}:${port} is in use${describePortOwner(address, port)}`)
      else if (error) reasons.push(`${address}:${port} cannot be used: ${error}`)
    }
  }
  return reasons
}

function tryPort(host: string, port: number): Promise<string | undefined> {
  return new Promise((resolve) => {
    const server = createServer()
    server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message))
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(undefined)))
  })
}

/** Names the process that listens on the port, if this user may see it. */
function describePortOwner(address: string, port: number): string {
  try {
    const lines = execFileSync('ss', ['-Hltnp', `sport = :${port}`], { encoding: 'utf8' }).split('\n')
    for (const line of lines) {
      const [, , , local = '', , users = ''] = line.trim().split(/\s+/)
      const where = local.slice(0, local.lastIndexOf(':'))
      if (where !== address && where !== '0.0.0.0' && where !== '*' && where !== '[::]') continue
      const [, name, pid] = /\(\("([^"]+)",pid=(\d+)/.exec(users) ?? []
      const by = name ? ` by ${name} (pid ${pid})` : ''
      return where === address ? by : `${by}, which listens on every address (${local})`
    }
  } catch {
    // Without ss the message still names the port.
  }
  return ''
}
