import { dropFillerText } from '../../../tables/core/placeholders.ts'
import { defineScriptSource, type TableSource } from '../../../tables/core/source-definitions.ts'
import type { Table } from '../../../tables/core/table.ts'
import * as inventory from '../../../tables/host/inventory.ts'
import { unexpectedOutputError } from '../core/json.ts'
import { defineLinuxTable, type LinuxTableDefinition } from '../core/linux-table.ts'
import { detectAsic, summarizePorts } from './asic.ts'

/**
 * Reads software and configuration inventory every 5 minutes (30 ms of CPU). Each line starts with its
 * section name. The license is a secret and is never read: `switchd -lic` validates it, and exits with 99 if
 * its terms have not been accepted yet.
 */
const inventorySource = defineScriptSource(
  'inventory',
  `echo "arch $(uname -m)"
sed 's/^/os /' /etc/os-release 2>/dev/null
sed -n 's/^[0-9]/debian &/p' /etc/debian_version 2>/dev/null
sed -n 's/^build_version: */sonic /p' /etc/sonic/sonic_version.yml 2>/dev/null
lscpu 2>/dev/null | sed -n -E 's/^(CPU\\(s\\)|Model name|Core\\(s\\) per|Socket\\(s\\)|CPU max MHz)/cpu &/p'
lsblk -dP -o NAME,TYPE,TRAN,SIZE,VENDOR,MODEL 2>/dev/null | sed 's/^/disk /'
for folder in /sys/bus/pci/devices/*; do
  read -r vendor 2>/dev/null < "$folder/vendor" && read -r device < "$folder/device" || continue
  case $vendor in 0x14e4|0x15b3) echo "pci $vendor $device" ;; esac
done
sed -n 's/^[0-9]/port &/p' /etc/cumulus/ports.conf 2>/dev/null
if command -v cl-license >/dev/null; then
  code=none
  [ -e /etc/cumulus/.license.txt ] && { switchd -lic >/dev/null 2>&1; code=$?; }
  echo "license $code"
fi
:`,
  { pollEvery: 20 },
)

/** Polled only once an hour, because reading a switch's EEPROM over its slow bus takes a second. */
const hardwareSource = defineScriptSource(
  'hardware',
  `cd /sys/class/dmi/id 2>/dev/null && grep -as . sys_vendor product_name product_version product_sku \
  product_serial | sed 's/^/dmi /'
[ -r /proc/device-tree/model ] && tr '\\0' '\\n' < /proc/device-tree/model | sed 's/^/model /'
PATH=$PATH:/usr/cumulus/bin
command -v decode-syseeprom >/dev/null && timeout 5 decode-syseeprom 2>/dev/null | sed -n 's/^.*0x2/eeprom &/p'
command -v dmidecode >/dev/null && dmidecode -q -t 17 2>/dev/null | sed 's/^/memory /'
sed -n 's/^MemTotal:/total &/p' /proc/meminfo
:`,
  { pollEvery: 240 },
)

/** Groups lines by their first word, the section name, and returns a lookup. Throws on an unknown one. */
function parseSections(output: string, sectionNames: readonly string[]): SectionLines {
  const byName = new Map(sectionNames.map((name) => [name, [] as string[]]))
  for (const line of output.split('\n').filter((text) => text !== '')) {
    const [, name = '', rest = ''] = /^(\S+) ?(.*)$/s.exec(line) ?? []
    const lines = byName.get(name)
    if (!lines) throw unexpectedOutputError('inventory', `unknown line "${line.slice(0, 60)}"`)
    lines.push(rest)
  }
  return (name) => byName.get(name)!
}

const INVENTORY_SECTIONS = ['arch', 'os', 'debian', 'sonic', 'cpu', 'disk', 'pci', 'port', 'license']
const HARDWARE_SECTIONS = ['dmi', 'model', 'eeprom', 'memory', 'total']
const software = [inventorySource]
const hardware = [hardwareSource]

type SectionLines = (name: string) => readonly string[]

/** @param parse returns partial rows, whose missing fields are stored as null */
function collectComponent(
  table: Table,
  sources: readonly TableSource[],
  parse: (lines: SectionLines) => Record<string, string | null | undefined>[],
): LinuxTableDefinition {
  const sections = sources.flatMap((source) =>
    source === inventorySource ? INVENTORY_SECTIONS : HARDWARE_SECTIONS,
  )
  return defineLinuxTable(table, {
    sources,
    parse: (outputs) =>
      parse(parseSections(outputs.map((output) => output ?? '').join('\n'), sections)).map((row) =>
        Object.fromEntries(table.fields.map((field) => [field, row[field] ?? null])),
      ),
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
  return (name) => dropFillerText(values.get(name))
}

const os = collectComponent(inventory.osTable, software, (lines) =>
  [parseOs(lines)].filter(({ name }) => name !== undefined),
)

/** SONiC's os-release names its Debian base. Debian keeps the point release in a separate file. */
function parseOs(lines: SectionLines): { name?: string | undefined; version?: string | undefined } {
  const [sonic] = lines('sonic')
  if (sonic !== undefined)
    return { name: 'SONiC', version: dropFillerText(sonic.replace(/^['"]|['"]$/g, '')) }
  const setting = parseKeyValues(lines('os'))
  const version = setting('VERSION_ID')
  const [debian = ''] = lines('debian')
  const hasPointRelease = setting('ID') === 'debian' && debian.startsWith(`${version}.`)
  return { name: setting('NAME'), version: hasPointRelease ? debian : (version ?? setting('VERSION')) }
}

const cpu = collectComponent(inventory.cpuInventoryTable, software, (lines) =>
  lines('arch').map((arch) => ({ arch, ...parseCpu(lines('cpu')) })),
)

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

const disk = collectComponent(inventory.diskInventoryTable, software, (lines) =>
  lines('disk')
    .map(parseDisk)
    .filter(({ name, type, size }) => isDisk(name, type, size)),
)

function parseDisk(line: string) {
  const value = (name: string) => {
    const text = new RegExp(`\\b${name}="([^"]*)"`).exec(line)?.[1]
    // lsblk escapes special characters, e.g. as \x20.
    return dropFillerText(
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
  if (name === undefined || type !== 'disk') return false
  return !/^(zram|ram|nbd|fd)\d/.test(name) && !/^0B?$/.test(size ?? '0')
}

const memory = collectComponent(inventory.memoryInventoryTable, hardware, (lines) => {
  const modules = parseMemoryModules(lines('memory'))
  return modules.length > 0
    ? modules
    : lines('total').map((line) => ({ name: 'all', size: formatMemTotal(line) }))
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
        speed: /^(0|65535) /.test(value('Speed') ?? '') ? undefined : value('Speed'),
        vendor: value('Manufacturer'),
        serialNo: value('Serial Number'),
      }
    })
}

const board = collectComponent(inventory.boardInventoryTable, hardware, (lines) =>
  [parseBoard(lines)].filter(({ vendor, model }) => vendor !== undefined || model !== undefined),
)

/** Prefers a switch's ONIE EEPROM to DMI, which often holds the BIOS vendor's defaults. */
function parseBoard(lines: SectionLines) {
  const eeprom = new Map(
    lines('eeprom').flatMap((line) => {
      const [, code = '', text = ''] = /\s(0x2[\da-f])\s+\d+\s+(.*)$/i.exec(line) ?? []
      return [[code.toLowerCase(), dropFillerText(text)] as const]
    }),
  )
  const dmi = parseKeyValues(lines('dmi'), ':')
  return {
    vendor: eeprom.get('0x2d') ?? eeprom.get('0x2b') ?? dmi('sys_vendor'),
    model: eeprom.get('0x21') ?? dmi('product_name') ?? dropFillerText(lines('model')[0]),
    baseMac: eeprom.get('0x24'),
    serialNo: eeprom.get('0x23') ?? dmi('product_serial'),
    partNo: eeprom.get('0x22') ?? dmi('product_sku'),
    rev: eeprom.get('0x27') ?? dmi('product_version'),
    mfgDate: eeprom.get('0x25')?.split(' ')[0],
  }
}

const asic = collectComponent(inventory.asicTable, software, (lines) => {
  const found = detectAsic(lines('pci'))
  return found ? [{ ...found, ports: summarizePorts(lines('port')) }] : []
})

const license = collectComponent(inventory.licenseTable, software, (lines) =>
  lines('license').map((code) => {
    // A virtual switch has no ASIC and needs no license.
    const missing = detectAsic(lines('pci')) ? 'missing' : undefined
    const state = code === 'none' ? missing : ['0', '99'].includes(code) ? 'ok' : 'invalid'
    return { name: 'Cumulus Linux', state }
  }),
)

const brief = collectComponent(inventory.inventoryBriefTable, [...software, ...hardware], (lines) => {
  const found = detectAsic(lines('pci'))
  const isSwitch = found !== undefined || lines('eeprom').length > 0
  return lines('arch').map((cpu) => ({
    switch: isSwitch ? parseBoard(lines).model : undefined,
    os: parseOs(lines).name,
    cpu,
    asic: found?.model ?? found?.modelId,
    ports: summarizePorts(lines('port')),
  }))
})

export const linuxInventoryTables = [brief, asic, board, cpu, disk, license, memory, os]
