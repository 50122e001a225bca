import type { Mark } from '../filtering/marks.ts'
import type { FollowUp, Port, Translation, Truth } from '../filtering/rule.ts'

/** The header fields that forwarding depends on. By default it is a ping. */
export interface Packet {
  /** In canonical form. */
  readonly destination: string
  /** Undefined if the collected data does not show which of several addresses the sender uses. */
  readonly source: string | undefined
  /** Set if the packet stands for a whole prefix, so that no longer one matches it. */
  readonly prefixLength?: number
  /** Set for a tunnel's outer packet. */
  readonly udpPort?: number
  /** The firewall mark with which the sender first looks up a route. */
  readonly mark?: number | undefined
  /** The mark that a node's rules have given it. No mark leaves its node. */
  readonly nodeMark?: NodeMark | undefined
  /** Selects one of the routes that undecided policy rules may give it. */
  readonly branch?: number
  /** Set for ARP in IPv4, and for neighbor discovery in IPv6. */
  readonly resolution?: 'request' | 'reply'
  readonly transport?: Transport | undefined
  /** Set if the sender may choose its TTL, so that none expires and no rule on it is decided. */
  readonly hasAnyTtl?: true | undefined
  /** Set for a reply. */
  readonly request?: Request | undefined
  /** The nodes with rules whose connection tracking has seen the packet. */
  readonly trackedBy?: readonly string[]
  readonly translations?: readonly NodeTranslation[]
  /** The nodes that have marked its connection, or may not track it. */
  readonly connections?: readonly NodeConnection[] | undefined
  /**
   * The first rules that cannot be evaluated and may have changed an address. After a `guess`, each
   * destination that the rule may give is followed.
   */
  readonly doubts?: { readonly source?: NodeRule; readonly destination?: NodeRule; readonly guess?: NodeRule }
}

export interface Transport {
  /** `any` stands for every packet between two addresses. */
  readonly protocol: 'icmp' | 'tcp' | 'udp' | 'any'
  readonly message?: FollowUp | undefined
  readonly sourcePort?: Port
  readonly destinationPort?: Port
  /** In bytes, with the IP header. */
  readonly size?: number | undefined
  /** Set for a tunnel whose connection either end may have opened. */
  readonly isLongLived?: true
  /** The IP protocol number of a tunnel whose `protocol` is `any`, if it is known. */
  readonly ipProtocol?: number | undefined
}

type NodeTranslation = Translation & { readonly hostname: string }

interface NodeMark {
  readonly hostname: string
  readonly mark: Mark
  /** The mark that it had when the node last looked up its route again. */
  readonly routeMark?: Mark
}

interface NodeConnection {
  readonly hostname: string
  readonly mark: Mark
  readonly isUntracked: Truth
}

export interface NodeRule {
  readonly hostname: string
  readonly chain: string
  readonly rule: string
  /** The Kubernetes service that the packet is for. */
  readonly service?: string
}

/** What the nodes remember of the packet that a reply answers. */
interface Request {
  readonly translations: readonly NodeTranslation[]
  readonly connections?: Packet['connections']
  /** The nodes that see it on every path, and on any. The latter is undefined unless all paths are known. */
  readonly alwaysTrackedBy: readonly string[]
  readonly everTrackedBy: readonly string[] | undefined
}

/** Where a node routes a packet. */
export interface RoutingPoint {
  readonly hostname: string
  readonly vrf: string
  /** The L3 interface that received the packet; undefined if the node itself sends it. */
  readonly ingress?: string | undefined
}

export const getIpVersion = (ip: string): 4 | 6 => (ip.includes(':') ? 6 : 4)

/** The kernel default, 8472, differs from this IANA port, which everything else uses. */
export const VXLAN_UDP_PORT = 4789

const PING: Transport = { protocol: 'icmp' }
/** After the IP header: the default of `ping`, and a SYN of Linux. */
const PING_BYTES = 64
const SYN_BYTES = 40
/** UDP 8, VXLAN 8 and Ethernet 14. */
const VXLAN_HEADER_BYTES = 30
const countIpHeaderBytes = (ip: string) => (getIpVersion(ip) === 4 ? 20 : 40)

export function getTransport({ transport, udpPort }: Pick<Packet, 'transport' | 'udpPort'>): Transport {
  if (transport || udpPort === undefined) return transport ?? PING
  // Each direction of VXLAN is a connection of its own, because the source port is a hash.
  return udpPort === VXLAN_UDP_PORT || udpPort === 8472
    ? { protocol: 'udp', sourcePort: 'ephemeral', destinationPort: udpPort }
    : { protocol: 'udp', destinationPort: udpPort, isLongLived: true }
}

/** True if the packet stands for all between two addresses, so that some take each branch of a rule. */
export const isEveryPacket = ({ transport }: Pick<Packet, 'transport'>): boolean =>
  transport?.protocol === 'any' && !transport.isLongLived

/** Returns the size in bytes, with the IP header; undefined if it is not known. */
export function getPacketSize(packet: Packet): number | undefined {
  const { protocol, size, isLongLived } = getTransport(packet)
  if (size !== undefined || protocol === 'any' || isLongLived) return size
  const header = countIpHeaderBytes(packet.destination)
  const plain = header + (protocol === 'tcp' ? SYN_BYTES : PING_BYTES)
  return packet.udpPort === undefined ? plain : plain + header + VXLAN_HEADER_BYTES
}

/** Gives a tunnel's outer packet the mark of its content, except in WireGuard, and the size that follows. */
export function encapsulate(plain: Packet, inner: Packet | undefined): Packet {
  const transport = getTransport(plain)
  const size = inner && getPacketSize(inner)
  if (plain.udpPort !== undefined && transport.isLongLived) return plain
  const outer = {
    ...plain,
    nodeMark: inner?.nodeMark && { hostname: inner.nodeMark.hostname, mark: inner.nodeMark.mark },
  }
  // GRE and IP-in-IP look up their route without the mark.
  if (outer.udpPort === undefined) return { ...outer, mark: 0 }
  const overhead = countIpHeaderBytes(outer.destination) + VXLAN_HEADER_BYTES
  return size === undefined ? outer : { ...outer, transport: { ...transport, size: size + overhead } }
}
