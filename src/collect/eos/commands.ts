import type { PollScope } from '../driver.ts'
import type { CommandDeclaration, CommandOutputs, ShowCommand } from '../vendors/vendor.ts'

const declare = (scope: PollScope, ...forms: (ShowCommand | ShowCommand['text'])[]): CommandDeclaration => ({
  scope,
  forms: forms.map((form) => (typeof form === 'string' ? { text: form, format: 'json' } : form)),
})
const asText = (text: ShowCommand['text']): ShowCommand => ({ text, format: 'text' })

/** `show interfaces` includes the counters and the VTEP, which therefore need no command of their own. */
export const EOS_COMMANDS = {
  version: declare('state', 'show version'),
  interfaces: declare('state', 'show interfaces'),
  vrfs: declare('state', 'show vrf'),
  // The multi-agent model of release 4.23 has no JSON for these two.
  bgp: declare('state', 'show ip bgp neighbors vrf all', asText('show ip bgp neighbors vrf all')),
  bgp6: declare('state', 'show ipv6 bgp peers vrf all', asText('show ipv6 bgp peers vrf all')),
  ospfNeighbors: declare('state', 'show ip ospf neighbor detail vrf all', 'show ip ospf neighbor'),
  ospfInterfaces: declare('state', 'show ip ospf interface vrf all'),
  mlag: declare('state', 'show mlag detail', 'show mlag'),
  mlagInterfaces: declare('state', 'show mlag interfaces'),
  hostname: declare('tables', 'show hostname'),
  config: declare('tables', asText('show running-config sanitized'), asText('show running-config')),
  vlans: declare('tables', 'show vlan brief', 'show vlan'),
  lldp: declare('tables', 'show lldp neighbors detail', 'show lldp neighbors'),
  virtualRouter: declare('tables', 'show ip virtual-router'),
  ospf: declare('tables', 'show ip ospf vrf all'),
  routes: declare('tables', 'show ip route vrf all'),
  routes6: declare('tables', 'show ipv6 route vrf all'),
  arp: declare('tables', 'show arp vrf all'),
  ndp: declare('tables', 'show ipv6 neighbors vrf all'),
  macs: declare('tables', 'show mac-address-table unicast', 'show mac address-table'),
  remoteMacs: declare('tables', 'show vxlan address-table'),
  temperature: declare('tables', 'show system environment temperature', 'show environment temperature'),
  cooling: declare('tables', 'show system environment cooling', 'show environment cooling'),
  power: declare('tables', 'show system environment power', 'show environment power'),
  transceivers: declare('tables', 'show interfaces transceiver'),
  ntp: declare('tables', asText('show ntp associations')),
}

export type EosCommand = keyof typeof EOS_COMMANDS
export type EosOutputs = CommandOutputs<EosCommand>
