import { containsSubnet, parsePrefix } from '../../../base/text/net/ip.ts'
import {
  type BirdSource,
  defineBirdSource,
  POLL_AFTER_LINK_CHANGE,
} from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { BGP_PFX_RX_FAMILIES, BGP_STATE_SHUT_DOWN } from '../../../tables/routing/bgp.ts'
import { type BirdResponse, splitBirdResponses } from '../core/bird.ts'
import { unexpectedOutputError } from '../core/json.ts'
import { matchInteger } from '../core/text-fields.ts'

export const birdSessionsSource = defineBirdSource(['show protocols all'], POLL_AFTER_LINK_CHANGE)
/** A source of its own, so that `bgp-details` is polled apart from `bgp`, as it is for FRR. */
export const birdDetailsSource = defineBirdSource(['show status', 'show protocols all'], {
  follows: 'bgp',
  pollEvery: 4,
})
/** Likewise for `bgp-ranges`. Sources with the same commands would share their polls. */
export const birdRangesSource = { ...birdDetailsSource, name: 'birdc show protocols all (ranges)' }

/** Maps BIRD's channel names to FRR's address families, so that both ends of a session compare. */
const FAMILIES = new Map(
  Object.entries({
    ipv4: 'ipv4Unicast',
    ipv6: 'ipv6Unicast',
    'ipv4-mc': 'ipv4Multicast',
    'ipv6-mc': 'ipv6Multicast',
    'ipv4-mpls': 'ipv4LabeledUnicast',
    'ipv6-mpls': 'ipv6LabeledUnicast',
    'vpn4-mpls': 'ipv4Vpn',
    'vpn6-mpls': 'ipv6Vpn',
    flow4: 'ipv4Flowspec',
    flow6: 'ipv6Flowspec',
    evpn: 'l2VpnEvpn',
  }),
)
const toFamily = (channel: string) => FAMILIES.get(channel) ?? channel

interface BirdSession {
  readonly vrf: string
  readonly peerName: string
  readonly address: string
  readonly routerId: string | null
  /** The protocol's part of `show protocols all`. */
  readonly text: string
}

/** Returns the value of an indented `Label: value` line. */
function findField(text: string, label: string): string | null {
  return new RegExp(`^ +${label}: +(\\S.*)$`, 'm').exec(text)?.[1]?.trim() ?? null
}

/** A BGP protocol has either an address or a range. BIRD starts a protocol for each peer in a range. */
function listProtocols({ text: all }: BirdResponse, source: BirdSource) {
  if (!/^name +proto +table +state/im.test(all))
    throw unexpectedOutputError(source, 'the list of protocols is missing')
  return all.split(/^(?=\S)/m).flatMap((text) => {
    const [, name, state] = /^(\S+) +BGP +(?:\S+ +(\S+))?/.exec(text) ?? []
    if (!name) return []
    // Options such as `onlink` may follow the neighbor.
    const getNeighborField = (label: string) => findField(text, `Neighbor ${label}`)?.split(' ')[0]
    const address = getNeighborField('address')
    const range = getNeighborField('range')
    const peerAsn = getNeighborField('AS')
    return { name, state, vrf: findField(text, 'VRF') ?? 'default', address, range, peerAsn, text }
  })
}
type BirdProtocol = ReturnType<typeof listProtocols>[number]

const isOpenRange = ({ range, state }: BirdProtocol) => range !== undefined && state !== 'down'

/**
 * True for a session from a range that has ended. FRR forgets such a session, and BIRD keeps it without a
 * mark. Its protocol is numbered, has an error, and has the range's AS again, which is 0 for `external`.
 */
function isEndedDynamic(session: BirdProtocol, earlierRanges: readonly BirdProtocol[]): boolean {
  const { name, state, vrf, address = '', peerAsn, text } = session
  if (state === 'up' || !/\d$/.test(name) || findField(text, 'Last error') === null) return false
  const peer = parsePrefix(address.split('%')[0]!)
  return earlierRanges.some((one) => {
    const prefix = parsePrefix(one.range!)
    return one.vrf === vrf && one.peerAsn === peerAsn && prefix && peer && containsSubnet(prefix, peer)
  })
}

export function parseBirdRanges(output: string | undefined): Row[] {
  return splitBirdResponses(output)
    .flatMap((response) => listProtocols(response, birdRangesSource).filter(isOpenRange))
    .map(({ vrf, range, name }) => ({ vrf, prefix: range!, peerGroup: name }))
}

function listSessions(output: string | undefined, source: BirdSource): BirdSession[] {
  const sessions = splitBirdResponses(output).flatMap((response) => {
    const ranges: BirdProtocol[] = []
    return listProtocols(response, source).flatMap((protocol) => {
      const { vrf, address, text } = protocol
      if (isOpenRange(protocol)) ranges.push(protocol)
      if (!address || isEndedDynamic(protocol, ranges)) return []
      const routerId = findField(text, 'Router ID') ?? response.routerId
      return { vrf, address, routerId, text, name: `${response.name}/${protocol.name}` }
    })
  })
  // Several protocols can have the same neighbor, such as one per address family.
  const byNeighbor = Map.groupBy(sessions, ({ vrf, address }) => `${vrf} ${address}`)
  return [...byNeighbor.values()].flatMap((group) =>
    group.map(({ name, ...session }) => ({
      ...session,
      peerName: group.length > 1 ? name : session.address,
    })),
  )
}

export function parseBirdSessions(output: string | undefined): Row[] {
  return listSessions(output, birdSessionsSource).map(({ vrf, peerName, text }) => {
    const error = findField(text, 'Last error')
    // `disable after error` also stops a protocol, but leaves the error.
    const isDisabled = /^\S+ +BGP +\S+ +down /.test(text) && error === null
    const isUp = findField(text, 'BGP state') === 'Established'
    const state = isUp ? 'established' : isDisabled ? BGP_STATE_SHUT_DOWN : 'failed'
    return {
      vrf,
      peerName,
      peerHostname: findField(text.split('Neighbor capabilities')[1] ?? '', 'Hostname'),
      asn: matchInteger(text, /^ +Local AS: +(\d+)/m) || null,
      peerAsn: matchInteger(text, /^ +Neighbor AS: +(\d+)/m) || null,
      state,
      reason: state === 'failed' ? error : null,
    }
  })
}

export function parseBirdPrefixes(output: string | undefined): Row[] {
  return listSessions(output, birdSessionsSource).map(({ vrf, peerName, address, text }) => {
    const channels = text.split(/^ {2}Channel /m).slice(1)
    // BIRD 1 has no channels, and one daemon per IP version.
    if (channels.length === 0) channels.push(`${address.includes(':') ? 'ipv6' : 'ipv4'}\n${text}`)
    const counts = new Map(
      channels.flatMap((channel) => {
        const count = matchInteger(channel, /^ +Routes: +(\d+) imported/m)
        return count === null ? [] : [[toFamily(channel.split('\n', 1)[0]!), count] as const]
      }),
    )
    return {
      vrf,
      peerName,
      pfxRx: BGP_PFX_RX_FAMILIES.map((family) => counts.get(family) ?? '-').join('/'),
      prefixes: [...counts].map(([family, count]) => `${family}: ${count}`),
    }
  })
}

/** BIRD reports neither the configured timers nor a session's past. */
export function parseBirdDetails(output: string | undefined): Row[] {
  return listSessions(output, birdDetailsSource).map(({ vrf, peerName, address, routerId, text }) => {
    const [sent, received] = text
      .split('Neighbor capabilities')
      .map((part) => findField(part, 'AF announced')?.split(' ').map(toFamily))
    return {
      vrf,
      peerName,
      routerId,
      peerRouterId: findField(text, 'Neighbor ID'),
      localAddress: findField(text, 'Source address'),
      peerAddress: address.split('%')[0]!,
      holdTime: matchInteger(text, /^ +Hold timer: +[\d.]+\/(\d+)/m),
      keepalive: matchInteger(text, /^ +Keepalive timer: +[\d.]+\/(\d+)/m),
      configuredHoldTime: null,
      configuredKeepalive: null,
      sentFamilies: sent ?? null,
      receivedFamilies: received ?? null,
      stalePathTimes: [],
      timesEstablished: null,
      timesDropped: null,
      lastReset: null,
      lastResetReason: findField(text, 'Last error'),
      bfd: null,
      activeFamilies: null,
      missingPolicies: [],
    }
  })
}
