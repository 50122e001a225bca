import { addressesCheck } from '../../checks/addresses.ts'
import { agentsCheck } from '../../checks/agents.ts'
import { bfdCheck } from '../../checks/bfd.ts'
import { bgpCheck } from '../../checks/bgp.ts'
import { clagCheck } from '../../checks/clag.ts'
import { clusterCheck } from '../../checks/cluster.ts'
import type { CheckDefinition } from '../../checks/engine/types.ts'
import { evpnCheck } from '../../checks/evpn.ts'
import { interfacesCheck } from '../../checks/interfaces.ts'
import { isisCheck } from '../../checks/isis.ts'
import { licenseCheck } from '../../checks/license.ts'
import { monitoringCoverageCheck } from '../../checks/monitoring-coverage.ts'
import { mtuCheck } from '../../checks/mtu.ts'
import { ntpCheck } from '../../checks/ntp.ts'
import { osVersionCheck } from '../../checks/os-version.ts'
import { ospfCheck } from '../../checks/ospf.ts'
import { reachabilityCheck } from '../../checks/reachability.ts'
import { redundancyCheck } from '../../checks/redundancy.ts'
import { ripCheck } from '../../checks/rip.ts'
import { sensorsCheck } from '../../checks/sensors.ts'
import { cablingTopologyCheck } from '../../checks/topology.ts'
import { tunnelsCheck } from '../../checks/tunnels.ts'
import { vlanCheck } from '../../checks/vlan.ts'
import { vrrpCheck } from '../../checks/vrrp.ts'
import { vxlanCheck } from '../../checks/vxlan.ts'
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
