import type { KernelInterface } from './addresses.ts'
import { type ChangeFamily, readJson } from './candidate.ts'

/** A host without an agent leaves. It loses only its own traffic, so its port is a warning at most. */
export const departureChanges: ChangeFamily = {
  name: 'departure',
  weight: 4,
  isExtended: true,
  async list(inspector) {
    const { isHost, hasAgent, endpoints } = inspector.node
    if (!isHost || hasAgent) return []
    const interfaces = await readJson<KernelInterface>(inspector, 'ip -j address')
    const { ifname } = interfaces.find((one) => one.addr_info.some(({ local }) => local === endpoints[0]))!
    return [
      { summary: 'power the host off', apply: 'ip link set eth1 down', undo: 'ip link set eth1 up' },
      // A virtual machine that ends leaves the carrier of its hypervisor up.
      { summary: 'remove all addresses', apply: `ip address flush dev ${ifname} scope global`, undo: '' },
    ]
  },
}
