import { isIPv4 } from 'node:net'
import { type FunctionReply, functionReplySchema } from '../../model/protocol/store.ts'
import { validateWithSchema } from '../../model/schemas.ts'
import { FINGERPRINT_PATTERN } from '../../text/net/fingerprint.ts'
import type { DialedConnection } from './dial.ts'

/** What the store said last: the agent's mark, and where the cluster's servers are. */
export interface ClusterInfo {
  readonly lastAppliedSeq: number
  /** The cluster's servers in order; empty while the store belongs to no cluster yet (HA off). */
  readonly servers: readonly string[]
  readonly clusterId: string
  /**
   * The servers' certificates, by address; said over TLS only, by a server that is known by its own, and by
   * no server of before.
   */
  readonly certificates?: ReadonlyMap<string, string>
  /** The clusters that this store was of before HA was turned off, and on again; not said with a batch. */
  readonly previousClusterIds?: readonly string[]
}

export const parseClusterInfo = ([, mark, servers, clusterId]: FunctionReply): ClusterInfo => ({
  lastAppliedSeq: mark,
  servers,
  clusterId,
})

/** An answer with what it says of certificates, where that can be believed: `secure` is over TLS. */
export function parseClusterInfoWithPins(reply: FunctionReply, secure: boolean): ClusterInfo {
  const [, , , , , pins, previousIds = ''] = reply
  const info = { ...parseClusterInfo(reply), previousClusterIds: previousIds.split(' ') }
  return secure && pins ? { ...info, certificates: parseCertificatePins(pins) } : info
}

/**
 * What a server has of its cluster, replica or master, without a word of any agent. Rejects where it does not
 * say: build f0105f5 cannot.
 */
export async function fetchClusterInfo({ redis, secure }: DialedConnection): Promise<ClusterInfo> {
  const raw = await redis.call('FCALL', 'netq_vouched', '0')
  return parseClusterInfoWithPins(
    validateWithSchema(functionReplySchema, raw, 'unexpected reply: not a netq telemetry server'),
    secure,
  )
}

/** `<address> <fingerprint> <address> <fingerprint> ...`; anything else is no certificate. */
function parseCertificatePins(pins: string): ReadonlyMap<string, string> {
  const tokens = pins.split(' ')
  const pairs = tokens.flatMap((token, i) =>
    FINGERPRINT_PATTERN.test(token) ? [[tokens[i - 1] ?? '', token] as const] : [],
  )
  return new Map(pairs.filter(([address]) => isIPv4(address)))
}
