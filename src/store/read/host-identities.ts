import type { StoreHandle } from '../client/local-connection.ts'
import { parseUntrustedObject } from './stored-row.ts'
import { runPipelined } from './table-scan.ts'

/** What the store knows about the identity of an enrolled host. */
export interface HostIdentity {
  readonly hostname: string
  readonly hasSecret: boolean
  /** Undefined before the agent's first heartbeat. */
  readonly protocol: number | undefined
  /** True if the node cannot present a read credential, so that its address stands in for one. */
  readonly isKnownByAddress: boolean
  /** The source address of the agent's session, if it reported one. */
  readonly source: string | undefined
}

const AGENT_FIELDS = ['session', 'info', 'connected', 'source']

/** Reads the given hosts, or all enrolled ones. */
export async function readHostIdentities(
  { redis, keys }: StoreHandle,
  only?: readonly string[],
): Promise<HostIdentity[]> {
  const hostnames = only ?? (await redis.smembers(keys.hosts))
  const [owners, records] = await Promise.all([
    runPipelined<string, string | null>(redis, hostnames, (batch, host) => batch.hget(keys.owners, host)),
    runPipelined<string, (string | null)[]>(redis, hostnames, (batch, host) =>
      batch.hmget(keys.agent(host), ...AGENT_FIELDS),
    ),
  ])
  return hostnames.map((hostname, i) => {
    const [session, infoText, connected, helloSource] = records[i]!
    const info = infoText ? parseUntrustedObject(infoText) : undefined
    const protocol = typeof info?.protocol === 'number' ? info.protocol : undefined
    const hasSecret = Boolean(owners[i])
    // A hello without a secret leaves the field of an earlier session in place.
    const [helloAddress, helloTime] = helloSource?.split(' ') ?? []
    const reported = helloTime === connected ? helloAddress : info?.source
    return {
      hostname,
      hasSecret,
      protocol,
      // Accepting another agent for the name ends the session, and with it the previous node's access.
      isKnownByAddress: Boolean(session) && !hasSecret,
      source: typeof reported === 'string' ? reported : undefined,
    }
  })
}
