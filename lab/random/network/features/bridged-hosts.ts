import { addBridge } from './bridged-lan.ts'
import type { Feature } from './feature.ts'

/** Hosts have their addresses on a bridge, as hypervisors do. */
export const bridgedHosts: Feature = {
  name: 'bridged-hosts',
  share: 0.3,
  apply(draft) {
    for (const host of draft.pickSome('bridged host', draft.hosts)) {
      const { member } = draft.listMemberships(host)[0]!
      addBridge(host, 'br0')
      host.setup.push(`ip link set ${member.device} master br0`)
      member.device = 'br0'
    }
  },
}
