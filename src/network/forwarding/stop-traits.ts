/** What logic needs to know of the reason for which a packet stops. Its sentence is only for people. */
import type { MessageJson } from '../../protocol/messages/catalog.ts'
import { memoizeByIdentity } from '../memo/identity-cache.ts'
import type { PartialPath, PathStop } from './path.ts'
import type { DropReason, PathWarning, UntraceableReason } from './path-outcomes.ts'

interface DropTraits {
  /** A packet filter drops the packet, or the ARP or NDP that it needs. */
  readonly isFilter?: true
  /** One filter rule or policy rule drops the packet itself. */
  readonly isRule?: true
  /** Networks are also kept apart in this way on purpose. Between default routes, that ends in a loop. */
  readonly mayIsolate?: true
  /** The node has no route that leads toward the address. */
  readonly lacksRoute?: true
  /** The outdated route of another node may have sent the packet there. */
  readonly mayBeMisrouted?: true
  /** It shows that something is missing, but not why. Routers also loop while they converge. */
  readonly isSymptom?: true
  /** It holds for a whole prefix, if it does for the one address that stands for it. */
  readonly coversPrefix?: true
  /** It also follows when the bridges have aged out the destination's MAC address. */
  readonly lacksMacEntry?: true
  /** The frame has found no interface with its destination MAC address. */
  readonly isUnclaimed?: true
  /** The peer of a tunnel has not connected, which need not be the network's fault. */
  readonly isPeerAbsent?: true
}

interface UnknownTraits {
  /** The frame has left by a port that is up, to a device without an agent. */
  readonly isLeaving?: true
  /** A rule cannot be evaluated, so the packet may go anywhere. */
  readonly isUndecided?: true
  /** The model stops within the monitored network. */
  readonly isBlindSpot?: true
  /** Data is stale, or a limit has kept it from being read. */
  readonly lacksData?: true
  /** A limit has ended the evaluation. */
  readonly isCutShort?: true
  /** It is a drop, unless a host without an agent was changed as well. */
  readonly isProbableLoss?: true
  /** It is a drop by rows that the next poll may outdate. */
  readonly awaitsPoll?: true
}

type StopTraits = DropTraits & UnknownTraits

const DROP_TRAITS: Readonly<Record<DropReason['code'], DropTraits>> = {
  'no-route': { mayIsolate: true, lacksRoute: true, mayBeMisrouted: true },
  'route-to-nowhere': { mayIsolate: true, mayBeMisrouted: true },
  'taken-locally': { mayIsolate: true },
  'interface-down': {},
  'routing-loop': { mayIsolate: true, mayBeMisrouted: true, isSymptom: true, coversPrefix: true },
  'bridging-loop': { lacksMacEntry: true },
  'vlan-missing': {},
  'vni-missing': {},
  'mac-elsewhere': { isUnclaimed: true },
  blocked: {},
  'sent-back': { lacksMacEntry: true },
  'mac-nowhere': { isSymptom: true, lacksMacEntry: true, isUnclaimed: true },
  'forwarding-off': { mayIsolate: true },
  'rule-discards': { isRule: true, mayIsolate: true, coversPrefix: true },
  'filter-rule': { isFilter: true, isRule: true },
  'resolution-filtered': { isFilter: true },
  'rp-filter': { mayIsolate: true },
  'arp-off': {},
  'arp-ignored': {},
  'wrong-neighbor': {},
  'next-hop-dead': {},
  'not-flooded': {},
  'off-link': {},
  'sent-outside': { mayIsolate: true, lacksRoute: true },
  'port-cut-off': { lacksMacEntry: true },
  'subnet-clash': { mayIsolate: true },
  'reply-untranslated': {},
  'ttl-expired': {},
  'wrong-receiver': {},
  untranslated: {},
  'service-unserved': {},
  'service-not-local': {},
  'service-outdated': {},
  'service-unrouted': { lacksRoute: true },
  'port-state': {},
  'ports-isolated': { mayIsolate: true },
  'port-locked': {},
  'flooding-off': {},
  'queue-drops': {},
  'vxlan-port': {},
  'vtep-address-missing': {},
  'no-router-mac': {},
  'gateway-unknown': {},
  'tunnel-mismatch': {},
  'tunnel-address-missing': {},
  'tunnel-loop': {},
  'tunnel-expires': {},
  'wireguard-no-peer': { mayIsolate: true },
  'wireguard-source': { mayIsolate: true },
  'wireguard-no-endpoint': { mayIsolate: true, isPeerAbsent: true },
  'wireguard-down': { isPeerAbsent: true },
  'tunnel-ttl': {},
}

const UNKNOWN_TRAITS: Readonly<Record<UntraceableReason['code'], UnknownTraits>> = {
  'no-agent': { isLeaving: true },
  'not-current': { lacksData: true },
  'not-provided': {},
  'not-sampled': { awaitsPoll: true },
  'no-history': {},
  'not-replayed': {},
  'paths-unlisted': {},
  'not-read': { isBlindSpot: true, lacksData: true, isCutShort: true },
  'no-neighbor': {},
  'proxy-unknown': {},
  'pinned-mac': {},
  'pinned-neighbor': {},
  'no-cable': { isLeaving: true },
  'no-interface': { isBlindSpot: true },
  'not-followed': { isBlindSpot: true },
  'no-vrf': {},
  'not-in-vlan': {},
  'no-way-back': {},
  'several-sources': {},
  'no-source': {},
  'no-return-address': {},
  'gateway-gone': {},
  'gateway-renumbered': { isProbableLoss: true },
  'unseen-segment': {},
  'rule-unknown': { isUndecided: true },
  'nat-unknown': { isUndecided: true },
  'program-unknown': { isUndecided: true },
  'ipvs-unknown': { isUndecided: true },
  'filter-limit': { isUndecided: true },
  'ttl-unknown': {},
  'not-modeled': { isBlindSpot: true },
  'mac-unmonitored': { isLeaving: true },
  'tunnel-unmonitored': {},
  'tunnel-unconfirmed': {},
  'source-ambiguous': {},
  'probes-fail': {},
  'no-target': {},
  'no-service': {},
}

const TRAITS_BY_CODE: Readonly<Record<string, StopTraits>> = { ...DROP_TRAITS, ...UNKNOWN_TRAITS }

export const getTraits = ({ reason }: PathStop): StopTraits => TRAITS_BY_CODE[reason.code]!

export const isFilterDrop = (stop: PathStop): boolean => getTraits(stop).isFilter === true

export const isMissingData = (stop: PathStop): boolean => getTraits(stop).lacksData === true

/** Returns an empty text for a fact that the reason does not have. */
export const getFact = ({ reason }: PathStop, name: string): string =>
  String((reason.facts as Record<string, unknown>)[name] ?? '')

/** Returns a key that is equal for the stops that mean the same. */
export const identifyStop = memoizeByIdentity(({ reason, exit }: PathStop): string => {
  const place = exit ? ` ${exit.hostname} ${exit.interface} ${exit.ip}` : ''
  return `${reason.code} ${JSON.stringify(reason.facts)}${place}`
})

/** True for the warnings with which a delivered packet may in fact be dropped. */
const MAY_HIDE_DROP: Readonly<Record<PathWarning['code'], boolean>> = {
  'mtu-differs': false,
  'tunnel-mtu': false,
  'in-underlay': false,
  'tunnel-handshake': false,
  'tunnel-unproven': false,
  'provider-crossed': true,
  'target-without-agent': false,
  'target-not-seen': true,
  'target-outside': false,
  'gap-crossed': true,
  'switch-crossed': true,
  'answered-locally': true,
  'maybe-local': true,
  'hairpin-on': true,
  'pinned-port': true,
  'no-lldp': false,
  'not-asked': false,
  flooded: false,
  'bond-part': false,
  'single-homed': false,
  longer: false,
  'rules-not-followed': false,
  'filter-present': true,
  'filter-unverified': true,
  'drop-bypassed': true,
  'ipvs-service': true,
  'asic-unread': true,
  'resolution-doubtful': true,
  'rule-undecided': false,
  'filter-unreadable': true,
  'filter-unseen': true,
  'acl-unknown': true,
  translated: false,
  'exceeds-mtu': true,
  'filter-drops': true,
  'queue-loss': false,
  'source-without-agent': false,
}

export const findUnverifiedWarning = ({ warnings }: PartialPath): MessageJson | undefined =>
  warnings.find(({ code }) => MAY_HIDE_DROP[code as PathWarning['code']])

/** True if no warning puts the way of a packet in doubt. Its target may still be switched off. */
export const isWayVerified = ({ warnings }: PartialPath): boolean =>
  warnings.every(({ code }) => code === 'target-not-seen' || !MAY_HIDE_DROP[code as PathWarning['code']])
