import { ntpTable } from '../../tables/host/ntp.ts'
import { sensorsTable } from '../../tables/host/sensors.ts'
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
import { bfdTable } from '../../tables/routing/bfd.ts'
import { evpnTable } from '../../tables/routing/evpn.ts'
import { ospfTable } from '../../tables/routing/ospf.ts'
import { defineBgpTables } from '../vendors/bgp.ts'
import { defineConfigTables, flattenConfig } from '../vendors/config.ts'
import { parseNtpPeers } from '../vendors/ntp.ts'
import { requireValue } from '../vendors/values.ts'
import type { TableParser, Vendor } from '../vendors/vendor.ts'
import { parseAddresses, parseForwarding, parseLinkDetails } from './addresses.ts'
import { parseBfd } from './bfd.ts'
import { parseBgpSessions } from './bgp.ts'
import { JUNOS_COMMANDS, type JunosCommand } from './commands.ts'
import { maskJunosSecrets, parseConfig } from './config.ts'
import { getText, listElements, listRoots } from './elements.ts'
import { decodeJunosJson } from './json.ts'
import { parseLinks, parseLldp, parsePorts } from './links.ts'
import { parseOspf } from './ospf.ts'
import { parseEvpn, parseVxlan } from './overlay.ts'
import { parseNeighbors, parseRoutes } from './routes.ts'
import { parseSensors } from './sensors.ts'
import { parseMacs, parseVlans } from './switching.ts'
import { INVENTORY_PARSERS, parseSystem } from './system.ts'

const tables: readonly TableParser<JunosCommand>[] = [
  {
    table: linkTable,
    needs: ['interfaces'],
    uses: ['lacp', 'instances', 'config', 'vlans', 'evpn', 'evpnVrfs'],
    parse: parseLinks,
  },
  { table: physicalPortTable, needs: ['interfaces'], parse: parsePorts },
  {
    table: linkDetailsTable,
    needs: ['config', 'interfaces'],
    uses: ['instances', 'vlans'],
    parse: parseLinkDetails,
  },
  { table: addressTable, needs: ['interfaces'], uses: ['instances', 'config'], parse: parseAddresses },
  { table: forwardingTable, needs: ['interfaces'], parse: parseForwarding },
  { table: bfdTable, needs: ['bfd'], uses: ['instances'], parse: parseBfd },
  { table: ospfTable, needs: ['ospfNeighbors'], uses: ['ospfInterfaces', 'ospf'], parse: parseOspf },
  ...defineBgpTables<JunosCommand>({ needs: ['bgp'] }, parseBgpSessions),
  { table: vxlanTable, needs: ['evpn', 'interfaces'], uses: ['evpnVrfs', 'remoteVteps'], parse: parseVxlan },
  {
    table: evpnTable,
    needs: ['evpn', 'interfaces'],
    uses: ['evpnVrfs', 'remoteVteps', 'instances', 'config'],
    parse: parseEvpn,
  },
  ...INVENTORY_PARSERS,
  ...defineConfigTables<JunosCommand>('junos', 'config', (output) =>
    flattenConfig(requireValue(parseConfig(output), 'configuration')),
  ),
  { table: lldpTable, needs: ['lldp'], parse: parseLldp },
  { table: vlanTable, needs: ['vlans', 'interfaces'], uses: ['evpn'], parse: parseVlans },
  { table: routeTable, needs: ['routes'], uses: ['evpnPrefixes'], parse: parseRoutes },
  { table: neighborTable, needs: ['arp'], uses: ['ndp', 'instances', 'interfaces'], parse: parseNeighbors },
  { table: macTable, needs: ['macs'], parse: parseMacs },
  { table: sensorsTable, needs: ['environment'], parse: parseSensors },
  { table: ntpTable, needs: ['ntp'], parse: ({ ntp }) => parseNtpPeers(ntp) },
]

/** A longer response is a table. */
const MAX_ERROR_CHARS = 4000
const TEXT_ERROR = /^\s*(?:\^\s*)?((?:error:|warning:|syntax error|unknown command|permission denied).*)/i
/** Every device needs its routing daemon, so the lack of that one is a failure. */
const UNSUPPORTED =
  /syntax error|unknown command|not valid on|not supported|unrecognized command|not needed by config|(?<!routing) subsystem (is )?not running/i

export const junosVendor: Vendor = {
  transport: 'ssh',
  commands: JUNOS_COMMANDS,
  tables,
  parseSystem,
  classifyError: classifyJunosError,
  decodeJson: decodeJunosJson,
  maskSecrets: maskJunosSecrets,
}

function findErrorMessage(text: string): string | undefined {
  // A warning may be followed by a response.
  if (!/^\s*\{\s*"/m.test(text)) return TEXT_ERROR.exec(text)?.[1]
  try {
    const output = decodeJunosJson(text)
    const roots = [output, ...listElements(output, 'rpc-reply')]
    const hasAnswer = Object.keys(output as object).some((key) => key.endsWith('-information'))
    const names = ['error', 'xnm:error', ...(hasAnswer ? [] : ['warning', 'xnm:warning'])]
    const [error] = roots.flatMap((root) => listRoots(root, ...names))
    return error === undefined ? undefined : (getText(error, 'message') ?? 'error')
  } catch {
    return TEXT_ERROR.exec(text)?.[1]
  }
}

/** Junos prints an error as text, or as an element of the JSON. */
function classifyJunosError(text: string): 'unsupported' | 'failed' | undefined {
  // The NTP daemon runs only if it is configured.
  if (/^\S*ntpq: read: Connection refused/.test(text)) return 'unsupported'
  const message = text.length > MAX_ERROR_CHARS ? undefined : findErrorMessage(text)
  if (message === undefined) return undefined
  return UNSUPPORTED.test(message) ? 'unsupported' : 'failed'
}
