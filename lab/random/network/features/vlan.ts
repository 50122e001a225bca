import type { Member, Subnet } from '../draft.ts'
import { cableToBridges, toBridgePort } from './bridged-lan.ts'
import { type Feature, formatMtuOf } from './feature.ts'

/** Links are tagged, and the gateway of a LAN switches it in a VLAN-aware bridge. */
export const vlan: Feature = {
  name: 'vlan',
  share: 0.6,
  needsOwnKernel: true,
  apply(draft) {
    const pickId = ({ name }: Subnet) => draft.random(`VLAN ID ${name}`).between(2, 4000)
    for (const link of draft.pickSome('tagged link', draft.links))
      for (const member of link.members) addSubinterface(member, pickId(link))
    const lans = draft.lans.filter(({ members: [gateway] }) => gateway!.device === gateway!.port)
    for (const lan of draft.pickSome('VLAN-aware bridge', lans)) {
      const [gateway, ...hosts] = lan.members
      const id = pickId(lan)
      const { node } = gateway!
      cableToBridges(lan, () => node)
      node.setup.push(`ip link set ${lan.name} type bridge vlan_filtering 1`)
      addSubinterface(gateway!, id)
      // A port that leaves its bridge loses its VLANs, so they are restored with the routes.
      node.routes.push(`bridge vlan add dev ${lan.name} vid ${id} self`)
      for (const host of hosts) {
        const isTagged = draft.random(`tagged ${host.node.name}`).next() < 1 / 2
        if (isTagged) addSubinterface(host, id)
        node.routes.push(
          `bridge vlan add dev ${toBridgePort(host.node)} vid ${id}${isTagged ? '' : ' pvid untagged'}`,
        )
      }
    }
  },
}

function addSubinterface(member: Member, id: number): void {
  const { node, device: parent } = member
  member.device = `${parent}.${id}`
  node.setup.push(`ip link add ${member.device} link ${parent} up type vlan id ${id}`)
  // A subinterface follows the MTU of its parent down, but not up again.
  node.routes.push(`ip link set ${member.device} mtu ${formatMtuOf(parent)}`)
}
