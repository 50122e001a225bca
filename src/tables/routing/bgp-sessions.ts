import {
  AFTER_LINK_CHANGE,
  type FrrResponse,
  parseFrrResponses,
  parseOptionalFrrResponses,
  qualifyVrf,
} from '../core/frr.ts'
import { getNumber, getObject, getString, isJsonObject, unexpectedOutputError } from '../core/json.ts'
import { vtySource } from '../core/source.ts'
import type { JsonObject } from '../core/table.ts'

export const summarySource = vtySource('bgpd', 'show bgp vrf all summary json', AFTER_LINK_CHANGE)
/** Requires FRR 7.5 or later. It covers only sessions that are not established, so it is cheap. */
export const failedSource = vtySource('bgpd', 'show bgp vrf all summary failed json', AFTER_LINK_CHANGE)

/** The address families in `pfxRx`, in order. A session can have others. */
const PFX_RX_FAMILIES = ['ipv4Unicast', 'ipv6Unicast', 'l2VpnEvpn']

/** The `state` of an administratively disabled session. */
export const BGP_STATE_SHUT_DOWN = 'shut down'

export interface BgpSession {
  readonly vrf: string
  readonly peerName: string
  readonly peerHostname: string | null
  readonly asn: number | null
  readonly peerAsn: number | null
  readonly state: string
  readonly pfxRx: string
  /** The received prefix count per address family, e.g. `ipv4Vpn: 12`. */
  readonly prefixes: readonly string[]
}

/**
 * Returns the sessions of all VRFs and bgpd instances. A peer with several address families is one session. A
 * bgpd without neighbors prints an empty object.
 */
export function parseSessions(output: string | undefined): BgpSession[] {
  if (output?.trim() === '') throw unexpectedOutputError(summarySource, 'empty output')
  return parseFrrResponses(output, summarySource).flatMap((response) => {
    const vrfs = getVrfSummaries(response)
    const populatedVrf = Object.entries(response.value as JsonObject).find(
      ([, entry]) => isJsonObject(entry) && hasFields(entry),
    )
    if (populatedVrf && !vrfs.some(({ families }) => families.size > 0))
      throw unexpectedOutputError(
        summarySource,
        `VRF "${populatedVrf[0].slice(0, 30)}" has no address families`,
      )
    return vrfs.flatMap(({ vrf, families }) => {
      const names = [...families.values()].flatMap((family) => Object.keys(getObject(family, 'peers')))
      return [...new Set(names)].map((name) => toSession(vrf, name, families))
    })
  })
}

/** Returns a lookup of FRR's reason for each session that is not established. */
export function parseFailureReasons(
  output: string | undefined,
): (vrf: string, peerName: string) => string | undefined {
  const reasons = new Map<string, string>()
  for (const { vrf, families } of parseOptionalFrrResponses(output, failedSource).flatMap(getVrfSummaries)) {
    for (const peers of [...families.values()].map((family) => getObject(family, 'peers'))) {
      for (const name of Object.keys(peers)) {
        const reason = getResetReason(getObject(peers, name))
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
export function getResetReason(peer: JsonObject): string | undefined {
  const text = (field: string) => getString(peer, field)?.trim() || undefined
  const cause = text('lastResetDueTo') ?? text('downLastResetDueTo')
  if (!cause || !/notification/i.test(cause)) return cause
  const shutdownMessage = text('lastShutdownDescription')
  return [cause, text('lastNotificationReason'), shutdownMessage && `"${shutdownMessage}"`]
    .filter(Boolean)
    .join(': ')
}

/** With `bgp as-notation dot`, FRR prints AS numbers as strings, e.g. `1.10` for 65546. */
function getAsn(item: JsonObject, field: string): number | undefined {
  const [, high, low] = /^(?:(\d+)\.)?(\d+)$/.exec(getString(item, field) ?? '') ?? []
  return getNumber(item, field) ?? (low === undefined ? undefined : Number(high ?? 0) * 65536 + Number(low))
}

interface VrfSummary {
  readonly vrf: string
  /** Address families by name. The set depends on the FRR version. */
  readonly families: ReadonlyMap<string, JsonObject>
}

function getVrfSummaries(response: FrrResponse): VrfSummary[] {
  if (!isJsonObject(response.value))
    throw unexpectedOutputError(summarySource, 'expected a JSON object of VRFs')
  const vrfs = response.value
  return Object.keys(vrfs).map((vrf) => {
    const summary = getObject(vrfs, vrf)
    const families = Object.keys(summary).map((name): [string, JsonObject] => [
      name,
      getObject(summary, name),
    ])
    const addressFamilies = families.filter(
      ([name, family]) => PFX_RX_FAMILIES.includes(name) || 'peers' in family,
    )
    return { vrf: qualifyVrf(response, vrf), families: new Map(addressFamilies) }
  })
}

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
    pfxRx: PFX_RX_FAMILIES.map((name) => received.get(name) ?? '-').join('/'),
    prefixes: [...received].flatMap(([name, count]) => (count === undefined ? [] : [`${name}: ${count}`])),
  }
}

/** FRR before 7 calls the field `prefixReceivedCount`. */
function getPrefixCount(peer: JsonObject): number | undefined {
  return getNumber(peer, 'pfxRcd') ?? getNumber(peer, 'prefixReceivedCount')
}

/** Returns the prefix counts of the address families that `pfxRx` does not cover. */
export function getExtraPrefixCounts(prefixes: unknown): string[] {
  const entries = Array.isArray(prefixes) ? prefixes.map(String) : []
  return entries.filter((entry) => !PFX_RX_FAMILIES.includes(entry.split(':')[0]!))
}
