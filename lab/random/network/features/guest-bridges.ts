import { deriveMac } from '../../../designs/network.ts'
import { addBridge } from './bridged-lan.ts'
import type { Feature } from './feature.ts'

/** Hosts have the same private address on a bridge for their guests, as with libvirt or Docker. */
export const guestBridges: Feature = {
  name: 'guest-bridges',
  share: 0.15,
  apply(draft) {
    for (const host of draft.hosts) {
      addBridge(host, 'guests')
      host.setup.push(
        `ip link add vnet0 address ${deriveMac(`${host.name} vnet0`)} up master guests type veth peer name guest0`,
        `ip link set guest0 address ${deriveMac(`${host.name} guest0`)} up`,
      )
      host.routes.push('ip address replace 192.168.122.1/24 dev guests')
    }
  },
}
