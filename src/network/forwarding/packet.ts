/** The header fields that forwarding depends on. Unless it is a tunnel's outer packet, it is a ping. */
export interface Packet {
  /** In canonical form. */
  readonly destination: string
  /** Undefined if the collected data does not show which of several addresses the sender uses. */
  readonly source: string | undefined
  readonly udpPort?: number
  /** The firewall mark that the sending socket sets. It does not leave the node. */
  readonly mark?: number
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
