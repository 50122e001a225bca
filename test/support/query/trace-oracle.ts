import { L3Forwarder } from '../../../src/network/forwarding/l3-forwarding.ts'
import type { Packet } from '../../../src/network/forwarding/packet.ts'
import { getLastHop, startPath, type TracePath } from '../../../src/network/forwarding/path.ts'
import { listReplies } from '../../../src/network/forwarding/replies.ts'
import type { FlowEndpoint } from '../../../src/network/graph/endpoints.ts'
import { viewLoadedNetwork } from '../../../src/network/graph/loaded-network.ts'
import type { NetworkState } from '../../../src/network/state/network-state.ts'

export interface TracedPair {
  readonly requests: readonly TracePath[]
  readonly replies: readonly TracePath[]
  /** True if all paths deliver, both ways. */
  readonly works: boolean
  /** True if some path delivers, both ways. */
  readonly mayWork: boolean
  readonly isDropped: boolean
}

export const isDelivered = ({ end }: TracePath): boolean => end.verdict === 'delivered'
export const isDropped = ({ end }: TracePath): boolean => end.verdict === 'dropped'

/** Traces pings path by path, without the forwarding graph. */
export class TraceOracle {
  private readonly forwarder: L3Forwarder
  private readonly pairs = new Map<string, TracedPair>()

  constructor(snapshot: NetworkState) {
    this.forwarder = new L3Forwarder(viewLoadedNetwork(snapshot))
  }

  trace(
    { hostname, vrf, ip, ingress }: FlowEndpoint,
    destination: string,
    packet?: Partial<Packet>,
  ): TracePath[] {
    const paths = this.forwarder.route(
      vrf,
      { source: ip, destination, ...packet },
      startPath(hostname),
      ingress,
    )
    return [...paths].filter((path) => path !== undefined)
  }

  /** @param ip an address in the default VRF of its node */
  ping(source: FlowEndpoint, ip: string): TracedPair {
    const key = `${source.hostname} ${source.vrf} ${source.ip} ${ip}`
    if (!this.pairs.has(key)) {
      const requests = this.trace(source, ip)
      const replies = listReplies({}, requests, source.ip).flatMap(
        ({ from = ip, to = source.ip, ...reply }) => {
          if (reply.paths.length === 0) return []
          // The outside answers through each exit that the request has taken.
          const starts = reply.paths.map((path) => path.exit ?? { hostname: getLastHop(path).hostname })
          return [...new Map(starts.map((at) => [`${at.hostname} ${at.interface}`, at])).values()]
            .slice(0, reply.paths[0]!.exit ? undefined : 1)
            .flatMap((at) =>
              this.trace(
                { hostname: at.hostname, ingress: at.interface, vrf: 'default', ip: from },
                to,
                reply.packet,
              ),
            )
        },
      )
      const all = [...requests, ...replies]
      const verdicts = { works: all.every(isDelivered), mayWork: replies.some(isDelivered) }
      this.pairs.set(key, { requests, replies, ...verdicts, isDropped: all.some(isDropped) })
    }
    return this.pairs.get(key)!
  }
}
