import { BGP_STATE_SHUT_DOWN } from '../../tables/routing/bgp.ts'
import { DEFAULT_VRF } from '../readings.ts'
import type { BgpSession } from '../vendors/bgp.ts'
import { type ParsedEntries, parseEach, toSortedSet } from '../vendors/rows.ts'
import { memoizeLast, requireValue, toAsn, toIp } from '../vendors/values.ts'
import type { JunosOutputs } from './commands.ts'
import {
  findElement,
  getInteger,
  getText,
  isNotRunning,
  listElements,
  requireEntries,
  requireText,
  toVrf,
} from './elements.ts'
import { findTableVrf } from './vrfs.ts'

const FAMILIES: ReadonlyMap<string, string> = new Map(
  Object.entries({
    ...{ 'inet-unicast': 'ipv4Unicast', 'inet6-unicast': 'ipv6Unicast', evpn: 'l2VpnEvpn' },
    ...{ 'inet-vpn-unicast': 'ipv4Vpn', 'inet6-vpn-unicast': 'ipv6Vpn' },
    ...{ 'inet-labeled-unicast': 'ipv4LabeledUnicast', 'inet6-labeled-unicast': 'ipv6LabeledUnicast' },
  }),
)
const VPN_TABLES: ReadonlyMap<string, string> = new Map(
  Object.entries({ 'bgp.evpn.0': 'l2VpnEvpn', 'bgp.l3vpn.0': 'ipv4Vpn', 'bgp.l3vpn-inet6.0': 'ipv6Vpn' }),
)

export const parseBgpSessions = memoizeLast(({ bgp }: JunosOutputs): ParsedEntries<BgpSession> => {
  return parseEach(isNotRunning(bgp) ? [] : requireEntries(bgp, 'bgp-information', 'bgp-peer'), toSession)
})

const toFamilies = (text: string | undefined) =>
  text && toSortedSet(text.split(/\s+/).map((name) => FAMILIES.get(name) ?? name))

/** Splits `fe80::1%et-0/0/0.0+179` into the address and the interface. */
const splitEndpoint = (text: string | undefined) => text?.replace(/\+\d+/, '').split('%') ?? []

/** A session also lists the tables that its routes are imported into, which must not be counted again. */
function countPrefixes(peer: unknown, vrf: string): Map<string, number> {
  const prefixes = new Map<string, number>()
  for (const rib of listElements(peer, 'bgp-rib')) {
    const name = getText(rib, 'name') ?? ''
    const count = getInteger(rib, 'received-prefix-count')
    const unicast = name.endsWith('inet6.0') ? 'ipv6Unicast' : 'ipv4Unicast'
    const family = findTableVrf(name) === vrf ? unicast : VPN_TABLES.get(name)
    if (family && count !== undefined) prefixes.set(family, count)
  }
  return prefixes
}

function toSession(peer: unknown): BgpSession {
  const [address, zone] = splitEndpoint(getText(peer, 'peer-address'))
  const peerAddress = requireValue(toIp(address), '"peer-address"')
  const isUp = requireText(peer, 'peer-state') === 'Established'
  const options = findElement(peer, 'bgp-option-information')
  const isShutDown = ['', '2', '-extended', '-extended2'].some((suffix) =>
    /\bShutdown\b/.test(getText(options, `bgp-options${suffix}`) ?? ''),
  )
  // Older releases name the instance only in the session's tables.
  const vrf =
    toVrf(getText(peer, 'peer-cfg-rti')) ?? findTableVrf(getText(peer, 'bgp-rib', 'name')) ?? DEFAULT_VRF
  const error = getText(peer, 'last-error')
  const flaps = getInteger(peer, 'flap-count')
  const sent = getText(options, 'address-families') ?? getText(peer, 'peer-restart-nlri-configured')
  const hasBfd = getText(peer, 'bgp-bfd', 'bfd-configuration-state') === 'enabled'
  return {
    vrf,
    peerName: zone ?? peerAddress,
    asn: toAsn(getText(peer, 'local-as')),
    peerAsn: toAsn(getText(peer, 'peer-as')),
    state: isUp ? 'established' : isShutDown ? BGP_STATE_SHUT_DOWN : 'failed',
    reason: error === 'None' ? undefined : error,
    prefixes: isUp ? countPrefixes(peer, vrf) : new Map(),
    details: {
      routerId: toIp(getText(peer, 'local-id')),
      peerRouterId: toIp(getText(peer, 'peer-id')),
      // That of a session that is down comes and goes with each attempt.
      localAddress: toIp(splitEndpoint(getText(isUp ? peer : options, 'local-address'))[0]),
      peerAddress,
      holdTime: isUp ? getInteger(peer, 'active-holdtime') : null,
      keepalive: isUp ? getInteger(peer, 'keepalive-interval') : null,
      configuredHoldTime: getInteger(options, 'holdtime'),
      sentFamilies: isUp ? toFamilies(sent) : null,
      receivedFamilies: isUp ? toFamilies(getText(peer, 'nlri-type-peer')) : null,
      timesEstablished: flaps === undefined ? null : flaps + (isUp ? 1 : 0),
      timesDropped: flaps,
      bfd: hasBfd ? getText(peer, 'bgp-bfd', 'bfd-operational-state')?.toLowerCase() : null,
    },
  }
}
