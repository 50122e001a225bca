import { deriveMac } from '../../../designs/network.ts'
import { type Feature, formatMtuOf } from './feature.ts'

const MODES = ['802.3ad lacp_rate fast', '802.3ad lacp_rate fast', 'balance-xor']

/** Links between routers have two cables, with LACP or as a static bond. */
export const bond: Feature = {
  name: 'bond',
  share: 0.6,
  needsOwnKernel: true,
  isPossible: (plan) => plan.links.length > 0,
  apply(draft) {
    for (const link of draft.pickSome('bond', draft.links)) {
      // The hash leaves out the ports, so that a probe takes the same cable every time.
      const options = `mode ${draft.random(`bond mode ${link.name}`).pick(MODES)} miimon 100 xmit_hash_policy layer2+3`
      const secondCable = link.members.map((member, i) => {
        const { node, port } = member
        const { id } = link.members[1 - i]!.node
        const name = `bond${id}`
        const secondPort = `swp${30 + id}`
        const device = `${name} address ${deriveMac(`${node.name} ${name}`)} mtu ${formatMtuOf(port)}`
        node.setup.push(
          `ip link add ${device} up type bond ${options}`,
          ...[port, secondPort].map((one) => `ip link set ${one} down; ip link set ${one} master ${name}`),
        )
        member.device = name
        return `${node.name}:${secondPort}`
      })
      link.segments.push(secondCable)
    }
  },
}
