import type { Translation } from '../filtering/hook-evaluator.ts'
import type { Port } from '../filtering/rule.ts'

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
  /** The firewall mark that the sending socket sets. It does not leave the node. */
  readonly mark?: number
  readonly transport?: Transport | undefined
  /** Set for a reply. */
  readonly request?: Request | undefined
  /** The nodes with rules whose connection tracking has seen the packet. */
  readonly trackedBy?: readonly string[]
  readonly translations?: readonly NodeTranslation[]
  /** The first rules that cannot be evaluated and may have changed an address. */
  readonly doubts?: { readonly source?: NodeRule; readonly destination?: NodeRule }
}

export interface Transport {
  /** `any` stands for every packet between two addresses. */
  readonly protocol: 'icmp' | 'tcp' | 'udp' | 'any'
  readonly sourcePort?: Port
  readonly destinationPort?: Port
  /** In bytes, with the IP header. */
  readonly size?: number | undefined
  /** Set for a tunnel whose connection either end may have opened. */
  readonly isLongLived?: true
}

type NodeTranslation = Translation & { readonly hostname: string }

export interface NodeRule {
  readonly hostname: string
  readonly chain: string
  readonly rule: string
}

/** What the nodes remember of the packet that a reply answers. */
interface Request {
  readonly translations: readonly NodeTranslation[]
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
const [PING_BYTES, SYN_BYTES] = [64, 40]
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

/** Returns the size in bytes, with the IP header; undefined if it is not known. */
export function getPacketSize(packet: Packet): number | undefined {
  const { protocol, size, isLongLived } = getTransport(packet)
  if (size !== undefined || protocol === 'any' || isLongLived) return size
  const header = countIpHeaderBytes(packet.destination)
  const plain = header + (protocol === 'tcp' ? SYN_BYTES : PING_BYTES)
  return packet.udpPort === undefined ? plain : plain + header + VXLAN_HEADER_BYTES
}

/** Gives a tunnel's outer packet the size that follows from its content. */
export function encapsulate(outer: Packet, inner: Packet | undefined): Packet {
  const [transport, size] = [getTransport(outer), inner && getPacketSize(inner)]
  if (outer.udpPort === undefined || transport.isLongLived || size === undefined) return outer
  const overhead = countIpHeaderBytes(outer.destination) + VXLAN_HEADER_BYTES
  return { ...outer, transport: { ...transport, size: size + overhead } }
}
