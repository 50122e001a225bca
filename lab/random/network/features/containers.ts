import { deriveMac } from '../../../designs/network.ts'
import { findAddress, getVersion, listSpareAddresses, stripLength } from '../draft.ts'
import { hasExtendedMix } from '../mix.ts'
import type { Feature } from './feature.ts'

/** Past the second addresses. */
const ADDRESS_OFFSET = 32
/** The name of a host's network namespace for its container, and of the container's interface. */
export const CONTAINER_NAME = 'container'

/** Hosts run a container with an address of its own in their LAN, on a macvlan interface. */
export const containers: Feature = {
  name: 'containers',
  share: 0.4,
  isPossible: hasExtendedMix,
  apply(draft) {
    const inContainer = `ip -n ${CONTAINER_NAME}`
    for (const host of draft.pickSome('container', draft.hosts)) {
      const { subnet, member } = draft.listMemberships(host)[0]!
      const addresses = listSpareAddresses(member, ADDRESS_OFFSET)
      if (addresses.length === 0) continue
      const device = `${CONTAINER_NAME} link ${member.device} address ${deriveMac(`${host.name} container`)}`
      host.setup.push(
        `ip netns add ${CONTAINER_NAME}`,
        `ip netns exec ${CONTAINER_NAME} sh -c 'echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad'`,
      )
      host.routes.push(
        `${inContainer} link show | grep -q ${CONTAINER_NAME}@ ||`,
        `  ip link add ${device} netns ${CONTAINER_NAME} type macvlan mode bridge`,
        `${inContainer} link set ${CONTAINER_NAME} up`,
      )
      for (const address of addresses) {
        const gateway = findAddress(subnet.members[0]!, getVersion(address))
        host.routes.push(
          `${inContainer} address replace ${address} dev ${CONTAINER_NAME}`,
          `${inContainer} route replace default via ${gateway}`,
        )
        host.extraAddresses.push(stripLength(address))
      }
    }
  },
}
