import { toDefaultPrefix } from '../draft.ts'
import { type Feature, hasAny } from './feature.ts'

const NAME = 'red'
/** FRR reads this as distance 255, so that it prefers any default route that it learns. */
const LAST_RESORT_METRIC = 4_278_198_272

/** Routers have their data ports, loopback addresses and routing in a VRF. Management stays outside. */
export const vrf: Feature = {
  name: 'vrf',
  share: 0.6,
  needsOwnKernel: true,
  // The tunnels have their underlay in the default VRF.
  isPossible: (plan) => !hasAny(plan, 'evpn', 'vxlan'),
  apply(draft) {
    for (const router of draft.pickSome('VRF', draft.routers)) {
      router.vrf = NAME
      router.setup.push(
        `ip link add ${NAME} up type vrf table 1001`,
        // The listener for probes is in the default VRF.
        'echo 1 >/proc/sys/net/ipv4/tcp_l3mdev_accept',
        ...draft.listMemberships(router).map(({ member }) => `ip link set ${member.device} master ${NAME}`),
      )
      for (const prefix of draft.plan.versions.map(toDefaultPrefix))
        router.routes.push(`ip route replace unreachable ${prefix} vrf ${NAME} metric ${LAST_RESORT_METRIC}`)
    }
  },
}
