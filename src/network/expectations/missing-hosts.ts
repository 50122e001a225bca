import { addressTable } from '../../tables/l3/address.ts'
import { isLinkLocal } from '../../text/net/ip.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { getIpVersion } from '../forwarding/packet.ts'
import type { NetworkState } from '../state/network-state.ts'
import type { Baseline } from './baseline.ts'
import type { BaselineSource, DestinationKey } from './baseline-keys.ts'

/** An interface of a host that has lost its address, and has no other of that IP version. */
export interface MissingHost {
  readonly key: DestinationKey
  readonly hostname: string
  readonly interface: string
  readonly ip: string
  readonly sources: ReadonlySet<BaselineSource>
}

/** Leaves out the hosts whose interface was deleted, and those whose address has moved. */
export function listMissingHosts(
  snapshot: NetworkState,
  network: ForwardingView,
  baseline: Baseline,
): MissingHost[] {
  return baseline.list('host').flatMap(([key, { sources, address: ip }]) => {
    if (ip === undefined || sources.size < 2) return []
    const { hostname, interface: port } = key
    if (!snapshot.findLink(hostname, port) || !snapshot.rows(addressTable, hostname)) return []
    const hasAddress = snapshot
      .findRows(addressTable, hostname, 'interface', port)
      .some(
        ({ row }) => getIpVersion(`${row.address}`) === getIpVersion(ip) && !isLinkLocal(`${row.address}`),
      )
    return hasAddress || network.findPortsByIp(ip).length > 0
      ? []
      : { key, hostname, interface: port, ip, sources }
  })
}
