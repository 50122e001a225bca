import { subtractList } from '../../text/parse/difference.ts'
import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { uniqueRows } from '../core/dedupe.ts'
import { createEventBuilder, fieldText, truncatePrintable } from '../core/event-builder.ts'
import { matchesFilter, stringArgument, TIME_ARGS_USAGE } from '../core/filters.ts'
import {
  type FrrResponse,
  parseFrrResponses,
  parseOptionalFrrResponses,
  qualifyDaemon,
  qualifyVrf,
  vtySource,
} from '../core/frr.ts'
import {
  getNumber,
  getObject,
  getObjects,
  getString,
  getStrings,
  isJsonObject,
  type JsonObject,
  unexpectedOutputError,
} from '../core/json.ts'
import { EVERY_SECOND_POLL } from '../core/script.ts'
import type {
  Column,
  EventDraft,
  QueryArguments,
  Row,
  StoredRow,
  Table,
  TableChange,
  TableSource,
} from '../core/table.ts'

const zebraSource = vtySource('zebra', 'show evpn vni detail json')
const bgpSource = vtySource('bgpd', 'show bgp l2vpn evpn vni json')
/** Out of all addresses that zebra knows, so more rarely. */
const macSource = vtySource('zebra', 'show evpn mac vni all duplicate json', EVERY_SECOND_POLL)
const ipSource = vtySource('zebra', 'show evpn arp-cache vni all duplicate json', EVERY_SECOND_POLL)
const keys = ['daemon', 'vni']

const vniColumns: readonly Column[] = [hostnameColumn, fieldColumn('VNI', 'vni')]
const asked = (args: QueryArguments) => {
  const vni = stringArgument(args, 'text-vni')
  return ({ row }: StoredRow) => matchesFilter(vni, String(row.vni))
}

/**
 * The VNIs of EVPN: L2 ones, and L3 ones, which join a VRF. `daemon` is the zebra that has it. `inKernel`:
 * the kernel has an interface for it. `vtepIp` is this host's end, `remoteVteps` are the others of an L2 VNI.
 * `duplicates` are MAC and IP addresses that moved between VTEPs so often that EVPN takes them for two.
 */
export const evpnTable: Table = {
  name: 'evpn',
  sources: [zebraSource, bgpSource, macSource, ipSource],
  fields: [
    ...[...keys, 'type', 'vrf', 'interface', 'svi', 'vtepIp', 'inKernel', 'rd', 'exportRt', 'importRt'],
    ...['remoteVteps', 'multicastGroup', 'routerMac', 'advertiseAll', 'advertiseGateway', 'duplicates'],
  ],
  types: {
    integer: ['vni'],
    boolean: ['inKernel', 'advertiseAll', 'advertiseGateway'],
    list: ['exportRt', 'importRt', 'remoteVteps', 'duplicates'],
  },
  keys,
  parse: ([vnis, told, macs, ips]) => {
    const routed = routedIn(told)
    const duplicates = [...duplicatesIn(macs, macSource), ...duplicatesIn(ips, ipSource)]
    const known = parseFrrResponses(vnis, zebraSource).flatMap((answer) => {
      // FRR 9 and later print `{}` where EVPN is off, as on every spine.
      const all = isJsonObject(answer.value) && Object.keys(answer.value).length === 0 ? [] : answer.value
      if (!Array.isArray(all)) throw unexpectedOutputError(zebraSource.argv, 'expected a JSON array of VNIs')
      return getObjects({ all }, 'all').flatMap((item) => {
        const vni = getNumber(item, 'vni')
        return vni === undefined ? [] : [{ daemon: qualifyDaemon(answer, 'zebra'), vni, answer, item }]
      })
    })
    const isNew = (one: Routed) => !known.some(({ daemon, vni }) => daemon === one.daemon && vni === one.vni)
    const unknown = routed
      .filter(isNew)
      .map((one) => ({ ...one, item: { type: getString(one.item, 'type') } }))
    return uniqueRows(
      keys,
      [...known, ...unknown].map(({ daemon, vni, answer, item }) => {
        const isThis = (one: { daemon: string; vni: number }) => one.daemon === daemon && one.vni === vni
        const found = duplicates.filter(isThis).map(({ address }) => address)
        return { daemon, vni, ...vniOf(answer, item, routed.find(isThis)), duplicates: found.sort() }
      }),
    )
  },
  shows: [
    {
      name: 'evpn',
      usage: `show evpn [vni <text-vni>] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'EVPN VNIs with their route targets and kernel state',
      columns: [
        ...vniColumns,
        fieldColumn('VTEP IP', 'vtepIp', '-'),
        fieldColumn('In Kernel', 'inKernel'),
        fieldColumn('Export RT', 'exportRt', '-'),
        fieldColumn('Import RT', 'importRt', '-'),
        lastChangedColumn,
      ],
      filter: asked,
    },
    {
      name: 'evpn-duplicates',
      usage: `show evpn duplicates [vni <text-vni>] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'MAC and IP addresses flagged by EVPN duplicate address detection',
      columns: [
        ...vniColumns,
        fieldColumn('VRF', 'vrf', '-'),
        fieldColumn('Duplicates', 'duplicates'),
        lastChangedColumn,
      ],
      filter: (args) => {
        const fits = asked(args)
        return (stored) => fits(stored) && listOf(stored.row, 'duplicates').length > 0
      },
    },
  ],
  displayName: (row) => `VNI ${row.vni}`,
  toEvent: happening,
}

function vniOf(answer: FrrResponse, item: JsonObject, routed: Routed | undefined): Row {
  const { item: route, advertiseAll } = routed ?? { item: {}, advertiseAll: null }
  const given = (...fields: string[]) =>
    fields.map((field) => real(getString(item, field))).find(Boolean) ?? null
  const vrf = given('vrf', 'tenantVrf')
  // bgpd says `True` of every L3 VNI; zebra says `None` of one without an interface.
  const isSaid = item.vxlanIntf === undefined && getString(route, 'inKernel') === 'True'
  return {
    type: getString(item, 'type') ?? null,
    vrf: vrf === null ? null : qualifyVrf(answer, vrf),
    interface: given('vxlanInterface', 'vxlanIntf'),
    svi: given('sviInterface', 'sviIntf'),
    vtepIp: given('vtepIp', 'localVtepIp') ?? real(getString(route, 'originatorIp')) ?? null,
    inKernel: given('vxlanInterface', 'vxlanIntf') !== null || isSaid,
    rd: getString(route, 'rd') ?? null,
    exportRt: targetsIn(route, 'exportRTs', 'exportRts'),
    importRt: targetsIn(route, 'importRTs', 'importRts'),
    remoteVteps: vtepsIn(item),
    multicastGroup: real(getString(item, 'mcastGroup')) ?? null,
    routerMac: real(getString(item, 'routerMac')) ?? null,
    advertiseAll,
    advertiseGateway: flagIn(getString(item, 'advertiseGatewayMacip')),
  }
}

/** FRR up to 9 has the addresses below the name of their number; newer ones have objects with `ip`. */
function vtepsIn(item: JsonObject): string[] {
  const lists = ['remoteVteps', 'numRemoteVteps']
  const texts = lists.flatMap((field) => getStrings(item, field))
  return [
    ...texts,
    ...lists.flatMap((field) => getObjects(item, field)).flatMap((one) => getString(one, 'ip') ?? []),
  ]
}

const targetsIn = (item: JsonObject, ...fields: string[]) =>
  fields.flatMap((field) => getStrings(item, field)).sort()

/** What FRR writes where it has no address or name is none. */
function real(text: string | undefined): string | undefined {
  return text === undefined || /^(0\.0\.0\.0|00:00:00:00:00:00|none|n\/a|unknown)?$/i.test(text)
    ? undefined
    : text
}

function flagIn(text: string | undefined): boolean | null {
  return text === undefined ? null : /^(yes|enabled|true)$/i.test(text)
}

interface Routed {
  readonly daemon: string
  readonly vni: number
  readonly answer: FrrResponse
  readonly item: JsonObject
  readonly advertiseAll: boolean | null
}

/** What bgpd says of each VNI. */
function routedIn(output: string | undefined): Routed[] {
  return parseFrrResponses(output, bgpSource).flatMap((answer) => {
    const all = answer.value
    if (!isJsonObject(all)) throw unexpectedOutputError(bgpSource.argv, 'expected a JSON object of VNIs')
    const advertiseAll = flagIn(getString(all, 'advertiseAllVnis'))
    return Object.keys(all)
      .map((name) => getObject(all, name))
      .flatMap((item) => {
        const vni = getNumber(item, 'vni')
        return vni === undefined
          ? []
          : [{ daemon: qualifyDaemon(answer, 'zebra'), vni, answer, item, advertiseAll }]
      })
  })
}

/** MAC addresses stand below `macs`, IP addresses beside the number of them. */
function duplicatesIn(output: string | undefined, source: TableSource) {
  return parseOptionalFrrResponses(output, source).flatMap((answer) => {
    const vnis = isJsonObject(answer.value) ? answer.value : {}
    return Object.keys(vnis).flatMap((name) => {
      const vni = getObject(vnis, name)
      const all = isJsonObject(vni.macs) ? vni.macs : vni
      return Object.keys(all)
        .filter((address) => isJsonObject(all[address]))
        .map((address) => ({ daemon: qualifyDaemon(answer, 'zebra'), vni: Number(name), address }))
    })
  })
}

function listOf(row: Row | undefined, field: string): string[] {
  const list = row?.[field]
  return Array.isArray(list) ? list.map(String) : []
}

/** An address that is in two places: whoever has it is reached now and then only. */
function happening({ hostname, before, after }: TableChange): EventDraft | undefined {
  const vni = fieldText(after ?? before, 'vni')
  if (vni === undefined) return undefined
  const [was, is] = [listOf(before, 'duplicates'), listOf(after, 'duplicates')]
  const tell = createEventBuilder('EVPN', `EVPN: ${truncatePrintable(hostname)} VNI ${vni}`, `VNI ${vni}`)
  const found = subtractList(is, was)
  if (found.length > 0)
    return tell(
      'ERROR',
      `duplicate address: ${truncatePrintable(found.join(', '))} is flapping between hosts`,
    )
  return was.length > 0 && is.length === 0
    ? tell('INFO', `no duplicate address any more; there was ${truncatePrintable(was.join(', '))}`, true)
    : undefined
}
