import { compileGlob } from '../../text/parse/glob.ts'
import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { uniqueRows } from '../core/dedupe.ts'
import { matchesFilter, stringArgument, TIME_ARGS_USAGE } from '../core/filters.ts'
import type { TableSource } from '../core/source.ts'
import type { Column, QueryArguments, Row, StoredRow, Table } from '../core/table.ts'
import { detectAsic, summarizePorts } from './asic.ts'
import {
  HARDWARE_SECTIONS,
  hardwareSource,
  INVENTORY_SECTIONS,
  inventorySource,
  parseSections,
} from './inventory-source.ts'

type SectionLines = (name: string) => readonly string[]

/** An inventory component. Each is a separate table, so that it has its own `Last Changed`. */
interface Part {
  /** The table name, which is also the keyword after `show inventory`. */
  readonly name: string
  readonly keys: readonly string[]
  readonly fields: readonly string[]
  readonly sources?: readonly TableSource[]
  /** Missing fields are stored as null. */
  rows(lines: SectionLines): Record<string, string | null | undefined>[]
  /** The filter arguments in the usage line. */
  readonly narrowed?: string
  readonly summary: string
  readonly columns: readonly Column[]
}

const software = [inventorySource]
const hardware = [hardwareSource]

function tableOf({ name, keys, fields, sources = software, rows, ...show }: Part): Table {
  const known = [...new Set(sources)].flatMap((entry) =>
    entry === inventorySource ? INVENTORY_SECTIONS : HARDWARE_SECTIONS,
  )
  return {
    name,
    title: 'inventory',
    sources,
    fields,
    keys,
    parse(outputs) {
      const found = rows(parseSections(outputs.map((output) => output ?? '').join('\n'), known))
      const whole = found.map(
        (row): Row => Object.fromEntries(fields.map((entry) => [entry, row[entry] ?? null])),
      )
      return uniqueRows(keys, whole)
    },
    shows: [
      {
        name: `inventory-${name === 'inventory' ? 'brief' : name}`,
        usage: `show inventory ${name === 'inventory' ? 'brief' : name}${show.narrowed ? ` [${show.narrowed}]` : ''} ${TIME_ARGS_USAGE} [count] [json]`,
        summary: show.summary,
        columns: [hostnameColumn, ...show.columns],
        filter: buildFilter,
      },
    ],
  }
}

const dashColumn = (header: string, field: string) => fieldColumn(header, field, '-')

/** Maps each filter argument to its field. Matching is case-insensitive. */
const FIELD_BY_ARGUMENT: Readonly<Record<string, string>> = {
  vendor: 'vendor',
  model: 'model',
  'model-id': 'modelId',
  name: 'name',
  version: 'version',
  transport: 'transport',
  'memory-type': 'type',
  arch: 'arch',
}

function buildFilter(args: QueryArguments): (stored: StoredRow) => boolean {
  const wanted = Object.entries(FIELD_BY_ARGUMENT).flatMap(([argument, field]) => {
    const text = stringArgument(args, argument)?.toLowerCase()
    if (text === undefined) return []
    // 3.6.1 matches 3.6.1.x and its builds, but not 3.6.10.
    const matchers = [text, ...(argument === 'version' ? [`${text}[.~+-]*`] : [])].map(compileGlob)
    return [{ field, text, fits: matchers }]
  })
  const state = LICENSE_STATES.find((entry) => args[entry])
  return ({ row }) =>
    matchesFilter(state, row.state) &&
    wanted.every(({ field, text, fits: matchers }) => {
      const value = String(row[field] ?? '').toLowerCase()
      return value === text || matchers.some((entry) => entry(value))
    })
}

/** Parses lines such as `NAME="Cumulus Linux"` and returns a lookup by name. */
function parseKeyValues(lines: readonly string[], separator = '='): (name: string) => string | undefined {
  const values = new Map(
    lines.flatMap((line) => {
      const at = line.indexOf(separator)
      const value = line.slice(at + separator.length).trim()
      return at < 0 ? [] : [[line.slice(0, at).trim(), value.replace(/^(["'])(.*)\1$/, '$2')] as const]
    }),
  )
  return (name) => dropPlaceholder(values.get(name))
}

/** Matches the filler text that board and memory vendors put in unset fields. */
const PLACEHOLDER_VALUE =
  /^(to be filled .*|default string|not (specified|provided|available|applicable)|unknown|none|n\/a|system (manufacturer|product name|version|serial number|sku)|[0x.\s-]*)$/i

function dropPlaceholder(text: string | undefined): string | undefined {
  const trimmed = text?.trim()
  return trimmed === undefined || PLACEHOLDER_VALUE.test(trimmed) ? undefined : trimmed
}

export const osTable = tableOf({
  name: 'os',
  keys: ['name'],
  fields: ['name', 'version'],
  rows: (lines) => [parseOs(lines)].filter(({ name }) => name !== undefined),
  narrowed: 'version <version>|name <name>',
  summary: 'operating system name and version',
  columns: [dashColumn('Name', 'name'), dashColumn('Version', 'version'), lastChangedColumn],
})

/** SONiC's os-release names its Debian base. Debian keeps the point release in a separate file. */
function parseOs(lines: SectionLines): { name?: string | undefined; version?: string | undefined } {
  const [sonic] = lines('sonic')
  if (sonic !== undefined)
    return { name: 'SONiC', version: dropPlaceholder(sonic.replace(/^['"]|['"]$/g, '')) }
  const setting = parseKeyValues(lines('os'))
  const version = setting('VERSION_ID')
  const [debian = ''] = lines('debian')
  const hasPointRelease = setting('ID') === 'debian' && debian.startsWith(`${version}.`)
  return { name: setting('NAME'), version: hasPointRelease ? debian : (version ?? setting('VERSION')) }
}

const cpu = tableOf({
  name: 'cpu',
  keys: ['arch'],
  fields: ['arch', 'model', 'freq', 'cores'],
  rows: (lines) => lines('arch').map((arch) => ({ arch, ...parseCpu(lines('cpu')) })),
  narrowed: 'arch <arch>',
  summary: 'CPU architecture, model, frequency and core count',
  columns: [
    dashColumn('Arch', 'arch'),
    dashColumn('Model', 'model'),
    dashColumn('Freq', 'freq'),
    dashColumn('Cores', 'cores'),
  ],
})

/** `freq` is the maximum frequency, from lscpu or the model name, and not the current one. */
function parseCpu(lines: readonly string[]) {
  const value = parseKeyValues(lines, ':')
  const model = value('Model name')
  const megahertz = Number(value('CPU max MHz'))
  const cores = Number(value('Core(s) per socket')) * Number(value('Socket(s)'))
  return {
    model: model?.replace(/\s*(CPU)?\s*@.*/, ''),
    freq: megahertz > 0 ? `${(megahertz / 1000).toFixed(2)}GHz` : /@\s*([\d.]+GHz)/.exec(model ?? '')?.[1],
    cores: cores > 0 ? String(cores) : value('CPU(s)'),
  }
}

const diskTable = tableOf({
  name: 'disk',
  keys: ['name'],
  fields: ['name', 'type', 'transport', 'size', 'vendor', 'model'],
  rows: (lines) =>
    lines('disk')
      .map(parseDisk)
      .filter(({ name, type, size }) => isDisk(name, type, size)),
  narrowed: 'name <name>|transport <transport>|vendor <vendor>',
  summary: 'disks with their size, transport and vendor',
  columns: [
    dashColumn('Name', 'name'),
    dashColumn('Type', 'type'),
    dashColumn('Transport', 'transport'),
    dashColumn('Size', 'size'),
    dashColumn('Vendor', 'vendor'),
    dashColumn('Model', 'model'),
  ],
})

function parseDisk(line: string) {
  const value = (name: string) => {
    const text = new RegExp(`\\b${name}="([^"]*)"`).exec(line)?.[1]
    // lsblk escapes special characters, e.g. as \x20.
    return dropPlaceholder(
      text?.replace(/\\x([\da-f]{2})/g, (_, code: string) => String.fromCharCode(parseInt(code, 16))),
    )
  }
  return {
    name: value('NAME'),
    type: value('TYPE'),
    transport: value('TRAN'),
    size: value('SIZE'),
    vendor: value('VENDOR'),
    model: value('MODEL'),
  }
}

/** Excludes loop devices, RAM disks, network block devices and drives without media. */
function isDisk(name?: string, type?: string, size?: string): boolean {
  return (
    name !== undefined && type === 'disk' && !/^(zram|ram|nbd|fd)\d/.test(name) && !/^0B?$/.test(size ?? '0')
  )
}

const memoryTable = tableOf({
  name: 'memory',
  sources: hardware,
  keys: ['name'],
  fields: ['name', 'type', 'size', 'speed', 'vendor', 'serialNo'],
  rows: (lines) => {
    const modules = parseMemoryModules(lines('memory'))
    return modules.length > 0
      ? modules
      : lines('total').map((line) => ({ name: 'all', size: formatMemTotal(line) }))
  },
  narrowed: 'type <memory-type>|vendor <vendor>',
  summary: 'memory modules, or total memory if the host does not report modules',
  columns: [
    dashColumn('Name', 'name'),
    dashColumn('Type', 'type'),
    dashColumn('Size', 'size'),
    dashColumn('Speed', 'speed'),
    dashColumn('Vendor', 'vendor'),
    dashColumn('Serial No', 'serialNo'),
  ],
})

/** @param line e.g. `MemTotal: 8192000 kB` */
function formatMemTotal(line: string): string | undefined {
  const kilobytes = Number(/(\d+) kB/.exec(line)?.[1])
  return kilobytes > 0 ? `${Math.round(kilobytes / 1024)} MB` : undefined
}

/** Parses `dmidecode -t 17`. Empty slots have no size and are skipped. */
function parseMemoryModules(lines: readonly string[]) {
  const slotCounts = new Map<string, number>()
  return lines
    .join('\n')
    .split(/^Memory Device$/m)
    .slice(1)
    .flatMap((text) => {
      const value = parseKeyValues(text.split('\n'), ':')
      const size = value('Size')
      if (!/^\d/.test(size ?? '')) return []
      const slot = [value('Locator'), value('Bank Locator')].filter((entry) => entry !== undefined).join(' ')
      const count = (slotCounts.get(slot) ?? 0) + 1
      slotCounts.set(slot, count)
      return {
        // Some boards give every slot the same name.
        name: `${slot || 'DIMM'}${count > 1 ? ` #${count}` : ''}`,
        type: value('Type'),
        size,
        speed: value('Speed'),
        vendor: value('Manufacturer'),
        serialNo: value('Serial Number'),
      }
    })
}

const boardTable = tableOf({
  name: 'board',
  sources: hardware,
  keys: ['vendor', 'model'],
  fields: ['vendor', 'model', 'baseMac', 'serialNo', 'partNo', 'rev', 'mfgDate'],
  rows: (lines) =>
    [parseBoard(lines)].filter(({ vendor, model }) => vendor !== undefined || model !== undefined),
  narrowed: 'vendor <vendor>|model <model>',
  summary: 'board vendor, model and serial number',
  columns: [
    dashColumn('Vendor', 'vendor'),
    dashColumn('Model', 'model'),
    dashColumn('Base MAC', 'baseMac'),
    dashColumn('Serial No', 'serialNo'),
    dashColumn('Part No', 'partNo'),
    dashColumn('Rev', 'rev'),
    dashColumn('Mfg Date', 'mfgDate'),
  ],
})

/** Prefers a switch's ONIE EEPROM to DMI, which often holds the BIOS vendor's defaults. */
function parseBoard(lines: SectionLines) {
  const eeprom = new Map(
    lines('eeprom').flatMap((line) => {
      const [, code = '', text = ''] = /\s(0x2[\da-f])\s+\d+\s+(.*)$/i.exec(line) ?? []
      return [[code.toLowerCase(), dropPlaceholder(text)] as const]
    }),
  )
  const dmi = parseKeyValues(lines('dmi'), ':')
  return {
    vendor: eeprom.get('0x2d') ?? eeprom.get('0x2b') ?? dmi('sys_vendor'),
    model: eeprom.get('0x21') ?? dmi('product_name') ?? dropPlaceholder(lines('model')[0]),
    baseMac: eeprom.get('0x24'),
    serialNo: eeprom.get('0x23') ?? dmi('product_serial'),
    partNo: eeprom.get('0x22') ?? dmi('product_sku'),
    rev: eeprom.get('0x27') ?? dmi('product_version'),
    mfgDate: eeprom.get('0x25')?.split(' ')[0],
  }
}

const asicTable = tableOf({
  name: 'asic',
  keys: ['vendor', 'modelId'],
  fields: ['vendor', 'model', 'modelId', 'ports'],
  rows(lines) {
    const found = detectAsic(lines('pci'))
    return found ? [{ ...found, ports: summarizePorts(lines('port')) }] : []
  },
  narrowed: 'vendor <vendor>|model <model>|model-id <model-id>',
  summary: 'switch ASICs (Broadcom and Mellanox)',
  columns: [
    dashColumn('Vendor', 'vendor'),
    dashColumn('Model', 'model'),
    dashColumn('Model ID', 'modelId'),
    dashColumn('Ports', 'ports'),
  ],
})

const LICENSE_STATES = ['ok', 'missing', 'invalid']

export const licenseTable = tableOf({
  name: 'license',
  keys: ['name'],
  fields: ['name', 'state'],
  rows: (lines) =>
    lines('license').map((code) => {
      // A virtual switch has no ASIC and needs no license.
      const missing = detectAsic(lines('pci')) ? 'missing' : undefined
      const state = code === 'none' ? missing : ['0', '99'].includes(code) ? 'ok' : 'invalid'
      return { name: 'Cumulus Linux', state }
    }),
  narrowed: `status (${LICENSE_STATES.join('|')})`,
  summary: 'license status of switches that require a license',
  columns: [dashColumn('Name', 'name'), dashColumn('State', 'state'), lastChangedColumn],
})

export const inventoryBriefTable = tableOf({
  name: 'inventory',
  sources: [...software, ...hardware],
  keys: ['cpu'],
  fields: ['switch', 'os', 'cpu', 'asic', 'ports'],
  rows: (lines) => {
    const found = detectAsic(lines('pci'))
    const isSwitch = found !== undefined || lines('eeprom').length > 0
    return lines('arch').map((cpu) => ({
      switch: isSwitch ? parseBoard(lines).model : undefined,
      os: parseOs(lines).name,
      cpu,
      asic: found?.model ?? found?.modelId,
      ports: summarizePorts(lines('port')),
    }))
  },
  summary: 'switch model, OS, CPU and ASIC of each host',
  columns: [
    dashColumn('Switch', 'switch'),
    dashColumn('OS', 'os'),
    dashColumn('CPU', 'cpu'),
    dashColumn('ASIC', 'asic'),
    dashColumn('Ports', 'ports'),
  ],
})

/** The inventory tables, in help order. */
export const inventoryTables: readonly Table[] = [
  inventoryBriefTable,
  asicTable,
  boardTable,
  cpu,
  diskTable,
  licenseTable,
  memoryTable,
  osTable,
]
