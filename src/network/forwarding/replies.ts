import { getTransport, type Packet } from './packet.ts'
import { getLastHop, isOwnPacket, type TracePath } from './path.ts'
import { markDropped } from './path-outcomes.ts'

/** The packet of a trace, apart from its addresses. */
export type PacketTemplate = Pick<Packet, 'transport' | 'request' | 'doubts'>

/** A reply, and the paths of the request that it answers. Undefined addresses are those of the trace. */
interface Reply {
  readonly from: string | undefined
  readonly to: string | undefined
  readonly packet: PacketTemplate
  readonly paths: readonly TracePath[]
}

/**
 * Returns one reply for each way in which the nodes translate, mark or track the delivered requests.
 * @param sender the address that a request has if its sender has several to choose from
 */
export function listReplies(sent: PacketTemplate, paths: readonly TracePath[], sender: string): Reply[] {
  const delivered = paths.filter(({ end }) => end.verdict === 'delivered')
  const toKey = ({ packet }: TracePath) => JSON.stringify([packet?.translations, packet?.connections])
  const groups = [...Map.groupBy(delivered, toKey).values()]
  return (groups.length > 0 ? groups : [[]]).map((group) => {
    const last = group[0]?.packet
    const translations = (last?.translations ?? []).map((one) => ({
      ...one,
      from: { ...one.from, ip: one.from.ip ?? sender },
    }))
    const trackers = group.map(({ packet }) => packet?.trackedBy ?? [])
    const transport = getTransport(last ?? sent)
    const doubt = group.flatMap(({ packet }) => Object.values(packet?.doubts ?? {}))[0]
    const findLast = (side: string) => translations.findLast((one) => one.side === side)?.to.ip
    const request = {
      translations,
      connections: last?.connections,
      alwaysTrackedBy: trackers[0]?.filter((name) => trackers.every((names) => names.includes(name))) ?? [],
      everTrackedBy: delivered.length === paths.length ? trackers.flat() : undefined,
    }
    return {
      from: findLast('destination'),
      to: findLast('source'),
      paths: group,
      packet: {
        transport: {
          ...transport,
          sourcePort: transport.destinationPort,
          destinationPort: transport.sourcePort,
        },
        request,
        ...(doubt && { doubts: { destination: doubt } }),
      },
    }
  })
}

/**
 * Drops a reply that arrives, but that its sender cannot use.
 * @param requests the delivered paths of the request that it answers
 * @param ip the address to which that request was sent
 */
export function checkReplyEnd(reply: TracePath, requests: readonly TracePath[], ip: string): TracePath {
  const { end, packet, hops } = reply
  if (end.verdict !== 'delivered' || !packet || packet.doubts || requests.length === 0) return reply
  // A node on the way, or the replier itself, also has the sender's address.
  const { hostname } = getLastHop(reply)
  const senders = requests.map((request) => request.hops[0]!)
  if (
    end.interface !== '' &&
    requests.every(isOwnPacket) &&
    !senders.some((hop) => hop.hostname === hostname)
  )
    return markDropped(reply, 'wrong-receiver', {
      hostname,
      ip: packet.destination,
      owner: senders[0]!.hostname,
    })
  // Ping takes a reply from any address. With br_netfilter, a node also translates what it only bridges.
  const nat = packet.request?.translations.find(({ side }) => side === 'destination')
  const isBypassed = nat !== undefined && !hops.some((hop) => hop.hostname === nat.hostname)
  if (!isBypassed || getTransport(packet).protocol === 'icmp' || (packet.source ?? ip) === ip) return reply
  return markDropped(reply, 'reply-untranslated', { hostname: nat.hostname, ip, source: packet.source! })
}
