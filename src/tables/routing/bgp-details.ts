import { uniqueRows } from '../core/dedupe.ts'
import { parseFrrResponses, qualifyVrf } from '../core/frr.ts'
import { getNumber, getObject, getString, isJsonObject, unexpectedOutputError } from '../core/json.ts'
import { vtySource } from '../core/source.ts'
import type { JsonObject, Row, Table } from '../core/table.ts'
import { getResetReason } from './bgp-sessions.ts'

/**
 * Polled only once a minute. With 300 sessions, this takes bgpd 32 ms and the summary 8 ms (measured on FRR
 * 8.4.4 with three address families each).
 */
const source = vtySource('bgpd', 'show bgp vrf all neighbors json', { pollEvery: 4 })
const keys = ['vrf', 'peerName']

/**
 * BGP session parameters and counters, joined into `bgp`. This is a separate table because it is polled less
 * often. Timers are in seconds; `holdTime` and `keepalive` are the negotiated values. `lastReset` is in
 * seconds since the epoch. The family lists are null until an OPEN message has been exchanged.
 */
export const bgpDetailsTable: Table = {
  name: 'bgp-details',
  sources: [source],
  fields: [
    ...keys,
    ...['routerId', 'peerRouterId', 'localAddress', 'peerAddress', 'holdTime', 'keepalive'],
    ...['configuredHoldTime', 'configuredKeepalive', 'sentFamilies', 'receivedFamilies', 'stalePathTimes'],
    ...['timesEstablished', 'timesDropped', 'lastReset', 'lastResetReason', 'bfd'],
  ],
  types: {
    integer: [
      'holdTime',
      'keepalive',
      'configuredHoldTime',
      'configuredKeepalive',
      'timesEstablished',
      'timesDropped',
      'lastReset',
    ],
    list: ['sentFamilies', 'receivedFamilies', 'stalePathTimes'],
  },
  keys,
  // FRR reports the age of the reset in whole seconds.
  tolerances: { lastReset: 5 },
  parse: ([output], at = Date.now()) =>
    uniqueRows(
      keys,
      parseFrrResponses(output, source).flatMap((response) => {
        const vrfs = response.value
        if (!isJsonObject(vrfs)) throw unexpectedOutputError(source, 'expected a JSON object of VRFs')
        return Object.keys(vrfs).flatMap((name) => {
          const neighbors = getObject(vrfs, name)
          const vrf = qualifyVrf(response, name)
          return Object.keys(neighbors)
            .filter((peerName) => isJsonObject(neighbors[peerName]))
            .map((peerName) => ({ vrf, peerName, ...toDetailsRow(getObject(neighbors, peerName), at) }))
        })
      }),
    ),
  shows: [],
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
      return time === undefined ? [] : [`${family}: ${time}`]
    }),
    timesEstablished: getNumber(peer, 'connectionsEstablished') ?? null,
    timesDropped: getNumber(peer, 'connectionsDropped') ?? null,
    lastReset: sinceReset === null ? null : Math.round(at / 1000 - sinceReset),
    lastResetReason: getResetReason(peer) ?? null,
    bfd: getString(getObject(peer, 'peerBfdInfo'), 'status')?.toLowerCase() ?? null,
  }
}

/**
 * FRR up to 10.5 omits whole days from the time since the last reset. This restores them from the uptime;
 * days that the session spent down cannot be recovered. All values are in seconds.
 */
function restoreDays(sinceReset: number | null, up: number): number | null {
  // A connection collision can cause a reset shortly after the session comes up.
  const [daySeconds, marginSeconds] = [86_400, 60]
  if (sinceReset === null) return null
  return sinceReset + daySeconds * Math.max(0, Math.ceil((up - marginSeconds - sinceReset) / daySeconds))
}

const toSeconds = (ms: number | undefined) => (ms === undefined ? null : Math.round(ms / 1000))

/** Returns null for FRR's placeholders for an unknown address. */
function getAddress(peer: JsonObject, field: string): string | null {
  const text = getString(peer, field)
  return text === undefined || /^(unknown|0\.0\.0\.0|\(unspec\))$/i.test(text) ? null : text
}

/**
 * Returns the address families with a capability flag that matches `direction`, e.g. `advertisedAndReceived`.
 */
function getFamilies(capabilities: unknown, direction: RegExp): string[] | null {
  if (!isJsonObject(capabilities)) return null
  return Object.keys(capabilities).filter((family) =>
    Object.keys(getObject(capabilities, family)).some((flag) => direction.test(flag)),
  )
}
