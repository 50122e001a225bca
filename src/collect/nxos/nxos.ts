import { ntpTable } from '../../tables/host/ntp.ts'
import { sensorsTable } from '../../tables/host/sensors.ts'
import { clagTable } from '../../tables/l2/clag.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { vlanTable } from '../../tables/l2/vlan.ts'
import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { forwardingTable } from '../../tables/l3/forwarding.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { routeTable } from '../../tables/l3/route.ts'
import { linkTable } from '../../tables/link/link.ts'
import { linkDetailsTable } from '../../tables/link/link-details.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { physicalPortTable } from '../../tables/link/port.ts'
import { evpnTable } from '../../tables/routing/evpn.ts'
import { ospfTable } from '../../tables/routing/ospf.ts'
import { defineBgpTables } from '../vendors/bgp.ts'
import { defineConfigTables, flattenConfig } from '../vendors/config.ts'
import { requireValue } from '../vendors/values.ts'
import type { TableParser, Vendor } from '../vendors/vendor.ts'
import { parseAddresses, parseForwarding, parseLinkDetails } from './addresses.ts'
import { parseBgpSessions } from './bgp.ts'
import { NXOS_COMMANDS, type NxosCommand } from './commands.ts'
import { maskNxosSecrets, parseConfig } from './config.ts'
import { parseLinks, parsePorts } from './links.ts'
import { parseLldp } from './lldp.ts'
import { parseOspf } from './ospf.ts'
import { classifyNxosError, decodeNxosJson } from './output.ts'
import { parseEvpn, parseVxlan } from './overlay.ts'
import { parseNeighbors, parseRoutes } from './routes.ts'
import { parseSensors } from './sensors.ts'
import { parseMacs, parseVlans } from './switching.ts'
import { INVENTORY_PARSERS, parseNtp, parseSystem } from './system.ts'
import { parseVpc } from './vpc.ts'

const IP = ['ipInterfaces', 'ipv6Interfaces'] as const
const SWITCHING = ['brief', 'config', 'vlans', 'vnis'] as const
const NVE = ['vnis', 'nve', 'nvePeers', 'config'] as const

/** A feature that is off has no commands, but its table is empty. So such a table only uses them. */
const tables: readonly TableParser<NxosCommand>[] = [
  { table: linkTable, needs: ['interfaces'], uses: [...IP, ...SWITCHING, 'bonds', 'nve'], parse: parseLinks },
  { table: physicalPortTable, needs: ['interfaces'], uses: ['brief', 'config'], parse: parsePorts },
  {
    table: linkDetailsTable,
    needs: ['config', 'interfaces'],
    uses: [...IP, ...SWITCHING, 'vpc'],
    parse: parseLinkDetails,
  },
  { table: addressTable, needs: ['ipInterfaces'], uses: ['ipv6Interfaces'], parse: parseAddresses },
  { table: forwardingTable, needs: ['interfaces'], parse: parseForwarding },
  {
    table: clagTable,
    needs: ['version'],
    uses: ['vpc', 'vpcRole', 'vpcKeepalive', 'config', 'interfaces', 'brief', 'lldp', 'nve'],
    parse: parseVpc,
  },
  {
    table: ospfTable,
    needs: ['version'],
    uses: ['ospfNeighbors', 'ospfInterfaces', 'ospf', 'interfaces', 'config'],
    parse: parseOspf,
  },
  ...defineBgpTables<NxosCommand>(
    { needs: ['version'], uses: ['bgp', 'bgpSummary', 'config'] },
    parseBgpSessions,
  ),
  { table: vxlanTable, needs: ['interfaces'], uses: NVE, parse: parseVxlan },
  { table: evpnTable, needs: ['interfaces'], uses: [...NVE, ...IP], parse: parseEvpn },
  ...INVENTORY_PARSERS,
  ...defineConfigTables<NxosCommand>('nxos', 'config', (output) =>
    flattenConfig(requireValue(parseConfig(output), 'configuration')),
  ),
  { table: lldpTable, needs: ['lldp'], parse: parseLldp },
  { table: vlanTable, needs: ['vlans', 'interfaces'], uses: SWITCHING, parse: parseVlans },
  { table: routeTable, needs: ['routes'], uses: ['routes6', 'vnis', 'nvePeers', ...IP], parse: parseRoutes },
  { table: neighborTable, needs: ['arp'], uses: ['ndp', ...IP], parse: parseNeighbors },
  { table: macTable, needs: ['macs'], uses: ['vpc', 'interfaces', 'config'], parse: parseMacs },
  { table: sensorsTable, needs: ['environment'], parse: parseSensors },
  { table: ntpTable, needs: ['ntp'], parse: parseNtp },
]

export const nxosVendor: Vendor = {
  transport: 'ssh',
  commands: NXOS_COMMANDS,
  tables,
  parseSystem,
  classifyError: classifyNxosError,
  decodeJson: decodeNxosJson,
  maskSecrets: maskNxosSecrets,
}
