import type { PollScope } from '../driver.ts'
import type { CommandDeclaration, CommandOutputs, ShowCommand } from '../vendors/vendor.ts'

/** Older releases lack `json native`, which is faster. */
const toForms = (form: ShowCommand | ShowCommand['text']): ShowCommand[] =>
  typeof form === 'string'
    ? (['json native', 'json'] as const).map((pipe) => ({ text: `${form} | ${pipe}`, format: 'json' }))
    : [form]
const declare = (scope: PollScope, ...forms: (ShowCommand | ShowCommand['text'])[]): CommandDeclaration => ({
  scope,
  forms: forms.flatMap(toForms),
})
const asText = (text: ShowCommand['text']): ShowCommand => ({ text, format: 'text' })

/** Only the settings in a command of the scope `tables` may go into a table of the scope `state`. */
export const NXOS_COMMANDS = {
  version: declare('state', 'show version'),
  interfaces: declare('state', 'show interface', asText("show interface | egrep '^\\w|Hardware|MTU|reset'")),
  bonds: declare('state', 'show port-channel summary'),
  bgp: declare('state', 'show bgp all neighbors vrf all', 'show bgp all summary vrf all'),
  ospfNeighbors: declare('state', 'show ip ospf neighbor detail vrf all'),
  ospfInterfaces: declare('state', 'show ip ospf interface vrf all'),
  vpc: declare('state', 'show vpc'),
  vnis: declare('state', 'show nve vni all detail', 'show nve vni'),
  nve: declare('state', 'show nve interface nve 1', 'show nve interface'),
  nvePeers: declare('state', 'show nve peers detail'),
  inventory: declare('tables', 'show inventory'),
  config: declare('tables', asText('show running-config'), asText('show running-config exclude security')),
  brief: declare('tables', 'show interface brief'),
  ipInterfaces: declare('tables', 'show ip interface vrf all'),
  ipv6Interfaces: declare('tables', 'show ipv6 interface vrf all'),
  vlans: declare('tables', 'show vlan brief'),
  lldp: declare(
    'tables',
    'show lldp neighbors detail',
    asText('show lldp neighbors detail'),
    'show lldp neighbors',
  ),
  bgpSummary: declare('tables', 'show bgp all summary vrf all'),
  ospf: declare('tables', 'show ip ospf vrf all'),
  vpcRole: declare('tables', 'show vpc role'),
  vpcKeepalive: declare('tables', 'show vpc peer-keepalive'),
  routes: declare('tables', 'show ip route vrf all'),
  routes6: declare('tables', 'show ipv6 route vrf all'),
  arp: declare('tables', 'show ip arp detail vrf all', 'show ip arp vrf all'),
  ndp: declare('tables', 'show ipv6 neighbor detail vrf all', 'show ipv6 neighbor detail'),
  macs: declare('tables', 'show mac address-table'),
  environment: declare('tables', 'show environment'),
  ntp: declare('tables', 'show ntp peer-status'),
}

export type NxosCommand = keyof typeof NXOS_COMMANDS
export type NxosOutputs = CommandOutputs<NxosCommand>
