import { addressesCheck } from '../../validation/checks/addresses.ts'
import { agentsCheck } from '../../validation/checks/agents.ts'
import { bfdCheck } from '../../validation/checks/bfd.ts'
import { bgpCheck } from '../../validation/checks/bgp.ts'
import { clagCheck } from '../../validation/checks/clag.ts'
import { clusterCheck } from '../../validation/checks/cluster.ts'
import { evpnCheck } from '../../validation/checks/evpn.ts'
import { interfacesCheck } from '../../validation/checks/interfaces.ts'
import { isisCheck } from '../../validation/checks/isis.ts'
import { licenseCheck } from '../../validation/checks/license.ts'
import { monitoringCoverageCheck } from '../../validation/checks/monitoring-coverage.ts'
import { mtuCheck } from '../../validation/checks/mtu.ts'
import { ntpCheck } from '../../validation/checks/ntp.ts'
import { osVersionCheck } from '../../validation/checks/os-version.ts'
import { ospfCheck } from '../../validation/checks/ospf.ts'
import { reachabilityCheck } from '../../validation/checks/reachability.ts'
import { redundancyCheck } from '../../validation/checks/redundancy.ts'
import { ripCheck } from '../../validation/checks/rip.ts'
import { sensorsCheck } from '../../validation/checks/sensors.ts'
import { cablingTopologyCheck } from '../../validation/checks/topology.ts'
import { tunnelsCheck } from '../../validation/checks/tunnels.ts'
import { vlanCheck } from '../../validation/checks/vlan.ts'
import { vrrpCheck } from '../../validation/checks/vrrp.ts'
import { vxlanCheck } from '../../validation/checks/vxlan.ts'
import type { CheckDefinition } from '../../validation/engine/types.ts'
import { allCustomChecks } from './custom/check.ts'

/** In the order of the help output. */
export const ALL_CHECKS: readonly CheckDefinition[] = [
  agentsCheck,
  bgpCheck,
  ospfCheck,
  isisCheck,
  ripCheck,
  bfdCheck,
  evpnCheck,
  clagCheck,
  vrrpCheck,
  interfacesCheck,
  mtuCheck,
  vlanCheck,
  vxlanCheck,
  tunnelsCheck,
  addressesCheck,
  ntpCheck,
  sensorsCheck,
  cablingTopologyCheck,
  osVersionCheck,
  licenseCheck,
  allCustomChecks,
  monitoringCoverageCheck,
  clusterCheck,
  reachabilityCheck,
  redundancyCheck,
]
