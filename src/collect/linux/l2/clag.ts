import { naturalCompare } from '../../../base/text/format/natural-sort.ts'
import { isJsonObject } from '../../../base/text/parse/json.ts'
import { dropUnsetAddress } from '../../../tables/core/placeholders.ts'
import { defineScriptSource, type JsonObject } from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { clagTable } from '../../../tables/l2/clag.ts'
import { parseJsonOutput, unexpectedOutputError } from '../core/json.ts'
import { getObject, getString } from '../core/json-getters.ts'
import { defineLinuxTable } from '../core/linux-table.ts'

/**
 * Prints the clagd status, then bond members and LLDP neighbors. clagd knows its peer only by IP address, so
 * LLDP supplies the hostname when it is available.
 */
const source = defineScriptSource(
  'clagctl',
  `command -v clagctl >/dev/null || exit 127
if out=$(clagctl -j); then printf '%s\\n' "$out"
elif systemctl is-active --quiet clagd; then exit 1
else echo '{}'
fi
grep -sH . /sys/class/net/*/bonding/slaves
lldpcli -f keyvalue show neighbors 2>/dev/null | grep '\\.chassis\\.name='
:`,
)
/** The formats of the lines that follow the JSON. */
const BOND_MEMBERS_LINE = /^\/sys\/class\/net\/([^/]+)\/bonding\/slaves:(.*)$/
const LLDP_NEIGHBOR_LINE = /^lldp\.(.+)\.chassis\.name=(.*)$/

export const linuxClagTable = defineLinuxTable(clagTable, {
  sources: [source],
  parse: ([output]) => (output === undefined ? [] : parseClagStatus(output)),
})

function parseClagStatus(output: string): Row[] {
  const lines = output.split('\n')
  const isExtraLine = (line: string) => BOND_MEMBERS_LINE.test(line) || LLDP_NEIGHBOR_LINE.test(line)
  const response = parseJsonOutput(lines.filter((line) => !isExtraLine(line)).join('\n'), source)
  if (!isJsonObject(response)) throw unexpectedOutputError(source, 'expected a JSON object')
  const status = getObject(response, 'status')
  const sysMac = getString(status, 'sysMac')
  if (sysMac === undefined) {
    if (Object.keys(response).length === 0) return []
    throw unexpectedOutputError(source, 'missing "sysMac" in the status')
  }
  const ports = Object.entries(getObject(response, 'clagIntfs'))
    .map(([name, port]) => ({ name, state: getString({ ...(port as JsonObject) }, 'status') }))
    .sort((a, b) => naturalCompare(a.name, b.name))
  const portsWhere = (matches: (state: string | undefined) => boolean) =>
    ports.filter(({ state }) => matches(state))
  const peerInterface = getString(status, 'peerIf') ?? null
  const getAddress = (field: string) => dropUnsetAddress(getString(status, field))
  return [
    {
      sysMac,
      role: getString(status, 'ourRole') ?? null,
      state: status.peerAlive === true ? 'up' : 'down',
      peer: findLldpPeer(peerInterface?.split('.')[0], lines) ?? getAddress('peerIp'),
      peerRole: getString(status, 'peerRole') ?? null,
      peerInterface,
      peerIp: getAddress('peerIp'),
      backup: getAddress('backupIp') ? (status.backupActive === true ? 'up' : 'down') : null,
      backupIp: getAddress('backupIp'),
      anycastIp: getAddress('vxlanAnycast'),
      dual: portsWhere((state) => state === 'dual').map(({ name }) => name),
      single: portsWhere((state) => state === 'single').map(({ name }) => name),
      down: portsWhere((state) => state !== 'dual' && state !== 'single').map(({ name, state }) =>
        state === undefined ? name : `${name} ${state}`,
      ),
    },
  ]
}

/** Returns the LLDP neighbor on a port, or on the members of a bond. */
function findLldpPeer(port: string | undefined, lines: readonly string[]): string | undefined {
  const members = lines.flatMap((line) => {
    const [, bond, names = ''] = BOND_MEMBERS_LINE.exec(line) ?? []
    return bond !== undefined && bond === port ? names.split(' ') : []
  })
  const peers = lines.flatMap((line) => {
    const [, on = '', name = ''] = LLDP_NEIGHBOR_LINE.exec(line) ?? []
    return on !== '' && (members.includes(on) || on === port) ? [name] : []
  })
  return peers[0] || undefined
}
