import type { KernelInterface } from '../random/changes/addresses.ts'
import type { NodeFacts } from '../random/recording.ts'
import type { GeneratedNode } from './generated-lab.ts'
import { MANAGEMENT_INTERFACE } from './lab-nodes.ts'

export interface LabInterface extends KernelInterface {
  readonly master?: string
  readonly linkinfo?: { readonly info_kind?: string; readonly info_slave_kind?: string }
}

/**
 * The endpoints are the addresses of the hosts, those on `lo` of the routers, and those outside VRFs that the
 * lab's own pings name. An address that exists twice, as that of an anycast gateway does, names no node and
 * is left out.
 */
export function toNodeFacts(
  nodes: readonly Pick<GeneratedNode, 'name' | 'isHost'>[],
  interfaces: ReadonlyMap<string, readonly LabInterface[]>,
  pinged: readonly string[] = [],
): NodeFacts[] {
  const addresses = nodes.flatMap(({ name, isHost }) =>
    interfaces
      .get(name)!
      .filter(({ ifname }) => ifname !== MANAGEMENT_INTERFACE)
      .flatMap(({ ifname, linkinfo, addr_info: list }) =>
        list
          .filter(({ scope }) => scope === 'global')
          .map(({ local: ip }) => {
            const isInVrf = linkinfo?.info_slave_kind === 'vrf'
            const isEndpoint = !isInVrf && (isHost || ifname === 'lo' || pinged.includes(ip))
            return { name, ip, isEndpoint, place: `${name} ${isInVrf && ifname}` }
          }),
      ),
  )
  // An unnumbered port repeats the loopback's address in the same place.
  const unique = [...Map.groupBy(addresses, ({ ip }) => ip).values()]
    .filter((same) => same.every(({ place }) => place === same[0]!.place))
    .map((same) => same.find(({ isEndpoint }) => isEndpoint) ?? same[0]!)
  return nodes.map(({ name, isHost }) => {
    const list = (isEndpoint: boolean) =>
      unique.flatMap((one) => (one.name === name && one.isEndpoint === isEndpoint ? one.ip : []))
    const facts = {
      name,
      hasAgent: true,
      isOutside: false,
      endpoints: list(true),
      otherAddresses: list(false),
    }
    return isHost ? { ...facts, isHost } : facts
  })
}
