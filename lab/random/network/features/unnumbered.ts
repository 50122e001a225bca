import { getVersion, toHostPrefix } from '../draft.ts'
import { type Feature, hasAny } from './feature.ts'

/** Links have only link-local addresses. For OSPFv2, each end borrows its router's loopback address. */
export const unnumbered: Feature = {
  name: 'unnumbered',
  share: 0.35,
  isPossible: (plan) => hasAny(plan, 'bgp', 'ospf'),
  apply(draft) {
    for (const link of draft.links) {
      link.prefixes = []
      for (const member of link.members)
        member.addresses = draft.has('ospf')
          ? member.node.loopbacks.filter((ip) => getVersion(ip) === 4).map(toHostPrefix)
          : []
    }
  },
}
