import type { Node } from 'yaml'
import { loadYaml, yaml } from '../../../base/config/yaml/library.ts'
import { parseYamlSyntax } from '../../../base/config/yaml/parser.ts'
import { YamlValueReader } from '../../../base/config/yaml/values.ts'
import { parseDeviceCsv } from './device-csv.ts'
import {
  type DeviceList,
  findDeviceField,
  findDeviceFields,
  type ListedEntry,
  refuseFile,
} from './device-list.ts'
import { parseAnsibleYaml } from './inventory-yaml.ts'
import { parseExportedDocument, parseRouterDb } from './tool-exports.ts'

const EXPECTED = 'expected `devices:` and a list of entries with address, name, port, credential and driver'

/** Parses a list of devices in YAML, JSON or CSV. The content decides which. */
export async function parseDeviceFile(text: string): Promise<DeviceList> {
  const isYaml = /^\s*(["']?(devices|address)["']?\s*:|-\s|\{|\[\s*["{])/im.test(text)
  const list = (await parseToolExport(text)) ?? (isYaml ? await parseDeviceYaml(text) : parseDeviceCsv(text))
  return list.entries.length + list.mistakes.length > 0 ? list : refuseFile('the file lists no devices')
}

async function parseToolExport(text: string): Promise<DeviceList | undefined> {
  if (!/\b(primary_ip4?|device_id|full_name|targets|hostname)["']?\s*:/.test(text)) return parseRouterDb(text)
  await loadYaml()
  const { document, firstLines } = parseAnsibleYaml(text)
  return parseExportedDocument(document, (name) => firstLines.get(String(name)) ?? 1)
}

async function parseDeviceYaml(text: string): Promise<DeviceList> {
  await loadYaml()
  const { document, lines, problems } = parseYamlSyntax(text, { mayQuoteInput: false })
  const toLine = (offset = 0) => Math.max(1, lines.linePos(offset).line)
  const findLine = (node: unknown) => toLine((node as Node | null)?.range?.[0])
  const mistakes = problems.map(({ offset, message }) => ({ line: toLine(offset), problem: message }))
  if (mistakes.length > 0) return { entries: [], mistakes }

  const readFields = (value: unknown, line: number): Omit<ListedEntry, 'line'> => {
    const fields: Omit<ListedEntry, 'line'> = {}
    const pairs = Object.entries(typeof value === 'object' ? (value ?? {}) : { address: value })
    const found = findDeviceFields(pairs.map(([key]) => key))
    for (const [i, [key, item]] of pairs.entries()) {
      const field = found[i]
      if (!field) mistakes.push({ line, problem: describeUnknownKey(key) })
      else if (field in fields) mistakes.push({ line, problem: `the ${field} is given twice` })
      else if (typeof item === 'object' && item !== null)
        mistakes.push({ line, problem: `the ${field} must be one value` })
      else if (item !== null && String(item).trim() !== '') fields[field] = String(item).trim()
    }
    return fields
  }
  const readValue = (node: unknown) => {
    const reader = new YamlValueReader(document)
    const value = reader.read(node, undefined)
    // The reader's message would quote a value that starts with `*`.
    if (reader.problems.length > 0)
      mistakes.push({ line: findLine(node), problem: 'cannot read this entry: check its aliases' })
    return value
  }

  const root = document.contents
  const pairs = yaml.isMap(root) ? root.items : []
  const listPair = pairs.find(({ key }) => String(key).toLowerCase() === 'devices')
  const list = listPair ? listPair.value : root
  if (!yaml.isSeq(list)) return refuseFile(EXPECTED, findLine(listPair?.key ?? root))
  const defaults: Omit<ListedEntry, 'line'> = {}
  for (const { key, value } of pairs.filter((pair) => pair !== listPair)) {
    const line = findLine(key)
    const field = findDeviceField(String(key))
    if (field === 'credential' || field === 'port' || field === 'driver')
      Object.assign(defaults, readFields({ [field]: readValue(value) }, line))
    // A key with an anchor only holds values for the entries to merge.
    else if (!(value as Node | null)?.anchor)
      mistakes.push({ line, problem: 'only credential, driver, port and devices are valid at the top level' })
  }
  const entries = list.items.map((item) => {
    const line = findLine(item)
    return { line, ...defaults, ...readFields(readValue(item), line) }
  })
  return { entries, mistakes }
}

function describeUnknownKey(key: string): string {
  if (/community|pass|secret/i.test(key))
    return 'secrets do not belong in this file. Store them with `netq add credential`, and name that credential here'
  // With a space missing after its colon, a key includes the value.
  const quoted = /^[a-z_-]{1,20}$/i.test(key) ? ` \`${key}\`` : ''
  return `unknown key${quoted} (valid keys: address, name, port, credential, driver)`
}
