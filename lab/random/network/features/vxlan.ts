import { deriveMac } from '../../../designs/network.ts'
import type { DraftNode, NetworkDraft } from '../draft.ts'
import { cableToBridges } from './bridged-lan.ts'
import { type Feature, hasAny } from './feature.ts'

const UNDERLAY_MTU_BYTES = 9000

/** A LAN extends to a second router through a static tunnel. */
export const vxlan: Feature = {
  name: 'vxlan',
  share: 0.2,
  isPossible: (plan) => plan.versions.includes(4) && plan.routers.length > 1 && !hasAny(plan, 'evpn'),
  apply: (draft) => void stretchLan(draft, (peer) => `remote ${peer.loopbacks[0]}`),
}

/** Moves one host of a LAN to another router. Returns the two ends of the tunnel. */
export function stretchLan(draft: NetworkDraft, formatOptions: (peer: DraftNode) => string): DraftNode[] {
  const lan = draft.shuffle('stretched LAN', draft.lans)[0]!
  const [gateway, ...hosts] = lan.members.map(({ node }) => node)
  const others = draft.routers.filter((router) => router !== gateway)
  const vteps = [gateway!, draft.shuffle('far VTEP', others)[0]!]
  const [moved] = draft.shuffle('moved host', hosts)
  cableToBridges(lan, (host) => vteps[Number(host === moved)]!)
  for (const [i, { name, loopbacks, setup }] of vteps.entries()) {
    const tunnel = `id 100 dstport 4789 local ${loopbacks[0]} ${formatOptions(vteps[1 - i]!)}`
    const device = `vni100 address ${deriveMac(`${name} vni100`)} mtu 1500 master ${lan.name} up`
    setup.push(`ip link add ${device} type vxlan ${tunnel}`)
  }
  for (const { node, port } of draft.links.flatMap(({ members }) => members))
    node.setup.unshift(`ip link set ${port} mtu ${UNDERLAY_MTU_BYTES}`)
  return vteps
}
