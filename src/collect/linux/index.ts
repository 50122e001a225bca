import { createLinuxConfigTables } from './config/config.ts'
import type { LinuxTableDefinition } from './core/linux-table.ts'
import { createLinuxConnectionLimitTable } from './filter/connection-limit.ts'
import { linuxKubeServiceTable } from './filter/kube-service.ts'
import { createLinuxPacketFilterTable } from './filter/packet-filter.ts'
import { linuxRulesetTable } from './filter/ruleset.ts'
import { linuxContainerdTable } from './host/containerd.ts'
import { linuxDockerTables } from './host/docker.ts'
import { linuxInventoryTables } from './host/inventory.ts'
import { linuxNtpTable } from './host/ntp.ts'
import { linuxSensorsTable } from './host/sensors.ts'
import { linuxServicesTable } from './host/services.ts'
import { linuxClagTable } from './l2/clag.ts'
import { linuxMacTable } from './l2/mac.ts'
import { linuxStpTable } from './l2/stp.ts'
import { linuxVlanTable } from './l2/vlan.ts'
import { linuxVxlanTable } from './l2/vxlan.ts'
import { linuxAddressTable } from './l3/address.ts'
import { linuxForwardingTable } from './l3/forwarding.ts'
import { linuxIpRuleTable } from './l3/ip-rule.ts'
import { createLinuxKernelLimitTable } from './l3/kernel-limit.ts'
import { linuxNeighborTable } from './l3/neighbor.ts'
import { linuxNeighborStateTable } from './l3/neighbor-state.ts'
import { linuxRouteTable } from './l3/route.ts'
import { linuxTunnelTable } from './l3/tunnel.ts'
import { createLinuxWireguardTable } from './l3/wireguard.ts'
import { createLinuxCarrierTable } from './link/carrier.ts'
import { linuxLinkTable } from './link/link.ts'
import { linuxLldpTable } from './link/lldp.ts'
import { linuxPortTable } from './link/port.ts'
import { linuxBfdTable } from './routing/bfd.ts'
import { createLinuxBgpTable, linuxBgpDetailsTable, linuxBgpPrefixesTable } from './routing/bgp.ts'
import { linuxBgpRangesTable } from './routing/bgp-ranges.ts'
import { linuxEvpnTable } from './routing/evpn.ts'
import { linuxIsisTable } from './routing/isis.ts'
import { linuxOspfTable } from './routing/ospf.ts'
import { linuxRipTable } from './routing/rip.ts'
import { createLinuxVrrpTable } from './routing/vrrp.ts'

/** Creates the tables of one node, in the order of `tables`. Some remember their previous poll. */
export const createLinuxTables = (): LinuxTableDefinition[] => [
  ...[linuxLinkTable, linuxPortTable, linuxAddressTable, linuxRouteTable, linuxIpRuleTable],
  ...[linuxNeighborTable, linuxMacTable, linuxStpTable, linuxClagTable, linuxVlanTable, linuxVxlanTable],
  ...[linuxLldpTable, createLinuxBgpTable(), linuxBgpPrefixesTable, linuxBgpDetailsTable, linuxOspfTable],
  ...[linuxIsisTable, linuxRipTable, linuxBgpRangesTable],
  ...[linuxBfdTable, linuxEvpnTable, linuxServicesTable, linuxSensorsTable, linuxNtpTable],
  ...[...linuxDockerTables, linuxContainerdTable, ...linuxInventoryTables],
  ...[linuxTunnelTable, createLinuxWireguardTable()],
  createLinuxVrrpTable(),
  ...[linuxForwardingTable, createLinuxPacketFilterTable(), linuxRulesetTable, linuxKubeServiceTable],
  ...createLinuxConfigTables(),
  linuxNeighborStateTable,
  ...[createLinuxCarrierTable(), createLinuxKernelLimitTable(), createLinuxConnectionLimitTable()],
]

/** The tables that the agent collects. */
export const linuxTables: readonly LinuxTableDefinition[] = createLinuxTables()
