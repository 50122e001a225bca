import { isJsonObject } from '../../../base/text/parse/json.ts'
import { dropUnsetAddress } from '../../../tables/core/placeholders.ts'
import {
  defineVtySource,
  type JsonObject,
  POLL_AFTER_BGP_CHANGE,
  POLL_AFTER_CONFIG_CHANGE,
  POLL_AFTER_LINK_CHANGE,
} from '../../../tables/core/source-definitions.ts'
import { formatRowKey, type Row } from '../../../tables/core/table.ts'
import {
  BGP_PFX_RX_FAMILIES,
  BGP_STATE_SHUT_DOWN,
  bgpDetailsTable,
  bgpPrefixesTable,
  bgpTable,
} from '../../../tables/routing/bgp.ts'
import { type FrrResponse, parseFrrResponses, parseOptionalFrrResponses } from '../core/frr.ts'
import { unexpectedOutputError } from '../core/json.ts'
import { getNumber, getObject, getObjectValuedEntries, getString } from '../core/json-getters.ts'
import {
  type ChangeAges,
  defineLinuxTable,
  type LinuxTableDefinition,
  whenAllSilent,
} from '../core/linux-table.ts'
import {
  birdDetailsSource,
  birdSessionsSource,
  parseBirdDetails,
  parseBirdPrefixes,
  parseBirdSessions,
} from './bird-bgp.ts'

const schedule = { ...POLL_AFTER_BGP_CHANGE, ...POLL_AFTER_CONFIG_CHANGE }

export const bgpSummarySource = defineVtySource('bgpd', 'show bgp vrf all summary json', {
  ...schedule,
  ...POLL_AFTER_LINK_CHANGE,
})
/** Requires FRR 7.5 or later. It covers only sessions that are not established, so it is cheap. */
const failedSource = defineVtySource('bgpd', 'show bgp vrf all summary failed json', {
  ...schedule,
  ...POLL_AFTER_LINK_CHANGE,
})

interface BgpSession {
  readonly vrf: string
  readonly peerName: string
  readonly peerHostname: string | null
  readonly asn: number | null
  readonly peerAsn: number | null
  readonly state: string
  readonly pfxRx: string
  /** The received prefix count per address family, e.g. `ipv4Vpn: 12`. */
  readonly prefixes: readonly string[]
  /** The time since the session came up or went down. */
  readonly uptimeMs: number | undefined
}

/**
 * Returns the sessions of all VRFs and bgpd instances. A peer with several address families is one session. A
 * bgpd without neighbors prints an empty object.
 */
function parseSessions(output: string | undefined): BgpSession[] {
  if (output?.trim() === '') throw unexpectedOutputError(bgpSummarySource, 'empty output')
  return parseFrrResponses(output, bgpSummarySource).flatMap((response) => {
    const vrfs = getVrfSummaries(response)
    const [populated] =
      getObjectValuedEntries(response.value as JsonObject).find(([, vrf]) => hasFields(vrf)) ?? []
    if (populated !== undefined && !vrfs.some(({ families }) => families.size > 0))
      throw unexpectedOutputError(bgpSummarySource, `VRF "${populated.slice(0, 30)}" has no address families`)
    return vrfs.flatMap(({ vrf, families }) => {
      const names = [...families.values()].flatMap((family) => Object.keys(getObject(family, 'peers')))
      return [...new Set(names)].map((name) => toSession(vrf, name, families))
    })
  })
}

/** Returns a lookup of FRR's reason for each session that is not established. */
function parseFailureReasons(output?: string): (vrf: string, peerName: string) => string | undefined {
  const reasons = new Map<string, string>()
  for (const { vrf, families } of parseOptionalFrrResponses(output, failedSource).flatMap(getVrfSummaries)) {
    for (const peers of [...families.values()].map((family) => getObject(family, 'peers'))) {
      for (const [name, peer] of getObjectValuedEntries(peers)) {
        const reason = getResetReason(peer)
        if (reason !== undefined) reasons.set(`${vrf} ${name}`, reason)
      }
    }
  }
  return (vrf, peerName) => reasons.get(`${vrf} ${peerName}`)
}

/**
 * Returns the reason for a peer's last reset, with the NOTIFICATION and the RFC 8203 shutdown message if
 * present. FRR 10.7 reports the reason that a session cannot come up in a separate field, the only one set
 * for a session that was never up.
 */
function getResetReason(peer: JsonObject): string | undefined {
  const text = (field: string) => getString(peer, field)?.trim() || undefined
  const cause = text('lastResetDueTo') ?? text('downLastResetDueTo')
  if (!cause || !/notification/i.test(cause)) return cause
  const shutdownMessage = text('lastShutdownDescription')
  return [cause, text('lastNotificationReason'), shutdownMessage && `"${shutdownMessage}"`]
    .filter(Boolean)
    .join(': ')
}

/** With `bgp as-notation dot`, FRR prints AS numbers as strings, e.g. `1.10` for 65546. AS 0 is unknown. */
function getAsn(item: JsonObject, field: string): number | undefined {
  const [, high, low] = /^(?:(\d+)\.)?(\d+)$/.exec(getString(item, field) ?? '') ?? []
  return (getNumber(item, field) ?? Number(high ?? 0) * 65536 + Number(low ?? 0)) || undefined
}

interface VrfSummary {
  readonly vrf: string
  /** Address families by name. The set depends on the FRR version. */
  readonly families: ReadonlyMap<string, JsonObject>
}

function getVrfSummaries(response: FrrResponse): VrfSummary[] {
  if (!isJsonObject(response.value))
    throw unexpectedOutputError(bgpSummarySource, 'expected a JSON object of VRFs')
  const vrfs = response.value
  return Object.keys(vrfs).map((vrf) => {
    const summary = getObject(vrfs, vrf)
    const addressFamilies = Object.keys(summary)
      .map((name) => [normalizeFamily(name), getObject(summary, name)] as const)
      .filter(([name, family]) => BGP_PFX_RX_FAMILIES.includes(name) || 'peers' in family)
    return { vrf: response.qualifyVrf(vrf), families: new Map(addressFamilies) }
  })
}

/** FRR up to 7.1 has display names as the keys of families in some outputs. */
const OLD_FAMILY_NAMES: ReadonlyMap<string, string> = new Map([
  ...['IPv4', 'IPv6'].flatMap((version) =>
    Object.entries({
      Unicast: 'Unicast',
      Multicast: 'Multicast',
      'Labeled Unicast': 'LabeledUnicast',
      VPN: 'Vpn',
      Encap: 'Encap',
      Flowspec: 'Flowspec',
    }).map(([old, name]) => [`${version} ${old}`, `${version.toLowerCase()}${name}`] as const),
  ),
  ['L2VPN EVPN', 'l2VpnEvpn'],
])

const normalizeFamily = (name: string): string => OLD_FAMILY_NAMES.get(name) ?? name

const hasFields = (item: JsonObject) => Object.keys(item).length > 0

function toSession(vrf: string, peerName: string, families: ReadonlyMap<string, JsonObject>): BgpSession {
  const entries = [...families].flatMap(([family, { peers, as }]) => {
    const hasPeer = isJsonObject(peers) && Object.hasOwn(peers, peerName)
    return hasPeer ? [{ ...getObject(peers, peerName), as, family }] : []
  })
  const first: JsonObject = entries[0] ?? {}
  const states = entries.map((peer) => getString(peer, 'state') ?? '')
  const established = states.includes('Established')
  const isShutDown = states.some((state) => /\((Admin|PG)\)/.test(state))
  const received = new Map(entries.map((peer) => [peer.family, getPrefixCount(peer)]))
  return {
    vrf,
    peerName,
    peerHostname: getString(first, 'hostname') ?? null,
    // FRR before 8 has no per-peer local AS, so fall back to the instance's AS.
    asn: getAsn(first, 'localAs') ?? getAsn(first, 'as') ?? null,
    peerAsn: getAsn(first, 'remoteAs') ?? null,
    state: established ? 'established' : isShutDown ? BGP_STATE_SHUT_DOWN : 'failed',
    pfxRx: BGP_PFX_RX_FAMILIES.map((name) => received.get(name) ?? '-').join('/'),
    prefixes: [...received].flatMap(([name, count]) => (count === undefined ? [] : [`${name}: ${count}`])),
    uptimeMs: getNumber(first, 'peerUptimeMsec'),
  }
}

/** FRR before 7 calls the field `prefixReceivedCount`. */
function getPrefixCount(peer: JsonObject): number | undefined {
  return getNumber(peer, 'pfxRcd') ?? getNumber(peer, 'prefixReceivedCount')
}

/**
 * Polled only once a minute, and after changes. With 300 sessions, this takes bgpd 32 ms and the summary 8 ms
 * (measured on FRR 8.4.4 with three address families each).
 */
const neighborsSource = defineVtySource('bgpd', 'show bgp vrf all neighbors json', {
  ...schedule,
  pollEvery: 4,
})

export const linuxBgpDetailsTable = defineLinuxTable(bgpDetailsTable, {
  sources: [neighborsSource, birdDetailsSource],
  parse: ([output, bird], at = Date.now()) => [...parseDetails(output, at), ...parseBirdDetails(bird)],
})

function parseDetails(output: string | undefined, at: number): Row[] {
  return parseFrrResponses(output, neighborsSource).flatMap((response) => {
    const vrfs = response.value
    if (!isJsonObject(vrfs)) throw unexpectedOutputError(neighborsSource, 'expected a JSON object of VRFs')
    return Object.keys(vrfs).flatMap((name) => {
      const neighbors = getObject(vrfs, name)
      const vrf = response.qualifyVrf(name)
      return getObjectValuedEntries(neighbors).map(([peerName, peer]) => ({
        vrf,
        peerName,
        ...toDetailsRow(peer, at),
      }))
    })
  })
}

function toDetailsRow(peer: JsonObject, at: number): Row {
  const seconds = (field: string) => toSeconds(getNumber(peer, field))
  const capabilities = getObject(peer, 'neighborCapabilities').multiprotocolExtensions
  const restart = getObject(peer, 'gracefulRestartInfo')
  const up = getString(peer, 'bgpState') === 'Established'
  const sinceReset = restoreDays(seconds('lastResetTimerMsecs'), seconds('bgpTimerUpMsec') ?? 0)
  return {
    routerId: getAddress(peer, 'localRouterId'),
    peerRouterId: getAddress(peer, 'remoteRouterId'),
    localAddress: getAddress(peer, 'hostLocal'),
    peerAddress: getAddress(peer, 'hostForeign'),
    holdTime: up ? seconds('bgpTimerHoldTimeMsecs') : null,
    keepalive: up ? seconds('bgpTimerKeepAliveIntervalMsecs') : null,
    configuredHoldTime: seconds('bgpTimerConfiguredHoldTimeMsecs'),
    configuredKeepalive: seconds('bgpTimerConfiguredKeepAliveIntervalMsecs'),
    sentFamilies: getFamilies(capabilities, /^advertised/),
    receivedFamilies: getFamilies(capabilities, /received$/i),
    stalePathTimes: Object.keys(restart).flatMap((family) => {
      const time = getNumber(getObject(getObject(restart, family), 'timers'), 'stalePathTimer')
      return time === undefined ? [] : [`${normalizeFamily(family)}: ${time}`]
    }),
    timesEstablished: getNumber(peer, 'connectionsEstablished') ?? null,
    timesDropped: getNumber(peer, 'connectionsDropped') ?? null,
    lastReset: sinceReset === null ? null : Math.round(at / 1000 - sinceReset),
    lastResetReason: getResetReason(peer) ?? null,
    bfd: getString(getObject(peer, 'peerBfdInfo'), 'status')?.toLowerCase() ?? null,
    activeFamilies: isJsonObject(peer.addressFamilyInfo)
      ? Object.keys(peer.addressFamilyInfo).map(normalizeFamily)
      : null,
    missingPolicies: listMissingPolicies(peer),
  }
}

/** The summary's `peerState` is no substitute: it names neither the family nor the direction. */
function listMissingPolicies(peer: JsonObject): string[] {
  if (peer.nbrInternalLink === true) return []
  return getObjectValuedEntries(getObject(peer, 'addressFamilyInfo')).flatMap(([family, info]) =>
    ['in', 'out'].flatMap((direction) =>
      `${direction}boundEbgpRequiresPolicy` in info ? `${normalizeFamily(family)} ${direction}` : [],
    ),
  )
}

/**
 * FRR up to 10.5 omits whole days from the time since the last reset. This restores them from the uptime;
 * days that the session spent down cannot be recovered. All values are in seconds.
 */
function restoreDays(sinceReset: number | null, up: number): number | null {
  // A connection collision can cause a reset shortly after the session comes up.
  const daySeconds = 86_400
  const marginSeconds = 60
  if (sinceReset === null) return null
  return sinceReset + daySeconds * Math.max(0, Math.ceil((up - marginSeconds - sinceReset) / daySeconds))
}

const toSeconds = (ms: number | undefined) => (ms === undefined ? null : Math.round(ms / 1000))

const getAddress = (peer: JsonObject, field: string) => dropUnsetAddress(getString(peer, field))

/** Returns the address families with a flag matching `direction`, e.g. `advertisedAndReceived`. */
function getFamilies(capabilities: unknown, direction: RegExp): string[] | null {
  if (!isJsonObject(capabilities)) return null
  return Object.keys(capabilities)
    .filter((family) => Object.keys(getObject(capabilities, family)).some((flag) => direction.test(flag)))
    .map(normalizeFamily)
}

export const linuxBgpPrefixesTable = defineLinuxTable(bgpPrefixesTable, {
  sources: [bgpSummarySource, birdSessionsSource],
  parse: ([output, bird]) => [
    ...parseSessions(output).map(({ vrf, peerName, pfxRx, prefixes }) => ({
      vrf,
      peerName,
      pfxRx,
      prefixes,
    })),
    ...parseBirdPrefixes(bird),
  ],
})

/** FRR counts whole seconds, so its age can be up to this much too high. */
const UPTIME_RESOLUTION_MS = 1000

/**
 * Dates the sessions that came up or went down by FRR's own timer, which matters when a poll is late. The
 * result is never earlier than the change, so an effect is not dated before its cause.
 */
function createSessionDater(): (outputs: readonly (string | undefined)[]) => ChangeAges {
  let wasUp = new Map<string, boolean>()
  return ([output]) => {
    const previous = wasUp
    const ages = new Map<string, number>()
    wasUp = new Map()
    for (const { vrf, peerName, state, uptimeMs = 0 } of parseSessions(output)) {
      const key = formatRowKey(bgpTable, { vrf, peerName })
      const isUp = state === 'established'
      wasUp.set(key, isUp)
      if (previous.get(key) === !isUp && uptimeMs > UPTIME_RESOLUTION_MS)
        ages.set(key, uptimeMs - UPTIME_RESOLUTION_MS)
    }
    return ages
  }
}

export const linuxBgpTable = defineLinuxTable(bgpTable, {
  sources: [bgpSummarySource, failedSource, birdSessionsSource],
  findUnanswered: whenAllSilent('bgp'),
  parse: ([output, failed, bird]) => {
    const findReason = parseFailureReasons(failed)
    const sessions = parseSessions(output).map(({ pfxRx, prefixes, uptimeMs, ...session }) => ({
      ...session,
      reason: session.state === 'failed' ? (findReason(session.vrf, session.peerName) ?? null) : null,
    }))
    return [...sessions, ...parseBirdSessions(bird)]
  },
})

/** Adds the dates of changes, for which each definition remembers the sessions of its previous poll. */
export function createLinuxBgpTable(): LinuxTableDefinition {
  return { ...linuxBgpTable, dateChanges: createSessionDater() }
}
