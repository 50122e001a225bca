import type { PollScope } from '../driver.ts'
import type { CommandDeclaration, CommandOutputs, ShowCommand } from '../vendors/vendor.ts'

type CommandText = ShowCommand['text']

const declare = (scope: PollScope, ...texts: CommandText[]): CommandDeclaration => ({
  scope,
  forms: texts.map((text) => ({ text, format: text.includes('display json') ? 'json' : 'text' })),
})
const asJson = (text: CommandText): CommandText => `${text} | display json | no-more`

/** Forms that differ only in spelling let the recordings of other tools be replayed. */
export const JUNOS_COMMANDS = {
  version: declare('state', asJson('show system information'), 'show version | display json'),
  uptime: declare('state', 'show system uptime | display json'),
  interfaces: declare('state', 'show interfaces | display json', asJson('show interface')),
  lacp: declare('state', asJson('show lacp interfaces')),
  bgp: declare('state', 'show bgp neighbor | display json'),
  ospfNeighbors: declare(
    'state',
    asJson('show ospf neighbor instance all detail'),
    'show ospf neighbor | display json',
  ),
  ospfInterfaces: declare(
    'state',
    asJson('show ospf interface instance all detail'),
    asJson('show ospf interface detail'),
  ),
  bfd: declare('state', asJson('show bfd session detail')),
  config: declare(
    'tables',
    'show configuration | display inheritance no-comments | except SECRET-DATA',
    'show configuration | except SECRET-DATA',
  ),
  // Each of these reports the VRFs of the interfaces.
  instances: declare(
    'tables',
    asJson('show route instance detail'),
    asJson('show configuration routing-instances'),
    'show route | display json',
  ),
  // Only this form has bytes and errors, and it is too slow for the state.
  counters: declare('tables', asJson('show interfaces extensive')),
  vlans: declare('tables', asJson('show vlans detail'), 'show vlans detail | display json |no-more'),
  lldp: declare('tables', asJson('show lldp neighbors detail'), asJson('show lldp neighbors')),
  ospf: declare('tables', asJson('show ospf overview')),
  evpn: declare('tables', asJson('show evpn instance extensive')),
  evpnVrfs: declare('tables', asJson('show evpn l3-context extensive')),
  remoteVteps: declare('tables', asJson('show ethernet-switching vxlan-tunnel-end-point remote')),
  // A path takes about 3 KB, so the inactive ones are not requested.
  routes: declare(
    'tables',
    asJson('show route active-path'),
    asJson('show route'),
    'show route | display json',
  ),
  evpnPrefixes: declare('tables', asJson('show evpn ip-prefix-database')),
  arp: declare('tables', asJson('show arp no-resolve'), asJson('show arp')),
  ndp: declare('tables', asJson('show ipv6 neighbors')),
  macs: declare('tables', asJson('show ethernet-switching table detail')),
  environment: declare('tables', asJson('show chassis environment')),
  optics: declare('tables', asJson('show interfaces diagnostics optics')),
  ntp: declare('tables', 'show ntp associations no-resolve'),
}

export type JunosCommand = keyof typeof JUNOS_COMMANDS
export type JunosOutputs = CommandOutputs<JunosCommand>
