import { compileGlob } from '../../base/text/parse/glob.ts'
import { toColumns } from '../core/columns.ts'
import { COMMON_QUERY_USAGE, getStringArgument, matchesFilter } from '../core/filters.ts'
import type { QueryArguments, StoredRow, Table, TableQuerySpec } from '../core/table.ts'

/** An inventory component. Each is a separate table, so that it has its own `Last Changed`. */
interface InventoryComponent {
  /** The table name, which is also the keyword after `show inventory`. */
  readonly name: string
  readonly keys: readonly string[]
  readonly fields: readonly string[]
  /** The filter arguments in the usage line. */
  readonly filterUsage?: string
  readonly summary: string
  /** The columns after Hostname; see `toColumns`. */
  readonly columns: readonly string[]
}

function defineComponent({ name, keys, fields, filterUsage, summary, columns }: InventoryComponent): Table {
  const keyword = name === 'inventory' ? 'brief' : name
  const query: TableQuerySpec = {
    name: `inventory-${keyword}`,
    usage: `show inventory ${keyword}${filterUsage ? ` [${filterUsage}]` : ''} ${COMMON_QUERY_USAGE}`,
    summary,
    columns: toColumns('Hostname', ...columns),
    filter: buildFilter,
  }
  return { name, title: 'inventory', fields, keys, shows: [query] }
}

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
    const text = getStringArgument(args, argument)?.toLowerCase()
    if (text === undefined) return []
    // 3.6.1 matches 3.6.1.x and its builds, but not 3.6.10.
    const matchers = [text, ...(argument === 'version' ? [`${text}[.~+-]*`] : [])].map(compileGlob)
    return [{ field, text, matchers }]
  })
  const state = LICENSE_STATES.find((keyword) => args[keyword])
  return ({ row }) =>
    matchesFilter(state, row.state) &&
    wanted.every(({ field, text, matchers }) => {
      const value = String(row[field] ?? '').toLowerCase()
      return value === text || matchers.some((matches) => matches(value))
    })
}

export const osTable = defineComponent({
  name: 'os',
  keys: ['name'],
  fields: ['name', 'version'],
  filterUsage: 'version <version>|name <name>',
  summary: 'operating system name and version',
  columns: ['Name?', 'Version?', 'Last Changed'],
})

export const cpuInventoryTable = defineComponent({
  name: 'cpu',
  keys: ['arch'],
  fields: ['arch', 'model', 'freq', 'cores'],
  filterUsage: 'arch <arch>',
  summary: 'CPU architecture, model, frequency and core count',
  columns: ['Arch?', 'Model?', 'Freq?', 'Cores?'],
})

export const diskInventoryTable = defineComponent({
  name: 'disk',
  keys: ['name'],
  fields: ['name', 'type', 'transport', 'size', 'vendor', 'model'],
  filterUsage: 'name <name>|transport <transport>|vendor <vendor>',
  summary: 'disks with their size, transport and vendor',
  columns: ['Name?', 'Type?', 'Transport?', 'Size?', 'Vendor?', 'Model?'],
})

export const memoryInventoryTable = defineComponent({
  name: 'memory',
  keys: ['name'],
  fields: ['name', 'type', 'size', 'speed', 'vendor', 'serialNo'],
  filterUsage: 'type <memory-type>|vendor <vendor>',
  summary: 'memory modules, or total memory if module details are unavailable',
  columns: ['Name?', 'Type?', 'Size?', 'Speed?', 'Vendor?', 'Serial No?'],
})

export const boardInventoryTable = defineComponent({
  name: 'board',
  keys: ['vendor', 'model'],
  fields: ['vendor', 'model', 'baseMac', 'serialNo', 'partNo', 'rev', 'mfgDate'],
  filterUsage: 'vendor <vendor>|model <model>',
  summary: 'board vendor, model and serial number',
  columns: ['Vendor?', 'Model?', 'Base MAC?', 'Serial No?', 'Part No?', 'Rev?', 'Mfg Date?'],
})

export const asicTable = defineComponent({
  name: 'asic',
  keys: ['vendor', 'modelId'],
  fields: ['vendor', 'model', 'modelId', 'ports'],
  filterUsage: 'vendor <vendor>|model <model>|model-id <model-id>',
  summary: 'switch ASICs (Broadcom and Mellanox)',
  columns: ['Vendor?', 'Model?', 'Model ID?', 'Ports?'],
})

const LICENSE_STATES = ['ok', 'missing', 'invalid']

export const licenseTable = defineComponent({
  name: 'license',
  keys: ['name'],
  fields: ['name', 'state'],
  filterUsage: `status (${LICENSE_STATES.join('|')})`,
  summary: 'license status of switches that require a license',
  columns: ['Name?', 'State?', 'Last Changed'],
})

export const inventoryBriefTable = defineComponent({
  name: 'inventory',
  keys: ['cpu'],
  fields: ['switch', 'os', 'cpu', 'asic', 'ports'],
  summary: 'switch model, OS, CPU and ASIC of each host',
  columns: ['Switch?', 'OS?', 'CPU?', 'ASIC?', 'Ports?'],
})

/** The inventory tables, in help order. */
export const inventoryTables: readonly Table[] = [
  ...[
    inventoryBriefTable,
    asicTable,
    boardInventoryTable,
    cpuInventoryTable,
    diskInventoryTable,
    licenseTable,
    memoryInventoryTable,
    osTable,
  ],
]
