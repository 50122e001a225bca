import { type CsvRow, parseCsvRows, parseCsvTable } from '../../../base/text/parse/csv.ts'
import { editDistance } from '../../../base/text/parse/edit-distance.ts'
import {
  type DeviceField,
  type DeviceList,
  findDeviceField,
  findDeviceFields,
  type ListedEntry,
  refuseFile,
} from './device-list.ts'
import { findNetworkOs, isInactiveStatus, toDeviceList } from './tool-exports.ts'

const EXPORT_HEAD = /^(status|platform|manufacturer|sysname|tenant)(__name)?$/
const NO_HEADER =
  'expected a CSV header such as `address,name,credential`, one address per line, or YAML with `devices:`. For an Ansible inventory, use `netq add devices inventory`'

/** Parses a table with a header, whose other columns are ignored, or a plain list of addresses. */
export function parseDeviceCsv(text: string): DeviceList {
  const table = parseCsvTable(text, isHeader) ?? parseCsvTable(text, hasHostColumn)
  const { rows, mistake } = table ?? parseCsvRows(text.replace(/[ \t]+#.*/g, ''))
  if (mistake) return refuseFile(mistake.problem, mistake.line)
  const filled = rows.map(({ line, cells }) => ({
    line,
    cells: cells.slice(0, cells.findLastIndex(Boolean) + 1),
  }))
  return table ? readTable(filled[0]!, filled.slice(1)) : readAddresses(filled)
}

function readAddresses(rows: readonly CsvRow[]): DeviceList {
  // Another kind of file may hold secrets, which must not be quoted or looked up as names.
  const other = rows.find(({ cells }) => cells.length > 1 || !/^[\w[\]-]*[.:][\w.:/[\]-]+$/.test(cells[0]!))
  if (other) return refuseFile(NO_HEADER, other.line)
  return { entries: rows.map(({ line, cells }) => ({ line, address: cells[0]! })), mistakes: [] }
}

const isHeader = (cells: readonly string[]) => cells.some((cell) => findDeviceField(cell) === 'address')

const hasHostColumn = (cells: readonly string[]) => cells.some((cell) => /^host$/i.test(cell))

function readTable(header: CsvRow, rows: readonly CsvRow[]): DeviceList {
  const fields = findDeviceFields(header.cells)
  const heads = header.cells.map((head) => head.toLowerCase())
  const otherName = heads.findIndex((head) => /^(node ?name|caption|sysname)$/.test(head))
  if (otherName >= 0 && !fields.includes('name')) fields[otherName] = 'name'
  // Only another tool's export has such columns. It may give an address or a name in several forms.
  const isExport = heads.some((head) => EXPORT_HEAD.test(head))
  const mayRepeat = (field: DeviceField) => isExport && (field === 'address' || field === 'name')
  const repeated = fields.find((field, i) => field && !mayRepeat(field) && fields.indexOf(field) < i)
  if (repeated) return refuseFile(`two columns give the ${repeated}. Remove or rename one`, header.line)
  for (const [i, head] of header.cells.entries()) {
    const intended = fields[i] ? undefined : findMistypedField(head, fields)
    if (intended) return refuseFile(`unknown column \`${head}\`. Did you mean ${intended}?`, header.line)
  }
  const list: DeviceList = { entries: [], mistakes: [] }
  // Files that were joined repeat the header.
  const isRepeat = ({ cells }: CsvRow) => isHeader(cells) || String(cells) === String(header.cells)
  for (const { line, cells } of rows.filter((row) => !isRepeat(row))) {
    if (cells.length > fields.length) {
      list.mistakes.push({
        line,
        problem: 'the row does not fit the header. Check its delimiters and quotes',
      })
      continue
    }
    const entry: ListedEntry = { line }
    for (const [i, field] of fields.entries())
      if (field && cells[i] && !(isExport && /^(NULL|NoObject|—)$/.test(cells[i])))
        entry[field] ??= field === 'port' ? cells[i].replace(/[.,]0{1,2}$/, '') : cells[i]
    const addresses = cells.filter((cell, i) => fields[i] === 'address' && /^\d+\./.test(cell))
    if (new Set(addresses.map((cell) => cell.split('/')[0])).size > 1)
      list.mistakes.push({ line, problem: 'two columns give different addresses. Remove or rename one' })
    const findCell = (head: RegExp) => cells[heads.findIndex((one) => head.test(one))]
    const networkOs = findNetworkOs(findCell(/^(platform|os$)/) ?? findCell(/^device.?type$/))
    const isInactive = isInactiveStatus(findCell(/^status/))
    list.entries.push({ ...entry, ...(networkOs && { networkOs }), ...(isExport && { isInactive }) })
  }
  return isExport && list.mistakes.length === 0 ? toDeviceList(list.entries) : list
}

function findMistypedField(head: string, present: readonly (DeviceField | undefined)[]) {
  const limits = { credential: 2, name: 1, port: 1 } as const
  return (Object.keys(limits) as (keyof typeof limits)[]).find(
    (field) =>
      !present.includes(field) && editDistance(head.toLowerCase().slice(0, 20), field) <= limits[field],
  )
}
