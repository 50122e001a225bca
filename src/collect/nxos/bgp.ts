import { BGP_STATE_SHUT_DOWN } from '../../tables/routing/bgp.ts'
import { DEFAULT_VRF } from '../readings.ts'
import type { BgpSession } from '../vendors/bgp.ts'
import { type ConfigSection, findSections, findSetting, flattenConfig } from '../vendors/config.ts'
import { type ParsedEntries, parseEach, toSortedSet } from '../vendors/rows.ts'
import {
  type Fields,
  getAt,
  memoizeLast,
  requireValue,
  toAsn,
  toBoolean,
  toInteger,
  toIp,
  toText,
} from '../vendors/values.ts'
import type { NxosOutputs } from './commands.ts'
import { parseConfig } from './config.ts'
import { listRows, requireRows, toInterfaceName } from './output.ts'

/** Turns `IPv4 Unicast` into `ipv4Unicast`. */
function toFamily(value: unknown): string | undefined {
  const [first, ...rest] = toText(value)?.toLowerCase().split(/\s+/) ?? []
  const family = first?.replace(/^l2vpn$/, 'l2Vpn').replace(/^vpn(v[46])$/, 'ip$1Vpn')
  if (family?.startsWith('ip') && family.endsWith('Vpn')) return family
  return family && family + rest.map((word) => word[0]!.toUpperCase() + word.slice(1)).join('')
}

/** Converts the summary, which lists a peer once for each family, to the rows of the neighbors command. */
function convertSummary(output: unknown): Fields[] {
  const entries = listRows(output, 'vrf').flatMap((vrf) =>
    listRows(vrf, 'af', 'saf').flatMap((family) =>
      listRows(family, 'neighbor').map((row) => ({ vrf, family, row })),
    ),
  )
  const peers = Map.groupBy(entries, ({ vrf, row }) => `${vrf['vrf-name-out']} ${row.neighborid}`)
  return [...peers.values()].map((group) => {
    const { vrf, row } = group[0]!
    const families = group.map((one) => ({
      'per-af-name': one.family['af-name'],
      pfxrecvd: one.row.prefixreceived,
    }))
    return {
      ...{ vrf: vrf['vrf-name-out'], localas: vrf['vrf-local-as'] },
      ...{ neighbor: row.neighborid, remoteas: row.neighboras },
      state: group.some((one) => one.row.state === 'Established') ? 'Established' : row.state,
      TABLE_peraf: { ROW_peraf: { TABLE_persaf: { ROW_persaf: families } } },
    }
  })
}

/** An entry for a prefix only accepts sessions, each of which has an entry of its own. */
const isListener = (peer: Fields) =>
  Object.keys(peer).some((key) => /prefixneighbor$/.test(key)) || /^[\da-f.:]+\/\d+$/.test(`${peer.neighbor}`)

export const parseBgpSessions = memoizeLast((outputs: NxosOutputs): ParsedEntries<BgpSession> | undefined => {
  const config = parseConfig(outputs.config)
  const [bgp] = findSections(config, /^router bgp (\S+)$/).values()
  const peers = getAt(outputs.bgp, 'TABLE_vrf')
    ? [...convertSummary(outputs.bgp), ...listRows(outputs.bgp, 'neighbor')]
    : requireRows(outputs.bgp ?? {}, 'neighbor')
  const summarized = convertSummary(outputs.bgpSummary)
  if (peers.length === 0) {
    const isConfigured = bgp && flattenConfig(bgp).some(({ text }) => /^neighbor [^\s/]+(?: |$)/.test(text))
    if (config ? isConfigured : outputs.bgp === undefined || summarized.length > 0) return undefined
  }
  const instances = new Map(listRows(outputs.bgpSummary, 'vrf').map((row) => [row['vrf-name-out'], row]))
  const { items, leftOut } = parseEach(
    peers.filter((peer) => !isListener(peer)),
    (peer) => {
      // Older releases name the VRF only in the summary.
      const twins = peer.vrf ? [] : summarized.filter(({ neighbor }) => neighbor === peer.neighbor)
      if (twins.length > 1) throw new Error('no "vrf"')
      const vrf = toText(peer.vrf ?? twins[0]?.vrf) ?? DEFAULT_VRF
      return toSession(peer, vrf, instances.get(vrf) ?? {}, bgp)
    },
  )
  // An unnumbered neighbor has an entry for its interface, and another once the peer is discovered.
  const discovered = new Set(
    items.filter(({ details }) => details.peerAddress).map(({ peerName }) => peerName),
  )
  return {
    items: items.filter(({ details, peerName }) => details.peerAddress || !discovered.has(peerName)),
    leftOut,
  }
})

function isShutDownInConfig(bgp: ConfigSection | undefined, vrf: string, name: string): boolean {
  const own = vrf === DEFAULT_VRF ? bgp : findSections(bgp, /^vrf (\S+)$/).get(vrf)
  const neighbor = findSections(own, /^neighbor (\S+)/).get(name)
  const template = findSections(bgp, /^template peer (\S+)$/).get(
    findSetting(neighbor, /^inherit peer (\S+)$/) ?? '',
  )
  const settings = [neighbor, template, bgp].map((section) => findSetting(section, /^((?:no )?shutdown)$/))
  return settings.find(Boolean) === 'shutdown'
}

function describeResets({ resetreason, peerresetreason }: Fields): string | undefined {
  const reasons = Object.entries({ 'last reset': resetreason, 'last reset by the peer': peerresetreason })
    .map(([label, value]) => [label, toText(value)] as const)
    .filter(([, reason]) => reason && !/^no error$/i.test(reason))
  return reasons.map(([label, reason]) => `${label}: ${reason}`).join('; ') || undefined
}

function toSession(peer: Fields, vrf: string, instance: Fields, bgp: ConfigSection | undefined): BgpSession {
  const id = toText(peer.neighbor ?? peer.ipv6neighbor ?? peer.interfaceneighbor)
  const [address, zone] = requireValue(id, '"neighbor"').split('%')
  const peerAddress = toIp(address)
  const port = toInterfaceName(zone ?? (peerAddress?.startsWith('fe80:') ? peer.connectedif : undefined))
  const peerName = requireValue(port ?? peerAddress ?? toInterfaceName(address), '"neighbor"')
  const state = peerAddress ? requireValue(toText(peer.state), '"state"') : (toText(peer.state) ?? 'Idle')
  const isUp = state === 'Established'
  const isShutDown =
    !isUp && (/admin/i.test(state) || toBoolean(peer.shutdown) || isShutDownInConfig(bgp, vrf, peerName))
  const capabilities = listRows(peer, 'af', 'saf')
  // A session that is down has received nothing, which is no mismatch.
  const listFamilies = (flag: string) =>
    isUp && capabilities.length > 0
      ? toSortedSet(capabilities.filter((row) => toBoolean(row[flag])).map((row) => toFamily(row['af-name'])))
      : undefined
  const sent = listFamilies('af-advertised')
  const received = listFamilies('af-recvd')
  const prefixes = listRows(peer, 'peraf', 'persaf').flatMap((row) => {
    const family = toFamily(row['per-af-name'])
    const count = toInteger(row.pfxrecvd)
    const isUsed = family && isUp && (count || (received?.includes(family) ?? true))
    return isUsed && count !== undefined ? [[family, count] as const] : []
  })
  const peerAsn = toAsn(peer.remoteas)
  return {
    ...{ vrf, peerName, peerAsn },
    // A neighbor may have a local AS of its own.
    asn:
      toAsn(peer.localas) ??
      (peer.link === 'ibgp' ? peerAsn : undefined) ??
      toAsn(instance['vrf-local-as']) ??
      toAsn(bgp?.text.split(' ')[2]),
    state: isUp ? 'established' : isShutDown ? BGP_STATE_SHUT_DOWN : 'failed',
    reason: /\((.+)\)/.exec(state)?.[1] ?? describeResets(peer),
    prefixes: new Map(prefixes),
    details: {
      routerId: toIp(instance['vrf-router-id']),
      peerRouterId: toIp(peer['remote-id']),
      // It comes and goes with each attempt to connect.
      localAddress: isUp ? toIp(peer.localaddr ?? peer.localv6addr) : null,
      peerAddress,
      holdTime: isUp ? toInteger(peer.holdtime) : null,
      keepalive: isUp ? toInteger(peer.keepalivetime) : null,
      sentFamilies: sent,
      receivedFamilies: received,
      timesEstablished: toInteger(peer.connsestablished),
      timesDropped: toInteger(peer.connsdropped),
    },
  }
}
