import { ALL_PORTS, type IntentRule, parsePortRange } from '../../../settings/intent/schema.ts'
import { ipRuleTable } from '../../../tables/l3/ip-rule.ts'
import { listPortBounds, type Ruleset } from '../../filtering/ruleset.ts'
import type { Transport } from '../../forwarding/packet.ts'
import type { PacketKind } from '../../graph/packet-kinds.ts'
import { PING, PING_REPLY, toPacketKind } from '../../graph/packet-kinds.ts'
import type { NetworkPaths } from '../../graph/path-model.ts'
import type { NetworkState } from '../../state/network-state.ts'

/** One packet of a rule, and what follows it in the same connection. */
export interface RulePacket {
  readonly request: PacketKind
  readonly reply: PacketKind
  /** Large segments of an established connection, in each direction. */
  readonly segments?: { readonly request: PacketKind; readonly reply: PacketKind } | undefined
}

/** Each is followed to every destination of its rule. */
export const MAX_PORT_SAMPLES = 256
/** Every IPv6 link carries it, and TCP fills what the path carries. */
const SEGMENT_BYTES = 1280
const UNFILTERED: RulePacket = { request: PING, reply: PING }

/** Ephemeral on every system. With any port, each rule for a high one would leave the replies undecided. */
const CLIENT_PORT = 50_123

/** A source that must never get through may choose any source port. */
export function selectSourcePort({ kind, trace }: IntentRule): Transport['sourcePort'] {
  if (trace) return trace.sourcePort ?? 'ephemeral'
  return kind === 'never' ? undefined : CLIENT_PORT
}

/** Selects the packets that stand for a rule: one for each run of ports that no node tells apart. */
export class PacketSampler {
  /** True if a packet may take another route than a ping. */
  readonly routesByPacket: boolean
  private readonly policyTexts: readonly string[]
  private readonly rulesets: readonly Ruleset[]
  private readonly readsSizes: boolean
  private bounds: readonly number[] | undefined

  constructor(snapshot: NetworkState, { graphs }: NetworkPaths) {
    const texts = new Set(snapshot.allRows(ipRuleTable).map(({ row }) => String(row.packets)))
    this.policyTexts = [...texts].filter((text) => /ipproto|port/.test(text))
    this.routesByPacket = this.policyTexts.length > 0
    this.rulesets = [...new Set([...graphs.nodes.facts.values()].flatMap(({ ruleset }) => ruleset ?? []))]
    this.readsSizes = this.rulesets.some(({ sizeRules }) => sizeRules.length > 0)
  }

  /** The caller must stop at `MAX_PORT_SAMPLES`. */
  list(rule: IntentRule): RulePacket[] {
    if (this.rulesets.length === 0 && !this.routesByPacket) return [UNFILTERED]
    return this.listTransports(rule).map((transport) => {
      const { protocol, sourcePort, destinationPort, size } = transport
      if (protocol === 'icmp' && size === undefined) return { request: PING, reply: PING_REPLY }
      const back = { ...transport, sourcePort: destinationPort, destinationPort: sourcePort }
      const toSegment = (one: Transport) => toPacketKind({ ...one, size: SEGMENT_BYTES }, true)
      const hasSegments = this.readsSizes && protocol === 'tcp' && !rule.trace
      return {
        request: toPacketKind(transport),
        reply: toPacketKind(back, true),
        segments: hasSegments ? { request: toSegment(transport), reply: toSegment(back) } : undefined,
      }
    })
  }

  listTransports(rule: IntentRule): Transport[] {
    const { protocol = 'icmp', ports, trace } = rule
    const size = trace?.size
    if (protocol === 'icmp') return [{ protocol, size }]
    const sourcePort = selectSourcePort(rule)
    if (trace && !ports) return [{ protocol, sourcePort, size }]
    const samples = (ports ?? [ALL_PORTS]).flatMap((text) => {
      const [first, last] = parsePortRange(text)
      return first === last
        ? first
        : [first, ...this.listBounds().filter((one) => one > first && one <= last)]
    })
    return [...new Set(samples)].map((destinationPort) => ({ protocol, sourcePort, destinationPort, size }))
  }

  private listBounds(): readonly number[] {
    this.bounds ??= [
      ...new Set([
        ...listPortBounds(this.policyTexts),
        ...this.rulesets.flatMap((ruleset) => ruleset.listPortBounds()),
      ]),
    ].sort((a, b) => a - b)
    return this.bounds
  }
}
