/** The chassis from ENTITY-MIB, and the operating system from sysDescr. */

import { dropFillerText } from '../../tables/core/placeholders.ts'
import { boardInventoryTable, inventoryBriefTable, osTable } from '../../tables/host/inventory.ts'
import type { TableReading } from '../driver.ts'
import { NOT_PROVIDED, toReading } from '../readings.ts'
import { defineColumns, MIB_2, type MibReader } from './mib-reader.ts'
import type { SystemInfo } from './system.ts'
import { toText } from './values.ts'

export const ENTITY_ENTRY = `${MIB_2}.47.1.1.1.1`
const CLASS_COLUMNS = defineColumns(ENTITY_ENTRY, { class: 5 })
const CHASSIS_COLUMNS = defineColumns(ENTITY_ENTRY, {
  description: 2,
  rev: 8,
  serial: 11,
  vendor: 12,
  model: 13,
})
const CHASSIS_CLASS = 3
const MAX_CHASSIS = 64

export type Chassis = Readonly<Record<'vendor' | 'model' | 'serial' | 'rev', string | undefined>>

/** A stack has several. */
export async function readChassis(mib: MibReader): Promise<Chassis[]> {
  const classes = [...(await mib.walk(CLASS_COLUMNS)).class]
  const indexes = classes.flatMap(([index, value]) => (value === CHASSIS_CLASS ? [index] : []))
  const columns = await mib.getRows(CHASSIS_COLUMNS, indexes.slice(0, MAX_CHASSIS))
  const list = indexes.map((index) => {
    const read = (name: keyof typeof columns) => dropFillerText(toText(columns[name].get(index), 100))
    const model = read('model') ?? read('description')
    return { vendor: read('vendor'), model, serial: read('serial'), rev: read('rev') }
  })
  return list.filter(({ vendor, model }) => vendor !== undefined || model !== undefined)
}

/** Members of a stack that are of one model share a row, because the model is its key. */
export function toBoardReading(chassis: readonly Chassis[]): TableReading {
  if (chassis.length === 0) return NOT_PROVIDED
  const rows = [...Map.groupBy(chassis, ({ vendor, model }) => `${vendor} ${model}`).values()].map(
    (group) => {
      const join = (field: keyof Chassis) => [...new Set(group.flatMap((one) => one[field] ?? []))].join(', ')
      return { ...group[0]!, serialNo: join('serial') || null, rev: join('rev') || null }
    },
  )
  return toReading(boardInventoryTable, rows)
}

/** The first match decides. Its group is the version. snmpd names only the kernel of other Linux systems. */
const OS_PATTERNS: readonly (readonly [name: string, pattern: RegExp])[] = [
  ['EOS', /Arista Networks EOS version (\S+)/],
  ['NX-OS', /NX-OS.*?Version ([^\s,]+)/],
  ['IOS XR', /IOS XR.*?Version ([^\s,[]+)/],
  ['IOS XE', /Cisco IOS.*?(?:IOS[ -]?XE|_IOSD).*?Version ([^\s,]+)/],
  // Classic IOS ends with release 15.
  ['IOS XE', /Cisco IOS.*?Version ((?:1[6-9]|[2-9]\d)\.[^\s,]+)/],
  ['IOS', /Cisco (?:IOS|Internetwork Operating System).*?Version ([^\s,]+)/],
  ['ASA', /Cisco Adaptive Security Appliance Version (\S+)/],
  ['Junos', /JUNOS ([^\s,]+)/],
  ['Comware', /Comware Platform Software.*?Version:? ((?:[\d.]+,? )?(?:Release )?[^\s,]+)/],
  ['VRP', /Versatile Routing Platform.*?Version ([\d.]+(?: \([^)]*\))?)/],
  ['IronWare', /IronWare Version (\S+)/],
  ['ProCurve', /(?:ProCurve|^HP|^Aruba) .*?revision ([^\s,]+)/],
  ['ArubaOS', /^ArubaOS.*?Version (\S+)/],
  ['ExtremeXOS', /ExtremeXOS.*?version (\S+)/],
  ['SR OS', /^TiMOS-\w+-(\S+)/],
  ['SR Linux', /^SRLinux-v?(\S+)/],
  ['SONiC', /SONiC Software Version: (?:SONiC\.)?(\S+)/],
  ['Cumulus Linux', /Cumulus[ -]Linux(?: version)? (\d\S*)/i],
  ['VyOS', /^VyOS (\S+)/],
  ['RouterOS', /^RouterOS /],
]

function parseOs({ description = '' }: SystemInfo) {
  const [name, pattern] = OS_PATTERNS.find((entry) => entry[1].test(description)) ?? []
  return pattern && { name, version: pattern.exec(description)![1] }
}

export function toOsReading(system: SystemInfo): TableReading {
  const os = parseOs(system)
  return os ? toReading(osTable, [os]) : NOT_PROVIDED
}

/** The CPU is the row's key, which must not be empty. */
export function toBriefReading([chassis]: readonly Chassis[], system: SystemInfo): TableReading {
  const os = parseOs(system)?.name
  if (os === undefined && chassis?.model === undefined) return NOT_PROVIDED
  return toReading(inventoryBriefTable, [{ switch: chassis?.model, os, cpu: 'unknown' }])
}
