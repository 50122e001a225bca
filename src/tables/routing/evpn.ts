import { subtractList } from '../../text/parse/difference.ts'
import { column, hostname, lastChanged } from '../core/columns.ts'
import { distinct } from '../core/dedupe.ts'
import { teller, told, truncatePrintable } from '../core/event-builder.ts'
import { isAsked, THEN, word } from '../core/filters.ts'
import { type Answer, answersIfKnown, answersOf, daemonIn, daemonSource, vrfIn } from '../core/frr.ts'
import {
  type Item,
  isItem,
  numberOf,
  objectOf,
  objectsOf,
  textOf,
  textsOf,
  unexpected,
} from '../core/json.ts'
import { EVERY_OTHER } from '../core/script.ts'
import type { Arguments, Change, Column, Happening, Row, Source, StoredRow, Table } from '../core/table.ts'

const zebraSource = daemonSource('zebra', 'show evpn vni detail json')
const bgpSource = daemonSource('bgpd', 'show bgp l2vpn evpn vni json')
/** Out of all addresses that zebra knows, so more rarely. */
const macSource = daemonSource('zebra', 'show evpn mac vni all duplicate json', EVERY_OTHER)
const ipSource = daemonSource('zebra', 'show evpn arp-cache vni all duplicate json', EVERY_OTHER)
const keys = ['daemon', 'vni']

const vniColumns: readonly Column[] = [hostname, column('VNI', 'vni')]
const asked = (args: Arguments) => {
  const vni = word(args, 'text-vni')
  return ({ row }: StoredRow) => isAsked(vni, String(row.vni))
}

/**
 * The VNIs of EVPN: L2 ones, and L3 ones, which join a VRF. `daemon` is the zebra that has it. `inKernel`:
 * the kernel has an interface for it. `vtepIp` is this host's end, `remoteVteps` are the others of an L2 VNI.
 * `duplicates` are MAC and IP addresses that moved between VTEPs so often that EVPN takes them for two.
 */
export const evpn: Table = {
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
    const known = answersOf(vnis, zebraSource).flatMap((answer) => {
      // FRR 9 and later print `{}` where EVPN is off, as on every spine.
      const all = isItem(answer.value) && Object.keys(answer.value).length === 0 ? [] : answer.value
      if (!Array.isArray(all)) throw unexpected(zebraSource.argv, 'JSON that is not a list of VNIs')
      return objectsOf({ all }, 'all').flatMap((item) => {
        const vni = numberOf(item, 'vni')
        return vni === undefined ? [] : [{ daemon: daemonIn(answer, 'zebra'), vni, answer, item }]
      })
    })
    const isNew = (one: Routed) => !known.some(({ daemon, vni }) => daemon === one.daemon && vni === one.vni)
    const unknown = routed.filter(isNew).map((one) => ({ ...one, item: { type: textOf(one.item, 'type') } }))
    return distinct(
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
      usage: `show evpn [vni <text-vni>] ${THEN} [count] [json]`,
      summary: 'EVPN: VNIs, their route targets, and whether the kernel has them',
      columns: [
        ...vniColumns,
        column('VTEP IP', 'vtepIp', '-'),
        column('In Kernel', 'inKernel'),
        column('Export RT', 'exportRt', '-'),
        column('Import RT', 'importRt', '-'),
        lastChanged,
      ],
      filter: asked,
    },
    {
      name: 'evpn-duplicates',
      usage: `show evpn duplicates [vni <text-vni>] ${THEN} [count] [json]`,
      summary: 'MAC and IP addresses that EVPN has found in two places',
      columns: [...vniColumns, column('VRF', 'vrf', '-'), column('Duplicates', 'duplicates'), lastChanged],
      filter: (args) => {
        const fits = asked(args)
        return (stored) => fits(stored) && listOf(stored.row, 'duplicates').length > 0
      },
    },
  ],
  called: (row) => `VNI ${row.vni}`,
  happening,
}

function vniOf(answer: Answer, item: Item, routed: Routed | undefined): Row {
  const { item: route, advertiseAll } = routed ?? { item: {}, advertiseAll: null }
  const given = (...fields: string[]) =>
    fields.map((field) => real(textOf(item, field))).find(Boolean) ?? null
  const vrf = given('vrf', 'tenantVrf')
  // bgpd says `True` of every L3 VNI; zebra says `None` of one without an interface.
  const isSaid = item.vxlanIntf === undefined && textOf(route, 'inKernel') === 'True'
  return {
    type: textOf(item, 'type') ?? null,
    vrf: vrf === null ? null : vrfIn(answer, vrf),
    interface: given('vxlanInterface', 'vxlanIntf'),
    svi: given('sviInterface', 'sviIntf'),
    vtepIp: given('vtepIp', 'localVtepIp') ?? real(textOf(route, 'originatorIp')) ?? null,
    inKernel: given('vxlanInterface', 'vxlanIntf') !== null || isSaid,
    rd: textOf(route, 'rd') ?? null,
    exportRt: targetsIn(route, 'exportRTs', 'exportRts'),
    importRt: targetsIn(route, 'importRTs', 'importRts'),
    remoteVteps: vtepsIn(item),
    multicastGroup: real(textOf(item, 'mcastGroup')) ?? null,
    routerMac: real(textOf(item, 'routerMac')) ?? null,
    advertiseAll,
    advertiseGateway: flagIn(textOf(item, 'advertiseGatewayMacip')),
  }
}

/** FRR up to 9 has the addresses below the name of their number; newer ones have objects with `ip`. */
function vtepsIn(item: Item): string[] {
  const lists = ['remoteVteps', 'numRemoteVteps']
  const texts = lists.flatMap((field) => textsOf(item, field))
  return [
    ...texts,
    ...lists.flatMap((field) => objectsOf(item, field)).flatMap((one) => textOf(one, 'ip') ?? []),
  ]
}

const targetsIn = (item: Item, ...fields: string[]) => fields.flatMap((field) => textsOf(item, field)).sort()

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
  readonly answer: Answer
  readonly item: Item
  readonly advertiseAll: boolean | null
}

/** What bgpd says of each VNI. */
function routedIn(output: string | undefined): Routed[] {
  return answersOf(output, bgpSource).flatMap((answer) => {
    const all = answer.value
    if (!isItem(all)) throw unexpected(bgpSource.argv, 'JSON that is not an object of VNIs')
    const advertiseAll = flagIn(textOf(all, 'advertiseAllVnis'))
    return Object.keys(all)
      .map((name) => objectOf(all, name))
      .flatMap((item) => {
        const vni = numberOf(item, 'vni')
        return vni === undefined
          ? []
          : [{ daemon: daemonIn(answer, 'zebra'), vni, answer, item, advertiseAll }]
      })
  })
}

/** MAC addresses stand below `macs`, IP addresses beside the number of them. */
function duplicatesIn(output: string | undefined, source: Source) {
  return answersIfKnown(output, source).flatMap((answer) => {
    const vnis = isItem(answer.value) ? answer.value : {}
    return Object.keys(vnis).flatMap((name) => {
      const vni = objectOf(vnis, name)
      const all = isItem(vni.macs) ? vni.macs : vni
      return Object.keys(all)
        .filter((address) => isItem(all[address]))
        .map((address) => ({ daemon: daemonIn(answer, 'zebra'), vni: Number(name), address }))
    })
  })
}

function listOf(row: Row | undefined, field: string): string[] {
  const list = row?.[field]
  return Array.isArray(list) ? list.map(String) : []
}

/** An address that is in two places: whoever has it is reached now and then only. */
function happening({ hostname, before, after }: Change): Happening | undefined {
  const vni = told(after ?? before, 'vni')
  if (vni === undefined) return undefined
  const [was, is] = [listOf(before, 'duplicates'), listOf(after, 'duplicates')]
  const tell = teller('EVPN', `EVPN: ${truncatePrintable(hostname)} VNI ${vni}`, `VNI ${vni}`)
  const found = subtractList(is, was)
  if (found.length > 0)
    return tell(
      'ERROR',
      `duplicate address: ${truncatePrintable(found.join(', '))} moves between hosts again and again`,
    )
  return was.length > 0 && is.length === 0
    ? tell('INFO', `no duplicate address any more; there was ${truncatePrintable(was.join(', '))}`, true)
    : undefined
}
