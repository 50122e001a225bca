import { unexpectedOutputError } from '../core/json.ts'
import { scriptSource } from '../core/source.ts'

/**
 * Reads software and configuration inventory every 5 minutes (30 ms of CPU). Each line starts with its
 * section name. The license is a secret and is never read: `switchd -lic` validates it, and exits with 99 if
 * its terms have not been accepted yet.
 */
export const inventorySource = scriptSource(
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

/**
 * Reads hardware inventory only once an hour, because a switch's EEPROM is on a slow bus and takes a second.
 */
export const hardwareSource = scriptSource(
  'hardware',
  `cd /sys/class/dmi/id 2>/dev/null && grep -s . sys_vendor product_name product_version product_sku \
  product_serial | sed 's/^/dmi /'
[ -r /proc/device-tree/model ] && tr '\\0' '\\n' < /proc/device-tree/model | sed 's/^/model /'
PATH=$PATH:/usr/cumulus/bin
command -v decode-syseeprom >/dev/null && timeout 5 decode-syseeprom 2>/dev/null | sed -n 's/^.*0x2/eeprom &/p'
command -v dmidecode >/dev/null && dmidecode -q -t 17 2>/dev/null | sed 's/^/memory /'
sed -n 's/^MemTotal:/total &/p' /proc/meminfo
:`,
  { pollEvery: 240 },
)

/**
 * Groups lines by their first word and returns a lookup by that section name. Throws on an unknown section.
 */
export function parseSections(output: string, sectionNames: readonly string[]): (name: string) => string[] {
  const byName = new Map(sectionNames.map((name) => [name, [] as string[]]))
  for (const line of output.split('\n').filter((text) => text !== '')) {
    const [, name = '', rest = ''] = /^(\S+) ?(.*)$/.exec(line) ?? []
    const lines = byName.get(name)
    if (!lines) throw unexpectedOutputError('the inventory', `unknown line "${line.slice(0, 60)}"`)
    lines.push(rest)
  }
  return (name) => byName.get(name)!
}

export const INVENTORY_SECTIONS = ['arch', 'os', 'debian', 'sonic', 'cpu', 'disk', 'pci', 'port', 'license']
export const HARDWARE_SECTIONS = ['dmi', 'model', 'eeprom', 'memory', 'total']
