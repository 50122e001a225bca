import { isIPv4 } from 'node:net'
import { validateWithSchema } from '../../model/protocol/primitives.ts'
import { type FunctionReply, functionReplySchema } from '../../model/protocol/store.ts'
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
export function parseClusterInfoWithPins(answer: FunctionReply, secure: boolean): ClusterInfo {
  const [, , , , , said, former = ''] = answer
  const known = { ...parseClusterInfo(answer), previousClusterIds: former.split(' ') }
  return secure && said ? { ...known, certificates: certificatesIn(said) } : known
}

/**
 * What a server has of its cluster, replica or master, without a word of any agent. Rejects where it does not
 * say: build f0105f5 cannot.
 */
export async function fetchClusterInfo({ redis, secure }: DialedConnection): Promise<ClusterInfo> {
  const reply = await redis.call('FCALL', 'netq_vouched', '0')
  return parseClusterInfoWithPins(
    validateWithSchema(functionReplySchema, reply, 'unexpected reply: not a netq telemetry server'),
    secure,
  )
}

/** `<address> <fingerprint> <address> <fingerprint> ...`; anything else is no certificate. */
function certificatesIn(said: string): ReadonlyMap<string, string> {
  const words = said.split(' ')
  const pairs = words.flatMap((word, i) =>
    FINGERPRINT_PATTERN.test(word) ? [[words[i - 1] ?? '', word] as const] : [],
  )
  return new Map(pairs.filter(([address]) => isIPv4(address)))
}
