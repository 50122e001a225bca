import { deriveMac } from '../../../designs/network.ts'
import type { DraftNode, Subnet } from '../draft.ts'
import type { Feature } from './feature.ts'

/** The gateway of a LAN is also its switch. */
export const bridgedLan: Feature = {
  name: 'bridged-lan',
  share: 0.3,
  apply(draft) {
    const lans = draft.lans.filter(({ members: [gateway] }) => gateway!.device === gateway!.port)
    for (const lan of draft.pickSome('bridged LAN', lans)) cableToBridges(lan, () => lan.members[0]!.node)
  },
}

export function addBridge(node: DraftNode, name: string): void {
  const address = deriveMac(`${node.name} ${name}`)
  node.setup.push(`ip link add ${name} address ${address} up type bridge mcast_snooping 0`)
}

/** Returns the port of a router's bridge to which a host is cabled. */
export const toBridgePort = (host: DraftNode): string => `swp${20 + host.id}`

/** Cables each host of a LAN to a bridge of a router. The bridges have the name of the LAN. */
export function cableToBridges(lan: Subnet, findRouter: (host: DraftNode) => DraftNode): void {
  const [gateway, ...hosts] = lan.members
  gateway!.device = lan.name
  for (const router of new Set([gateway!.node, ...hosts.map(({ node }) => findRouter(node))]))
    addBridge(router, lan.name)
  lan.segments = hosts.map(({ node, port }) => {
    const router = findRouter(node)
    const routerPort = toBridgePort(node)
    router.setup.push(`ip link set ${routerPort} master ${lan.name}`)
    return [`${router.name}:${routerPort}`, `${node.name}:${port}`]
  })
}
