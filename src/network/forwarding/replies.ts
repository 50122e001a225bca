import { getTransport, type Packet } from './packet.ts'
import type { TracePath } from './path.ts'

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
