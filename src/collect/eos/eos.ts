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
import { parseNtpPeers } from '../vendors/ntp.ts'
import { requireValue } from '../vendors/values.ts'
import type { TableParser, Vendor } from '../vendors/vendor.ts'
import { parseAddresses, parseForwarding, parseLinkDetails } from './addresses.ts'
import { parseBgpSessions } from './bgp.ts'
import { EOS_COMMANDS, type EosCommand } from './commands.ts'
import { maskEosSecrets, parseConfig } from './config.ts'
import { parseLinks, parseLldp, parsePorts } from './links.ts'
import { parseMlag } from './mlag.ts'
import { parseOspf } from './ospf.ts'
import { parseEvpn, parseVxlan } from './overlay.ts'
import { parseNeighbors, parseRoutes } from './routes.ts'
import { parseSensors } from './sensors.ts'
import { parseMacs, parseVlans } from './switching.ts'
import { INVENTORY_PARSERS, parseSystem } from './system.ts'

const tables: readonly TableParser<EosCommand>[] = [
  { table: linkTable, needs: ['interfaces'], uses: ['vrfs', 'config', 'vlans'], parse: parseLinks },
  { table: physicalPortTable, needs: ['interfaces'], uses: ['transceivers'], parse: parsePorts },
  {
    table: linkDetailsTable,
    needs: ['interfaces', 'config'],
    uses: ['virtualRouter', 'mlagInterfaces'],
    parse: parseLinkDetails,
  },
  { table: addressTable, needs: ['interfaces'], uses: ['vrfs', 'config'], parse: parseAddresses },
  { table: forwardingTable, needs: ['interfaces', 'vrfs'], uses: ['config'], parse: parseForwarding },
  { table: clagTable, needs: ['mlag', 'mlagInterfaces'], uses: ['interfaces', 'lldp'], parse: parseMlag },
  {
    table: ospfTable,
    needs: ['ospfNeighbors'],
    uses: ['ospfInterfaces', 'ospf', 'interfaces'],
    parse: parseOspf,
  },
  ...defineBgpTables<EosCommand>(
    { needs: ['bgp'], uses: ['bgp6', 'config', 'interfaces'] },
    parseBgpSessions,
  ),
  { table: vxlanTable, needs: ['interfaces'], uses: ['config'], parse: parseVxlan },
  { table: evpnTable, needs: ['interfaces'], uses: ['vrfs', 'config', 'version'], parse: parseEvpn },
  ...INVENTORY_PARSERS,
  ...defineConfigTables<EosCommand>('eos', 'config', (output) =>
    flattenConfig(requireValue(parseConfig(output), 'configuration')),
  ),
  { table: lldpTable, needs: ['lldp'], parse: parseLldp },
  { table: vlanTable, needs: ['vlans', 'interfaces'], uses: ['config'], parse: parseVlans },
  { table: routeTable, needs: ['routes'], uses: ['routes6', 'interfaces'], parse: parseRoutes },
  { table: neighborTable, needs: ['arp'], uses: ['ndp', 'interfaces'], parse: parseNeighbors },
  { table: macTable, needs: ['macs'], uses: ['remoteMacs'], parse: parseMacs },
  { table: sensorsTable, needs: ['temperature'], uses: ['cooling', 'power'], parse: parseSensors },
  { table: ntpTable, needs: ['ntp'], parse: ({ ntp }) => parseNtpPeers(ntp) },
]

const UNSUPPORTED =
  /^% (Invalid input|Incomplete command|Unavailable command|This is an unconverted|BGP inactive)/

export const eosVendor: Vendor = {
  transport: 'eapi',
  commands: EOS_COMMANDS,
  tables,
  parseSystem,
  classifyError: (text) =>
    UNSUPPORTED.test(text) ? 'unsupported' : text.startsWith('% ') ? 'failed' : undefined,
  maskSecrets: maskEosSecrets,
}
