import type { NetworkPaths } from '../../network/graph/path-model.ts'
import type { AttachedHost } from './gateways.ts'

interface AccessPort {
  readonly hostname: string
  /** Its bridge and untagged VLAN. Switches that share a segment are assumed to name it alike. */
  readonly segment: string
}

/**
 * Returns the segment of each host whose subnet is used in several VLANs on purpose: at most one of them has
 * a gateway, one switch keeps them apart, and each has at least two hosts. A single host in another VLAN is a
 * mistake, and so is a VLAN that differs only between switches.
 */
export function findSeparateSegments(
  { network }: NetworkPaths,
  hosts: readonly AttachedHost[],
): ReadonlyMap<AttachedHost, string> {
  const findAccessPort = (host: AttachedHost): AccessPort | undefined => {
    const port = network.cabling.findPeerSwitchPort(host)
    const isTagged = network.findInterface(host)?.type === 'vlan'
    return port && !isTagged ? { hostname: port.hostname, segment: `${port.master} ${port.pvid}` } : undefined
  }
  const segments = new Map<AttachedHost, string>()
  for (const members of Map.groupBy(hosts, ({ subnetText }) => subnetText).values()) {
    if (members.length < 4) continue
    const ports = members.map(findAccessPort)
    const routed = ports.filter((port, i) => port && members[i]!.tenant !== undefined)
    if (routed.some((port) => port!.segment !== routed[0]!.segment) || !isSeparation(ports)) continue
    // Only the baseline has the peers of a host whose port is unknown.
    for (const [i, host] of members.entries()) segments.set(host, ports[i]?.segment ?? host.hostname)
  }
  return segments
}

/** A host whose port is unknown, as after its cable has failed, may be the second one of a segment. */
function isSeparation(ports: readonly (AccessPort | undefined)[]): boolean {
  const known = ports.filter((port) => port !== undefined)
  const segments = [...Map.groupBy(known, ({ segment }) => segment).values()]
  const unknownCount = ports.length - known.length
  const isSplit = (own: readonly AccessPort[]) => own.some(({ segment }) => segment !== own[0]!.segment)
  const hasSplitSwitch = Map.groupBy(known, ({ hostname }) => hostname)
    .values()
    .some(isSplit)
  return hasSplitSwitch && segments.filter(({ length }) => length === 1).length <= unknownCount
}
