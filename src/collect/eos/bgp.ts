import { isLinkLocal } from '../../base/text/net/ip.ts'
import { BGP_STATE_SHUT_DOWN } from '../../tables/routing/bgp.ts'
import { DEFAULT_VRF } from '../readings.ts'
import type { BgpSession } from '../vendors/bgp.ts'
import { type ConfigSection, findSections, flattenConfig } from '../vendors/config.ts'
import { type ParsedEntries, parseEach, toSortedSet } from '../vendors/rows.ts'
import {
  type Fields,
  getAt,
  memoizeLast,
  requireObject,
  requireValue,
  toAsn,
  toBoolean,
  toEntries,
  toInteger,
  toIp,
  toList,
  toObject,
  toText,
} from '../vendors/values.ts'
import { listAddresses, routesIpv6 } from './addresses.ts'
import type { EosOutputs } from './commands.ts'
import { parseConfig } from './config.ts'
import { listKnownInterfaces, toInterfaceName } from './interfaces.ts'

const PREFIX_FIELDS = {
  ipv4Unicast: 'prefixesReceived',
  ipv6Unicast: 'v6PrefixesReceived',
  l2VpnEvpn: 'evpnReceived',
}
/** The JSON form has the numbers of RFC 5880. */
const BFD_STATES = ['admindown', 'down', 'init', 'up']

/** Each named group is a field of the JSON form. */
const TEXT_FIELD_PATTERNS = [
  /^BGP neighbor is (?<peerAddress>[^\s,]+), remote AS (?<asn>[\d.]+)/,
  /remote router ID (?<routerId>[\d.]+)(?:, VRF (?<vrf>\S+))?/,
  /^ *Hold time is (?<holdTime>\d+), keepalive interval is (?<keepaliveTime>\d+)/m,
  /^ *Configured hold time is (?<configHoldTime>\d+), keepalive interval is (?<configKeepaliveTime>\d+)/m,
  /^ *BGP state is (?<state>\w+)(?:[, ]+(?<idleReason>(?!\w+ for \d)\w.*))?/m,
  /member of peer-group (?<peerGroupName>\S+)/,
  /^ *Peering failure hint: (?<establishFailHint>.+)/m,
  /^ *Number of transitions to established: (?<establishedTransitions>\d+)/m,
  /^ *IPv4 Unicast: +\d+ +(?<prefixesReceived>\d+)/m,
  /^ *IPv6 Unicast: +\d+ +(?<v6PrefixesReceived>\d+)/m,
  /^ *(?:L2VPN )?EVPN: +\d+ +(?<evpnReceived>\d+)/m,
  /^ *Local AS is (?<localAsn>[\d.]+).*?(?:local router ID (?<localRouterId>[\d.]+)|$)/m,
  /^ *Local TCP address is (?<updateSource>[^\s,]+)/m,
  /^ *BFD is enabled and state is (?<bfdState>\w+)/m,
]

function listPeers(output: unknown): readonly Fields[] {
  if (output === undefined) return []
  if (typeof output === 'string') return convertBgpText(output)
  return toEntries(requireObject(output, 'vrfs')).flatMap(([vrf, entry]) =>
    toList(requireValue(getAt(entry, 'peerList'), '"peerList"')).map((peer) => ({ ...toObject(peer), vrf })),
  )
}

/** `show ip bgp neighbors` omits the sessions over IPv6, which include the unnumbered ones. */
export const parseBgpSessions = memoizeLast((outputs: EosOutputs): ParsedEntries<BgpSession> | undefined => {
  const config = parseConfig(outputs.config)
  const [bgp] = findSections(config, /^router bgp (\S+)$/).values()
  const peers = [...listPeers(outputs.bgp), ...listPeers(outputs.bgp6)]
  const { items, leftOut } = parseEach(peers, (peer) => toSession(peer, bgp))
  if (items.some(({ details }) => String(details.peerAddress).includes(':'))) return { items, leftOut }
  const lines = bgp ? flattenConfig(bgp) : []
  const configured = new Set(
    lines.flatMap(({ text }) => /^neighbor (interface \S+|\S*:\S*) /.exec(text)?.[1] ?? []),
  )
  // Without the configuration, a routed port that has only a link-local address suggests a session.
  const ports = config ? [] : listKnownInterfaces(outputs).filter(({ type }) => type !== 'eth')
  const unnumbered = ports.filter((port) => {
    const addresses = listAddresses(port)
    // The VLAN interface of each layer 3 VNI has such an address too.
    return (
      !port.name.startsWith('Vlan') &&
      addresses.length === 1 &&
      addresses[0]!.ip.includes(':') &&
      isLinkLocal(addresses[0]!.ip)
    )
  })
  const unlisted = configured.size + (outputs.bgp6 === undefined ? unnumbered.length : 0)
  const mayHaveSessions = unlisted > 0 || (outputs.bgp6 === undefined && ports.some(routesIpv6))
  return items.length === 0 && mayHaveSessions ? undefined : { items, leftOut: leftOut + unlisted }
})

/** Not every release gives the reason for which a session is idle. */
function isShutDownInConfig(peer: Fields, bgp: ConfigSection | undefined): boolean {
  const vrf = toText(peer.vrf) ?? DEFAULT_VRF
  const own = vrf === DEFAULT_VRF ? bgp : findSections(bgp, /^vrf (\S+)$/).get(vrf)
  const has = (section: ConfigSection | undefined, line: string) =>
    section?.children.some(({ text }) => text === line) === true
  return (
    has(own, `neighbor ${toText(peer.peerAddress)} shutdown`) ||
    has(bgp, `neighbor ${toText(peer.peerGroupName)} shutdown`) ||
    has(own, 'shutdown')
  )
}

function toSession(peer: Fields, bgp: ConfigSection | undefined): BgpSession {
  const [address, zone] = requireValue(toText(peer.peerAddress), '"peerAddress"').split('%')
  const peerAddress = requireValue(toIp(address), '"peerAddress"')
  const isUp = requireValue(toText(peer.state), '"state"') === 'Established'
  const idleReason = toText(peer.idleReason ?? peer.peerStateIdleReason)
  const reason = toText(peer.establishFailHint) ?? idleReason
  // A shutdown by the peer starts with `Cease`, and is a failure here.
  const isShutDown =
    peer.state === 'Idle' && (/^admin/i.test(idleReason ?? reason ?? '') || isShutDownInConfig(peer, bgp))
  const capabilities = toEntries(getAt(peer, 'neighborCapabilities', 'multiprotocolCaps'))
  const listFamilies = (flag: string) =>
    capabilities.length === 0
      ? undefined
      : toSortedSet(capabilities.flatMap(([family, flags]) => (toBoolean(getAt(flags, flag)) ? family : [])))
  const sent = listFamilies('advertised')
  const received = listFamilies('received')
  const prefixes = Object.entries(PREFIX_FIELDS).flatMap(([family, field]) => {
    const count = toInteger(peer[field])
    // A family that is not in use has the count 0 too.
    const isUsed = count || (sent?.includes(family) && received?.includes(family))
    return isUp && isUsed && count !== undefined ? [[family, count] as const] : []
  })
  const transitions = toInteger(peer.establishedTransitions)
  return {
    vrf: toText(peer.vrf) ?? DEFAULT_VRF,
    peerName: toInterfaceName(zone) ?? peerAddress,
    asn: toAsn(peer.localAsn),
    peerAsn: toAsn(peer.asn),
    state: isUp ? 'established' : isShutDown ? BGP_STATE_SHUT_DOWN : 'failed',
    reason,
    prefixes: new Map(prefixes),
    details: {
      routerId: toIp(peer.localRouterId),
      peerRouterId: toIp(peer.routerId),
      localAddress: toIp(toText(peer.updateSource)?.split('%')[0]),
      peerAddress,
      holdTime: isUp ? toInteger(peer.holdTime) : null,
      keepalive: isUp ? toInteger(peer.keepaliveTime) : null,
      configuredHoldTime: toInteger(peer.configHoldTime),
      configuredKeepalive: toInteger(peer.configKeepaliveTime),
      // A session that is down has received nothing, which is no mismatch.
      sentFamilies: isUp ? sent : null,
      receivedFamilies: isUp ? received : null,
      timesEstablished: transitions,
      timesDropped: transitions && transitions - (isUp ? 1 : 0),
      bfd:
        typeof peer.bfdState === 'number' ? BFD_STATES[peer.bfdState] : toText(peer.bfdState)?.toLowerCase(),
    },
  }
}

/** Turns `IPv4 Unicast` into `ipv4Unicast`. */
const toFamilyKey = (name: string) =>
  name === 'L2VPN EVPN'
    ? 'l2VpnEvpn'
    : name.toLowerCase().replace(/[ -](\w)/g, (_, letter) => letter.toUpperCase())

/** Converts the text of `show ip bgp neighbors` to the form of its JSON, so that one parser reads both. */
const convertBgpText = memoizeLast((text: string): Fields[] => {
  const blocks = text.split(/^(?=BGP neighbor is )/m).filter((block) => block.startsWith('BGP neighbor is '))
  if (blocks.length === 0 && text.trim() !== '') throw new Error('no "BGP neighbor is"')
  return blocks.map((block) => {
    const families = [...block.matchAll(/^ *Multiprotocol ([^:\n]+): (.*)/gm)].map(([, name, flags]) => [
      toFamilyKey(name!),
      { advertised: flags!.includes('advertised'), received: flags!.includes('received') },
    ])
    const capabilities = families.length > 0 ? { multiprotocolCaps: Object.fromEntries(families) } : {}
    const fields = TEXT_FIELD_PATTERNS.map((pattern) => pattern.exec(block)?.groups)
    return Object.assign({ neighborCapabilities: capabilities }, ...fields)
  })
})
