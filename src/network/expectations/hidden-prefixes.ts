/**
 * The parts of the Internet that a node keeps to itself, although it has a default route.
 *
 * Example: server04 has reached the Internet, and gets a bridge for containers with 198.51.100.254/24. Its
 * packets for 198.51.100.1 now stay on that bridge. Whether a client needs that address is not known.
 */

import { isPrivate } from '../../base/text/net/ip.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import type { RoutePrefix } from '../forwarding/route-registry.ts'
import { isGuestBridge } from '../forwarding/subnet-clash.ts'
import { findSubnetOwners, listInterfaceSubnets } from '../graph/endpoints.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import { memoizeByHost } from '../state/host-memo.ts'
import type { NetworkState } from '../state/network-state.ts'
import type { Baseline } from './baseline.ts'
import { type DestinationKey, getSourceHost, toDiscardKey } from './baseline-keys.ts'
import type { Observations } from './baseline-learner.ts'
import { getFirstAddress, RouteHoldings, type VrfPrefix } from './route-holdings.ts'

/** In place of the VRF in the key of such a prefix. No VRF has such a name. */
const HIDDEN_TABLE = '[hidden]'

export interface HiddenPrefix {
  readonly key: DestinationKey<'discard'>
  readonly hostname: string
  readonly prefix: RoutePrefix
  /** The bridge that has it as its subnet; undefined for a discard route. */
  readonly bridge: string | undefined
}

const listPublicBridgeSubnets = memoizeByHost([linkTable, addressTable], (snapshot, hostname) =>
  snapshot.findRows(linkTable, hostname, 'type', 'bridge').flatMap(({ row }) =>
    listInterfaceSubnets(snapshot, hostname, String(row.interface))
      .filter((text) => !isPrivate(text))
      .map((text) => ({ bridge: String(row.interface), vrf: String(row.vrf), text })),
  ),
)

/** `Expected Routes` watches the discard routes of routers. */
function listHiddenPrefixes(snapshot: NetworkState, { network, endpoints }: NetworkPaths): HiddenPrefix[] {
  const holdings = RouteHoldings.of(snapshot, network)
  const owners = findSubnetOwners(snapshot)
  const hidden: HiddenPrefix[] = []
  const add = (hostname: string, { vrf, prefix }: VrfPrefix, bridge?: string) => {
    const first = getFirstAddress(prefix)
    const outer = network.getRoutes(hostname)?.lookUp(vrf, first, prefix.length - 1)
    if (isPrivate(prefix.text) || outer?.prefix.length !== 0 || outer.action.type !== 'unicast') return
    // The pairs of the monitored subnets show what becomes of those.
    const isMonitored = network.routes.registry
      .listCovering(first)
      .some(({ text }) => owners.get(text)?.some((owner) => owner !== hostname))
    if (!isMonitored) hidden.push({ key: toDiscardKey(HIDDEN_TABLE, prefix.text), hostname, prefix, bridge })
  }
  for (const hostname of snapshot.hostnames) {
    if (!endpoints.routerNames.has(hostname) && !holdings.learners.has(hostname))
      for (const discard of holdings.listLastingDiscards(hostname)) add(hostname, discard)
    for (const { bridge, vrf, text } of listPublicBridgeSubnets(snapshot, hostname))
      if (isGuestBridge(network, { hostname, interface: bridge }))
        add(hostname, { vrf, prefix: network.routes.registry.register(text)! }, bridge)
  }
  return hidden
}

/** Returns a test of whether a prefix is new on a node that has reached the Internet. */
function createNoveltyTest(baseline: Baseline): (hidden: HiddenPrefix) => boolean {
  const listUsers = (text: string) =>
    new Set(
      baseline
        .list('outside')
        .flatMap(([{ prefix }, { sources }]) => (prefix === text ? [...sources].map(getSourceHost) : [])),
    )
  const users: Partial<Record<4 | 6, ReadonlySet<string>>> = {}
  return ({ key, hostname, prefix: { version } }) => {
    if (!baseline.includesHidden || baseline.getSources(key).has(hostname)) return false
    users[version] ??= listUsers(version === 4 ? '0.0.0.0/0' : '::/0')
    return users[version].has(hostname)
  }
}

export const listNewlyHidden = (
  snapshot: NetworkState,
  paths: NetworkPaths,
  baseline: Baseline,
): HiddenPrefix[] => listHiddenPrefixes(snapshot, paths).filter(createNoveltyTest(baseline))

/** Adds the hidden prefixes that are normal. A new one becomes so only when it is accepted. */
export function observeHiddenPrefixes(
  snapshot: NetworkState,
  paths: NetworkPaths,
  baseline: Baseline,
  observations: Observations,
): void {
  const isNew = createNoveltyTest(baseline)
  const normal = listHiddenPrefixes(snapshot, paths).filter((one) => !isNew(one))
  for (const [key, all] of Map.groupBy(normal, (one) => one.key))
    observations.set(key, { working: new Set(all.map(({ hostname }) => hostname)), findOrigins: () => [] })
}
