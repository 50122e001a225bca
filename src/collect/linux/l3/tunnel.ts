import { parsePrefix } from '../../../base/text/net/ip.ts'
import { dropUnsetAddress } from '../../../tables/core/placeholders.ts'
import type { Row } from '../../../tables/core/table.ts'
import { IP_TUNNEL_KINDS, tunnelTable } from '../../../tables/l3/tunnel.ts'
import { getNumber, getString } from '../core/json-getters.ts'
import { defineLinuxTable } from '../core/linux-table.ts'
import { interfaceSource, type LinuxLink, parseInterfaces } from '../link/interface-source.ts'

export const linuxTunnelTable = defineLinuxTable(tunnelTable, {
  sources: [interfaceSource],
  parse: ([interfaces]) =>
    parseInterfaces(interfaces ?? '[]')
      .filter(({ kind }) => IP_TUNNEL_KINDS.includes(kind))
      .map(toTunnelRow)
      // Each tunnel module creates an interface such as `gre0`, which most nodes never use.
      .filter(({ state, local, remote }) => state !== 'shutdown' || local !== null || remote !== null),
})

function toTunnelRow({ name, kind, flags, operstate, parent, data }: LinuxLink): Row {
  // `ip` prints a key like an IPv4 address.
  const getKey = (field: string) => {
    const key = parsePrefix(getString(data, field) ?? '')
    return key ? Number(key.bits) : null
  }
  return {
    interface: name,
    type: kind!,
    state: !flags.includes('UP') ? 'shutdown' : ['UP', 'UNKNOWN'].includes(operstate) ? 'up' : 'down',
    local: dropUnsetAddress(getString(data, 'local')),
    remote: dropUnsetAddress(getString(data, 'remote')),
    inKey: getKey('ikey'),
    outKey: getKey('okey'),
    ttl: getNumber(data, 'ttl') || null,
    underlay: parent,
  }
}
