import type { Packet, Transport } from '../forwarding/packet.ts'
import { memoizeByIdentity } from '../memo/identity-cache.ts'

/** A packet apart from its addresses. By default it is a ping. */
export interface PacketKind
  extends Pick<Packet, 'udpPort' | 'transport' | 'translations' | 'connections' | 'hasAnyTtl'> {
  /** True for the reply of a connection that is established. */
  readonly isReply?: true
}

export const PING: PacketKind = {}
export const PING_REPLY: PacketKind = { isReply: true }
const udpKinds = new Map<number, PacketKind>()

/** Returns the outer packet of a tunnel. Results are kept by the identity of a kind. */
export const toUdpKind = (udpPort: number): PacketKind =>
  udpKinds.get(udpPort) ?? udpKinds.set(udpPort, { udpPort }).get(udpPort)!

const transportKinds = new Map<string, PacketKind>()

export function toPacketKind(transport: Transport, isReply?: true): PacketKind {
  const { protocol, sourcePort, destinationPort, size, message } = transport
  const key = `${protocol} ${sourcePort} ${destinationPort} ${size} ${message} ${isReply}`
  if (!transportKinds.has(key)) transportKinds.set(key, { transport, ...(isReply && { isReply }) })
  return transportKinds.get(key)!
}

/** Returns the same packet from a sender that may choose its TTL, as an intruder does. */
export const withAnyTtl = memoizeByIdentity((kind: PacketKind): PacketKind => ({ ...kind, hasAnyTtl: true }))
