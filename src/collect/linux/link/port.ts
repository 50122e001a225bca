import { dropFillerText } from '../../../tables/core/placeholders.ts'
import { defineScriptSource, type ExecSource } from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { formatSpeed, physicalPortTable } from '../../../tables/link/port.ts'
import { unexpectedOutputError } from '../core/json.ts'
import { defineLinuxTable } from '../core/linux-table.ts'
import { parseEachEntry } from '../core/skipped-entries.ts'

/**
 * Defines a shell function that succeeds for a port. A switch's front ports are virtual devices of an ASIC's
 * driver. Unlike a veth or a subinterface of such a name, they are linked to no other device. The two
 * ends of a veth can have the same index in their namespaces.
 */
export const IS_PORT_FUNCTION = `is_port() {
  [ -e "/sys/class/net/$1/device" ] && return
  case $1 in swp[0-9]*) ;; *) return 1 ;; esac
  { read -r index <"/sys/class/net/$1/ifindex" && read -r link <"/sys/class/net/$1/iflink"; } 2>/dev/null &&
    [ "$index" = "$link" ] || return
  [ -n "\${veths+set}" ] || veths=$(ip -o link show type veth 2>/dev/null)
  case $veths in *": $1@"*) return 1 ;; esac
}`

/**
 * Lists the ports. Carrier and speed are unreadable while a port is admin down, hence
 * `grep -s`; `operstate` is always readable and keeps the port listed.
 */
const linkSource: ExecSource = {
  ...defineScriptSource(
    'ports',
    `${IS_PORT_FUNCTION}
cd /sys/class/net || exit 0
for port in *; do is_port "$port" && set -- "$@" "$port/operstate" "$port/carrier" "$port/speed"; done
[ $# = 0 ] || grep -sH . "$@"
[ $? -le 2 ]`,
    { triggers: ['link'], isEventDriven: true },
  ),
  subject: 'port',
}

/**
 * Runs ethtool twice per port (1 ms of CPU each, plus the module's slow bus), so only once a minute. Link
 * events still report a plugged cable immediately. The error text is kept, because it distinguishes an empty
 * cage (no response) from a port without a cage (not supported). The agent takes the optics sample from
 * the measurements in the output.
 */
export const moduleSource: ExecSource = {
  ...defineScriptSource(
    'modules',
    `command -v ethtool >/dev/null || exit 127
${IS_PORT_FUNCTION}
cd /sys/class/net || exit 0
for port in *; do
  is_port "$port" || continue
  echo "port $port"
  ethtool "$port" 2>/dev/null | grep -E '^\\s*(Auto-negotiation|Port):'
  ethtool -m "$port" 2>&1 | grep -E '^\\s*(Identifier|Connector|Transceiver type|Length .*|Vendor name|Vendor PN|Vendor SN)\\s*:|: -?[0-9.]+ (mW|mA|V|degrees)|rror:|annot|not supported'
done
:`,
    { pollEvery: 4 },
  ),
  subject: 'port',
  requiresProgram: 'ethtool',
}

export const linuxPortTable = defineLinuxTable(physicalPortTable, {
  sources: [linkSource, moduleSource],
  parse: ([links, modules]) => parsePorts(links ?? '', modules ?? ''),
})

function parsePorts(links: string, modules: string): Row[] {
  const moduleInfo = parseModules(modules)
  const ports = new Map<string, Map<string, string>>()
  parseEachEntry(splitLines(links), (line) => {
    const match = /^([^/\s]+)\/(operstate|carrier|speed):(.*)$/.exec(line)
    if (!match) throw unexpectedOutputError(linkSource, `expected a port state, got "${line.slice(0, 60)}"`)
    const values = ports.get(match[1]!) ?? new Map<string, string>()
    ports.set(match[1]!, values.set(match[2]!, match[3]!))
  })
  return [...ports].map(([name, values]) => {
    const up = values.get('carrier') === '1'
    const { silent, ...reported } = moduleInfo.get(name) ?? {}
    return {
      interface: name,
      state: up ? 'up' : 'down',
      speed: formatSpeed(Number(values.get('speed'))),
      autoneg: null,
      // Some cables and drivers do not respond either, so a port with carrier is never reported as empty.
      module: silent !== undefined && !up ? 'empty' : null,
      vendor: null,
      model: null,
      serial: null,
      transceiver: null,
      connector: null,
      length: null,
      ...reported,
    }
  })
}

/** Parses the ethtool output per port. `silent` holds the error text if the cage did not respond. */
function parseModules(output: string): Map<string, Record<string, string>> {
  const ports = new Map<string, Record<string, string>>()
  let moduleInfo: Record<string, string> = {}
  for (const line of splitLines(output)) {
    const start = /^port (\S+)$/.exec(line)
    const value = /^\s*([^:]+?)\s*:\s*(.*?)\s*$/.exec(line)
    if (start) {
      moduleInfo = {}
      ports.set(start[1]!, moduleInfo)
    } else if (ports.size === 0)
      throw unexpectedOutputError('ethtool', `expected a port name, got "${line.slice(0, 60)}"`)
    else if (value) recordModuleField(moduleInfo, value[1]!, value[2]!)
  }
  return ports
}

function recordModuleField(moduleInfo: Record<string, string>, name: string, value: string): void {
  const fields: Readonly<Record<string, string>> = {
    'Vendor name': 'vendor',
    'Vendor PN': 'model',
    'Vendor SN': 'serial',
  }
  const field = fields[name]
  if (field !== undefined) {
    if (dropFillerText(value)) moduleInfo[field] = value
  } else if (name === 'Auto-negotiation') moduleInfo.autoneg = value
  else if (name === 'Port') {
    if (/twisted pair/i.test(value)) moduleInfo.module ??= 'RJ45'
  } else if (name === 'Identifier' || name === 'Connector') {
    // Code 0x00 is "unspecified", and 0xff is what a blank EEPROM reads.
    if (!/^0x(00|ff)\b/.test(value))
      moduleInfo[name === 'Connector' ? 'connector' : 'module'] = parseIdentifier(value)
  }
  // A module lists several types, and the first is the primary one.
  else if (name === 'Transceiver type') moduleInfo.transceiver ??= value
  // There is one line per fiber type, and most are 0.
  else if (name.startsWith('Length ')) {
    if (/^[1-9]/.test(value)) moduleInfo.length ??= value
  } else if (EMPTY_CAGE_ERROR.test(value)) moduleInfo.silent = value
}

/** Matches the errors of an empty cage (ENXIO, ENODEV, EIO), but not "not supported", which means no cage. */
const EMPTY_CAGE_ERROR =
  /no such device|input\/output error|remote i\/o|no data available|not present|unplugged|no module/i

/** Extracts `QSFP28` from `0x11 (QSFP28)`, dropping any nested parentheses. */
function parseIdentifier(identifier: string): string {
  const inside = /\((.*)\)/.exec(identifier)?.[1] ?? identifier
  return inside.replace(/\s*\(.*\)/, '')
}

function splitLines(output: string): string[] {
  return output.split('\n').filter((line) => line !== '')
}
