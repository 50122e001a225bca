import type { Row } from '../core/table.ts'

/** The bridge ports that lead to a container or VM of the same host, or nowhere. */
export const GUEST_PORT_TYPES: readonly unknown[] = ['veth', 'tun', 'tap', 'netkit', 'dummy']

/**
 * Lists the bridges of a host that no frame can leave, such as those of Docker, libvirt and LXC.
 * @param links the host's rows of the `link` table
 * @param hasNeighbor true for a port that leads to another node, whatever its type
 */
export function listHostOnlyBridges(
  links: readonly Row[],
  hasNeighbor: (port: Row) => boolean = () => false,
): Set<string> {
  const bridges = new Set(links.flatMap((link) => (link.type === 'bridge' ? String(link.interface) : [])))
  for (const port of bridges.size > 0 ? links : [])
    if (bridges.has(String(port.master)) && (!GUEST_PORT_TYPES.includes(port.type) || hasNeighbor(port)))
      bridges.delete(String(port.master))
  return bridges
}

/** The bridges of Flannel, kubenet and kube-router. Pods come and go, and a drain takes the carrier. */
export const isPodBridge = (name: string): boolean => ['cni0', 'cbr0', 'kube-bridge'].includes(name)
