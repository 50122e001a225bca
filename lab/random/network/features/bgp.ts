import type { IpVersion } from '../choices.ts'
import {
  appendVrf,
  type DraftNode,
  findAddress,
  getVersion,
  type NetworkDraft,
  toDefaultPrefix,
  toHostPrefix,
} from '../draft.ts'
import { listNeighbors } from '../next-hops.ts'
import { type Feature, formatSection } from './feature.ts'

const SETTINGS = [
  ...['no bgp ebgp-requires-policy', 'no bgp default ipv4-unicast', 'timers bgp 1 3', 'coalesce-time 0'],
  ...['bgp bestpath as-path multipath-relax', 'bgp bestpath compare-routerid'],
]

export const toAsn = ({ id }: DraftNode): number => 65_000 + id

/** Returns addresses, or the names of unnumbered interfaces. */
export const listBgpPeers = (draft: NetworkDraft, router: DraftNode, version: IpVersion): string[] =>
  listNeighbors(draft, router).map(({ near, far }) => findAddress(far, version) ?? near.device)

/** Each router is an autonomous system. It lists its networks, or redistributes them through a route map. */
export const bgp: Feature = {
  name: 'bgp',
  share: 0.35,
  apply(draft) {
    const { versions } = draft.plan
    for (const router of draft.routers) {
      const isRedistributing = draft.random(`redistribution ${router.name}`).next() < 1 / 2
      const peers = new Set(versions.flatMap((version) => listBgpPeers(draft, router, version)))
      router.daemons.add('bgpd')
      if (isRedistributing) router.frr.push('bgp route-map delay-timer 1', ...versions.map(formatRouteMap))
      router.frr.push(
        formatSection(appendVrf(`router bgp ${toAsn(router)}`, router), [
          `bgp router-id 10.1.0.${router.id}`,
          ...SETTINGS,
          ...[...peers].flatMap((peer) => [
            `neighbor ${peer} ${draft.has('unnumbered') ? 'interface ' : ''}remote-as external`,
            `neighbor ${peer} timers connect 1`,
          ]),
          ...versions.flatMap((version) => [
            `address-family ipv${version} unicast`,
            ...listBgpPeers(draft, router, version).map((peer) => ` neighbor ${peer} activate`),
            ...listAnnouncements(draft, router, version, isRedistributing).map((line) => ` ${line}`),
            'exit-address-family',
          ]),
        ]),
      )
    }
  },
}

function formatRouteMap(version: IpVersion): string {
  const family = version === 4 ? 'ip' : 'ipv6'
  const range = version === 4 ? '10.0.0.0/10 le 32' : 'fd00::/16 le 128'
  const map = formatSection(`route-map OWN${version} permit 10`, [`match ${family} address prefix-list OWN`])
  return `${family} prefix-list OWN seq 5 permit ${range}\n${map}`
}

function listAnnouncements(
  draft: NetworkDraft,
  router: DraftNode,
  version: IpVersion,
  isRedistributing: boolean,
): string[] {
  const subnets = draft
    .listMemberships(router)
    .flatMap(({ subnet }) => (subnet.kind === 'uplink' ? [] : subnet))
  const select = (prefixes: readonly string[]) => prefixes.filter((prefix) => getVersion(prefix) === version)
  const own = select([...router.loopbacks.map(toHostPrefix), ...subnets.flatMap(({ prefixes }) => prefixes)])
  const aggregated = select(subnets.flatMap(({ isAggregated, supernets }) => (isAggregated ? supernets : [])))
  return [
    ...(isRedistributing
      ? [`redistribute connected route-map OWN${version}`]
      : own.map((one) => `network ${one}`)),
    ...aggregated.map((prefix) => `aggregate-address ${prefix} summary-only`),
    ...(draft.exit?.node === router ? [`network ${toDefaultPrefix(version)}`] : []),
  ]
}
