import { areKeptApart, findSpokeVnis, type VniMember } from '../../network/expectations/route-targets.ts'
import { SourceSet } from '../../network/graph/source-set.ts'
import type { AttachedHost } from './gateways.ts'
import type { PairContext } from './pair-context.ts'

/** The place of a host behind a spoke of an E-Tree. */
export interface SpokePlace {
  readonly name: string
  /** The positions of the hosts behind the other spokes, which it is not meant to reach. */
  readonly strangers: SourceSet
}

/** Finds the hosts that route targets separate from a part of their own subnet. */
export function findSpokePlaces(
  context: PairContext,
  hosts: readonly AttachedHost[],
): ReadonlyMap<AttachedHost, SpokePlace> {
  const attachments = hosts.flatMap((host, position) => {
    const spoke = findSpoke(context, host)
    return spoke ? { host, position, spoke } : []
  })
  const places = new Map<AttachedHost, SpokePlace>()
  for (const [spoke, own] of Map.groupBy(attachments, (attachment) => attachment.spoke)) {
    const others = attachments.filter((other) => areKeptApart(spoke, other.spoke))
    const strangers = SourceSet.from(others.map(({ position }) => position))
    for (const { host } of own) places.set(host, { name: `${spoke.vtep} ${spoke.row.vni}`, strangers })
  }
  return places
}

function findSpoke({ snapshot, network }: PairContext, host: AttachedHost): VniMember | undefined {
  const port = network.cabling.findPeerSwitchPort(host)
  const spokes = port && findSpokeVnis(snapshot, port.hostname)
  if (!port || !spokes?.size) return undefined
  const link = network.findInterface(host)
  const vlan = link?.type === 'vlan' ? Number(link.vlans[0]) : port.pvid
  const mapping = network
    .vnis(port.hostname)
    .find(
      (one) =>
        network.findInterface({ hostname: port.hostname, interface: one.interface })?.master ===
          port.master &&
        (one.vlan === null || one.vlan === vlan),
    )
  return mapping && spokes.get(mapping.vni)
}
