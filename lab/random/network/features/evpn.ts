import { listBgpPeers, toAsn } from './bgp.ts'
import { type Feature, hasAny } from './feature.ts'
import { stretchLan } from './vxlan.ts'

/** A LAN extends to a second router, and BGP distributes its MAC addresses. */
export const evpn: Feature = {
  name: 'evpn',
  share: 0.45,
  isPossible: (plan) => plan.versions.includes(4) && plan.routers.length > 1 && hasAny(plan, 'bgp'),
  apply(draft) {
    const vteps = stretchLan(draft, () => 'nolearning')
    for (const vtep of vteps) vtep.routes.push('bridge link set dev vni100 learning off')
    draft.afterRouting.push(() => {
      for (const router of draft.routers)
        router.frr.push(
          `router bgp ${toAsn(router)}`,
          ' address-family l2vpn evpn',
          ...listBgpPeers(draft, router, 4).map((peer) => `  neighbor ${peer} activate`),
          ...(vteps.includes(router) ? ['  advertise-all-vni'] : []),
          ' exit-address-family',
          'exit',
        )
    })
  },
}
