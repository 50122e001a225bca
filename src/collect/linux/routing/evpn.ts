import { naturalCompare } from '../../../base/text/format/natural-sort.ts'
import { isJsonObject } from '../../../base/text/parse/json.ts'
import { dropUnsetAddress } from '../../../tables/core/placeholders.ts'
import {
  defineVtySource,
  type JsonObject,
  POLL_AFTER_CONFIG_CHANGE,
  POLL_AFTER_LINK_CHANGE,
  POLL_EVERY_OTHER_CYCLE,
  type TableSource,
} from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { evpnTable } from '../../../tables/routing/evpn.ts'
import { type FrrResponse, parseFrrResponses, parseOptionalFrrResponses } from '../core/frr.ts'
import { unexpectedOutputError } from '../core/json.ts'
import {
  getNumber,
  getObjectList,
  getObjectValuedEntries,
  getString,
  getStringList,
} from '../core/json-getters.ts'
import { defineLinuxTable } from '../core/linux-table.ts'
import { reportSkippedEntry } from '../core/skipped-entries.ts'
import { parseUnresolvedNexthops, unresolvedNexthopSource } from './router-macs.ts'

/** zebra installs a flood list entry for each remote VTEP. */
const schedule = { ...POLL_AFTER_LINK_CHANGE, ...POLL_AFTER_CONFIG_CHANGE, triggers: ['flood', 'address'] }
const zebraSource = defineVtySource('zebra', 'show evpn vni detail json', schedule)
const bgpSource = defineVtySource('bgpd', 'show bgp l2vpn evpn vni json', schedule)
/** These commands scan every address that zebra knows, so they run less often. */
const macSource = defineVtySource('zebra', 'show evpn mac vni all duplicate json', POLL_EVERY_OTHER_CYCLE)
const ipSource = defineVtySource(
  'zebra',
  'show evpn arp-cache vni all duplicate json',
  POLL_EVERY_OTHER_CYCLE,
)

export const linuxEvpnTable = defineLinuxTable(evpnTable, {
  sources: [zebraSource, bgpSource, macSource, ipSource, unresolvedNexthopSource],
  parse: ([vnis, bgpOutput, macs, ips, nexthops]) => {
    const unresolved = parseUnresolvedNexthops(nexthops ?? '')
    const bgpVnis = parseBgpVnis(bgpOutput)
    const duplicates = [...parseDuplicates(macs, macSource), ...parseDuplicates(ips, ipSource)]
    const zebraVnis = parseFrrResponses(vnis, zebraSource).flatMap((response) => {
      const daemon = response.qualifyDaemon('zebra')
      // FRR before 7.2 prints one document per VNI, then `{}`. FRR 9 and later print `{}` without EVPN.
      const { value } = response
      const entries =
        isJsonObject(value) && ('vni' in value || Object.keys(value).length === 0) ? [value] : value
      if (!Array.isArray(entries)) throw unexpectedOutputError(zebraSource, 'expected a JSON array of VNIs')
      return entries.filter(isJsonObject).flatMap((item) => {
        const vni = getNumber(item, 'vni')
        if (vni === undefined && Object.keys(item).length > 0)
          reportSkippedEntry(unexpectedOutputError(zebraSource, 'missing "vni" in an entry'))
        return vni === undefined ? [] : [{ daemon, vni, response, item }]
      })
    })
    const isBgpOnly = (other: BgpVni) =>
      !zebraVnis.some(({ daemon, vni }) => daemon === other.daemon && vni === other.vni)
    const bgpOnlyVnis = bgpVnis
      .filter(isBgpOnly)
      .map((other) => ({ ...other, item: { type: getString(other.item, 'type') } }))
    return [...zebraVnis, ...bgpOnlyVnis].map(({ daemon, vni, response, item }) => {
      const isSameVni = (other: { daemon: string; vni: number }) =>
        other.daemon === daemon && other.vni === vni
      const found = duplicates.filter(isSameVni).map(({ address }) => address)
      const state = getString(item, 'state')?.toLowerCase() ?? null
      const row = toVniRow(response, item, bgpVnis.find(isSameVni))
      // The kernel's routes are those of the agent's network namespace, not of a pathspace.
      const hasRoutes = row.type === 'L3' && daemon === 'zebra'
      const missingRouterMacs = hasRoutes ? [...(unresolved.get(String(row.svi)) ?? [])].sort() : []
      return { daemon, vni, ...row, duplicates: found.sort(), state, missingRouterMacs }
    })
  },
})

function toVniRow(response: FrrResponse, item: JsonObject, bgpVni: BgpVni | undefined): Row {
  const { item: bgpItem, advertiseAll } = bgpVni ?? { item: {}, advertiseAll: null }
  const firstValue = (...fields: string[]) =>
    fields.map((field) => dropUnsetAddress(getString(item, field))).find(Boolean) ?? null
  const vrf = firstValue('vrf', 'tenantVrf')
  // bgpd says `True` for every L3 VNI, so trust it only if zebra reports no `vxlanIntf` field at all.
  const isReportedByBgp = item.vxlanIntf === undefined && getString(bgpItem, 'inKernel') === 'True'
  return {
    type: getString(item, 'type') ?? null,
    vrf: vrf === null ? null : response.qualifyVrf(vrf),
    interface: firstValue('vxlanInterface', 'vxlanIntf'),
    svi: firstValue('sviInterface', 'sviIntf'),
    vtepIp: firstValue('vtepIp', 'localVtepIp') ?? dropUnsetAddress(getString(bgpItem, 'originatorIp')),
    inKernel: firstValue('vxlanInterface', 'vxlanIntf') !== null || isReportedByBgp,
    rd: getString(bgpItem, 'rd') ?? null,
    exportRt: getRouteTargets(bgpItem, 'exportRTs', 'exportRts'),
    importRt: getRouteTargets(bgpItem, 'importRTs', 'importRts'),
    remoteVteps: getRemoteVteps(item),
    multicastGroup: dropUnsetAddress(getString(item, 'mcastGroup')),
    routerMac: dropUnsetAddress(getString(item, 'routerMac')),
    advertiseAll,
    advertiseGateway: parseFlag(getString(item, 'advertiseGatewayMacip')),
  }
}

/**
 * FRR up to 9 lists the addresses under `numRemoteVteps`; later versions list objects with `ip`. Its order is
 * that of learning, so a VTEP that returns would look like a change.
 */
function getRemoteVteps(item: JsonObject): string[] {
  const lists = ['remoteVteps', 'numRemoteVteps']
  const objects = lists.flatMap((field) => getObjectList(item, field))
  const texts = lists.flatMap((field) => getStringList(item, field))
  return [...texts, ...objects.flatMap((vtep) => getString(vtep, 'ip') ?? [])].sort(naturalCompare)
}

const getRouteTargets = (item: JsonObject, ...fields: string[]) =>
  fields.flatMap((field) => getStringList(item, field)).sort()

function parseFlag(text: string | undefined): boolean | null {
  return text === undefined ? null : /^(yes|enabled|true)$/i.test(text)
}

interface BgpVni {
  readonly daemon: string
  readonly vni: number
  readonly response: FrrResponse
  readonly item: JsonObject
  readonly advertiseAll: boolean | null
}

function parseBgpVnis(output: string | undefined): BgpVni[] {
  return parseFrrResponses(output, bgpSource).flatMap((response) => {
    const entries = response.value
    if (!isJsonObject(entries)) throw unexpectedOutputError(bgpSource, 'expected a JSON object of VNIs')
    const daemon = response.qualifyDaemon('zebra')
    const advertiseAll = parseFlag(getString(entries, 'advertiseAllVnis'))
    return getObjectValuedEntries(entries).flatMap(([, item]) => {
      const vni = getNumber(item, 'vni')
      return vni === undefined ? [] : [{ daemon, vni, response, item, advertiseAll }]
    })
  })
}

/** MAC addresses are nested under `macs`, while IP addresses are keys of the VNI object. */
function parseDuplicates(output: string | undefined, source: TableSource) {
  return parseOptionalFrrResponses(output, source).flatMap((response) => {
    const vnis = isJsonObject(response.value) ? response.value : {}
    return getObjectValuedEntries(vnis).flatMap(([name, vni]) => {
      const entries = isJsonObject(vni.macs) ? vni.macs : vni
      const daemon = response.qualifyDaemon('zebra')
      return getObjectValuedEntries(entries).map(([address]) => ({ daemon, vni: Number(name), address }))
    })
  })
}
